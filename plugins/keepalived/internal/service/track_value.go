// SPDX-License-Identifier: Apache-2.0

package service

import (
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/keepalived/internal/config"
	"github.com/pgvigil/pgvigil/plugins/keepalived/internal/haproxy"
	"github.com/pgvigil/pgvigil/plugins/keepalived/internal/vip"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// These are the values of the track file. With follow = "primary" the value is valueForbidden or
// valuePrimary. With follow = "haproxy" the host with the greatest value gets the address.
const (
	valueForbidden  = 0 // this host must not have the address
	valuePrimary    = 1
	valueLastResort = 1 // this host may have the address if no other host is better
	valueRouted     = 2 // HAProxy here has a route to the primary
	valueHolder     = 3 // this host has the address and keeps it
	valueNewHolder  = 4 // like valueHolder, and the address arrived recently
)

// These say how long a host keeps its rank while there is a primary and HAProxy has no route to it.
// The holder waits longer, so that it keeps the address if all hosts lose their routes together.
const holderPatience, otherPatience = 5 * time.Second, 2 * time.Second

// haproxyState is what HAProxy said last.
type haproxyState struct {
	servers []haproxy.Server
	// err says why HAProxy did not answer. It is nil if HAProxy answered.
	err error
}

func (h haproxyState) activeServers() []haproxy.Server {
	return slices.DeleteFunc(slices.Clone(h.servers), func(s haproxy.Server) bool { return !s.Active })
}

func (h haproxyState) hasPassingServer() bool {
	return slices.ContainsFunc(h.servers, func(s haproxy.Server) bool { return s.Active && !s.Failing })
}

// serverAddresses returns the addresses of the servers on this host, and of those on other hosts.
func (h haproxyState) serverAddresses() (local, others []string) {
	for _, s := range h.servers {
		address := netip.AddrPortFrom(s.Addr, s.Port).String()
		switch {
		case !s.Addr.IsValid():
		case vip.IsLocal(s.Addr):
			local = append(local, address)
		default:
			others = append(others, address)
		}
	}
	return local, others
}

// writeWantedValue writes the value that follows from the current state to the track file. The
// caller holds mu.
func (s *Service) writeWantedValue() error {
	before, value := s.file.Value(), s.wantedValue()
	s.writeError = s.file.WriteValue(value)
	if s.writeError == nil && value != before {
		slog.Info("track file changed", "path", s.file.Path(), "from", before, "to", value)
		s.wake()
	}
	return s.writeError
}

// wantedValue returns the value that the track file should have. The caller holds mu.
func (s *Service) wantedValue() int {
	if s.supervisor.cutOff {
		return valueForbidden
	}
	switch {
	case s.body.Follow == config.FollowHAProxy:
		return s.rank()
	case s.supervisor.role == pluginv1.OwnRole_OWN_ROLE_PRIMARY:
		return valuePrimary
	}
	return valueForbidden
}

// rank returns the value for follow = "haproxy". The caller holds mu.
func (s *Service) rank() int {
	s.noteAddress()
	missing := s.checkRoute()
	if missing == nil || missing == errNoPrimary { // without a primary, no other host is better
		s.routedAt = time.Now()
	}
	without, rank := time.Since(s.routedAt), s.tenure.rank()
	patient := without < holderPatience || missing == errUnchecked && without < s.ttl
	switch {
	case s.haproxy.err != nil, s.isIsolated():
		return valueForbidden
	case missing != nil && !s.tenure.isHeld() && without >= otherPatience:
		return valueForbidden
	case s.poolerError == nil && (missing == nil || rank >= valueHolder && patient):
		return rank
	}
	return valueLastResort
}

var (
	errNoPrimary = errors.New("there is no primary")
	errDown      = errors.New("no server of haproxy_backend is up")
	errBlocked   = errors.New("this host cannot connect to PostgreSQL of the primary")
	errUnchecked = errors.New("HAProxy has not checked its servers yet")
	errElsewhere = errors.New("a server of haproxy_backend is up that is not the primary")
	errUnknown   = errors.New("several servers of haproxy_backend are up, and which is the primary is not known")
)

// checkRoute returns nil if HAProxy has a route to the primary, and otherwise the reason why not.
// The health checks of HAProxy decide this, except for the question which server is the primary.
// After its start, and after a network failure, HAProxy considers servers up that are not the
// primary. The caller holds mu.
func (s *Service) checkRoute() error {
	up, t := s.haproxy.activeServers(), s.supervisor
	switch {
	case s.haproxy.err != nil:
		return s.haproxy.err
	case t.isPrimaryKnown() && t.primary == nil:
		return errNoPrimary
	case len(up) == 0:
		return errDown
	case t.primaryBlocked:
		return errBlocked
	case slices.ContainsFunc(up, func(s haproxy.Server) bool { return s.Unchecked }):
		return errUnchecked
	case !t.isPrimaryKnown() && len(up) > 1:
		return errUnknown
	case t.isPrimaryKnown() && slices.ContainsFunc(up, t.isOtherServer):
		return errElsewhere
	}
	return nil
}

// isOtherServer reports whether a server is not the primary.
func (t supervisorState) isOtherServer(server haproxy.Server) bool {
	return server.Name != t.primary.GetName() && !slices.Contains(t.primaryAddrs, server.Addr)
}

// hasVirtualAddress reports whether this host has the virtual address.
func (s *Service) hasVirtualAddress() bool {
	on, err := vip.FindInterface(s.body.VIP)
	return err == nil && on != nil
}
