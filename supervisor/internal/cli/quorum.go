// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// quorumLine says which standbys a commit waits for, and how many ballots an election needs. It is
// empty if durability is "async".
func quorumLine(s *api.Status) string {
	q := s.Cluster.Quorum
	switch {
	case q == nil:
		return ""
	case q.K == 0:
		return "quorum: commits wait for no standby, and no standby can take over automatically"
	}
	ballots := "ballots"
	if q.Elect == 1 {
		ballots = "ballot"
	}
	return fmt.Sprintf(
		"quorum: a commit waits for %s; an election needs %d %s of %s",
		neededStandbys(q),
		q.Elect,
		ballots,
		strings.Join(q.Members, ", "),
	)
}

// neededStandbys says which standbys a commit waits for.
func neededStandbys(q *api.Quorum) string {
	if q.K == len(q.Standbys) {
		return phrase.Join(q.Standbys, "and")
	}
	return fmt.Sprintf("any %d of %s", q.K, strings.Join(q.Standbys, ", "))
}

// describeSync says which part a member has in acknowledging commits.
func describeSync(s *api.Status, m api.Member) string {
	switch {
	case m.Sync && s.Cluster.Quorum.K == len(s.Cluster.Quorum.Standbys):
		return "sync"
	case m.Sync:
		return "quorum"
	case m.Role != "replica":
		return ""
	}
	return "async"
}

// ballotLines lists the ballots of a running election.
func ballotLines(q *api.Quorum, epoch uint64) []string {
	if q == nil || len(q.Ballots) == 0 {
		return nil
	}
	lines := []string{fmt.Sprintf("ballots of epoch %d (the election needs %d):", epoch, q.Elect)}
	for _, b := range q.Ballots {
		lines = append(
			lines,
			fmt.Sprintf(
				"  %s at %s on timeline %d, replayed %s, priority %d",
				b.Member,
				b.LSN,
				b.Timeline,
				b.Replayed,
				b.Priority,
			),
		)
	}
	return lines
}
