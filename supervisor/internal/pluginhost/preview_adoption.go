// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"errors"
	"strings"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// AdoptionPreview says what an adoption of the running PostgreSQL changes.
type AdoptionPreview struct {
	// Settings are the settings that change, sorted by name.
	Settings []SettingChange
	// MissingHBALines are lines that an administrator must add to pg_hba.conf first.
	MissingHBALines []string
	// LoginProblem says why the plugin cannot log in. The settings are not known then.
	LoginProblem string
}

// SettingChange is a setting of PostgreSQL that an adoption changes.
type SettingChange struct {
	Name string
	// Now is the present value. Then is the new value; it is empty for PostgreSQL's default.
	Now, Then string
	// NeedsRestart says that the value changes only when PostgreSQL is restarted.
	NeedsRestart bool
}

// PreviewAdoption asks the PostgreSQL plugin what an adoption would change. Examine must have
// succeeded.
func (p *Probe) PreviewAdoption(ctx context.Context) (AdoptionPreview, error) {
	if !p.Info().HasCapability("postgres.previewadoption") {
		return AdoptionPreview{}, errors.New("the plugin lacks the capability postgres.previewadoption")
	}
	answer, err := pluginv1.NewPostgresClient(p.session.conn).PreviewAdoption(ctx, &pluginv1.PreviewAdoptionRequest{})
	if err != nil {
		return AdoptionPreview{}, messageError(err)
	}
	out := AdoptionPreview{MissingHBALines: answer.GetMissingHbaLines(), LoginProblem: answer.GetLoginProblem()}
	for _, c := range answer.GetSettings() {
		// By default, the socket is in the directory of the plugin, which is temporary here.
		then := strings.ReplaceAll(c.GetThen(), p.scratch, p.runDir)
		if then != c.GetNow() {
			out.Settings = append(out.Settings, SettingChange{c.GetName(), c.GetNow(), then, c.GetNeedsRestart()})
		}
	}
	return out, nil
}
