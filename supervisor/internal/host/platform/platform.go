// SPDX-License-Identifier: Apache-2.0

// Package platform knows how the distributions package the products around a cluster: paths,
// accounts and versions. docs/platforms.md names the source of each fact.
package platform

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// Platform contains the facts of one distribution.
type Platform struct {
	Name string
	// Install is the command that installs packages.
	Install string
	// PostgresHome is the directory below which PostgreSQL's packages keep data.
	PostgresHome string
	// SELinux says that the distribution confines HAProxy and Keepalived. They then cannot read files
	// in the directories of pgvigil.
	SELinux bool
	// OwnPolicy says that this host has the package pgvigil-selinux.
	OwnPolicy bool

	// HAProxyVersion is the oldest version that the distribution has shipped.
	HAProxyVersion Version
	// HAProxyOptions is the variable with further options for HAProxy.
	HAProxyOptions Variable
	// HAProxySocket and HAProxyMaster are the paths for the admin socket and the master socket.
	HAProxySocket, HAProxyMaster string
	// HAProxyChecksAlone says that the unit also passes the options to a check without a master process.
	HAProxyChecksAlone bool
	// HAProxyRunDir says that the package creates /run/haproxy.
	HAProxyRunDir bool

	// TrackFile is a path for a file that pgvigil writes and Keepalived reads.
	TrackFile string

	// PgBouncerUser is the account of PgBouncer, and PgBouncerRunDir is where it may create a socket.
	PgBouncerUser, PgBouncerRunDir string

	// EtcdConfig is the variable that names the configuration file of etcd. EtcdDir is a directory for
	// this file that the account etcd can enter.
	EtcdConfig Variable
	EtcdDir    string
}

// Variable is a variable in the environment file of a unit.
type Variable struct{ File, Name string }

// Debian also stands for Ubuntu, and for distributions that this package does not know.
var Debian = Platform{
	Name: "Debian", Install: "apt install", PostgresHome: "/var/lib/postgresql",

	HAProxyVersion: Version{2, 4}, HAProxyOptions: Variable{"/etc/default/haproxy", "EXTRAOPTS"},
	HAProxySocket: "/run/haproxy/admin.sock", HAProxyMaster: "/run/haproxy-master.sock", HAProxyRunDir: true,
	TrackFile:     "/run/pgvigil/keepalived/vrrp",
	PgBouncerUser: "postgres", PgBouncerRunDir: "/run/postgresql",
	EtcdConfig: Variable{"/etc/default/etcd", "ETCD_CONFIG_FILE"}, EtcdDir: "/etc/etcd",
}

// RHEL and its rebuilds, with the packages of the distribution or of PGDG.
var (
	EL8  = enterpriseLinux("EL 8", Version{1, 8})
	EL9  = enterpriseLinux("EL 9", Version{2, 4})
	EL10 = enterpriseLinux("EL 10", Version{3, 0})
)

func enterpriseLinux(name string, haproxy Version) Platform {
	return Platform{
		Name: name, Install: "dnf install", PostgresHome: "/var/lib/pgsql", SELinux: true,

		HAProxyVersion: haproxy, HAProxyOptions: Variable{"/etc/sysconfig/haproxy", "OPTIONS"}, HAProxyChecksAlone: true,
		// The policy labels the sockets /run/haproxy.sock* for HAProxy, and /run/keepalived* for Keepalived.
		HAProxySocket: "/run/haproxy.sock-admin", HAProxyMaster: "/run/haproxy.sock-master",
		TrackFile:     "/run/keepalived-pgvigil/vrrp",
		PgBouncerUser: "pgbouncer", PgBouncerRunDir: "/run/pgbouncer",
		// PGDG's package closes /etc/etcd to the account etcd, again at each update.
		EtcdConfig: Variable{"/etc/etcd/etcd.conf", "ETCD_CONFIG_FILE"}, EtcdDir: "/etc/pgvigil-etcd",
	}
}

// Detect returns the platform of this host.
func Detect() Platform {
	text, _ := os.ReadFile("/etc/os-release")
	p := fromOSRelease(string(text))
	_, err := os.Stat("/usr/share/selinux/packages/pgvigil/pgvigil.te")
	p.OwnPolicy = err == nil
	return p
}

func fromOSRelease(text string) Platform {
	ids := strings.Fields(ValueIn(text, "ID") + " " + ValueIn(text, "ID_LIKE"))
	major, _, _ := strings.Cut(ValueIn(text, "VERSION_ID"), ".")
	switch {
	case !slices.Contains(ids, "rhel") && !slices.Contains(ids, "fedora"):
		return Debian
	case major == "8":
		return EL8
	case major == "9":
		return EL9
	}
	return EL10
}

// ValueIn returns the last value that the text of an environment file assigns to a variable.
func ValueIn(text, name string) string {
	all := regexp.MustCompile(`(?m)^\s*`+regexp.QuoteMeta(name)+`=(.*)$`).FindAllStringSubmatch(text, -1)
	if all == nil {
		return ""
	}
	return strings.Trim(strings.TrimSpace(all[len(all)-1][1]), `"'`)
}

// PgBouncerConsole returns how pgvigil's plugin reaches the console of PgBouncer. Only the account of
// PgBouncer can enter the directory of its socket.
func (p Platform) PgBouncerConsole(port int) string {
	host := "127.0.0.1"
	if p.PgBouncerUser == "postgres" {
		host = p.PgBouncerRunDir
	}
	return fmt.Sprintf("host=%s port=%d user=pgvigil", host, port)
}
