// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"slices"
	"strings"
)

// Operation is what an operator asked for. Key "operation" has the last handover.
type Operation struct {
	ID   string        `json:"id"`
	Kind OperationKind `json:"kind"`
	// From is the leader that the operator saw. To is the new leader. For a reinit, To is the member
	// to reinitialize, and From is the member to copy. From may be empty.
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	// Force allows a failover without the ballots that prove that nothing acknowledged is lost. It
	// allows a switchover although poolers cannot hold clients back.
	Force bool   `json:"force,omitempty"`
	By    string `json:"by,omitempty"`
	// At is the wall clock of the member that took the request, in Unix nanoseconds. It is for
	// people only.
	At    int64          `json:"at"`
	State OperationState `json:"state"`
	// Begun says that the leader is stopping or has stopped PostgreSQL for this handover. The
	// handover can no longer be cancelled.
	Begun  bool   `json:"begun,omitempty"`
	Result string `json:"result,omitempty"`
}

// OperationKind is what an operator can ask for.
type OperationKind string

// Kinds of operations.
const (
	Switchover OperationKind = "switchover"
	Failover   OperationKind = "failover"
	Reinit     OperationKind = "reinit"
	Restart    OperationKind = "restart"
)

// IsHandover reports whether an operation of this kind replaces the leader. Every other operation
// is about the member that Operation.To names.
func (k OperationKind) IsHandover() bool { return k == Switchover || k == Failover }

// OperationState is how far an operation is.
type OperationState string

// States of operations.
const (
	Pending OperationState = "pending"
	Done    OperationState = "done"
	Failed  OperationState = "failed"
	// Scheduled and Missed are the states of an operation that has not begun.
	Scheduled OperationState = "scheduled"
	Missed    OperationState = "missed"
)

// String returns the operation in words, such as "switchover from n1 to n2" or "reinit of n3 from
// n2".
func (o Operation) String() string {
	text := string(o.Kind)
	switch {
	case o.IsInPlace():
		return string(Restart) + " of " + o.To
	case o.From == "" && o.To == "":
		return text
	case o.Kind == Reinit && o.From != "":
		return text + " of " + o.To + " from " + o.From
	case !o.Kind.IsHandover():
		return text + " of " + o.To
	}
	if o.From != "" {
		text += " from " + o.From
	}
	if o.To != "" {
		text += " to " + o.To
	}
	return text
}

// IsInPlace reports whether a handover only restarts the server of the leader, which then leads
// again.
func (o Operation) IsInPlace() bool { return o.Kind == Switchover && o.From != "" && o.From == o.To }

// Reinits contains the last reinit of each member. Key "reinits".
type Reinits struct {
	Operations []Operation `json:"operations"`
}

// Of returns the last reinit of a member. It is zero if there was none.
func (r Reinits) Of(name string) Operation {
	i := slices.IndexFunc(r.Operations, func(op Operation) bool { return op.To == name })
	if i < 0 {
		return Operation{}
	}
	return r.Operations[i]
}

// RollingRestart is the last restart of PostgreSQL on one or more members. Key "restart".
type RollingRestart struct {
	// From is the leader, if its server is to be replaced, too.
	Operation
	Targets []RestartTarget `json:"targets"`
	// InPlace says that the leader restarts its server without a switchover.
	InPlace bool `json:"in_place,omitempty"`
	// Repeated says that the standbys restart once more after the leader, because lower settings
	// wait for that.
	Repeated bool `json:"repeated,omitempty"`
}

// RestartTarget is a member whose server is to be replaced. Postmaster identifies this server.
type RestartTarget struct {
	Name       string `json:"name"`
	Postmaster string `json:"postmaster"`
}

// String returns the restart in words, such as "restart of n1, n2".
func (r RollingRestart) String() string {
	return string(Restart) + " of " + strings.Join(r.Members(), ", ")
}

func (r RollingRestart) Members() []string {
	names := make([]string, 0, len(r.Targets))
	for _, t := range r.Targets {
		names = append(names, t.Name)
	}
	return names
}

// RestartRequest says whose PostgreSQL an operator wants to restart.
type RestartRequest struct {
	// Members are the names of the members; empty means all members.
	Members []string `json:"members,omitempty"`
	// Pending leaves out the members on which no setting waits for a restart.
	Pending bool `json:"pending,omitempty"`
	// InPlace restarts the server of the leader without a switchover.
	InPlace bool `json:"in_place,omitempty"`
	// Force also restarts a standby while no other standby could take over, and the leader while
	// poolers cannot hold clients back.
	Force bool `json:"force,omitempty"`
}

// Schedule contains the operations that wait for their time, and the last ones that were missed or
// cancelled. Key "schedule".
type Schedule struct {
	Operations []ScheduledOperation `json:"operations"`
}

// ScheduledOperation is a switchover or a restart that is to begin between Due and Until. Both are
// wall clocks in Unix nanoseconds.
type ScheduledOperation struct {
	Operation
	// Restart says whose PostgreSQL is to restart.
	Restart RestartRequest `json:"restart,omitzero"`
	Due     int64          `json:"due"`
	Until   int64          `json:"until"`
}

// String returns the operation in words, such as "restart of n1, n2".
func (x ScheduledOperation) String() string {
	switch {
	case x.Kind != Restart:
		return x.Operation.String()
	case len(x.Restart.Members) > 0:
		return "restart of " + strings.Join(x.Restart.Members, ", ")
	case x.Restart.Pending:
		return "restart where a setting waits for it"
	}
	return "restart of all members"
}

// Waiting returns the operations that wait for their time.
func (s Schedule) Waiting() []ScheduledOperation {
	return slices.DeleteFunc(slices.Clone(s.Operations), func(x ScheduledOperation) bool {
		return x.State != Scheduled
	})
}

// PastOperations contains the last operations that newer ones have replaced, the oldest first. Key
// "past".
type PastOperations struct {
	Operations []PastOperation `json:"operations"`
}

// PastOperation is an operation that has ended. Members are the members of a restart.
type PastOperation struct {
	Operation
	Members []string `json:"members,omitempty"`
}

// String returns the operation in words.
func (p PastOperation) String() string {
	if p.Kind == Restart {
		return string(Restart) + " of " + strings.Join(p.Members, ", ")
	}
	return p.Operation.String()
}

// Procedure is the last operation that consists of stored steps. Key "procedure".
type Procedure struct {
	Operation
	Steps []Step `json:"steps"`
	// Done counts the steps that are done. StepBegun says that the next one was requested.
	Done      uint8 `json:"done"`
	StepBegun bool  `json:"step_begun,omitempty"`
	// InPause says that the procedure began in a pause or made one. Any other pause holds it.
	InPause bool `json:"in_pause,omitempty"`
}

// Step is a question that a person must confirm, or else an operation.
type Step struct {
	Question string         `json:"question,omitempty"`
	Kind     OperationKind  `json:"kind,omitempty"`
	From     string         `json:"from,omitempty"`
	To       string         `json:"to,omitempty"`
	Restart  RestartRequest `json:"restart,omitzero"`
}

// Question returns the question for whose answer the procedure waits, or nothing.
func (p Procedure) Question() string {
	if p.State != Pending || int(p.Done) >= len(p.Steps) {
		return ""
	}
	return p.Steps[p.Done].Question
}
