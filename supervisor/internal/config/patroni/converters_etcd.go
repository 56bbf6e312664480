// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// etcdServers sets the endpoints. As in Patroni, only the first of proxy, url, hosts and host
// counts.
func etcdServers(c *conversion, m match) {
	section := c.root.get("etcd3")
	for _, name := range []string{"proxy", "url", "hosts", "host"} {
		if !section.get(name).isEmpty() {
			if name == m.name() {
				c.setEndpoints(m)
			}
			return
		}
	}
}

func (c *conversion) setEndpoints(m match) {
	var endpoints []string
	switch m.name() {
	case "proxy", "url":
		endpoints = []string{c.etcdURL(m.value.String())}
	default:
		port := cmp.Or(c.root.get("etcd3", "port").String(), "2379")
		for _, server := range m.value.words() {
			endpoints = append(endpoints, c.etcdScheme()+"://"+withPort(server, port))
		}
	}
	c.set(m.target(), endpoints)
	if len(endpoints) == 1 && m.name() != "proxy" && !c.root.get("etcd3", "use_proxies").isTrue() {
		c.note(m, "Patroni asks this server for the others. pgvigil uses only the servers in endpoints: add the "+
			"others there.")
	}
	if c.etcdScheme() == "https" && c.root.get("etcd3", "cacert").isEmpty() {
		c.note(m, "Patroni does not check the certificates of etcd. pgvigil checks them: if the authorities of the "+
			"system do not know them, set ca_file in tls.")
	}
}

// etcdURL returns the scheme, the host and the port of a URL. The URL can also have a user name and
// a password. Nobody can use a URL with a syntax error, but its password must not get into the
// configuration.
func (c *conversion) etcdURL(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return urlLogin.ReplaceAllString(text, "://")
	}
	if password, there := u.User.Password(); there {
		c.set("dcs.username", u.User.Username())
		c.setSecret("dcs.password_file", "etcd.password", password)
	}
	return u.Scheme + "://" + withPort(u.Host, "2379")
}

// etcdScheme returns the scheme of etcd's URLs.
func (c *conversion) etcdScheme() string {
	section := c.root.get("etcd3")
	for _, name := range []string{"proxy", "url"} {
		if scheme, _, is := strings.Cut(section.get(name).String(), "://"); is {
			return scheme
		}
	}
	return cmp.Or(section.get("protocol").String(), "http")
}

// etcdCertificate converts the client certificate. Its file can also have the key.
func etcdCertificate(c *conversion, m match) {
	if c.etcdScheme() == "https" {
		c.set(m.target(), m.value.String())
		c.set("dcs.tls.key_file", m.value.String())
	}
}

// etcdTLS converts a setting that has no effect without https.
func etcdTLS(c *conversion, m match) {
	if c.etcdScheme() == "https" {
		c.set(m.target(), m.value.String())
	}
}

// embeddedEtcd replaces another store by an etcd that pgvigil runs. Only the section raft names the
// other hosts.
func embeddedEtcd(c *conversion, m match) {
	if !c.root.get("etcd3").isEmpty() {
		c.lose(m, m.Text)
		return
	}
	own := hostOf(cmp.Or(m.value.get("self_addr").String(), c.root.get("postgresql", "connect_address").String()))
	hosts := []string{own}
	for _, partner := range m.value.get("partner_addrs").words() {
		hosts = append(hosts, hostOf(partner))
	}
	slices.Sort(hosts)
	var members object
	for _, host := range slices.Compact(hosts) {
		members = append(members, entry{name: host, value: "http://" + net.JoinHostPort(host, "2380")})
	}
	if m.Answer == No {
		members = object{} // an etcd of its own on each host would allow one primary on each host
	}
	listen := own
	if _, err := netip.ParseAddr(own); err != nil {
		listen = "0.0.0.0" // etcd refuses names here
	}
	c.set("dcs.embedded.name", own)
	c.set("dcs.embedded.data_dir", "/var/lib/pgvigil/etcd")
	c.set("dcs.embedded.listen_client", "http://"+net.JoinHostPort(listen, "2379"))
	c.set("dcs.embedded.listen_peer", "http://"+net.JoinHostPort(listen, "2380"))
	c.set("dcs.embedded.members", members)
	const advice = " The list members must be the same on all hosts. The hosts use the ports 2379 and 2380."
	if m.Answer == No {
		c.lose(m, m.Text+" Write all hosts into members, such as db1 = \"http://192.0.2.1:2380\"."+advice)
		return
	}
	c.note(m, m.Text+advice)
}

// hostOf returns the host of an address.
func hostOf(address string) string {
	host, _ := splitPort(withPort(address, "0"))
	return strings.Trim(host, "[]")
}
