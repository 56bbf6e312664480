// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// TestDiskHangs freezes the disk of the primary. Everything else on the host works, and PostgreSQL
// still answers queries from memory, but all commits wait. Another member must take over.
func TestDiskHangs(t *testing.T) {
	t.Parallel()
	const defaultTTL = 30 * time.Second // must not matter with quorum durability
	for _, c := range []struct {
		name, durability string
		ttl, most        time.Duration
		prepare          func(*lab.Node) error
	}{
		{name: "quorum", durability: "quorum", ttl: defaultTTL, most: 10 * time.Second},
		{name: "quorum, supervisor on the same disk", durability: "quorum", ttl: defaultTTL, most: 15 * time.Second, prepare: moveState},
		{name: "async", durability: "async", ttl: ttl, most: 5*time.Second + ttl + 3*time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := begin(t, startWithFreezableDisks(t, lab.Options{Durability: c.durability, TTL: c.ttl}, c.prepare))
			s.freezeDisk()
			next := s.moved()
			s.moreAcks(50)
			s.waited(c.most, s.mark)
			s.always("the new primary leads", 3*time.Second, func() bool { return s.leader() == next })
			s.do(s.primary.ThawDisk())
			s.end()
		})
	}
}

// TestDiskHangsInPause freezes the disk of the primary while the cluster is paused. `pgvigil list`
// must say so. Nobody takes over before the pause ends.
func TestDiskHangsInPause(t *testing.T) {
	t.Parallel()
	s := begin(t, startWithFreezableDisks(t, lab.Options{Durability: "quorum"}, nil))
	_, err := s.standbys[0].RunPgvigil("pause")
	s.do(err)
	s.freezeDisk()
	s.eventually("pgvigil list shows a stalled leader", func() bool {
		told, err := s.standbys[0].RunPgvigil("list")
		return err == nil && strings.Contains(told, "stalled") && strings.Contains(told, "the disk does not answer")
	})
	if _, err := s.standbys[0].RunPgvigil("list", "--check"); err == nil {
		t.Error("pgvigil list --check finds nothing wrong")
	}
	s.always("the primary leads", 3*time.Second, func() bool { return s.leader() == s.primary })
	_, err = s.standbys[0].RunPgvigil("resume")
	s.do(err)
	s.moved()
	s.do(s.primary.ThawDisk())
	s.end()
}

// startWithFreezableDisks starts a cluster in which every data directory has a disk of its own.
// The function prepare may be nil.
func startWithFreezableDisks(t *testing.T, options lab.Options, prepare func(*lab.Node) error) *lab.Cluster {
	t.Helper()
	options.PGBin = newest(t)
	return start(t, options, func(c *lab.Cluster) {
		for _, n := range c.Nodes {
			err := n.UseFreezableDisk(1 << 30)
			if err == nil && prepare != nil {
				err = prepare(n)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	})
}

// moveState puts the state directory of the supervisor on the disk of the data directory.
func moveState(n *lab.Node) error {
	line := regexp.MustCompile(`(?m)^state_dir .*$`)
	moved := fmt.Sprintf("state_dir = %q", filepath.Join(filepath.Dir(n.DataDir()), "state"))
	return n.WriteConfig(line.ReplaceAllString(n.DefaultConfig(), moved))
}

// freezeDisk freezes the disk of the primary until the test ends, or until the test thaws the disk.
func (s *story) freezeDisk() {
	s.Helper()
	s.do(s.primary.FreezeDisk())
	s.Cleanup(func() { _ = s.primary.ThawDisk() }) // fails if the disk works again
}
