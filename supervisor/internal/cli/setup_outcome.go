// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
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
	State   string       `json:"state,omitempty"`
	Connect connections  `json:"connect,omitzero"`
	Console consoleLogin `json:"console,omitzero"`
	Next    []setup.Step `json:"next,omitempty"`
}

// connections contains the connection strings for applications.
type connections struct {
	Writes string `json:"writes"`
	Reads  string `json:"reads"`
	Pooled string `json:"pooled,omitempty"`
}

type consoleLogin struct {
	URL          string `json:"url"`
	User         string `json:"user,omitempty"`
	PasswordFile string `json:"password_file,omitempty"`
}

// apply completes the plan, shows it, runs it and reports the outcome.
func (r *setupRun) apply(ctx context.Context, plan *provision.Plan, site provision.Site, next []setup.Step) error {
	if keeper := site.Config.CertificateKeeper(); keeper != nil && !keeper.HasFiles() {
		plan.Add("make the certificates of this host", func(context.Context) (string, error) { return "", r.makeCertificates() })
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
		o.Connect, o.Console, o.Next = r.connectionsOf(ctx, site), consoleOf(site), next
		o.State, err = r.awaitMember(ctx, site)
		if site.Etcd != nil && site.EtcdEndpoints() != nil && !provision.IsRunning(ctx, "etcd") {
			o.State += ` etcd.service does not run. On a replaced host, see "Replacing a broken host" in docs/members.md.`
		}
		o.writeEnd(progress, site)
	}
	_, failed := r.format.writeStructured(r.app.Out, o)
	return cmp.Or(err, failed)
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

const (
	// etcdStartPatience is how long setup waits for a first answer of the DCS. Its other members may not be set
	// up yet.
	etcdStartPatience = 6 * time.Second
	// startPatience is how long setup waits for PostgreSQL.
	startPatience = time.Minute
)

// awaitMember waits until this member works or needs other hosts, and says which.
func (r *setupRun) awaitMember(ctx context.Context, site provision.Site) (string, error) {
	name := site.Config.Cluster.Member
	for began := time.Now(); ; {
		s, err := r.app.localStatus(ctx, site.Config, r.plan.Dir)
		var own api.Member
		if err == nil {
			if i := slices.IndexFunc(s.Members, func(m api.Member) bool { return m.Name == name }); i >= 0 {
				own = s.Members[i]
			}
		}
		waitsForEtcd := err == nil && s.Self.DCSAgeSeconds == nil || err != nil && site.Etcd != nil
		switch waited := time.Since(began); {
		case own.Role == "leader" && own.State == "running":
			return name + " is the primary.", nil
		case own.State == "streaming":
			return name + " is a standby, and " + s.Cluster.Leader + " is the primary.", nil
		case waitsForEtcd && waited > etcdStartPatience:
			return name + " waits for etcd. The cluster starts when more than half of etcd's members run and reach each other.", nil
		case waited > startPatience && own.State == "creating replica":
			return name + " still copies the data.", nil
		case waited > startPatience:
			return name + " does not work yet.", codedErrorf(ExitTimeout, "%[1]s why and %[1]s doctor say what %s waits for",
				site.Instance.Command(), name)
		}
		select {
		case <-ctx.Done():
			return "", ctx.Err()
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// connectionsOf returns the connection strings. Without a virtual address on this host, they list the
// members.
func (r *setupRun) connectionsOf(ctx context.Context, site provision.Site) (c connections) {
	rendering := &renderer{app: r.app}
	rendering.use(site.Config, r.plan.Dir)
	hosts := []string{site.Config.Server.Host}
	if site.Config.Routing != nil {
		members, _ := rendering.listMembers(ctx) // with the block, nobody is asked
		hosts = hosts[:0]
		for _, m := range members {
			hosts = append(hosts, m.Host)
		}
	}
	members := hosts
	switch {
	case site.Keepalived != nil:
		hosts = []string{site.Keepalived.Address()}
	case r.plan.VIP.IsValid():
		hosts = []string{r.plan.VIP.String()}
	}
	at := func(hosts []string, port int, options ...string) string {
		var addresses []string
		for _, host := range hosts {
			addresses = append(addresses, net.JoinHostPort(host, strconv.Itoa(port)))
		}
		if len(hosts) > 1 {
			options = append(options, "connect_timeout=2", "keepalives_idle=1", "keepalives_interval=1", "tcp_user_timeout=4000")
		}
		return strings.TrimSuffix("postgresql://USER@"+strings.Join(addresses, ",")+"/DATABASE?"+strings.Join(options, "&"), "?")
	}
	port := int(site.Config.Server.Port)
	c.Writes, c.Reads = at(hosts, port, "target_session_attrs=read-write"), at(members, port, "target_session_attrs=prefer-standby")
	if h := site.HAProxy; h != nil {
		c.Writes, c.Reads = at(hosts, h.WritePort), at(hosts, h.ReadPort())
	}
	if site.PgBouncer != nil {
		c.Pooled = at(hosts, int(site.PgBouncer.Port))
	}
	return c
}

func consoleOf(site provision.Site) consoleLogin {
	settings := site.Config.API
	c := consoleLogin{URL: "http://" + settings.Connect + "/ui/"}
	if settings.TLS != nil {
		c.URL = "https://" + settings.Connect + "/ui/"
	}
	if settings.Auth != nil {
		c.User, c.PasswordFile = settings.Auth.Username, settings.Auth.PasswordFile
	}
	return c
}

func (o outcome) writeEnd(w io.Writer, site provision.Site) {
	fmt.Fprintf(w, "\n%s\n", o.State)
	fmt.Fprintf(w, "%s list shows the other members, settings that PostgreSQL has refused, and pending restarts.\n", site.Instance.Command())
	for _, s := range o.Next {
		fmt.Fprintf(w, "\n%s:\n  %s\n", s.What, strings.Join(s.Commands, "\n  "))
	}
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
