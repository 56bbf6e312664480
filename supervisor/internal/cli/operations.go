// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
)

func (a *App) operationsCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "operations",
		Short: "Show what operators asked for, and what became of it",
		Long: `Shows the switchovers, failovers, restarts and reinits that are under way or
scheduled, and the last ones that have ended. Each operation has an ID.`,
	}
	f := addOutputFlag(c, "table", "json", "yaml")
	c.RunE = func(c *cobra.Command, _ []string) error {
		_, list, err := a.fetchOperations(c.Context())
		if err != nil {
			return err
		}
		t := &table{head: []string{"ID", "Operation", "State", "Requested", "By", "Result"}, colour: a.useColour()}
		for _, op := range list.Operations {
			t.addRow(op.ID, op.Description, op.State, formatTime(op.At), op.By, cmp.Or(op.Result, describeProgress(&op)))
		}
		return f.write(a.Out, list, t.String())
	}
	c.AddCommand(a.showOperationCommand(), a.cancelByIDCommand(), a.confirmCommand(), a.waitOperationCommand())
	return c
}

// describeProgress says how far an operation is that has not ended.
func describeProgress(op *api.Operation) string {
	if op.ScheduledAt != "" {
		return "between " + formatTime(op.ScheduledAt) + " and " + formatTime(op.Until)
	}
	done := 0
	for _, s := range op.Steps {
		if s.Done {
			done++
		}
	}
	if len(op.Steps) == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %d restarted", done, len(op.Steps))
}

func (a *App) fetchOperations(ctx context.Context) (*rest.Client, *api.OperationList, error) {
	return fetch[api.OperationList](ctx, a.supervisorClient, "/v1/operations")
}

// findOperation returns the operation with an ID.
func findOperation(list *api.OperationList, id string) (*api.Operation, error) {
	for i := range list.Operations {
		if list.Operations[i].ID == id {
			return &list.Operations[i], nil
		}
	}
	return nil, codedErrorf(ExitRefused, "there is no operation %q: pgvigil operations lists the last ones", id)
}

func (a *App) showOperationCommand() *cobra.Command {
	c := &cobra.Command{Use: "show ID", Short: "Show one operation with its steps", Args: cobra.ExactArgs(1)}
	f := addOutputFlag(c, "text", "json", "yaml")
	c.ValidArgsFunction = a.operationIDs
	c.RunE = func(c *cobra.Command, args []string) error {
		_, list, err := a.fetchOperations(c.Context())
		if err != nil {
			return err
		}
		op, err := findOperation(list, args[0])
		if err != nil {
			return err
		}
		return a.showOperation(op, f)
	}
	return c
}

func (a *App) showOperation(op *api.Operation, f *format) error {
	lines := []string{"Operation: " + op.Description, "State:     " + op.State, "Requested: " + formatTime(op.At)}
	if op.By != "" {
		lines = append(lines, "By:        "+op.By)
	}
	if op.ScheduledAt != "" {
		lines = append(lines, "Begins:    "+describeProgress(op))
	}
	for _, s := range op.Steps {
		state := "to do"
		if s.Done {
			state = "done"
		}
		lines = append(lines, fmt.Sprintf("Step:      %s: %s, %s", s.Member, s.Action, state))
	}
	if op.Result != "" {
		lines = append(lines, "Result:    "+op.Result)
	}
	return f.write(a.Out, op, asLines(lines...)+describeHandover(op.Handover))
}

func (a *App) cancelByIDCommand() *cobra.Command {
	c := &cobra.Command{Use: "cancel ID", Short: "Cancel an operation that has not ended", Args: cobra.ExactArgs(1)}
	c.ValidArgsFunction = a.operationIDs
	c.RunE = func(c *cobra.Command, args []string) error {
		return a.cancelOperation(c.Context(), "?id="+url.QueryEscape(args[0]))
	}
	return c
}

func (a *App) confirmCommand() *cobra.Command {
	c := &cobra.Command{Use: "confirm ID", Short: "Let an operation go on that asks a question", Args: cobra.ExactArgs(1)}
	c.ValidArgsFunction = a.operationIDs
	yes := c.Flags().BoolP("yes", "y", false, "answer the question with yes")
	c.RunE = func(c *cobra.Command, args []string) error {
		client, s, err := a.connectWithStatus(c.Context())
		if err != nil {
			return err
		}
		op := s.Procedure
		if op == nil || op.ID != args[0] || op.Question == "" {
			return codedErrorf(ExitRefused, "no operation with the ID %q asks a question", args[0])
		}
		if err := a.confirmOperation(&operationOptions{yes: *yes}, s, op.Question); err != nil {
			return err
		}
		answer := map[string]string{"id": op.ID, "question": op.Question}
		if err := client.Send(c.Context(), http.MethodPost, "/v1/confirm?wait=false", answer, new(api.Accepted)); err != nil {
			return err
		}
		return printf(a.Out, "%s", asLines(op.String()+" goes on: pgvigil operations wait "+op.ID))
	}
	return c
}

// cancelOperation cancels the operation that the query chooses.
func (a *App) cancelOperation(ctx context.Context, query string) error {
	client, err := a.supervisorClient()
	if err != nil {
		return err
	}
	var answer api.Accepted
	if err := client.Send(ctx, http.MethodDelete, "/v1/operation"+query, nil, &answer); err != nil {
		return err
	}
	op := answer.Operation
	if op == nil {
		return codedErrorf(ExitError, "the supervisor has cancelled an operation, but its answer does not name the operation")
	}
	return printf(a.Out, "%s", asLines(fmt.Sprintf("%s %s: %s", op.Kind, op.ID, op.Result)))
}

func (a *App) waitOperationCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "wait ID",
		Short: "Wait until an operation has ended, and show its result",
		Long: `Waits until an operation has ended, and shows its result. The exit code is 0 if
the operation is done, 1 if it has failed or was missed, and 5 if it has not
ended in time.`,
		Args: cobra.ExactArgs(1),
	}
	timeout := c.Flags().Duration("timeout", time.Hour, "how long to wait")
	f := addOutputFlag(c, "text", "json", "yaml")
	c.ValidArgsFunction = a.operationIDs
	c.RunE = func(c *cobra.Command, args []string) error {
		ctx, cancel := context.WithTimeout(c.Context(), *timeout)
		defer cancel()
		op, err := a.awaitOperation(ctx, args[0])
		if err != nil {
			return err
		}
		if err := a.showOperation(op, f); err != nil || op.State == "done" {
			return err
		}
		return codedErrorf(ExitError, "%s %s: %s", op.Description, op.State, op.Result)
	}
	return c
}

// awaitOperation returns an operation when it has ended. It goes on while no supervisor answers.
func (a *App) awaitOperation(ctx context.Context, id string) (*api.Operation, error) {
	for known := false; ; {
		_, list, err := a.fetchOperations(ctx)
		switch {
		case err == nil:
			op, err := findOperation(list, id)
			if err != nil || op.State != "pending" && op.State != "scheduled" {
				return op, err
			}
			known = true
		case !known && ctx.Err() == nil:
			return nil, err
		}
		if !sleep.WithContext(ctx, 5*pollInterval) {
			return nil, stoppedWaiting(ctx, "operation "+id+" has not ended yet. It goes on", "operation "+id+" goes on")
		}
	}
}

// operationIDs lets the shell complete the IDs of operations.
func (a *App) operationIDs(c *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	_, list, err := a.fetchOperations(c.Context())
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	var ids []string
	for _, op := range list.Operations {
		ids = append(ids, makePrintable(op.ID)+"\t"+makePrintable(op.Description))
	}
	return ids, cobra.ShellCompDirectiveNoFileComp
}
