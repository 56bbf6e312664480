// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// queryTimeout is how long one attempt to get an answer from the server may take.
const queryTimeout = 2500 * time.Millisecond

// aliveTimeout is how long a server may take to answer at the protocol level.
const aliveTimeout = time.Second

// reply is the result of one round of queries.
type reply struct {
	server          int // the PID of the postmaster that was asked
	answer          *answer
	pending         []string
	standbySettings map[string]int // what must be at least as high on a standby as on its primary
	refusedLines    string
	idleSlots       []idleSlot
	loginProblem    string
	dataDiskHangs   bool
	fresh           bool // says that the queries for pending, refused and barred were made
	err             error
	// alive says that the server answers at the protocol level, although it did not answer the
	// queries.
	alive bool
}

// queryWorker owns the connection to the server. It runs one round of queries at a time.
type queryWorker struct {
	conn    *session.Conn
	server  int
	replies chan reply
	busy    bool
	data    dataStall
}

// startQuery runs the queries in the background. The reply arrives in the channel replies.
func (p *queryWorker) startQuery(ctx context.Context, c *config.Config, server datadir.Postmaster, pending bool) {
	p.busy = true
	go func() {
		r := p.runQueries(ctx, c, server, pending)
		if r.err != nil {
			short, cancel := context.WithTimeout(ctx, aliveTimeout)
			defer cancel()
			r.alive = session.IsAnswering(short, server.Address)
		}
		p.replies <- r
	}()
}

func (p *queryWorker) runQueries(ctx context.Context, c *config.Config, server datadir.Postmaster, pending bool) reply {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	out := reply{server: server.PID, fresh: pending}
	if out.err = p.connect(ctx, c, server); out.err != nil {
		return out
	}
	sets, err := p.conn.Query(ctx, stateSQL)
	if err == nil {
		out.answer, err = parseAnswer(sets)
	}
	if err == nil {
		out.answer.version, _ = datadir.ParseVersion(p.conn.ServerVersion())
		out.answer.waitsForDisk, err = p.askDiskWait(ctx, out.answer)
	}
	if err == nil {
		out.dataDiskHangs = p.data.check(ctx, p.conn, out.answer, c.DataDir)
	}
	if err == nil && pending {
		out.pending, out.standbySettings, err = p.askPendingSettings(ctx)
	}
	if err == nil && pending {
		out.refusedLines, err = p.askRefusedLines(ctx, out.answer.version)
	}
	if err == nil && pending {
		out.idleSlots, err = p.askIdleSlots(ctx)
	}
	if err == nil && pending {
		out.loginProblem = p.askLoginProblem(ctx, c)
	}
	if out.err = err; err != nil || !p.conn.IsReusable() {
		p.closeConnection()
	}
	return out
}

func (p *queryWorker) askPendingSettings(ctx context.Context) (pending []string, has map[string]int, err error) {
	sets, err := p.conn.Query(ctx, pendingSQL)
	if err != nil {
		return nil, nil, err
	}
	has = map[string]int{}
	var row session.Row
	for _, row.Cells = range sets[1] {
		has[row.Cells[0]] = int(row.Int(1, 10))
	}
	return sets[0].FirstColumn(), has, row.Err
}

// connect opens a session on this server. It keeps an existing session if possible.
func (p *queryWorker) connect(ctx context.Context, c *config.Config, server datadir.Postmaster) error {
	if p.conn != nil && p.server == server.PID && !p.conn.IsClosed() {
		return nil
	}
	p.closeConnection()
	conn, err := session.ConnectLocal(ctx, c, server.Address, queryTimeout)
	p.conn, p.server = conn, server.PID
	return err
}

func (p *queryWorker) closeConnection() {
	if p.conn != nil {
		p.conn.Close()
		p.conn = nil
	}
}
