// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/vm"
)

// virtualHost is a lab.Machine that QEMU emulates.
type virtualHost struct {
	*vm.Machine
	config vm.Config
}

// oneVirtual returns the options of a cluster whose last host is a virtual machine. It completes the
// given configuration of that machine.
func oneVirtual(t *testing.T, ttl time.Duration, config vm.Config) lab.Options {
	t.Helper()
	user, noUser := account.Find()
	bin, noBin := filepath.Abs(binaries())
	pgBin, noPGBin := filepath.EvalSymlinks(newest(t))
	if err := errors.Join(noUser, noBin, noPGBin); err != nil {
		t.Fatal(err)
	}
	config.UID, config.GID, config.Warm = user.UID, user.GID, []string{bin, pgBin}
	// The configuration and the logs of the node are shared with this machine.
	config.Private = []string{"run", "state", "sock", "disk", "etcd"}
	boot := func(ctx context.Context, n *lab.Node, tap string) (lab.Machine, error) {
		config.Name, config.Address, config.Tap, config.Share = n.Name, n.Address, tap, n.Dir()
		config.Dir, config.Console = filepath.Join(n.Dir(), "vm"), filepath.Join(n.Dir(), "log", "console.log")
		m, err := vm.Start(ctx, config, n.OnHost)
		return virtualHost{m, config}, err
	}
	return lab.Options{PGBin: pgBin, TTL: ttl, Parameters: small, VirtualNodes: 1, Boot: boot}
}

func (h virtualHost) Start(log string, env []string, program string, args ...string) (int, <-chan error, error) {
	return h.Run(vm.Program{
		Path: program, Args: args, Env: append(env, "TMPDIR="+filepath.Join(h.config.Share, "run")),
		Dir: h.config.Share, Log: log, UID: h.config.UID, GID: h.config.GID,
	})
}
