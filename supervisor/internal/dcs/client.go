// SPDX-License-Identifier: Apache-2.0

// Package dcs is a member's access to the cluster's records in the DCS. It encodes, seals and
// verifies the records, keeps a view of them up to date, and sends transactions.
package dcs

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// Store is a DCS with linearizable reads and transactions. Every call ends when its context ends.
type Store interface {
	// Read returns the keys under a prefix as of one revision. If only is given, keys that it does
	// not name may be missing.
	Read(ctx context.Context, prefix string, only ...string) (dcsdata.ReadResult, error)
	// Commit sends one transaction. It never sends the transaction twice.
	Commit(ctx context.Context, compares []cluster.Compare, writes []dcsdata.KeyValue) dcsdata.CommitResult
	// Watch calls changed for every change under a prefix, in order and without a gap, beginning
	// with a revision. It returns when the stream of changes ends.
	Watch(ctx context.Context, prefix string, from cluster.Revision, changed func(dcsdata.Change)) error
}

// Config is what a Client is made of.
type Config struct {
	Store Store
	// Prefix is where the cluster's records are. PatroniPrefix is where Patroni's are, if any.
	Prefix, PatroniPrefix string
	Self                  core.Self
	// Seals prove who wrote the records. Without seals, no proof is required.
	Seals Seals
	// DemandSeals stores that records without a seal must no longer be accepted. Sealed says that an
	// earlier process has done so. FirstStart says that there was no earlier process.
	DemandSeals        func() error
	Sealed, FirstStart bool
	// EventsChanged is called when a member may have published its events. It must not block.
	EventsChanged func()
	// PatroniRuns reports whether a Patroni on this host answers at its REST address.
	PatroniRuns func(address string) bool
	Clock       func() cluster.Instant
	Log         *slog.Logger
}

// Client reads and writes the records of one cluster for one member.
type Client struct {
	Config
	ttl         atomic.Int64
	complaints  complaints
	believed    believed
	latencies   latencies // of successful calls
	writeHealth writeHealth
	viewChanged func(*cluster.View)
	running     sync.WaitGroup
	due         chan struct{}
	// timer starts the next regular read. Every change postpones it.
	timer *time.Timer

	mu   sync.Mutex
	view *cluster.View // a view never changes after it was published
	// era counts how often the DCS went back to older revisions. endWatch ends the watch of this
	// era.
	era      uint64
	endWatch context.CancelFunc
	// readAt is when the last successful read was sent.
	readAt cluster.Instant
	// strict says that records without a seal are not accepted either: see sealing.go.
	strict bool
	// everBelieved says that this supervisor has once verified the records that decide who leads.
	// This proves that it has the right secret.
	everBelieved bool
	// urgent says that the DCS is read again and again, even if the watch reports changes.
	urgent atomic.Bool
	// resealed says that the last read showed no record with the seal of a former secret.
	resealed atomic.Bool
	// patroni knows whether Patroni leads the database cluster.
	patroni *patroniLock
	// failing is the reason why the last read failed, and loggedAt is when the log said so. Only
	// changes are logged.
	failing  string
	loggedAt cluster.Instant
}

// New returns a client that has not read anything yet. Its time limits follow from the TTL.
func New(config Config, ttl cluster.Span) *Client {
	c := &Client{Config: config, strict: config.Sealed, due: make(chan struct{}, 1)}
	c.patroni = &patroniLock{Config: &c.Config, timeout: c.timeout, publish: c.publishAgain}
	c.complaints.revs, c.believed.revs = map[string]cluster.Revision{}, map[string]cluster.Revision{}
	c.SetTTL(ttl)
	return c
}

// SetTTL changes the TTL of the leadership.
func (c *Client) SetTTL(ttl cluster.Span) { c.ttl.Store(int64(ttl)) }

// TTL returns the TTL of the leadership.
func (c *Client) TTL() cluster.Span { return cluster.Span(c.ttl.Load()) }

// timeout returns how long one call of the DCS may take.
func (c *Client) timeout() time.Duration {
	return min(max(time.Duration(c.TTL()/4), 500*time.Millisecond), 3*time.Second)
}

// retryPause is the pause after a call of the DCS has failed.
const retryPause = 100 * time.Millisecond
