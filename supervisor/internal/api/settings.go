// SPDX-License-Identifier: Apache-2.0

package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Settings is the document /v1/settings: the PostgreSQL parameters for the whole cluster.
type Settings struct {
	APIVersion string `json:"apiVersion"`
	// Revision is the number of the revision in force. It is 0 if there is none. Parameters are its
	// parameters.
	Revision   uint64            `json:"revision"`
	Parameters map[string]string `json:"parameters"`
	// Revisions are the last revisions, the oldest first.
	Revisions []SettingsRevision `json:"revisions"`
	// Members are the members whose supervisors are alive.
	Members []SettingsMember `json:"members"`
}

// SettingsRevision is one state of the parameters for the whole cluster.
type SettingsRevision struct {
	Number uint64 `json:"number"`
	ID     string `json:"id"`
	// State is "pending" while the members check the revision, and then "done" or "failed".
	State string `json:"state"`
	// Result says why the revision failed.
	Result     string            `json:"result,omitempty"`
	Parameters map[string]string `json:"parameters"`
	By         string            `json:"by,omitempty"`
	Reason     string            `json:"reason,omitempty"`
	At         string            `json:"at,omitempty"`
}

// SettingsMember says how a member uses the parameters for the whole cluster.
type SettingsMember struct {
	Name string `json:"name"`
	// Revision is the number of the revision that the member uses.
	Revision uint64 `json:"revision"`
	// Own are the parameters that the member's own configuration sets, too. The member uses its own
	// values.
	Own []string `json:"own,omitempty"`
}

// SettingsChanged is the response to a change of the parameters for the whole cluster.
type SettingsChanged struct {
	APIVersion string           `json:"apiVersion"`
	Revision   SettingsRevision `json:"revision"`
}

func (s *Server) serveV1Settings(w http.ResponseWriter, _ *http.Request) {
	v := s.currentView()
	if v == nil || v.View == nil {
		writeNotReady(w)
		return
	}
	writeJSON(w, http.StatusOK, v.describeSettings())
}

func (v *view) describeSettings() Settings {
	settings := v.View.Settings.Value
	out := Settings{
		APIVersion: Version, Revision: settings.InForce().Number, Parameters: map[string]string{},
		Revisions: []SettingsRevision{}, Members: []SettingsMember{},
	}
	maps.Copy(out.Parameters, settings.InForce().Parameters)
	for _, r := range settings.Revisions {
		out.Revisions = append(out.Revisions, describeRevision(r))
	}
	for _, m := range v.View.Members {
		if !v.isStale(m.Value.Name) {
			out.Members = append(out.Members, SettingsMember{m.Value.Name, m.Value.Settings.Revision, m.Value.Settings.Own})
		}
	}
	return out
}

func describeRevision(r cluster.SettingsRevision) SettingsRevision {
	return SettingsRevision{
		Number: r.Number, ID: r.ID, State: string(r.State), Result: r.Result, Parameters: r.Parameters,
		By: r.By, Reason: r.Reason, At: formatWallClock(r.At),
	}
}

// serveSettingsChange changes the PostgreSQL parameters for the whole cluster. The body may have
// parameters, replace, base, reason and dry_run. The response waits until the members have checked
// the new revision, unless the query has wait=false.
func (s *Server) serveSettingsChange(w http.ResponseWriter, r *http.Request) {
	var c status.SettingsChange
	var parameters map[string]json.RawMessage
	f := bodyFields{
		"parameters": &parameters, "replace": &c.Replace, "base": &c.Base, "reason": &c.Reason, "dry_run": &c.DryRun,
	}.readBody(w, r)
	wait, bad := parseWait(r)
	if f == nil {
		f = bad
	}
	if f == nil {
		c.Parameters, f = readParameters(parameters, c.Replace)
	}
	if f != nil {
		f.writeResponse(w)
		return
	}
	revision, f := s.changeSettings(r, c, wait)
	if f != nil {
		f.writeResponse(w)
		return
	}
	code := http.StatusOK
	if revision.State == cluster.Pending && !c.DryRun {
		code = http.StatusAccepted
	}
	writeJSON(w, code, SettingsChanged{Version, describeRevision(revision)})
}

// replaceConfiguration replaces all PostgreSQL parameters for the whole cluster, in the format of
// Patroni. The body may be the document of GET with other parameters.
func (s *Server) replaceConfiguration(w http.ResponseWriter, r *http.Request) {
	v := s.currentView()
	if v == nil {
		writeNotReady(w)
		return
	}
	now := s.describeConfiguration(v)
	given, postgresql := now, json.RawMessage(nil)
	f := bodyFields{
		"pause": &given.Pause, "ttl": &given.TTL, "maximum_lag_on_failover": &given.MaximumLag, "postgresql": &postgresql,
	}.readBody(w, r)
	switch {
	case f != nil:
	case given != now:
		f = badRequest("PUT changes only postgresql. Use PATCH for pause. All other settings are in the configuration file of each host")
	case len(postgresql) == 0:
		f = badRequest("nothing to change: give postgresql")
	default:
		f = s.changePatroniParameters(r, postgresql, true)
	}
	if f != nil {
		f.writeResponse(w)
		return
	}
	writeJSON(w, http.StatusOK, s.describeConfiguration(s.currentView()))
}

// changePatroniParameters changes the parameters in the format of Patroni. With replace, it removes
// those that are not given.
func (s *Server) changePatroniParameters(r *http.Request, postgresql json.RawMessage, replace bool) *failure {
	if _, f := s.authorizeRequest(r, Admin); f != nil {
		return f
	}
	var fields, parameters map[string]json.RawMessage
	if err := json.Unmarshal(postgresql, &fields); err != nil {
		return badRequest("postgresql: %v", err)
	}
	if f := (bodyFields{"parameters": &parameters}).decodeFields(fields); f != nil {
		return badRequest("postgresql: %s. All other settings are in the configuration file of each host", f.reason)
	}
	changes, f := readParameters(parameters, replace)
	if f == nil {
		_, f = s.changeSettings(r, status.SettingsChange{Parameters: changes, Replace: replace}, true)
	}
	return f
}

// readParameters returns the values of parameters as PostgreSQL writes them. Null removes a
// parameter. Only a change that replaces all parameters may name none.
func readParameters(given map[string]json.RawMessage, replace bool) (map[string]*string, *failure) {
	if len(given) == 0 && !replace {
		return nil, badRequest("parameters: name at least one parameter")
	}
	out := map[string]*string{}
	for name, raw := range given {
		text := string(bytes.TrimSpace(raw))
		switch {
		case text == "null":
			out[name] = nil
			continue
		case text == "true":
			text = "on"
		case text == "false":
			text = "off"
		case text[0] == '"':
			if err := json.Unmarshal(raw, &text); err != nil {
				return nil, badRequest("%s: %v", truncateText(name), err)
			}
		case text[0] == '{', text[0] == '[':
			return nil, badRequest("%s: the value must be a string, a number, a boolean or null", truncateText(name))
		}
		out[name] = &text
	}
	return out, nil
}

// changeSettings requests a change. With wait, it returns when the members have checked the new
// revision.
func (s *Server) changeSettings(r *http.Request, c status.SettingsChange, wait bool) (cluster.SettingsRevision, *failure) {
	c.By = callerName(r)
	revision, f := s.submitSettings(r.Context(), c)
	entry := s.config.Log.With("parameters", slices.Sorted(maps.Keys(c.Parameters)), "by", c.By,
		"reason", truncateText(c.Reason), "dry_run", c.DryRun)
	if f != nil {
		entry.Warn("change of settings for the whole cluster not accepted", "why", f.reason)
		return revision, f
	}
	entry.Info("change of settings for the whole cluster accepted", "revision", revision.Number)
	if revision.State != cluster.Pending || c.DryRun || !wait {
		return revision, nil
	}
	return s.awaitRevision(r.Context(), revision)
}

func (s *Server) submitSettings(ctx context.Context, c status.SettingsChange) (cluster.SettingsRevision, *failure) {
	select {
	case s.submitSlot <- struct{}{}:
		defer func() { <-s.submitSlot }()
	default:
		return cluster.SettingsRevision{}, &failure{code: http.StatusConflict, reason: "another request is being written to the DCS"}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), submitWait)
	defer cancel()
	revision, err := s.config.Settings.Change(ctx, c)
	if err != nil {
		return revision, failureFromError(err)
	}
	return revision, nil
}

// awaitRevision returns when the members have checked a revision.
func (s *Server) awaitRevision(ctx context.Context, r cluster.SettingsRevision) (cluster.SettingsRevision, *failure) {
	ctx, cancel := context.WithTimeout(ctx, operationWait)
	defer cancel()
	tick := time.NewTicker(operationPoll)
	defer tick.Stop()
	for {
		if v := s.currentView(); v != nil && v.View != nil {
			for _, now := range v.View.Settings.Value.Revisions {
				switch {
				case now.ID != r.ID || now.State == cluster.Pending:
				case now.State == cluster.Failed:
					return now, &failure{code: http.StatusPreconditionFailed, reason: now.Result}
				default:
					return now, nil
				}
			}
		}
		select {
		case <-ctx.Done():
			return r, &failure{
				code:   http.StatusServiceUnavailable,
				reason: fmt.Sprintf("the members have not checked revision %d yet; they go on", r.Number),
			}
		case <-tick.C:
		}
	}
}
