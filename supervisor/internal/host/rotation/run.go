// SPDX-License-Identifier: Apache-2.0

package rotation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
)

var errAnotherSecret = errors.New("moves to another new secret")

// Host is what a rotation needs of its host and of the cluster.
type Host interface {
	// Secrets asks the supervisors of all members. It fails if one does not answer.
	Secrets(context.Context) (map[string]api.Secrets, error)
	// CheckDCS returns nil if all servers of the DCS work that a rotation restarts.
	CheckDCS(context.Context) error
	// RefreshProducts makes the certificates, and lets the services around the supervisor use them.
	RefreshProducts(context.Context) error
	// RestartSupervisor keeps PostgreSQL running.
	RestartSupervisor(context.Context) error
	// RefreshPasswords lets the running services read the passwords again.
	RefreshPasswords(context.Context) error
}

// Rotation is the part of one member.
type Rotation struct {
	Member string
	Files  Files
	Host   Host
	// Report gets a sentence for each step, and for each new reason to wait.
	Report func(string)
}

const pollInterval = 200 * time.Millisecond

// Run takes the steps of this host, each when its turn has come. It waits for as long as it takes.
func (r Rotation) Run(ctx context.Context) error {
	secret, err := r.Files.Pending()
	if secret == "" {
		return err
	}
	if err := r.resume(ctx, secret); err != nil {
		return err
	}
	for {
		var own Phase
		if err := r.await(ctx, func(ctx context.Context) (err error) {
			own, err = r.turn(ctx, secret)
			return err
		}); err != nil {
			return err
		}
		if own == NewOnly {
			return r.finish(ctx)
		}
		if err := r.enter(ctx, own+1, secret); err != nil {
			return err
		}
	}
}

// resume completes a step that may have broken off. The supervisor may have started since then, and
// tell a phase that the products have not reached.
func (r Rotation) resume(ctx context.Context, secret string) error {
	present, err := r.Files.Present()
	if err != nil || !slices.Contains(present, secret) {
		return err
	}
	return r.Host.RefreshProducts(ctx)
}

// Phases returns how far each member is on its way to a secret.
func Phases(all map[string]api.Secrets, secret string) (map[string]Phase, error) {
	phases := map[string]Phase{}
	for name, s := range all {
		phase, err := phaseOf(s, api.Fingerprint([]byte(secret)))
		if err != nil {
			return nil, fmt.Errorf("%s %w: all hosts need the same one, so take it from there with --from", name, err)
		}
		phases[name] = phase
	}
	return phases, nil
}

// turn returns the phase of this member, or an error while it must wait.
func (r Rotation) turn(ctx context.Context, secret string) (Phase, error) {
	all, err := r.Host.Secrets(ctx)
	if err != nil {
		return 0, err
	}
	phases, err := Phases(all, secret)
	if err != nil {
		return 0, err
	}
	own := phases[r.Member]
	if err := checkTurn(r.Member, phases); err != nil || own == NewOnly {
		return own, err
	}
	if own == SignsWithNew && !all[r.Member].Resealed {
		return own, errors.New("records in the DCS still have the seal of the old secret, and only a leader replaces it")
	}
	return own, r.Host.CheckDCS(ctx)
}

// enter restarts the supervisor last, because its phase tells the next member to go on.
func (r Rotation) enter(ctx context.Context, phase Phase, secret string) error {
	if err := r.Files.enter(phase, secret); err != nil {
		return err
	}
	if err := r.Host.RefreshProducts(ctx); err != nil {
		return err
	}
	if err := r.await(ctx, r.Host.CheckDCS); err != nil {
		return err
	}
	if err := r.Host.RestartSupervisor(ctx); err != nil {
		return err
	}
	r.Report(fmt.Sprintf("%s %s", r.Member, phase))
	return nil
}

func (r Rotation) finish(ctx context.Context) error {
	if err := r.Files.replacePasswords(); err != nil {
		return err
	}
	if err := r.Host.RefreshPasswords(ctx); err != nil {
		return err
	}
	r.Report(r.Member + " uses the new passwords")
	return os.Remove(r.Files.NewSecret())
}

// await waits until check returns nil. It reports a reason when that has lasted for some seconds.
func (r Rotation) await(ctx context.Context, check func(context.Context) error) error {
	const quiet = 5 * time.Second
	reason, since, reported := "", time.Now(), ""
	for {
		err := check(ctx)
		switch {
		case err == nil:
			return nil
		case err.Error() != reason:
			reason, since = err.Error(), time.Now()
		case reason != reported && time.Since(since) > quiet:
			reported = reason
			r.Report("waiting: " + reason)
		}
		if !sleep.WithContext(ctx, pollInterval) {
			return cmp.Or(context.Cause(ctx), err)
		}
	}
}
