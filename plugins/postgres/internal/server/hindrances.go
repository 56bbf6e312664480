// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// hindrancesSQL asks a primary for the reasons against a planned stop. Each row says whether the
// reason is severe, and explains it in a sentence. The next primary archives the WAL files that wait,
// but only those that it has: a standby that was copied or rewound may lack some. A copy for a
// member of the cluster is not severe, because the member copies the next primary by itself.
const hindrancesSQL = `
SELECT true, format('archive_command fails (last for %s): %s WAL files would be left to the next primary, which lacks some if it was copied meanwhile', a.last_failed_wal, w.files)
 FROM pg_stat_archiver a, (SELECT count(*) AS files FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready') w
 WHERE w.files > 0 AND a.last_failed_time > coalesce(a.last_archived_time, '-infinity')
UNION ALL
SELECT true, format('archive_command hangs or does not keep up: %s WAL files wait, the oldest for %s s, and would be left to the next primary',
  w.files, w.age)
 FROM pg_stat_archiver a, (SELECT count(*) AS files, extract(epoch FROM now() - min(modification))::bigint AS age
  FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready') w
 WHERE w.age >= 30 AND coalesce(a.last_failed_time, '-infinity') <= coalesce(a.last_archived_time, '-infinity')
UNION ALL
SELECT application_name NOT LIKE 'pgvigil clone of %', format('a base backup by %s (%s) is under way and would break off', usename, coalesce(nullif(application_name, ''), 'PID ' || pid))
 FROM pg_stat_replication WHERE state = 'backup'
UNION ALL
SELECT false, format('%s prepared transactions, the oldest since %s, go on holding their locks', count(*), min(prepared)::timestamptz(0))
 FROM pg_prepared_xacts HAVING count(*) > 0
UNION ALL
(SELECT false, format('a transaction of %s (PID %s) has run for %s s and would break off', usename, pid,
  extract(epoch FROM now() - xact_start)::bigint)
 FROM pg_stat_activity WHERE backend_type = 'client backend' AND xact_start < now() - interval '1 minute' ORDER BY xact_start LIMIT 3)`

// Hindrances implements the service.
func (s *Server) Hindrances(ctx context.Context, req *pluginv1.HindrancesRequest) (*pluginv1.HindrancesResponse, error) {
	stop := plannedStop{inPlace: req.GetInPlace()}
	for _, p := range req.GetSuccessors() {
		peer, err := parsePeer(p)
		if err != nil {
			return nil, err
		}
		stop.successors = append(stop.successors, peer)
	}
	found, err := s.findHindrances(ctx, stop)
	return &pluginv1.HindrancesResponse{Hindrances: found}, toStatus(err)
}

// plannedStop says what follows the stop of a primary.
type plannedStop struct {
	// inPlace says that the same member opens again. Otherwise one of the successors takes over.
	inPlace    bool
	successors []pgconf.Peer
}

// examineLimit is how long the sessions on other members and in other databases may take. The
// supervisor waits three seconds for the whole answer.
const examineLimit = 2 * time.Second

func (s *Server) findHindrances(ctx context.Context, stop plannedStop) ([]*pluginv1.Hindrance, error) {
	limited, cancel := context.WithTimeout(ctx, examineLimit)
	defer cancel()
	i, err := s.spare.Connect(ctx, s.settings.Config())
	if err != nil {
		return nil, err
	}
	defer i.Close()
	standby, err := i.IsRecovering(ctx)
	if err != nil {
		return nil, err
	}
	foreign, err := s.slots.ReadForeign(ctx, i)
	if err != nil || standby {
		return severeFirst(foreign.LostByCopy(i.Config)), err
	}
	answer, err := i.Query(ctx, hindrancesSQL+";\n"+databasesSQL)
	if err != nil {
		return nil, err
	}
	var found []*pluginv1.Hindrance
	for _, row := range answer[0] {
		found = append(found, &pluginv1.Hindrance{What: row[1], Severe: row[0] == "t"})
	}
	unlogged := make(chan []*pluginv1.Hindrance, 1)
	go func() { unlogged <- findUnloggedTables(limited, i, answer[1]) }()
	if !stop.inPlace {
		found = append(found, foreign.LeftBehind(limited, i.Config, stop.successors)...)
	}
	return severeFirst(append(found, <-unlogged...)), nil
}

func severeFirst(all []*pluginv1.Hindrance) []*pluginv1.Hindrance {
	var severe, others []*pluginv1.Hindrance
	for _, h := range all {
		if h.GetSevere() {
			severe = append(severe, h)
		} else {
			others = append(others, h)
		}
	}
	return append(severe, others...)
}
