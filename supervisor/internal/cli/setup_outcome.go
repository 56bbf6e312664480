// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/products"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/provision"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/setup"
)

// outcome is what setup --apply reports.
type outcome struct {
	// Changed says that the plan has steps.
	Changed bool             `json:"changed"`
	Steps   []provision.Step `json:"steps"`
	Notes   []string         `json:"notes,omitempty"`
	// State is a sentence about this member after the last step.
	State   string               `json:"state,omitempty"`
	Connect products.Connections `json:"connect,omitzero"`
	Console products.Console     `json:"console,omitzero"`
	Next    []setup.Step         `json:"next,omitempty"`
}

// apply completes the plan, shows it, runs it and reports the outcome.
func (r *setupRun) apply(ctx context.Context, plan *provision.Plan, site provision.Site, next []setup.Step) error {
	if keeper := site.Config.CertificateKeeper(); keeper != nil && !keeper.HasFiles() {
		plan.Add("make the certificates of this host", func(context.Context) (string, error) { return "", provision.MakeCertificatesIn(r.plan.Dir) })
	}
	plan.AddSite(ctx, site)
	if err := plan.Err(); err != nil {
		return codedErrorf(ExitRefused, "nothing was changed:\n%w", err)
	}
	o := outcome{Changed: len(plan.Steps) > 0, Steps: append([]provision.Step{}, plan.Steps...), Notes: plan.Notes}
	progress := r.app.Out
	if r.format.value != "text" {
		progress = r.app.Err
	}
	o.writePlan(progress)
	err := r.runPlan(ctx, plan, progress)
	copy(o.Steps, plan.Steps)
	if err == nil && !r.dryRun {
		host := r.app.productsOf(site.Config, r.plan.Dir)
		o.Connect, o.Console, o.Next = host.Connections(ctx, site, r.plan.VIP), host.Console(), next
		o.State, err = provision.AwaitMember(ctx, site, func(ctx context.Context) (*api.Status, error) {
			return rest.HostStatus(ctx, site.Config, r.plan.Dir, r.app.connection.tls)
		})
		if site.Etcd != nil && site.EtcdEndpoints() != nil && !provision.IsRunning(ctx, "etcd") {
			o.State += ` etcd.service does not run. On a replaced host, see "Replacing a broken host" in docs/members.md.`
		}
		o.writeEnd(progress, site)
	}
	return cmp.Or(err, r.format.write(r.app.Out, o, ""))
}

func (o outcome) writePlan(w io.Writer) {
	if o.Changed {
		fmt.Fprintln(w, "Plan:")
	} else {
		fmt.Fprintln(w, "Nothing to change.")
	}
	for i, s := range o.Steps {
		fmt.Fprintf(w, "  %2d. %s\n", i+1, s.What)
	}
	for _, note := range o.Notes {
		fmt.Fprintln(w, note)
	}
}

func (r *setupRun) runPlan(ctx context.Context, plan *provision.Plan, progress io.Writer) error {
	if r.dryRun || len(plan.Steps) == 0 {
		return nil
	}
	if r.isInteractive() {
		if ok, err := r.interview.Confirm(ctx, "Do this?"); !ok {
			return cmp.Or(err, codedErrorf(ExitError, "not confirmed, so nothing was changed"))
		}
	}
	fmt.Fprintln(progress)
	done := 0
	err := plan.Run(ctx, func(s provision.Step) {
		line := s.What
		if s.State == provision.Done {
			done++
			if s.Detail != "" {
				line = strings.TrimSuffix(line, ", and keep a copy") + "; " + s.Detail
			}
		}
		fmt.Fprintf(progress, "%-6s  %s\n", s.State, line)
	})
	if err != nil {
		return codedErrorf(ExitError, "%w\n%d of %d steps are done. Remove the cause and run the same command again: it does the rest",
			err, done, len(plan.Steps))
	}
	return nil
}

func (o outcome) writeEnd(w io.Writer, site provision.Site) {
	fmt.Fprintf(w, "\n%s\n", o.State)
	fmt.Fprintf(w, "%s list shows the other members, settings that PostgreSQL has refused, and pending restarts.\n", site.Instance.Command())
	fmt.Fprint(w, describeSteps(o.Next))
	fmt.Fprintf(w, "\nApplications connect with a role that you create on the primary:\n  writes  %s\n  reads   %s\n",
		o.Connect.Writes, o.Connect.Reads)
	if o.Connect.Pooled != "" {
		fmt.Fprintf(w, "  pooled  %s\n", o.Connect.Pooled)
	}
	fmt.Fprintf(w, "\nConsole: %s\n", o.Console.URL)
	if o.Console.PasswordFile != "" {
		fmt.Fprintf(w, "  user %s, with the password in %s\n", o.Console.User, o.Console.PasswordFile)
	}
	if site.Config.Certificates != nil {
		fmt.Fprintf(w, "  certificate for your browser: %s certificates browser\n", site.Instance.Command())
	}
}
