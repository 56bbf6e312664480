// SPDX-License-Identifier: Apache-2.0

// Go listens with Multipath TCP by default. The kernel has no filters for such sockets, and package
// dcsserver needs a filter against floods.
//
//go:debug multipathtcp=0

// Command pgvigil-dcs runs a member of the embedded etcd. The command "pgvigil dcs serve" starts it
// with the same arguments. It is the only program of pgvigil that contains an etcd server. It
// refuses to run an etcd server as root.
package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsserver"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	app := &cli.App{
		In:       os.Stdin,
		Out:      os.Stdout,
		Err:      os.Stderr,
		Getenv:   os.Getenv,
		Environ:  os.Environ(),
		ServeDCS: runEtcdMember,
	}
	code := app.Run(ctx, os.Args[1:])
	stop()
	os.Exit(code)
}

// runEtcdMember runs the etcd member that the configuration describes.
func runEtcdMember(ctx context.Context, e *config.Embedded, log *slog.Logger) error {
	if os.Geteuid() == 0 {
		return errors.New("the etcd server must not run as root: start it with pgvigil dcs serve")
	}
	return dcsserver.Run(ctx, dcsserver.Config{
		Cluster: e.Cluster, Namespace: e.Namespace, Supervisor: e.Supervisor, Name: e.Name, DataDir: e.DataDir,
		ListenClient: e.ListenClient, ListenPeer: e.ListenPeer, Members: e.Members,
		Heartbeat: e.Heartbeat, Election: e.Election,
		QuotaBytes: e.QuotaBytes, CompactionRetention: e.CompactionRetention,
		ClientTLS: (*dcsserver.TLS)(e.ClientTLS), PeerTLS: (*dcsserver.TLS)(e.PeerTLS),
	}, log)
}
