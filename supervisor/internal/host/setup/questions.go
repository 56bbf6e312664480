// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/pgbin"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

const (
	none     = "none"
	embedded = "embedded"
	made     = "made"
)

// The values of Plan.OtherAccounts.
const (
	Restricted = "restricted"
	Trusted    = "trusted"
)

// listQuestions returns the questions in the order in which they are asked.
func (i *Interview) listQuestions() []question {
	return slices.Concat(i.aboutMembers(), i.aboutPostgres(), i.aboutEtcd(), i.aboutAccess())
}

func (i *Interview) aboutMembers() []question {
	return []question{{
		flag:   "cluster",
		usage:  "name of the cluster, the same on all hosts",
		prompt: "Name of the cluster", take: i.takeCluster,
	}, {
		flag: "port-offset",
		usage: "for a further cluster on the same hosts: number that is added to all ports, such as 10. The cluster gets " +
			"units of its own, and its configuration is in /etc/pgvigil/CLUSTER",
		needed: never, take: i.takePortOffset,
	}, {
		flag: "member",
		usage: "name of this member (default: the member in --members that has an address of this host, or else " +
			"the name of the host)",
		prompt: "Name of this member", propose: i.proposeMember, take: i.takeMember,
	}, {
		flag:    "address",
		usage:   "address at which the other members reach this host (default: the address in --members, or else the only address)",
		prompt:  "Address at which the other members reach this host",
		propose: i.proposeAddress, mustAsk: i.isAddressUncertain, take: i.takeAddress,
	}, {
		flag:    "members",
		usage:   `all members as NAME=ADDRESS, separated by commas, the same on all hosts; "none" if there is only this member`,
		prompt:  "Other members as NAME=ADDRESS, separated by commas; or none",
		propose: func() string { return none }, mustAsk: always, take: i.takeMembers,
	}}
}

func (i *Interview) aboutPostgres() []question {
	return []question{{
		flag:   "pg-bin",
		usage:  "directory of PostgreSQL's programs (default: the newest version on this host)",
		prompt: "Directory of PostgreSQL's programs", propose: i.proposePostgres, take: i.takePostgres,
	}, {
		flag:   "data-dir",
		usage:  "PostgreSQL's data directory (default: the data directory of the distribution)",
		prompt: "Data directory", propose: i.proposeDataDir, take: i.takeDataDir,
	}, {
		flag:   "socket-dir",
		usage:  "directory of PostgreSQL's Unix socket (default: /run/postgresql, if this host has it)",
		needed: never, take: i.takeSocketDir,
	}, {
		flag: "watchdog",
		usage: "automatic: the leader uses a watchdog if its host has one, and --apply loads softdog otherwise; " +
			"required; or off (default: automatic, but off with --port-offset)",
		needed: never, take: i.takeWatchdog,
	}, {
		flag: "durability",
		usage: "quorum: commits wait for a standby, and a failover loses no acknowledged commit; or async " +
			"(default: quorum with three or more members)",
		prompt:  "Durability: quorum (commits wait for a standby, and a failover loses no acknowledged commit) or async",
		propose: i.proposeDurability, take: i.takeDurability,
	}, {
		flag:   "ttl",
		usage:  "length of the leader's lease, the same on all hosts (default: 5s with the embedded etcd, otherwise 30s)",
		needed: never, take: i.takeTTL,
	}}
}

func (i *Interview) aboutEtcd() []question {
	return []question{{
		flag:    "etcd",
		usage:   `"embedded": pgvigil runs etcd on the members; or the URLs of an existing etcd, separated by commas (default with --apply: embedded)`,
		prompt:  `etcd: "embedded" (pgvigil runs etcd on the members), or the URLs of an existing etcd, separated by commas`,
		propose: func() string { return embedded }, mustAsk: func() bool { return !i.Plan.Apply }, take: i.takeEtcd,
	}}
}

func (i *Interview) aboutAccess() []question {
	return []question{{
		flag:   "clients",
		usage:  "networks from which clients may connect, separated by commas, such as 10.0.0.0/24 (default: the network of this host's address)",
		prompt: "Networks from which clients may connect, separated by commas",
		needed: func() bool { return i.Plan.Address.IsValid() }, propose: i.proposeClients, take: i.takeClients,
	}, {
		flag:   "routers",
		usage:  `programs that lead clients to the primary: haproxy, keepalived, pgbouncer, separated by commas (default: with --vip those that are installed, otherwise "none")`,
		prompt: "Programs that lead clients to the primary, separated by commas, or none",
		needed: func() bool { return len(i.Host.Routers) > 0 || i.Plan.VIP.IsValid() }, propose: i.proposeRouters, take: i.takeRouters,
	}, {
		flag:   "vip",
		usage:  "virtual address for Keepalived",
		prompt: "Virtual address for Keepalived",
		needed: func() bool { return i.Plan.Has(Keepalived) }, take: i.takeVIP,
	}, {
		flag: "vip-members",
		usage: "members whose hosts may have the virtual address, separated by commas; with --apply, this is required " +
			"if the members are in several networks (default: all)",
		prompt: "The members are in several networks. Members whose hosts may have the virtual address, separated by commas",
		needed: func() bool { return i.Plan.Apply && i.Plan.Has(Keepalived) && i.spansNetworks() }, take: i.takeVIPMembers,
	}, {
		flag:    "api-user",
		usage:   `user who may make changes over the REST interface, with a password; or "none" (default: pgvigil)`,
		prompt:  "User who may make changes over the REST interface, with a password; or none",
		propose: func() string { return "pgvigil" }, take: i.takeAPIUser,
	}, {
		flag:    "certificates",
		usage:   `"made": pgvigil creates and renews the certificates; or the directory with your own ca.pem and host.pem (certificate and key); or "none": the hosts send everything in plain text (default: made)`,
		prompt:  `Certificates: "made" (pgvigil creates them), or the directory with your own certificates, or none`,
		propose: i.proposeCertificates, take: i.takeCertificates,
	}, {
		flag: "other-accounts",
		usage: `"restricted": the ordinary accounts of this host can neither take the ports of the cluster, nor reach ` +
			`its etcd, nor use up the memory if the host has 7 GiB or more; "trusted" lifts these restrictions (default: no change)`,
		prompt: `Ordinary accounts of this host: restricted or trusted`,
		needed: never, take: i.takeOtherAccounts,
	}, {
		flag:   "secrets",
		usage:  `on the first host "new": setup creates the secret of the cluster; on the other hosts a copy of its cluster.secret, or a directory with copies of its secret files. Without this flag, the copy must be in the directory of the configuration`,
		prompt: `Secret of the cluster: "new" on the first host; on the other hosts the path of a copy of its cluster.secret`,
		needed: i.lacksSecrets, propose: i.proposeSecrets, take: i.takeSecrets,
	}}
}

func always() bool { return true }

func never() bool { return false }

func checkName(what, s string) error {
	if !cluster.ValidName(s) {
		return fmt.Errorf("%q cannot be the name of %s. %s", s, what, strings.TrimSuffix(config.NameRule, "."))
	}
	return nil
}

func checkMemberName(s string) error {
	if lower := strings.ToLower(s); lower != s {
		return fmt.Errorf("the name of a member must not have upper-case letters: write %s", lower)
	}
	return checkName("a member", s)
}

func checkOneOf(s string, words ...string) error {
	if !slices.Contains(words, s) {
		return fmt.Errorf("must be %s", phrase.Join(words, "or"))
	}
	return nil
}

func splitList(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return r == ',' || r == ' ' })
}

func (i *Interview) takeCluster(s string) error {
	i.Plan.Cluster = s
	return checkName("a cluster", s)
}

func (i *Interview) takeMember(s string) error {
	i.Plan.Member = s
	return checkMemberName(s)
}

// proposeMember proposes the member whose address this host has. If there is none, it proposes the
// name of the host.
func (i *Interview) proposeMember() string {
	for _, name := range i.Plan.Names() {
		if i.Host.hasAddress(i.Plan.Members[name]) {
			return name
		}
	}
	return i.Host.Name
}

// proposeAddress proposes the address of this member in the list of members. If the list does not
// have it, it proposes the first address that other hosts can use.
func (i *Interview) proposeAddress() string {
	if a, there := i.Plan.Members[i.Plan.Member]; there {
		return a.String()
	}
	found := i.Host.reachableAddresses()
	if len(found) == 0 {
		return ""
	}
	if i.In != nil && len(found) > 1 {
		fmt.Fprintf(i.Out, "Addresses of this host: %s\n", formatAddresses(found))
	}
	return found[0].Addr().String()
}

// isAddressUncertain reports whether setup cannot be sure of this member's address. This is so if
// the list of members does not have it, and there are other members or several addresses.
func (i *Interview) isAddressUncertain() bool {
	_, listed := i.Plan.Members[i.Plan.Member]
	return !listed && (len(i.Plan.Members) > 0 || len(i.Host.reachableAddresses()) > 1)
}

func (i *Interview) takeAddress(s string) (err error) {
	p := i.Plan
	if p.Address, err = netip.ParseAddr(s); err != nil {
		return err
	}
	if !i.OtherHost && !i.Host.hasAddress(p.Address) {
		return fmt.Errorf("no interface of this host has the address %s. The addresses of this host are %s",
			p.Address, formatAddresses(i.Host.Addresses))
	}
	return nil
}

// takeMembers parses the list of members. The list may contain this member.
func (i *Interview) takeMembers(s string) error {
	members := map[string]netip.Addr{}
	items := splitList(s)
	switch {
	case s == none:
		items = nil
	case len(items) == 0:
		return errors.New(`must be NAME=ADDRESS for each member, or "none"`)
	}
	for _, item := range items {
		name, address, ok := strings.Cut(item, "=")
		if !ok {
			return fmt.Errorf("%q must have the form NAME=ADDRESS, such as standby=10.0.0.2", item)
		}
		if err := checkMemberName(name); err != nil {
			return err
		}
		a, err := netip.ParseAddr(address)
		if err != nil {
			return err
		}
		if _, twice := members[name]; twice || slices.Contains(slices.Collect(maps.Values(members)), a) {
			return fmt.Errorf("%s has the same name or address as another member in the list", item)
		}
		members[name] = a
	}
	if err := i.checkOwnEntry(members); err != nil {
		return err
	}
	i.Plan.Members = members
	return nil
}

// checkOwnEntry returns an error if the list of members contradicts the name or the address of this
// member.
func (i *Interview) checkOwnEntry(members map[string]netip.Addr) error {
	p := i.Plan
	for name, a := range members {
		if p.Address.IsValid() && p.Member != "" && (name == p.Member) != (a == p.Address) {
			return fmt.Errorf("this member is %s=%s, but the list of members has %s=%s", p.Member, p.Address, name, a)
		}
	}
	return nil
}

func (i *Interview) proposePostgres() string {
	if i.PresentPGBin != "" {
		return i.PresentPGBin
	}
	if len(i.Host.Postgres) == 0 {
		return ""
	}
	return i.Host.Postgres[0].Bin
}

func (i *Interview) takePostgres(s string) error {
	found, err := pgbin.Inspect(context.Background(), s)
	i.Plan.PGBin, i.Plan.chosenPGBin = found.Bin, i.Answers["pg-bin"] != "" || found.Bin != i.proposePostgres()
	return err
}

// proposeDataDir proposes the data directory of the distribution. If that directory is not empty,
// it proposes a directory next to it.
func (i *Interview) proposeDataDir() string {
	if i.PresentDataDir != "" {
		return i.PresentDataDir
	}
	parent := filepath.Dir(i.Plan.PGBin)
	version := strings.TrimPrefix(filepath.Base(parent), "pgsql-")
	base, usual := filepath.Join(platform.EL9.PostgresHome, version), "data"
	switch _, err := strconv.Atoi(version); {
	case err != nil:
		base = i.Host.Platform.PostgresHome
	case strings.HasPrefix(parent, "/usr/lib/postgresql/"):
		base, usual = filepath.Join(platform.Debian.PostgresHome, version), "main"
	}
	if dir := filepath.Join(base, usual); isEmptyDir(dir) && i.Plan.PortOffset == 0 {
		return dir
	}
	return filepath.Join(base, i.Plan.Cluster)
}

func (i *Interview) takeDataDir(s string) error {
	if i.Plan.DataDir = filepath.Clean(s); !filepath.IsAbs(s) {
		return errors.New("must be an absolute path")
	}
	i.Plan.chosenDataDir = i.Answers["data-dir"] != "" || i.Plan.DataDir != i.proposeDataDir()
	return nil
}

func (i *Interview) takeSocketDir(s string) error {
	i.Plan.SocketDir, i.Plan.chosenSocketDir = filepath.Clean(s), true
	if !filepath.IsAbs(s) {
		return errors.New("must be an absolute path")
	}
	return nil
}

func (i *Interview) takeWatchdog(s string) error {
	i.Plan.Watchdog = s
	return checkOneOf(s, config.WatchdogAutomatic, config.WatchdogRequired, config.WatchdogOff)
}

// takePortOffset wants an even number, because etcd and HAProxy each use two neighbouring ports.
func (i *Interview) takePortOffset(s string) (err error) {
	if i.Plan.PortOffset, err = strconv.Atoi(s); err != nil || i.Plan.PortOffset < 2 || i.Plan.PortOffset > 400 || i.Plan.PortOffset%2 != 0 {
		return errors.New("must be an even number from 2 to 400, such as 10")
	}
	return nil
}

func isEmptyDir(dir string) bool {
	entries, _ := os.ReadDir(dir)
	return len(entries) == 0
}

func (i *Interview) proposeDurability() string {
	if i.countMembers() >= 3 {
		return config.DurabilityQuorum
	}
	return config.DurabilityAsync
}

func (i *Interview) takeDurability(s string) error {
	i.Plan.Quorum = s == config.DurabilityQuorum
	return checkOneOf(s, config.DurabilityQuorum, config.DurabilityAsync)
}

// takeTTL leaves the check to the validation of the configuration.
func (i *Interview) takeTTL(s string) error {
	if i.Plan.TTL = s; s == "" {
		return errors.New("must be a duration, such as 10s")
	}
	return nil
}

// countMembers returns the number of members, including this member.
func (i *Interview) countMembers() int {
	n := len(i.Plan.Members)
	if _, listed := i.Plan.Members[i.Plan.Member]; !listed {
		n++
	}
	return n
}

var errEtcd = errors.New(`must be "embedded" or URLs such as http://10.0.0.1:2379`)

func (i *Interview) takeEtcd(s string) error {
	if s == embedded {
		i.Plan.Endpoints = nil
		return nil
	}
	endpoints := splitList(s)
	if len(endpoints) == 0 {
		return errEtcd
	}
	for _, e := range endpoints {
		u, err := url.Parse(e)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Port() == "" ||
			strings.Trim(u.Path, "/") != "" {
			return fmt.Errorf("%q: %w", e, errEtcd)
		}
	}
	i.Plan.Endpoints = endpoints
	return nil
}

func (i *Interview) takeAPIUser(s string) error {
	switch i.Plan.APIUser = s; s {
	case "":
		return errors.New("must be a name, or none")
	case none:
		i.Plan.APIUser = ""
	}
	return nil
}

func (i *Interview) takeCertificates(s string) error {
	if i.Plan.Certificates = s; s != made && s != none && !filepath.IsAbs(s) {
		return errors.New(`must be "made", "none" or an absolute path`)
	}
	return nil
}

func (i *Interview) takeOtherAccounts(s string) error {
	i.Plan.OtherAccounts = s
	return checkOneOf(s, Restricted, Trusted)
}

// lacksSecrets reports whether a file with a secret is missing.
func (i *Interview) lacksSecrets() bool {
	if !i.Plan.FirstRelease {
		return !i.HasSecret(clusterFile) // the others are derived
	}
	return slices.ContainsFunc(i.Plan.SecretFiles(), func(name string) bool { return !i.HasSecret(name) })
}

func (i *Interview) proposeSecrets() string {
	if i.Plan.Members != nil && i.countMembers() == 1 {
		return NewSecrets
	}
	return ""
}

func (i *Interview) takeSecrets(s string) error {
	if i.Secrets = s; s != NewSecrets && !filepath.IsAbs(s) {
		return errors.New(`must be "new" or an absolute path`)
	}
	i.detectFirstRelease()
	return nil
}

// checkAnswers checks whether the answers fit together.
func (i *Interview) checkAnswers() error {
	p := i.Plan
	if err := i.checkOwnEntry(p.Members); err != nil {
		return failure.Usage.Errorf("%w", err)
	}
	if p.Quorum && i.countMembers() == 1 {
		return failure.Usage.Errorf(
			"--durability quorum: commits would wait for a standby, but there is no other member. Use async",
		)
	}
	if p.FirstRelease && p.Own() {
		return failure.Usage.Errorf("the secrets are those of a cluster without certificates (%s, but no %s). "+
			"Use --certificates none", heartbeatFile, clusterFile)
	}
	if p.PortOffset != 0 && p.OtherAccounts != "" {
		return failure.Usage.Errorf("--other-accounts applies to the whole host, so give it for the first cluster")
	}
	p.Members[p.Member] = p.Address
	p.Platform, p.OldHAProxy, p.OldPgBouncer = i.Host.Platform.For(p.Instance()), i.Host.OldHAProxy, i.Host.OldPgBouncer
	p.Watchdog = cmp.Or(p.Watchdog, p.usualWatchdog())
	return p.checkVIP()
}

// usualWatchdog leaves the watchdog to the first cluster, because only one process can open it.
func (p *Plan) usualWatchdog() string {
	if p.PortOffset != 0 {
		return config.WatchdogOff
	}
	return config.WatchdogAutomatic
}
