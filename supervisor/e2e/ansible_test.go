// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"encoding/base64"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

const (
	ansibleInventory = `
[pgvigil]
node1 ansible_host=10.0.0.1
node2 ansible_host=10.0.0.2
node3 ansible_host=10.0.0.3
`
	ansiblePlaybook = `
- hosts: pgvigil
  roles: [pgvigil]
  vars:
    pgvigil_cluster: demo
    pgvigil_flags: [--vip, 10.0.0.100, --etcd, "https://10.0.0.1:2379,https://10.0.0.2:2379,https://10.0.0.3:2379"]
    pgvigil_packages: [postgresql-17, etcd-server, etcd-client, haproxy, keepalived, pgbouncer]
    pgvigil_package_file: "{{ lookup('fileglob', '/root/pgvigil_*.deb') }}"
    pgvigil_wait_seconds: 60
`
	// runPlaybook runs on node1, which is also the controller.
	runPlaybook = "LC_ALL=C.UTF-8 ansible-playbook </dev/null -v -i inventory site.yml "
	readSecret  = "cat /etc/pgvigil/cluster.secret"
)

// TestAnsible runs the role in contrib/ansible. The members use Debian's etcd, which setup --apply
// configures.
func TestAnsible(t *testing.T) {
	g := newGuide(t, debian13, func(g *guide) {
		h := g.hosts[0]
		g.do(h, "apt-get install --no-install-recommends --no-download ansible-core python3-apt")
		g.copyTo(h, "../../contrib/ansible/roles", "/root/")
		for name, text := range map[string]string{"inventory": ansibleInventory, "site.yml": ansiblePlaybook} {
			if err := os.WriteFile(h.Path("/root/"+name), []byte(text), 0o644); err != nil {
				g.Fatal(err)
			}
		}
	})
	g.boot()
	g.steps(
		stage{"check mode", g.playedInCheckMode},
		stage{"member unreachable", g.playedWithoutMember},
		stage{"installed", g.playedFirst},
		stage{"repeated", g.playedAgain},
		stage{"edited by hand", g.playedAfterEdit},
		stage{"first host replaced", g.playedOnNewHost},
		stage{"secret from a vault", g.playedWithVault},
	)
}

func (g *guide) play(flags string) string {
	g.Helper()
	return g.do(g.hosts[0], runPlaybook+flags)
}

// playFails ensures that the play fails with a message, and returns its output.
func (g *guide) playFails(flags, message string) string {
	g.Helper()
	out, err := g.hosts[0].sh(g.ctx, runPlaybook+flags)
	if err == nil || !strings.Contains(out, message) {
		g.Fatalf("the play does not fail with %q:\n%s", message, out)
	}
	return out
}

// unchangedHosts returns for how many hosts a play reports no change.
func unchangedHosts(said string) int {
	return len(regexp.MustCompile(`(?m)^node\d +: ok=\d+ +changed=0 `).FindAllString(said, -1))
}

// stillBare ensures that no host has got a package or a file of pgvigil.
func (g *guide) stillBare() {
	for _, h := range g.hosts {
		g.do(h, "! ls -d /etc/{pgvigil,postgresql,haproxy} /var/cache/pgvigil* 2>/dev/null | grep .")
	}
}

func (g *guide) playedInCheckMode() {
	if said := g.play("--check"); unchangedHosts(said) > 0 {
		g.Errorf("check mode announces no change:\n%s", said)
	}
	g.stillBare()
}

func (g *guide) playedWithoutMember() {
	g.do(g.hosts[0], "sed s/10.0.0.3/10.0.0.9/ inventory >moved")
	g.playFails("-i moved --limit node1", "node3 cannot be reached and may have the secret")
	g.stillBare()
}

// sharedSecret ensures that all hosts have a secret, and that a play has not shown this secret.
func (g *guide) sharedSecret(secret, said string) {
	g.Helper()
	for _, h := range g.hosts {
		if g.do(h, readSecret) != secret {
			g.Errorf("%s has another secret", h.name)
		}
	}
	// The module slurp returns Base64. Only whole groups of three bytes have a fixed encoding.
	for _, form := range []string{secret, base64.StdEncoding.EncodeToString([]byte(secret[:30]))} {
		if strings.Contains(said, form) {
			g.Errorf("the play shows the secret:\n%s", said)
		}
	}
}

func (g *guide) playedFirst() {
	said := g.play("")
	if !strings.Contains(said, `"writes": "postgresql://USER@10.0.0.100:5000/DATABASE"`) {
		g.Errorf("the play does not show the connection strings:\n%s", said)
	}
	g.sharedSecret(g.do(g.hosts[0], readSecret), said)
	for _, h := range g.hosts {
		g.do(h, "systemctl is-active etcd && ! systemctl is-active pgvigil-dcs")
	}
	g.sql("create role app login password 'change me'")
	g.sql("create database app owner app")
	g.well()
	g.write()
}

func (g *guide) playedAgain() {
	for _, flags := range []string{"", "--check"} {
		if said := g.play(flags); unchangedHosts(said) != len(g.hosts) {
			g.Errorf("the play with the flags %q reports changes:\n%s", flags, said)
		}
	}
}

func (g *guide) playedAfterEdit() {
	const edited = "grep -q '^# by hand' /etc/pgvigil/pgvigil.hcl"
	h := g.hosts[1]
	g.do(h, "echo '# by hand' >>/etc/pgvigil/pgvigil.hcl")
	g.playFails("--limit node2", "differs from what these flags stand for")
	if said := g.play("--limit node2 -e pgvigil_force=true --check"); unchangedHosts(said) > 0 {
		g.Errorf("check mode announces no change:\n%s", said)
	}
	g.do(h, edited)
	g.play("--limit node2 -e pgvigil_force=true")
	g.do(h, "! "+edited)
}

// playedOnNewHost replaces the host that has made the secret. The play is limited to this host.
// Unlike the embedded etcd, Debian's etcd needs an administrator to join the others again.
func (g *guide) playedOnNewHost() {
	old := g.hosts[0]
	secret := g.do(old, readSecret)
	g.powerOff(old)
	h := g.host(old.name, g.root)
	h.address, h.netns, g.hosts[0] = old.address, old.netns, h
	ip(g.T, "-n "+g.hub+" link set "+h.name+" up")
	if err := h.boot(g.ctx); err != nil {
		g.Fatal(err)
	}
	g.sharedSecret(secret, g.playFails("--limit node1 -e pgvigil_wait_seconds=10", "only 2 of 3 servers of etcd answer"))
	g.do(h, g.rejoinEtcd())
	g.play("--limit node1")
	g.well()
	g.flows(boottime.Now())
}

// rejoinEtcd returns the commands for a replaced host from the README of the role.
func (g *guide) rejoinEtcd() string {
	text, err := os.ReadFile("../../contrib/ansible/README.md")
	found := regexp.MustCompile("(?s)## Replacing a host.*?```sh(.*?)```").FindSubmatch(text)
	if found == nil {
		g.Fatalf("the README has no commands for a replaced host (%v)", err)
	}
	return "set -e" + string(found[1])
}

// playedWithVault removes the secret from all hosts, and brings it back from a vault.
func (g *guide) playedWithVault() {
	secret := g.do(g.hosts[0], readSecret)
	g.do(g.hosts[0], `echo password >key; echo "pgvigil_secret: '$(`+readSecret+`)'" |
		LC_ALL=C.UTF-8 ansible-vault encrypt --vault-password-file key --output vault.yml`)
	for _, h := range g.hosts {
		g.do(h, "rm /etc/pgvigil/cluster.secret")
	}
	said := g.play("-vv -e @vault.yml --vault-password-file key")
	g.sharedSecret(secret, said)
	// Ansible logs PUT when it sends a module from a temporary file of the controller.
	_, task, _ := strings.Cut(said, "TASK [pgvigil : Write the secret]")
	if task, _, _ = strings.Cut(task, "TASK ["); !strings.Contains(task, " EXEC ") || strings.Contains(task, " PUT ") {
		g.Errorf("the secret is not sent through a pipe:\n%s", task)
	}
}
