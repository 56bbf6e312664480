// SPDX-License-Identifier: Apache-2.0

package api

import (
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Operation is a request of an operator.
type Operation struct {
	ID   string `json:"id"`
	Kind string `json:"kind"`
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	// AcceptDataLoss is true if the failover may lose acknowledged commits.
	AcceptDataLoss bool   `json:"accept_data_loss,omitempty"`
	By             string `json:"by,omitempty"`
	At             string `json:"at,omitempty"`
	State          string `json:"state"`
	Result         string `json:"result,omitempty"`
	// Description is the operation in words. It exists only in /v1/operations and for scheduled
	// operations. A scheduled operation begins between ScheduledAt and Until, or not at all.
	Description string `json:"description,omitempty"`
	ScheduledAt string `json:"scheduled_at,omitempty"`
	Until       string `json:"until,omitempty"`
	// Question is what a person must confirm before the operation goes on.
	Question string `json:"question,omitempty"`
	// Steps are the parts of a restart, in their order.
	Steps []RestartStep `json:"steps,omitempty"`
	// Handover says how long each stage of the handover took, as the member that responds saw it.
	// It is null if there was no handover, or if the member did not see it.
	Handover *Handover `json:"handover"`
}

// String returns the operation in words, such as "switchover from n1 to n2".
func (o *Operation) String() string {
	if o.Description != "" {
		return o.Description
	}
	if len(o.Steps) > 0 {
		names := make([]string, 0, len(o.Steps))
		for _, s := range o.Steps {
			names = append(names, s.Member)
		}
		return o.Kind + " of " + strings.Join(names, ", ")
	}
	return cluster.Operation{Kind: cluster.OperationKind(o.Kind), From: o.From, To: o.To}.String()
}

// OperationStatus is the document /v1/operation. Its fields are those of Status.
type OperationStatus struct {
	APIVersion string      `json:"apiVersion"`
	Operation  *Operation  `json:"operation"`
	Reinits    []Operation `json:"reinits"`
	Restart    *Operation  `json:"restart"`
	Schedule   []Operation `json:"schedule"`
	Procedure  *Operation  `json:"procedure,omitempty"`
}

// Operations returns the operations of the status.
func (s *Status) Operations() OperationStatus {
	return OperationStatus{s.APIVersion, s.Operation, s.Reinits, s.Restart, s.Schedule, s.Procedure}
}

// Pending returns the operations that have not ended.
func (o OperationStatus) Pending() []Operation {
	all := slices.Clone(o.Reinits)
	for _, op := range []*Operation{o.Restart, o.Operation, o.Procedure} {
		if op != nil {
			all = append([]Operation{*op}, all...)
		}
	}
	return slices.DeleteFunc(all, func(op Operation) bool { return op.State != string(cluster.Pending) })
}

// Waiting returns the scheduled operations that have not begun.
func (o OperationStatus) Waiting() []Operation {
	return slices.DeleteFunc(slices.Clone(o.Schedule), func(op Operation) bool { return op.State != string(cluster.Scheduled) })
}

// LatestLike returns the last operation that is in the place of op: for a reinit, the last reinit
// of the same member, for a restart, the last restart, and otherwise the last handover. It returns
// nil if there is none.
func (o OperationStatus) LatestLike(op *Operation) *Operation {
	if op.Kind == string(cluster.Restart) {
		return o.Restart
	}
	if o.Procedure != nil && o.Procedure.Kind == op.Kind {
		return o.Procedure
	}
	for i := range o.Reinits {
		if op.Kind == string(cluster.Reinit) && o.Reinits[i].To == op.To {
			return &o.Reinits[i]
		}
	}
	return o.Operation // a supervisor of an earlier version also shows reinits there
}

// OperationList is the document /v1/operations: the operations that are under way or scheduled, and
// the last ones that have ended, the newest request first.
type OperationList struct {
	APIVersion string      `json:"apiVersion"`
	Operations []Operation `json:"operations"`
}

// Accepted is the response to a request of an operator.
type Accepted struct {
	APIVersion string     `json:"apiVersion"`
	Message    string     `json:"message"`
	Operation  *Operation `json:"operation,omitempty"`
}

// Handover is the change from one leader to the next. Its stages are "prepare", "hold clients",
// "stop", "elect", "open" and "let go", in this order. Stages lists the stages that are over.
type Handover struct {
	From   string  `json:"from"`
	Stages []Stage `json:"stages"`
	Over   bool    `json:"over"`
	// GapSeconds is how long there was no primary. WaitSeconds is how long the poolers held clients
	// back. Both are null until the handover is over. WaitSeconds is also null if there are no
	// poolers.
	GapSeconds  *float64 `json:"gap_seconds"`
	WaitSeconds *float64 `json:"wait_seconds"`
}

// Stage is one stage of a handover.
type Stage struct {
	Name    string  `json:"name"`
	Seconds float64 `json:"seconds"`
}

// Forecast is the document /v1/switchover. It says what a switchover would do now.
type Forecast struct {
	APIVersion string `json:"apiVersion"`
	Leader     string `json:"leader"`
	Candidate  string `json:"candidate,omitempty"`
	Possible   bool   `json:"possible"`
	// Blocker says why a switchover is not possible.
	Blocker string `json:"blocker,omitempty"`
	// ReceiveLag is the WAL that the candidate still has to receive. ReplayLag is the WAL that the
	// candidate still has to replay before it can accept writes. Both are in bytes.
	ReceiveLag uint64 `json:"receive_lag"`
	ReplayLag  uint64 `json:"replay_lag"`
	// Poolers are the members whose poolers would hold clients back during the switchover.
	Poolers []string `json:"poolers"`
	// Unfit are the members that could not become the leader.
	Unfit []Unfit `json:"unfit"`
	// GapSeconds is how long there was no primary in the last handover that the member saw. It is
	// null if the member saw none.
	GapSeconds *float64 `json:"gap_seconds"`
	// Hindrances are the things that the stop of the leader would interrupt, leave unfinished or
	// leave behind.
	Hindrances []Hindrance `json:"hindrances"`
}

// Unfit is a member that could not become the leader, and why.
type Unfit struct {
	Name string `json:"name"`
	Why  string `json:"why"`
}

// RestartStep is one part of a restart: the server of one member is replaced.
type RestartStep struct {
	Member string `json:"member"`
	// Action is "restart" or "switchover". A switchover also restarts the PostgreSQL of the leader.
	Action string `json:"action"`
	Done   bool   `json:"done"`
}

// RestartPlan is the document /v1/restart. It says what a restart would do now.
type RestartPlan struct {
	APIVersion string `json:"apiVersion"`
	Possible   bool   `json:"possible"`
	// Blocker says why the restart is not possible.
	Blocker string        `json:"blocker,omitempty"`
	Steps   []RestartStep `json:"steps"`
	// Hindrances are the things that the stop of the leader would interrupt or lose. Only the leader
	// knows them.
	Hindrances []Hindrance `json:"hindrances,omitempty"`
}

// Hindrance is one reason against a switchover, in one sentence. The command line asks the operator
// before it ignores a severe reason.
type Hindrance struct {
	What   string `json:"what"`
	Severe bool   `json:"severe"`
}

// HindranceList is the document /v1/hindrances. For a primary, it says what a restart in place
// would interrupt or lose. For a standby, it says what a reinit would destroy.
type HindranceList struct {
	APIVersion string      `json:"apiVersion"`
	Hindrances []Hindrance `json:"hindrances"`
}
