// SPDX-License-Identifier: Apache-2.0

package service

import (
	"context"
	"net"
	"net/netip"
	"strconv"
	"time"

	"github.com/pgvigil/pgvigil/plugins/keepalived/internal/config"
	"github.com/pgvigil/pgvigil/plugins/keepalived/internal/probe"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

const (
	// supervisorTimeout is how long the plugin believes the last message of the supervisor. The
	// supervisor repeats it every 5 s.
	supervisorTimeout = 12 * time.Second
	// connectTimeout is the longest time to connect to PostgreSQL once, or to resolve its host
	// name.
	connectTimeout = 500 * time.Millisecond
)

// supervisorState is what the supervisor said last. It is zero if the supervisor has sent no
// message, or if its last message is too old.
type supervisorState struct {
	receivedAt time.Time
	role       pluginv1.OwnRole
	primary    *pluginv1.Endpoint
	// cutOff reports whether this host cannot reach any other host.
	cutOff bool
	// primaryBlocked says that connections from this host to the primary's PostgreSQL fail.
	primaryBlocked bool
	// primaryAddrs are the addresses of the primary's host. They are needed for follow = "haproxy".
	primaryAddrs []netip.Addr
}

// isPrimaryKnown reports whether it is known where the primary is, or that there is none. It is
// false in three cases: the supervisor is silent; PostgreSQL was just promoted here and the routes
// do not name it yet; the host name of the primary cannot be resolved.
func (t supervisorState) isPrimaryKnown() bool {
	if t.primary == nil {
		return !t.receivedAt.IsZero() && t.role != pluginv1.OwnRole_OWN_ROLE_PRIMARY
	}
	return len(t.primaryAddrs) > 0
}

// recordRequest stores what a request of the supervisor says.
func (s *Service) recordRequest(ctx context.Context, req *pluginv1.RouterApplyRequest) {
	heard := supervisorState{
		receivedAt: time.Now(),
		role:       req.GetOwnRole(),
		primary:    req.GetPrimary(),
		cutOff:     req.GetCutOff(),

		primaryBlocked: req.GetPrimaryBlocked(),
	}
	s.mu.Lock()
	last, follow := s.supervisor, s.body.Follow
	s.mu.Unlock()
	if heard.primary != nil && follow == config.FollowHAProxy {
		heard.primaryAddrs = lookUpHost(ctx, heard.primary.GetHost(), last)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.supervisor = heard
}

// lookUpHost returns the addresses of a host. It reuses the result of the last time if the host is
// the same.
func lookUpHost(ctx context.Context, host string, last supervisorState) []netip.Addr {
	if addr, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{addr.Unmap()}
	}
	if last.primary.GetHost() == host && len(last.primaryAddrs) > 0 {
		return last.primaryAddrs
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for i := range found {
		found[i] = found[i].Unmap()
	}
	return found
}

// forgetIfSilent drops the last message of the supervisor when the supervisor was silent for too
// long. It keeps the message while PostgreSQL on this host is the primary and accepts connections.
// A supervisor that cannot reach the DCS is silent, too, and it kills PostgreSQL before another
// member may lead.
func (s *Service) forgetIfSilent(ctx context.Context) {
	s.mu.Lock()
	heard := s.supervisor
	s.mu.Unlock()
	if heard.receivedAt.IsZero() || time.Since(heard.receivedAt) < supervisorTimeout ||
		heard.localPrimaryAnswers(ctx) ||
		ctx.Err() != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.supervisor.receivedAt.Equal(heard.receivedAt) {
		s.supervisor = supervisorState{}
	}
}

// localPrimaryAnswers reports whether the primary is on this host and accepts connections.
func (t supervisorState) localPrimaryAnswers(ctx context.Context) bool {
	if t.role != pluginv1.OwnRole_OWN_ROLE_PRIMARY || t.primary == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	return probe.AnyAccepts(ctx, []string{net.JoinHostPort(t.primary.GetHost(), strconv.Itoa(int(t.primary.GetPort())))})
}
