// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/logging"
)

func (a *App) dcsCommand() *cobra.Command {
	c := &cobra.Command{Use: "dcs", Short: "Run the etcd that pgvigil contains"}
	c.AddCommand(a.dcsServeCommand())
	return c
}

func (a *App) dcsServeCommand() *cobra.Command {
	return &cobra.Command{
		Use:         "serve",
		Annotations: map[string]string{stopsServers: "yes"},
		Short:       "Run this host's member of the embedded etcd",
		Long: `Runs one member of an etcd cluster on this host. The embedded block in dcs
"etcd" has the settings. The configuration needs no postgres block. The etcd
server runs until it receives SIGTERM or SIGINT.

If root starts the command, the etcd server runs as the user that the postgres
block names.`,
		RunE: func(c *cobra.Command, _ []string) error {
			cfg, path, err := a.loadHostConfig()
			if err != nil {
				return err
			}
			embedded, found := cfg.DecodeEmbedded()
			switch {
			case found.HasErrors():
				return failure.Config{Diagnostics: found}
			case embedded == nil:
				return usageErrorf("the dcs block in %s has no embedded block, so there is no etcd to run", path)
			case a.ServeDCS == nil:
				return codedErrorf(ExitError, "this program does not contain an etcd server")
			}
			dirs := []string{embedded.DataDir}
			if cfg.Certificates != nil {
				dirs = append(dirs, filepath.Dir(cfg.Certificates.Directory))
			}
			if a.DropPrivileges != nil {
				if err := a.DropPrivileges(cfg.Server.User, dirs...); err != nil {
					return err
				}
			}
			log, flush := logging.New(a.Err, cfg.Log.Format, cfg.Log.Level, cfg.Cluster.Name, cfg.Cluster.Member)
			defer flush()
			if keeper := cfg.CertificateKeeper(); keeper != nil {
				keeper.RenewAndLog(log)
				go keeper.Run(c.Context(), log)
			}
			return a.ServeDCS(c.Context(), embedded, log)
		},
	}
}
