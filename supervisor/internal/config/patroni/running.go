// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"cmp"
	"fmt"
	"net"
	"path"
	"slices"
	"strings"
)

// Running is what the running Patroni and its PostgreSQL say.
type Running struct {
	dynamic *tree
	// Settings are the settings that PostgreSQL read from files or from its command line, and
	// unix_socket_directories.
	Settings []ServerSetting
	// HBA and Ident are the texts of pg_hba.conf and pg_ident.conf.
	HBA, Ident string
}

// ServerSetting is a setting of the running PostgreSQL.
type ServerSetting struct{ Name, Value string }

// NewRunning reads the answer to GET /config, which is Patroni's dynamic configuration.
func NewRunning(dynamic []byte) (*Running, error) {
	t, err := parseYAML("GET /config", dynamic)
	if err != nil {
		return nil, err
	}
	return &Running{dynamic: t}, nil
}

// RESTInterface says how to reach the REST interface of Patroni.
type RESTInterface struct {
	URL string
	// CAFile, CertFile and KeyFile are names of PEM files. They are empty if they are not needed.
	CAFile, CertFile, KeyFile string
	// Insecure says that the certificate of the interface is not checked.
	Insecure bool
}

// REST returns how to reach the REST interface.
func (c *Config) REST() RESTInterface {
	rest, ctl := c.root.get("restapi"), c.root.get("ctl")
	r := RESTInterface{URL: "http://" + withPort(rest.get("connect_address").String(), "8008")}
	if rest.get("certfile").isEmpty() {
		return r
	}
	r.URL = "https" + strings.TrimPrefix(r.URL, "http")
	r.CAFile = cmp.Or(ctl.get("cacert").String(), rest.get("cafile").String())
	r.CertFile = ctl.get("certfile").String()
	r.KeyFile = cmp.Or(ctl.get("keyfile").String(), r.CertFile)
	r.Insecure = ctl.get("insecure").isTrue()
	return r
}

// Cluster returns the name of the cluster, and the name of its member on this host.
func (c *Config) Cluster() (scope, name string) {
	return c.root.get("scope").String(), c.root.get("name").String()
}

// KeyPrefix returns the beginning of Patroni's keys in the DCS, such as "/service/demo/".
func (c *Config) KeyPrefix() string {
	scope, _ := c.Cluster()
	return path.Join("/", cmp.Or(c.root.get("namespace").String(), "service"), scope) + "/"
}

// Conninfo returns the ways to connect to PostgreSQL as the superuser, in the form of libpq. It
// also returns the password.
func (c *Config) Conninfo() (ways []string, password string) {
	pg := c.root.get("postgresql")
	listen, port := splitPort(withPort(pg.get("listen").String(), "5432"))
	var hosts []string
	for _, host := range strings.Split(listen, ",") {
		host = strings.Trim(host, "[] ")
		if ip := net.ParseIP(host); host == "*" || ip != nil && ip.IsUnspecified() {
			host = "localhost"
		}
		hosts = append(hosts, host)
	}
	sockets := pg.get("parameters", "unix_socket_directories").words()
	if pg.get("use_unix_socket").isTrue() {
		hosts = append(sockets, hosts...)
	} else {
		hosts = append(hosts, sockets...)
	}
	role := pg.get("authentication", "superuser")
	user := cmp.Or(role.get("username").String(), "postgres")
	login := fmt.Sprintf("port=%s dbname=postgres user=%s", port, quoteConninfo(user))
	for _, name := range []string{"sslmode", "sslcert", "sslkey", "sslrootcert"} {
		if value := role.get(name); !value.isEmpty() {
			login += " " + name + "=" + quoteConninfo(value.text)
		}
	}
	for _, host := range slices.Compact(hosts) {
		ways = append(ways, "host="+quoteConninfo(host)+" "+login)
	}
	if given := role.get("password"); given != nil {
		password = given.text
	}
	return ways, password
}

func quoteConninfo(value string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(value) + "'"
}

// withPort adds the port to an address that has none.
func withPort(address, port string) string {
	if at := strings.LastIndexByte(address, ':'); at >= 0 && !strings.HasSuffix(address, "]") {
		return address
	}
	return address + ":" + port
}

// splitPort splits an address that has a port.
func splitPort(address string) (host, port string) {
	at := strings.LastIndexByte(address, ':')
	return address[:at], address[at+1:]
}
