// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
)

// pollInterval is the time between two status requests while a command waits for an operation.
const pollInterval = 100 * time.Millisecond

// openTimeout is how long a command waits for the new leader to open after a handover is done.
const openTimeout = 10 * time.Second

// operationOptions contains the flags that all operations share.
type operationOptions struct {
	yes, wait bool
	timeout   time.Duration
	format    *format
}

func (a *App) operationFlags(c *cobra.Command, timeout time.Duration) *operationOptions {
	o := &operationOptions{}
	c.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	c.Flags().BoolVar(&o.wait, "wait", true, "wait until the operation ends, and show its progress")
	c.Flags().DurationVar(&o.timeout, "timeout", timeout, "how long to wait for the end of the operation")
	o.format = addOutputFlag(c, "text", "json", "yaml")
	c.Flags().SetNormalizeFunc(patronictlOption)
	return o
}

// connectWithStatus returns a client and the current status of the cluster.
func (a *App) connectWithStatus(ctx context.Context) (*rest.Client, *api.Status, error) {
	client, err := a.supervisorClient()
	if err != nil {
		return nil, nil, err
	}
	s, err := client.Status(ctx)
	return client, s, err
}

// confirmOperation shows the cluster and asks the operator for confirmation. Without a terminal,
// the operator must have given --yes.
func (a *App) confirmOperation(o *operationOptions, s *api.Status, question string) error {
	return a.confirm(o.yes, question, func() error { return a.showCluster(a.Err, s, &format{value: "table"}) })
}

// confirm calls show, which shows what the question is about, and then asks the question. It does
// nothing if the operator has given --yes. Without a terminal, it returns an error.
func (a *App) confirm(yes bool, question string, show func() error) error {
	if yes {
		return nil
	}
	if !a.InTerminal {
		return usageErrorf("pgvigil cannot ask for confirmation, because there is no terminal: add --yes")
	}
	if err := show(); err != nil {
		return err
	}
	fmt.Fprintf(a.Err, "\n%s [y/N] ", makeLinesPrintable(question))
	line, err := bufio.NewReader(a.In).ReadString('\n')
	switch answer := strings.ToLower(strings.TrimSpace(line)); {
	case answer == "y" || answer == "yes":
		return nil
	case err != nil:
		fmt.Fprintln(a.Err)
	}
	return codedErrorf(ExitError, "not confirmed, so nothing was changed")
}

// runOperation requests an operation and waits for its end.
func (a *App) runOperation(
	ctx context.Context,
	client *rest.Client,
	o *operationOptions,
	before *api.Status,
	method, path string,
	body any,
) error {
	start := time.Now()
	var accepted api.Accepted
	if err := client.Send(ctx, method, path, body, &accepted); err != nil {
		return err
	}
	op := accepted.Operation
	if op == nil {
		return codedErrorf(ExitError, "the supervisor accepted the request, but its answer does not name the operation")
	}
	if op.ScheduledAt != "" {
		return a.showScheduled(op, o.format)
	}
	if !o.wait {
		return o.format.write(a.Out, op, fmt.Sprintf("%s accepted, operation %s\n", op.Kind, op.ID))
	}
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	w := &waiter{app: a, client: client, format: o.format, operation: op, before: before, last: before, start: start}
	return w.waitForEnd(ctx)
}

// waiter follows an operation until it ends.
type waiter struct {
	app       *App
	client    *rest.Client
	format    *format
	operation *api.Operation
	before    *api.Status
	last      *api.Status
	start     time.Time
	seen      bool
	doneAt    time.Time // when this command first saw that the operation was done
	lastError string
}

func (w *waiter) waitForEnd(ctx context.Context) error {
	for {
		if done, err := w.pollOnce(ctx); done {
			return err
		}
		if !sleep.WithContext(ctx, pollInterval) {
			name := w.operation.Kind + " " + w.operation.ID
			return stoppedWaiting(ctx, name+" has not ended yet. It goes on, and pgvigil list shows its state", name+" goes on")
		}
	}
}

// stoppedWaiting returns the error of a command whose context has ended: a timeout, or an interruption.
func stoppedWaiting(ctx context.Context, timeout, goesOn string) error {
	if ctx.Err() == context.DeadlineExceeded {
		return codedErrorf(ExitTimeout, "%s", timeout)
	}
	return errors.New("interrupted, but " + goesOn)
}

// pollOnce asks for the status once and prints what has changed. It reports whether the operation
// has ended.
func (w *waiter) pollOnce(ctx context.Context) (bool, error) {
	s, err := w.client.Status(ctx)
	if err != nil {
		if text := err.Error(); ctx.Err() == nil && text != w.lastError {
			w.lastError = text
			w.printProgress(text)
		}
		return false, nil
	}
	for _, change := range describeChanges(w.last, s) {
		w.printProgress(change)
	}
	w.last = s
	return w.checkEnded(s.Operations().LatestLike(w.operation))
}

func (w *waiter) printProgress(text string) {
	fmt.Fprintf(w.app.Err, "%6.2fs  %s\n", time.Since(w.start).Seconds(), makePrintable(text))
}

func (w *waiter) checkEnded(op *api.Operation) (bool, error) {
	switch {
	case op == nil || op.ID != w.operation.ID:
		if w.seen {
			return true, codedErrorf(
				ExitError,
				"%s %s was replaced%s",
				w.operation.Kind,
				w.operation.ID,
				describeReplacement(op),
			)
		}
		return false, nil
	case op.Question != "":
		return true, w.format.write(w.app.Out, op, asLines(op.Kind+": "+op.Result))
	case op.State == "pending", op.State == "done" && w.handoverUnfinished(op.Handover):
		w.seen = true
		return false, nil
	}
	text := op.Kind + " " + op.State
	if op.Result != "" {
		text += ": " + op.Result
	}
	if op.State != "done" {
		return true, codedErrorf(ExitError, "%s", text)
	}
	text = fmt.Sprintf("%s (%.2f s)\n%s", makePrintable(text), time.Since(w.start).Seconds(), describeHandover(op.Handover))
	if refused := w.reportSettings(op); refused != "" {
		return true, cmp.Or(w.format.write(w.app.Out, op, ""), fmt.Errorf("%s, but not all settings are in force: %s", op.Result, refused))
	}
	return true, w.format.write(w.app.Out, op, text)
}

// describeReplacement names the operation that replaced another operation.
func describeReplacement(op *api.Operation) string {
	if op == nil {
		return ", and its result is not known"
	}
	return fmt.Sprintf(" by %s (operation %s)", op, op.ID)
}

// handoverUnfinished reports whether to wait a little longer after a handover, because the new
// leader has not opened yet or poolers still hold clients back.
func (w *waiter) handoverUnfinished(h *api.Handover) bool {
	if h == nil || h.Over {
		return false
	}
	if w.doneAt.IsZero() {
		w.doneAt = time.Now()
	}
	return time.Since(w.doneAt) < openTimeout
}

// describeChanges describes the differences between two states of the cluster.
func describeChanges(before, now *api.Status) []string {
	var out []string
	if was, is := before.Cluster.Leader, now.Cluster.Leader; was != is {
		switch {
		case is == "" && now.Cluster.Released:
			out = append(out, was+" has stopped PostgreSQL and has given the leadership up")
		case is == "":
			out = append(out, was+" is not the leader any more")
		default:
			out = append(out, fmt.Sprintf("%s is the new leader, in epoch %d", is, now.Cluster.Epoch))
		}
	}
	for _, m := range now.Members {
		was := rest.FindMember(before, m.Name)
		if was == nil || was.State == m.State && was.Job == m.Job {
			continue
		}
		text := fmt.Sprintf("%s is %s", m.Name, m.State)
		if m.Job != "" {
			text += " (" + m.Job + ")"
		}
		out = append(out, text)
	}
	return out
}
