// SPDX-License-Identifier: Apache-2.0

package register

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// registerModel describes one row for the check. Its state is the value of the row, which is 0 at
// first. An open operation fits any value, and it may happen after all other operations.
var registerModel = porcupine.Model{
	Init: func() any { return int64(0) },
	Step: func(state, input, _ any) (bool, any) {
		value, o := state.(int64), input.(Operation)
		if !o.Open && o.Value != value {
			return false, state
		}
		switch {
		case o.Kind == Write, o.Kind == Swap && value == o.Old:
			return true, o.New
		}
		return true, state
	},
}

// CheckLinearizable returns an error if the history is not linearizable. It also returns an error
// if the check of a row takes longer than the given time. The workload must be stopped.
func (h *History) CheckLinearizable(patience time.Duration) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	rows := make(map[int64][]Operation)
	for _, o := range h.operations {
		rows[o.Key] = append(rows[o.Key], o)
	}
	for key, operations := range rows {
		if err := checkRow(operations, patience); err != nil {
			return fmt.Errorf("row %d: %w", key, err)
		}
	}
	return nil
}

func checkRow(operations []Operation, patience time.Duration) error {
	history := make([]porcupine.Operation, len(operations))
	for i, o := range operations {
		history[i] = porcupine.Operation{ClientId: o.Client, Input: o, Call: int64(o.Sent), Return: o.returnTime()}
	}
	switch porcupine.CheckOperationsTimeout(registerModel, history, patience) {
	case porcupine.Ok:
		return nil
	case porcupine.Unknown:
		return fmt.Errorf("not found out within %s whether %d operations are linearizable", patience, len(operations))
	}
	return fmt.Errorf("not linearizable:\n%s", describeOperations(operations))
}

func describeOperations(operations []Operation) string {
	slices.SortFunc(operations, func(a, b Operation) int { return int(a.Sent - b.Sent) })
	var text strings.Builder
	for _, o := range operations {
		fmt.Fprintln(&text, o)
	}
	return text.String()
}
