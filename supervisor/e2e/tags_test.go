// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// TestTags ensures that no commit waits for a member with the tag nosync. It ensures that a member
// is copied from the member with the tag clonefrom instead of the primary, unless an operator names
// another one. It ensures that commits wait for a standby in another zone.
func TestTags(t *testing.T) {
	t.Parallel()
	// The leader's supervisor is restarted with new settings, which it tries out before it renews.
	options := lab.Options{PGBin: newest(t), Durability: "quorum", TTL: 3 * ttl, Cluster: "  prefer_other_zone = true\n"}
	s := begin(t, start(t, options))
	source, copied := s.standbys[0], s.standbys[1]
	s.cohort(1, s.Nodes...)
	s.tag(copied, "nosync")
	s.cohort(1, s.primary, source)
	s.moreAcks(50)

	s.tag(source, "clonefrom")
	s.command("reinit", copied.Name, "--yes", "--wait=false")
	s.eventually("the copy comes from "+source.Name, func() bool { return s.baseBackups(source) == 1 })
	if n := s.baseBackups(s.primary); n != 0 {
		t.Errorf("the primary sends %d base backups", n)
	}
	s.eventually("the reinit ends", func() bool { return s.reinits()[copied.Name] == "done" })
	s.command("reinit", copied.Name, "--from", s.primary.Name, "--yes", "--wait=false")
	s.eventually("the copy comes from the primary", func() bool { return s.baseBackups(s.primary) == 1 })
	s.eventually("the second reinit ends", func() bool { return s.reinits()[copied.Name] == "done" })

	// Without the tag, commits wait for the member again.
	s.reconfigure(copied, copied.DefaultConfig())
	s.cohort(1, s.Nodes...)

	for _, n := range s.Nodes {
		zone := "west"
		if n == copied {
			zone = "east"
		}
		config := strings.Replace(n.DefaultConfig(), "postgres {\n",
			"postgres {\n  synchronous_commit = \"remote_apply\"\n", 1)
		s.reconfigure(n, config+"\ntags {\n  zone = \""+zone+"\"\n}\n")
	}
	s.cohort(1, s.primary, copied)
	s.eventually("commits wait for the replay", func() bool { return s.value("SHOW synchronous_commit") == "remote_apply" })
	s.moreAcks(50)
	s.do(copied.KillHost())
	s.cohort(1, s.primary, source)
	s.moreAcks(50)
	s.do(copied.StartHost())
	s.cohort(1, s.primary, copied)
	for _, n := range s.Nodes {
		s.reconfigure(n, n.DefaultConfig())
	}
	s.end()
}

// reconfigure restarts the supervisor of a node with another configuration.
func (s *story) reconfigure(n *lab.Node, config string) {
	s.Helper()
	s.do(errors.Join(n.WriteConfig(config), n.KillSupervisor(), n.StartSupervisor()))
}

// tag gives a tag to a node, and restarts its supervisor with this tag. Copies to the node are
// slow.
func (s *story) tag(n *lab.Node, name string) {
	s.Helper()
	config := strings.Replace(n.DefaultConfig(), "postgres {\n",
		"postgres {\n  basebackup {\n    max_rate = \"4M\"\n  }\n", 1)
	config += "\ntags {\n  " + name + " = true\n}\n"
	s.reconfigure(n, config)
	s.eventually("the cluster sees the tag "+name, func() bool {
		list, err := s.primary.RunPgvigil("list")
		return err == nil && strings.Contains(list, name)
	})
}
