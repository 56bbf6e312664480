// SPDX-License-Identifier: Apache-2.0

package api

import (
	"net/http"

	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// document returns a handler that responds with what describe makes from the latest view.
func document[T any](s *Server, describe func(*view) T) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		v := s.currentView()
		if v == nil {
			writeNotReady(w)
			return
		}
		writeJSON(w, http.StatusOK, describe(v))
	}
}

func (s *Server) describeStatus(v *view) Status {
	out := v.describeStatus(s.config.Now())
	out.Self.PlainText = s.config.PlainText
	if v.Postgres != nil {
		out.Self.Disks = s.disks.latest(v.Postgres.DataDir)
	}
	return out
}

func (s *Server) serveV1Rules(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, RuleTable())
}

func (v *view) describeHistory() HistoryList {
	list := HistoryList{APIVersion: Version, History: []Leadership{}}
	if v.View == nil {
		return list
	}
	for _, h := range v.View.History {
		h := h.Value
		list.History = append(list.History, Leadership{
			Epoch: h.Epoch, Leader: h.Leader, Timeline: h.Timeline, SwitchLSN: h.SwitchLSN.String(),
			Lineage: h.Lineage, Rule: string(h.Rule), Reason: h.Reason, Cause: string(h.Cause),
			At: formatWallClock(h.At),
		})
	}
	return list
}

// RuleTable returns the rule table of this binary. It needs no running supervisor.
func RuleTable() Rules {
	rules := Rules{APIVersion: Version}
	for _, s := range core.RulesBySection() {
		section := Section{Name: s.Name, Enter: emptyIfNil(s.Enter), Rules: []Rule{}}
		for _, r := range s.Rules {
			section.Rules = append(section.Rules, Rule{string(r.ID), emptyIfNil(r.When), actionNames(r.Emits), r.Why})
		}
		rules.Sections = append(rules.Sections, section)
	}
	return rules
}

// emptyIfNil replaces nil with an empty list, so that the JSON has [] and never null.
func emptyIfNil(s []string) []string {
	if s == nil {
		return []string{}
	}
	return s
}
