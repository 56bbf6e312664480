// SPDX-License-Identifier: Apache-2.0

package service

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/pgvigil/pgvigil/plugins/keepalived/internal/config"
	"github.com/pgvigil/pgvigil/plugins/keepalived/internal/probe"
	"github.com/pgvigil/pgvigil/plugins/keepalived/internal/vip"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/pgping"
	"golang.org/x/sys/unix"
)

const (
	// obeyTimeout is the time that Keepalived has to react to a new value in the file.
	obeyTimeout = 3 * time.Second
	// searchInterval is the time between two searches for a duplicate address while none is known.
	searchInterval = time.Minute
)

// duplicateSearch is the result of the last search for another host that has the address. It is
// zero if no search was made since this host got the address.
type duplicateSearch struct {
	at   time.Time
	addr net.HardwareAddr
	err  error
}

// Health reports whether Keepalived can use the track file and does what the file says.
func (s *Service) Health(ctx context.Context) (bool, string) {
	on, err := vip.FindInterface(s.virtualAddress())
	if err != nil {
		return false, fmt.Sprintf("the addresses of this host cannot be listed: %v", err)
	}
	tried := make(chan string, 1)
	go func() { tried <- s.tryAddress(ctx) }()
	found := s.searchDuplicate(on)
	unreachable := <-tried
	s.mu.Lock()
	defer s.mu.Unlock()
	checks := []func(*net.Interface) string{
		s.fileProblem, s.notRunningProblem, s.obedienceProblem, s.haproxyProblem, s.poolerProblem,
	}
	if s.examineOnly {
		checks = []func(*net.Interface) string{
			s.directoryProblem,
			s.notRunningProblem,
			s.configurationProblem,
			s.leftoverProblem,
			s.haproxyAnswerProblem,
			s.poolerProblem,
		}
	}
	for _, check := range checks {
		if problem := check(on); problem != "" {
			return false, problem
		}
	}
	if found.addr != nil {
		return false, fmt.Sprintf(
			"%s is on %s here and also on a host with the hardware address %s: see why Keepalived there does "+
				"not give it up, and whether VRRP (IP protocol 112) passes between the hosts",
			s.body.VIP,
			on.Name,
			found.addr,
		)
	}
	if unreachable != "" {
		return false, unreachable
	}
	return true, s.describeState(on, found)
}

// tryAddress connects to the virtual address, and returns what is wrong. Without PgBouncer it uses
// PostgreSQL's port, which the firewalls leave open between the hosts, and takes a refusal for an
// answer. One failure is no problem yet, because the address may just be moving.
func (s *Service) tryAddress(ctx context.Context) string {
	s.mu.Lock()
	body, primary := s.body, s.supervisor.primary
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	pooler, _ := netip.ParseAddrPort(body.PgBouncerAddress)
	target, reached := netip.AddrPortFrom(body.VIP, uint16(primary.GetPort())), true
	switch {
	case primary == nil:
	case pooler.IsValid():
		target = netip.AddrPortFrom(body.VIP, pooler.Port())
		reached = pgping.Ping(ctx, target.String()) == nil
	default:
		reached = probe.AnyHostAnswers(ctx, []string{target.String()})
	}
	if failedBefore := s.addressFailed.Swap(!reached); reached || !failedBefore {
		return ""
	}
	return fmt.Sprintf("a new connection from this host to %s gets no answer: see whether a host has the address, "+
		"and whether the network and the firewalls lead there", target)
}

func (s *Service) virtualAddress() netip.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.body.VIP
}

func (s *Service) fileProblem(*net.Interface) string {
	if s.writeError == nil {
		return ""
	}
	return unwritableProblem(s.writeError)
}

func unwritableProblem(err error) string {
	return fmt.Sprintf(
		"the track file cannot be written: %v: make its directory, owned by the user of pgvigil, before Keepalived "+
			"starts",
		err,
	)
}

func (s *Service) notRunningProblem(on *net.Interface) string {
	spoken, err := vip.HasVRRPSpeaker(s.body.VIP)
	switch {
	case err != nil:
		return fmt.Sprintf("pgvigil cannot see whether Keepalived runs: %v", err)
	case spoken:
		return ""
	case on != nil:
		return fmt.Sprintf(
			"Keepalived does not run, or has no vrrp_instance, and left %s on %s: start it, or remove the address",
			s.body.VIP,
			on.Name,
		)
	}
	return "Keepalived does not run, or has no vrrp_instance: start Keepalived"
}

const trackFileRemedy = "the vrrp_instance needs a track_file with this path, \"weight 0 reverse\", as the README of the plugin shows; " +
	"if it has one, the directory was missing when Keepalived started: reload Keepalived"

// disobedienceProblem describes that this host has the address although the file forbids it.
func (s *Service) disobedienceProblem(on *net.Interface) string {
	return fmt.Sprintf("%s is on %s although %s forbids it: %s", s.body.VIP, on.Name, s.body.TrackFile, trackFileRemedy)
}

// obedienceProblem describes how Keepalived disobeys the track file. It is empty if Keepalived
// obeys.
func (s *Service) obedienceProblem(on *net.Interface) string {
	switch {
	case time.Since(s.file.ChangedAt()) < obeyTimeout:
		return ""
	case on != nil && s.file.Value() == valueForbidden:
		return s.disobedienceProblem(on)
	case s.file.IsUnread():
		return fmt.Sprintf("Keepalived has not read %s: %s", s.file.Path(), trackFileRemedy)
	case on == nil && s.body.Follow == config.FollowPrimary && s.file.Value() == valuePrimary:
		return fmt.Sprintf(
			"%s belongs here, but is on no interface: the vrrp_instance needs the address under virtual_ipaddress, an interface "+
				"that is up, and no other track that fails; see Keepalived's log",
			s.body.VIP,
		)
	}
	return ""
}

func (s *Service) haproxyProblem(*net.Interface) string {
	if s.body.Follow != config.FollowHAProxy {
		return ""
	}
	if s.haproxy.err != nil {
		return s.haproxy.err.Error()
	}
	// A change of the primary is no problem of this host, and would stay in the status for seconds.
	if err := s.checkRoute(); err != nil && err != errNoPrimary && time.Since(s.routedAt) >= otherPatience {
		return fmt.Sprintf("HAProxy here has no route to the primary: %v", err)
	}
	return ""
}

func (s *Service) poolerProblem(*net.Interface) string {
	if s.poolerError == nil {
		return ""
	}
	return fmt.Sprintf("PgBouncer does not answer, so %s prefers other hosts: %v: start PgBouncer, or correct "+
		"pgbouncer_address", s.body.VIP, s.poolerError)
}

// describeState returns the message of a healthy plugin.
func (s *Service) describeState(on *net.Interface, found duplicateSearch) string {
	switch {
	case s.examineOnly && on == nil:
		return fmt.Sprintf("Keepalived runs; %s is not here", s.body.VIP)
	case on == nil:
		return fmt.Sprintf("%s is not here; %s says %d", s.body.VIP, s.file.Path(), s.file.Value())
	case errors.Is(found.err, unix.EPERM):
		return fmt.Sprintf(
			"%s is on %s; without CAP_NET_RAW, pgvigil cannot see whether another host has the address, too",
			s.body.VIP,
			on.Name,
		)
	case found.err != nil:
		return fmt.Sprintf(
			"%s is on %s; pgvigil cannot see whether another host has the address, too: %v",
			s.body.VIP,
			on.Name,
			found.err,
		)
	}
	return fmt.Sprintf("%s is on %s", s.body.VIP, on.Name)
}

// searchDuplicate looks for another host with the address when a search is due. This is soon after
// this host got the address, and then every minute. While another host has the address, a search is
// due in every call.
func (s *Service) searchDuplicate(on *net.Interface) duplicateSearch {
	s.mu.Lock()
	last, addr := s.lastSearch, s.body.VIP
	s.mu.Unlock()
	switch {
	case on == nil:
		last = duplicateSearch{}
	case !addr.Is4():
		return duplicateSearch{err: errors.New("only an IPv4 address can be checked")}
	case last.addr == nil && time.Since(last.at) < searchInterval:
		return last
	default:
		last = duplicateSearch{at: time.Now()}
		last.addr, last.err = vip.FindDuplicate(on, addr)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastSearch = last
	return last
}
