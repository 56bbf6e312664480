// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
)

const etcdUnit = "etcd"

// EtcdEndpoints returns the client URLs of etcd if it runs on this host with the cluster's certificates.
func (s Site) EtcdEndpoints() (urls []string) {
	if s.Embedded != nil {
		return s.Embedded.Endpoints
	}
	if files := s.etcdCredentials(); files != nil && exists(files[0].path) {
		for _, peer := range s.Etcd.Peers {
			urls = append(urls, s.Etcd.Scheme+"://"+net.JoinHostPort(peer.Host, peer.Port))
		}
	}
	return urls
}

// mayConfigureEtcd reports whether the etcd of this host is pgvigil's to configure. An etcd that the
// site has set up may have other users, so it stays as it is.
func (p *Plan) mayConfigureEtcd(s Site) bool {
	e := *s.Etcd
	if old, _ := os.ReadFile(e.Path()); firstLine(string(old)) == firstLine(e.String()) {
		return true
	}
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(e.Self.Host, e.Self.Port), time.Second)
	if err == nil {
		conn.Close()
	}
	// The packages start a single server for the loopback interface, with a directory of this name.
	data, _ := filepath.Glob("/var/lib/etcd/*/member")
	data = slices.DeleteFunc(data, func(dir string) bool {
		return dir == "/var/lib/etcd/default/member" || dir == "/var/lib/etcd/default.etcd/member"
	})
	variables, _ := os.ReadFile(s.Platform.EtcdConfig.File)
	configured := exists(e.Path()) || slices.ContainsFunc([]string{s.Platform.EtcdConfig.Name, "ETCD_INITIAL_CLUSTER"},
		func(name string) bool { return platform.ValueIn(string(variables), name) != "" })
	ownCertificates := e.TLS() && s.Config.Certificates == nil
	if err == nil || configured || len(data) > 0 || exists("/var/lib/etcd/member") || s.Instance != "" || ownCertificates {
		p.Notes = append(p.Notes, "Setup leaves the etcd of this host as it is, because the site has set it up.")
		return false
	}
	return true
}

// addEtcd has no check of the file, because etcd has no command for that.
func (p *Plan) addEtcd(s Site) service {
	e, variable := *s.Etcd, s.Platform.EtcdConfig
	if platform.FindProgram("etcd") == "" {
		p.refuse("the endpoints of etcd name this host, but etcd is not installed: install it, or use --etcd embedded")
	}
	p.addFiles(s.etcdCredentials())
	if !exists(e.Path()) { // with another data directory or list of members, etcd would begin again
		p.addFile(file{path: e.Path(), content: fixed(e.String()), unit: etcdUnit, onlyAtStart: true})
	}
	p.addFile(file{
		path: variable.File, content: withVariable(variable.Name, func(string) string { return e.Path() }),
		unit: etcdUnit, onlyAtStart: true,
	})
	return service{unit: etcdUnit, listens: hostsOf(e.Client(), e.Peer()), queued: true}
}
