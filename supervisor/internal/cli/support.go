// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/support"
)

func (a *App) supportCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "support",
		Short: "Collect what a helper needs, without secrets, in one archive",
		Long: `Collects what a helper needs to find out what is wrong with this cluster, and
writes one archive. The archive contains:

- the state, the decisions and the history of all members that answer
- the configuration and the logs of this host, and the findings of the doctor
- the configuration files of PostgreSQL, and the state of its data
- facts about this host, such as its disks, its memory and its packages

The command removes passwords, keys and tokens. It lists what is in the archive.
It also works while the supervisor is down, or with a configuration that has
errors. Root and the user of PostgreSQL can read everything. Other accounts get
what they may read, and the list names what is missing.

Logs can contain queries of your applications. Look through them before you pass
the archive on, or use --no-logs.`,
	}
	file := c.Flags().StringP("output", "o", "", "new file for the archive (default: pgvigil-support-HOST-TIME.tar.gz)")
	since := c.Flags().Duration("since", 24*time.Hour, "how far the logs go back")
	noLogs := c.Flags().Bool("no-logs", false, "leave the logs out")
	c.RunE = func(c *cobra.Command, _ []string) error {
		now := time.Now()
		host, err := os.Hostname()
		if err != nil {
			host = "unknown"
		}
		name := "pgvigil-support-" + host + "-" + now.UTC().Format("20060102-150405")
		fmt.Fprintln(a.Err, "Collecting. This takes some seconds.")
		s := a.newSupport()
		s.addCluster(c.Context())
		s.addDoctor(c.Context())
		s.AddHost(c.Context())
		s.AddPostgresState(c.Context(), s.config.Settings["postgres.data_dir"], s.config.Settings["postgres.bin_dir"])
		s.AddPostgresFiles(s.config.Settings["postgres.data_dir"])
		if !*noLogs {
			s.AddLogs(c.Context(), support.Logs{
				Since: now.Add(-*since), Config: s.path, DataDir: s.config.Settings["postgres.data_dir"],
				PostgresLogs: s.postgresPath("log_dir", "log"),
			})
		}
		if c.Context().Err() != nil {
			return errors.New("interrupted")
		}
		path := cmp.Or(*file, name+".tar.gz")
		if err := s.writeFile(path, name, now); err != nil {
			return err
		}
		_, err = fmt.Fprintf(a.Out, "%s\n%s\n%s", path, makeLinesPrintable(s.Contents()), support.Advice)
		return wrapOutput(err)
	}
	return c
}

// supportRun collects the parts of one archive.
type supportRun struct {
	support.Archive
	app *App
	// path is the configuration of this host, and config is its text without secrets.
	path   string
	config config.Printable
}

// newSupport reads the configuration first, because the filter gets the secrets from there.
func (a *App) newSupport() *supportRun {
	s := &supportRun{app: a}
	s.path, _ = a.configPath()
	var diags *config.Diagnostics
	s.config, diags = config.ReadPrintable(s.path)
	s.Filter.AddSecrets(s.config.Secrets...)
	s.Filter.AddSecrets(a.Getenv("PGVIGIL_PASSWORD"))
	s.Filter.AddCommands(s.config.Commands...)
	s.Filter.AddPasswordFile(s.postgresPath("pgpass", "pgpass"))
	const about = "configuration of this host"
	version, _ := a.capture("version")
	s.Add("version.txt", "version of this program", version, nil)
	for _, name := range slices.Sorted(maps.Keys(s.config.Files)) {
		s.Add("configuration/"+strings.TrimPrefix(name, "/"), about, s.config.Files[name], nil)
	}
	for _, d := range diags.List {
		s.Add("configuration/"+strings.TrimPrefix(d.Range.File, "/"), about, "", errors.New(d.Detail))
	}
	return s
}

// defaultDir returns the directory of this cluster below a parent directory, unless the
// configuration sets another one.
func (s *supportRun) defaultDir(setting, parent string) string {
	return cmp.Or(s.config.Settings[setting], filepath.Join(parent, s.config.Settings["cluster"]))
}

// postgresPath returns a path of the plugin for PostgreSQL: the setting, or else a name in the
// plugin's state directory.
func (s *supportRun) postgresPath(setting, name string) string {
	state := s.defaultDir("state_dir", "/var/lib/pgvigil")
	return cmp.Or(s.config.Settings["postgres."+setting], filepath.Join(state, "postgres", name))
}

// client returns a client for this cluster. If the configuration has errors, the client uses what
// can be read of it.
func (s *supportRun) client() (*client, error) {
	quiet := *s.app
	quiet.Err = io.Discard
	if c, err := quiet.watchingClient(); err == nil {
		return c, nil
	}
	c := newClient("guessed, because the configuration has errors")
	return c, errors.Join(
		c.useSocket(filepath.Join(s.defaultDir("run_dir", "/run/pgvigil"), api.SocketFile)),
		c.addEndpoint(cmp.Or(s.config.Settings["api.connect"], defaultEndpoint)),
		quiet.connection.configureTLS(c, nil),
	)
}

// addCluster adds the documents of all members that answer.
func (s *supportRun) addCluster(ctx context.Context) {
	c, err := s.client()
	var status *api.Status
	if err == nil {
		status, err = c.fetchStatus(ctx)
	}
	if err != nil {
		s.Add("cluster/", "", "", err)
		return
	}
	for _, d := range [][3]string{
		{"explanation.json", "/v1/explain", "the last change of the leader"},
		{"operations.json", "/v1/operations", "the last operations"},
		{"settings.json", "/v1/settings", "the PostgreSQL parameters for the whole cluster"},
	} {
		s.addDocument(ctx, c, d[1], "cluster/"+d[0], d[2])
	}
	for _, m := range status.Members {
		only := c
		if m.Name != status.Self.Name {
			if only, err = c.forEndpoint(m.API); err != nil {
				s.Add("cluster/"+m.Name+"/", "", "", err)
				continue
			}
		}
		s.addMember(ctx, only, m.Name)
	}
}

func (s *supportRun) addMember(ctx context.Context, c *client, name string) {
	for _, d := range [][3]string{
		{"status.json", "/v1/status", "what " + name + " knows about the cluster and itself"},
		{"why.json", "/v1/why", "the last decisions of " + name},
		{"history.json", "/v1/history", "all leaders, as " + name + " knows them"},
		{"events.json", "/v1/events", "the events around changes of the leader, as " + name + " knows them"},
	} {
		if !s.addDocument(ctx, c, d[1], "cluster/"+name+"/"+d[0], d[2]) {
			return // the others would fail for the same reason, and each may take seconds
		}
	}
}

// addDocument adds one document. It returns false if the supervisor does not answer.
func (s *supportRun) addDocument(ctx context.Context, c *client, url, path, about string) bool {
	var raw json.RawMessage
	var text bytes.Buffer
	err := c.get(ctx, url, &raw)
	if err == nil {
		err = json.Indent(&text, raw, "", "  ")
	}
	s.Add(path, about, text.String(), err)
	return !isUnanswered(err)
}

// addDoctor adds the findings of the doctor. The doctor of root becomes the user of the supervisor,
// so it needs a process of its own.
func (s *supportRun) addDoctor(ctx context.Context) {
	args := []string{"doctor", "--output", "json", "--config", s.path}
	const about = "findings of pgvigil doctor on this host"
	program, err := os.Executable()
	if err != nil || os.Geteuid() != 0 || s.app.DropPrivileges == nil {
		found, complaints := s.app.capture(args...)
		s.Add("doctor.json", about, found, errors.New(complaints))
		return
	}
	var out, complaints bytes.Buffer
	c := exec.CommandContext(ctx, program, args...)
	c.Stdout, c.Stderr = &out, &complaints
	err = c.Run()
	s.Add("doctor.json", about, out.String(), errors.Join(errors.New(complaints.String()), err))
}

// capture runs a command line of this program, and returns what it writes.
func (a *App) capture(args ...string) (out, complaints string) {
	var toOut, toErr bytes.Buffer
	apart := *a
	apart.Out, apart.Err, apart.OutTerminal, apart.connection = &toOut, &toErr, false, connection{}
	apart.Run(context.Background(), args)
	return toOut.String(), toErr.String()
}

// writeFile writes the archive to a new file, which only its owner can read.
func (s *supportRun) writeFile(path, name string, at time.Time) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return usageErrorf("the archive cannot be written: %w (-o names another file)", err)
	}
	if err := errors.Join(s.Write(f, name, at), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
