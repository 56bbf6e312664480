// SPDX-License-Identifier: Apache-2.0

package rotation

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/provision"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/setup"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// Begin stores the new secret, unless it is there. With fresh, it creates the secret. It returns the
// files with passwords that stay.
func (h *LocalHost) Begin(ctx context.Context, secret string, fresh bool) (kept []string, err error) {
	pending, err := h.Files.Pending()
	if err != nil {
		return nil, err
	}
	present, err := h.Files.Present()
	switch {
	case err != nil:
		return nil, err
	case pending != "" && (secret == "" || secret == pending):
		return nil, nil
	case secret == "" && !fresh:
		return nil, failure.Usage.Errorf("no rotation has begun on this host: give --new on one host, and --from on the others")
	case len(present) == 1 && secretfile.Clean(present[0]) == secret:
		return nil, failure.Usage.Errorf("this is the secret that this host uses already: use cluster.secret.new of the host that ran --new")
	case fresh:
		secret = setup.GenerateSecret()
	}
	if err := h.checkMayBegin(ctx, secret); err != nil {
		return nil, failure.Refused.Errorf("nothing was changed: %w", err)
	}
	_ = provision.Systemctl(ctx, "stop", h.Unit()) // it may wait with a wrong secret
	kept, err = h.Files.Begin(secret)
	if err != nil {
		return nil, failure.Refused.Errorf("%w", err)
	}
	return kept, nil
}

// Unit returns the unit in which the rotation runs.
func (h *LocalHost) Unit() string { return h.Instance.Name("pgvigil-rotate") + ".service" }

func (h *LocalHost) unitFile() string { return "/etc/systemd/system/" + h.Unit() }

// rotationUnit outlasts the login session and a reboot. Through env, SELinux does not confine the
// command as it does a supervisor.
const rotationUnit = `# Written by pgvigil secret rotate, which removes this file at its end.
[Unit]
Description=Rotation of the secret of pgvigil
After=%s.service
StartLimitIntervalSec=0

[Service]
ExecStart=/usr/bin/env %q --config %s secret rotate --foreground
Restart=on-failure
RestartSec=5s

[Install]
WantedBy=multi-user.target
`

// StartInBackground installs and starts the unit.
func (h *LocalHost) StartInBackground(ctx context.Context) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	text := fmt.Sprintf(rotationUnit, h.Instance.Unit("pgvigil"), program, h.Instance.ConfigDir())
	if err := atomicfile.Write(h.unitFile(), []byte(text), 0o644); err != nil {
		return err
	}
	return provision.Systemctl(ctx, "enable", "--quiet", "--now", h.Unit())
}

// Run does the work of the unit, and then removes the unit.
func (h *LocalHost) Run(ctx context.Context) error {
	report := func(text string) { fmt.Fprintln(h.Out, text) }
	if err := (Rotation{Member: h.cfg.Cluster.Member, Files: h.Files, Host: h, Report: report}).Run(ctx); err != nil {
		return err
	}
	return errors.Join(provision.Systemctl(ctx, "disable", "--quiet", h.Unit()), os.Remove(h.unitFile()))
}
