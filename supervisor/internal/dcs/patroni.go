// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// PatroniLockHolder is the name that pgvigil writes into Patroni's leader key. No member of Patroni
// has this name. Operators see it in Patroni's log.
const PatroniLockHolder = "taken-over-by-pgvigil"

// The names of Patroni's keys. They follow the prefix.
const (
	patroniLeader     = "leader"
	patroniMembers    = "members/"
	patroniConfig     = "config"
	patroniInitialize = "initialize"
)

// patroniLock makes sure that pgvigil and Patroni never lead the same database cluster.
//
// A Patroni that wants to lead must own Patroni's leader key. While a member of Patroni owns this
// key, pgvigil takes nothing over. The transaction by which pgvigil takes the cluster over also
// takes this key, and never lets it expire. So no Patroni can elect a leader any more, whatever
// operators start, stop or resume.
type patroniLock struct {
	*Config
	timeout func() time.Duration
	// publish is called after the state has changed.
	publish func()

	mu sync.Mutex
	// known says that the keys were read. exists says that there is a cluster of Patroni.
	known, exists bool
	// key is Patroni's leader key. Its revision is 0 if the key does not exist.
	key dcsdata.KeyValue
	// leader is the member of Patroni that leads. It is empty if none does.
	leader string
	// runsHere says that a member of Patroni supervises the local PostgreSQL.
	runsHere bool
}

// state returns what the core needs to know about Patroni.
func (p *patroniLock) state() cluster.Patroni {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.exists || string(p.key.Value) == PatroniLockHolder {
		return cluster.Patroni{RunsHere: p.runsHere}
	}
	return cluster.Patroni{Key: p.PatroniPrefix + patroniLeader, Leader: p.leader, RunsHere: p.runsHere}
}

// ensureKnown reads Patroni's keys if they were not read yet. Without them, the supervisor must not
// decide anything.
func (p *patroniLock) ensureKnown(ctx context.Context) error {
	p.mu.Lock()
	known := p.known || p.PatroniPrefix == ""
	p.mu.Unlock()
	if known {
		return nil
	}
	_, err := p.read(ctx)
	return err
}

// read reads Patroni's keys, and returns the revision of the DCS.
func (p *patroniLock) read(ctx context.Context) (cluster.Revision, error) {
	ctx, cancel := context.WithTimeout(ctx, p.timeout())
	defer cancel()
	found, err := p.Store.Read(ctx, p.PatroniPrefix, patroniLeader, patroniConfig, patroniInitialize, patroniMembers)
	if err != nil {
		return 0, fmt.Errorf("keys of Patroni: %w", err)
	}
	keys := map[string]dcsdata.KeyValue{}
	for _, kv := range found.Keys {
		keys[strings.TrimPrefix(kv.Key, p.PatroniPrefix)] = kv
	}
	leader, runsHere, before := p.findLeader(keys), p.runsOnHost(keys), p.state()
	p.mu.Lock()
	p.known, p.exists = true, keys[patroniLeader].Rev+keys[patroniConfig].Rev+keys[patroniInitialize].Rev != 0
	p.key, p.leader, p.runsHere = keys[patroniLeader], leader, runsHere
	p.mu.Unlock()
	if now := p.state(); now != before {
		p.Log.Info("state of patroni", "leader", now.Leader, "runs_here", now.RunsHere)
		p.publish()
	}
	return found.Revision, nil
}

// findLeader returns the member of Patroni that leads. Without a pause, the leader can be a member
// that Patroni has not elected yet.
func (p *patroniLock) findLeader(keys map[string]dcsdata.KeyValue) string {
	var config struct{ Pause bool }
	paused := json.Unmarshal(keys[patroniConfig].Value, &config) == nil && config.Pause
	leader := string(keys[patroniLeader].Value)
	switch {
	case paused && p.hasEndedHere(keys[patroniMembers+leader].Value):
		return ""
	case leader != "" || paused:
		return leader
	}
	for name := range keys {
		if strings.HasPrefix(name, patroniMembers) && name != patroniMembers+PatroniLockHolder {
			return "nobody yet"
		}
	}
	return ""
}

// runsOnHost reports whether a member of Patroni supervises the local PostgreSQL.
func (p *patroniLock) runsOnHost(keys map[string]dcsdata.KeyValue) bool {
	for name, kv := range keys {
		if !strings.HasPrefix(name, patroniMembers) || name == patroniMembers+PatroniLockHolder {
			continue
		}
		if api, here := p.memberHere(kv.Value); here && p.PatroniRuns(api) {
			return true
		}
	}
	return false
}

// hasEndedHere reports whether a member of Patroni has certainly ended on this host. In a pause it
// has left PostgreSQL running. Its leader key would expire later, but clients do not wait so long.
func (p *patroniLock) hasEndedHere(member []byte) bool {
	api, here := p.memberHere(member)
	return here && !p.PatroniRuns(api)
}

// memberHere returns the address of the REST interface of a member of Patroni, and whether the
// member supervises the local PostgreSQL.
func (p *patroniLock) memberHere(member []byte) (api string, here bool) {
	var m struct {
		Postgres string `json:"conn_url"`
		API      string `json:"api_url"`
	}
	if json.Unmarshal(member, &m) != nil {
		return "", false
	}
	postgres, err := url.Parse(m.Postgres)
	address, errAPI := url.Parse(m.API)
	if err != nil || errAPI != nil {
		return "", false
	}
	return address.Host, postgres.Host == p.ownPostgres()
}

// ownPostgres returns the address at which other members reach the local PostgreSQL.
func (p *patroniLock) ownPostgres() string {
	return net.JoinHostPort(p.Self.Host, strconv.Itoa(int(p.Self.Port)))
}

// patroniInterval is how often the supervisor looks whether the Patroni on this host has ended.
const patroniInterval = 500 * time.Millisecond

// follow keeps the state up to date until ctx ends. It does nothing if there is no cluster of
// Patroni.
func (p *patroniLock) follow(ctx context.Context) {
	for ctx.Err() == nil {
		from, err := p.read(ctx)
		p.mu.Lock()
		exists := p.exists
		p.mu.Unlock()
		if err == nil && !exists {
			return
		}
		if err != nil {
			sleep.WithContext(ctx, time.Second)
			continue
		}
		p.waitForChange(ctx, from+1)
		sleep.WithContext(ctx, retryPause)
	}
}

// waitForChange waits until the leader key changes. While Patroni decides about PostgreSQL, it
// returns earlier, because the end of a Patroni changes no key.
func (p *patroniLock) waitForChange(ctx context.Context, from cluster.Revision) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if now := p.state(); now.Leader != "" || now.RunsHere {
		defer time.AfterFunc(patroniInterval, cancel).Stop()
	}
	_ = p.Store.Watch(ctx, p.PatroniPrefix+patroniLeader, from, func(c dcsdata.Change) {
		if len(c.Keys) > 0 {
			cancel()
		}
	}) // the caller reads the keys in any case
}

// takeOver sends the transaction by which this member becomes the leader.
func (c *Client) takeOver(ctx context.Context, t transaction) dcsdata.CommitResult {
	c.patroni.guard(&t)
	a := c.sendEncoded(ctx, t)
	if a.Conflict && c.PatroniPrefix != "" {
		_, _ = c.patroni.read(ctx) // the next attempt needs the present revision of the leader key
	}
	return a
}

// guard makes a takeover fail if Patroni's leader key has changed. The first takeover also takes
// the key. Members of Patroni that still run follow the primary, because every takeover writes its
// address under the new name.
func (p *patroniLock) guard(t *transaction) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.exists {
		return
	}
	key := p.PatroniPrefix + patroniLeader
	t.compares = append(t.compares, cluster.Compare{Key: key, Rev: p.key.Rev})
	if string(p.key.Value) != PatroniLockHolder {
		t.writes = append(t.writes, dcsdata.KeyValue{Key: key, Value: []byte(PatroniLockHolder)})
	}
	member := fmt.Sprintf(`{"conn_url":"postgres://%s/postgres","state":"running","role":"primary"}`, p.ownPostgres())
	t.writes = append(t.writes, dcsdata.KeyValue{Key: p.PatroniPrefix + patroniMembers + PatroniLockHolder, Value: []byte(member)})
}
