// SPDX-License-Identifier: Apache-2.0

package support

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
)

// Collector fills an archive for the cluster of one configuration, which may have errors.
type Collector struct {
	Archive
	// path is the configuration of this host, and config is its text without secrets.
	path   string
	config config.Printable
}

// NewCollector reads the configuration first, because the filter gets the secrets from there. password
// is a further secret, and version describes this program.
func NewCollector(path, password, version string) *Collector {
	printable, diags := config.ReadPrintable(path)
	s := &Collector{path: path, config: printable}
	s.Filter.AddSecrets(s.config.Secrets...)
	s.Filter.AddSecrets(password)
	s.Filter.AddCommands(s.config.Commands...)
	s.Filter.AddPasswordFile(s.postgresPath("pgpass", "pgpass"))
	const about = "configuration of this host"
	s.Add("version.txt", "version of this program", version, nil)
	for _, name := range slices.Sorted(maps.Keys(s.config.Files)) {
		s.Add("configuration/"+strings.TrimPrefix(name, "/"), about, s.config.Files[name], nil)
	}
	for _, d := range diags.List {
		s.Add("configuration/"+strings.TrimPrefix(d.Range.File, "/"), about, "", errors.New(d.Detail))
	}
	return s
}

// AddLocal adds the facts about this host and its PostgreSQL. With logs, it adds their entries since a time.
func (s *Collector) AddLocal(ctx context.Context, logs bool, since time.Time) {
	dataDir := s.config.Settings["postgres.data_dir"]
	s.AddHost(ctx)
	s.AddPostgresState(ctx, dataDir, s.config.Settings["postgres.bin_dir"])
	s.AddPostgresFiles(dataDir)
	if logs {
		s.AddLogs(ctx, Logs{Since: since, Config: s.path, DataDir: dataDir, PostgresLogs: s.postgresPath("log_dir", "log")})
	}
}

// defaultDir returns the directory of this cluster below a parent directory, unless the
// configuration sets another one.
func (s *Collector) defaultDir(setting, parent string) string {
	return cmp.Or(s.config.Settings[setting], filepath.Join(parent, s.config.Settings["cluster"]))
}

// postgresPath returns a path of the plugin for PostgreSQL: the setting, or else a name in the
// plugin's state directory.
func (s *Collector) postgresPath(setting, name string) string {
	state := s.defaultDir("state_dir", "/var/lib/pgvigil")
	return cmp.Or(s.config.Settings["postgres."+setting], filepath.Join(state, "postgres", name))
}

// AddCluster adds the documents of all members that answer. If connect fails because the configuration
// has errors, AddCluster uses what can be read of it.
func (s *Collector) AddCluster(ctx context.Context, connect func() (*client.Client, error), files client.TLSFiles) {
	c, err := connect()
	if err != nil {
		endpoint := cmp.Or(s.config.Settings["api.connect"], client.DefaultEndpoint)
		if c, err = client.New("guessed, because the configuration has errors", files, endpoint); err == nil {
			c.PreferSocket(filepath.Join(s.defaultDir("run_dir", "/run/pgvigil"), api.SocketFile))
		}
	}
	var status *api.Status
	if err == nil {
		status, err = c.Status(ctx)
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
			if only, err = c.ForEndpoint(m.API); err != nil {
				s.Add("cluster/"+m.Name+"/", "", "", err)
				continue
			}
		}
		s.addMember(ctx, only, m.Name)
	}
}

func (s *Collector) addMember(ctx context.Context, c *client.Client, name string) {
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
func (s *Collector) addDocument(ctx context.Context, c *client.Client, url, path, about string) bool {
	var raw json.RawMessage
	var text bytes.Buffer
	err := c.Get(ctx, url, &raw)
	if err == nil {
		err = json.Indent(&text, raw, "", "  ")
	}
	s.Add(path, about, text.String(), err)
	return !client.IsUnanswered(err)
}
