// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
)

// effectiveSettings returns the settings that Patroni uses. The section bootstrap.dcs of the result
// has the dynamic configuration without its section postgresql, which is merged into postgresql.
// socketDir is PostgreSQL's default for its socket.
func (c *conversion) effectiveSettings(local *tree, socketDir string) *tree {
	root, bootstrap := copyMap(local), copyMap(local.get("bootstrap"))
	dynamic := copyMap(bootstrap.get("dcs"))
	if c.running != nil {
		dynamic = copyMap(c.running.dynamic)
	}
	root.set("postgresql", c.mergePostgresql(dynamic.get("postgresql"), root.get("postgresql")))
	dynamic.remove("postgresql")
	bootstrap.set("dcs", dynamic)
	root.set("bootstrap", bootstrap)
	c.chooseEtcd(root)
	for _, list := range []string{"create_replica_methods", "create_replica_method"} {
		removeMethods(root.get("postgresql"), root.get("postgresql", list).words())
	}
	removeMethods(bootstrap, bootstrap.get("method").words())
	addDefaults(root, socketDir)
	addConnectAddress(root.get("postgresql"))
	return root
}

// addDefaults adds what Patroni and PostgreSQL do without a setting, where the defaults of pgvigil
// are different.
func addDefaults(root *tree, socketDir string) {
	for _, d := range []struct {
		section     []string
		name, value string
	}{
		{nil, "namespace", "/service"},
		{[]string{"bootstrap", "dcs"}, "synchronous_mode", "off"},
		{[]string{"postgresql"}, "use_pg_rewind", "off"},
		{[]string{"postgresql"}, "remove_data_directory_on_rewind_failure", "off"},
		{[]string{"postgresql", "parameters"}, "unix_socket_directories", socketDir},
	} {
		if section := root.make(d.section...); section.get(d.name).isEmpty() && d.value != "" {
			section.set(d.name, &tree{text: d.value, at: "Patroni's default"})
		}
	}
}

// addConnectAddress uses the first address to listen on if connect_address is missing, as Patroni
// does. If PostgreSQL listens on all addresses, Patroni publishes localhost, which no other host can
// use. Then the check of the new configuration asks for the address.
func addConnectAddress(postgresql *tree) {
	listen := postgresql.get("listen")
	if !postgresql.get("connect_address").isEmpty() || listen.String() == "" {
		return
	}
	hosts, port := splitPort(withPort(listen.String(), "5432"))
	first, _, _ := strings.Cut(hosts, ",")
	if first = strings.Trim(first, "[] "); !slices.Contains([]string{"", "*", "0.0.0.0", "::"}, first) {
		postgresql.set("connect_address", &tree{text: net.JoinHostPort(first, port), at: listen.at})
	}
}

// localOnly lists the settings of the section postgresql that Patroni ignores in its dynamic
// configuration.
func localOnly() []string {
	return []string{"connect_address", "proxy_address", "listen", "config_dir", "data_dir", "pgpass", "authentication"}
}

// leastValues has the parameters that Patroni takes only from its dynamic configuration, with the
// least values. If a value is less, Patroni uses its own default.
func leastValues() map[string]int64 {
	return map[string]int64{
		"max_connections": 25, "max_wal_senders": 3, "wal_keep_segments": 1, "wal_keep_size": 16,
		"max_prepared_transactions": 0, "max_locks_per_transaction": 32, "max_replication_slots": 4,
		"max_worker_processes": 2, "wal_level": 0, "track_commit_timestamp": 0, "wal_log_hints": 0, "hot_standby": 0,
	}
}

// mergePostgresql merges the section postgresql of both configurations as Patroni does, and adds
// the settings of the running server.
func (c *conversion) mergePostgresql(dynamic, local *tree) *tree {
	out, local := copyMap(dynamic), copyMap(local)
	for _, name := range localOnly() {
		out.remove(name)
	}
	local.remove("use_slots")
	global, own := copyMap(out.get("parameters")), copyMap(local.get("parameters"))
	least := leastValues()
	for _, name := range slices.Sorted(maps.Keys(least)) {
		if own.get(name).String() == global.get(name).String() {
			own.remove(name)
		}
		c.dropParameter(own, name, "Patroni ignores this parameter here. It counts only in the dynamic configuration.")
		if n, is := global.get(name).number(); is && n < least[name] {
			c.dropParameter(global, name, fmt.Sprintf("Patroni ignores values below %d.", least[name]))
		}
	}
	for _, name := range local.names {
		out.set(name, local.fields[name])
	}
	parameters := merge(global, own)
	if c.running != nil {
		c.running.addTo(parameters)
	}
	out.set("parameters", parameters)
	out.set("authentication", knownRoles(out.get("authentication")))
	return out
}

// knownRoles returns the roles that Patroni uses. It ignores all others.
func knownRoles(authentication *tree) *tree {
	out := newMap()
	for _, role := range []string{"superuser", "replication", "rewind"} {
		if settings := authentication.get(role); settings != nil {
			out.set(role, settings)
		}
	}
	return out
}

// dropParameter removes a parameter that Patroni ignores.
func (c *conversion) dropParameter(parameters *tree, name, why string) {
	if value := parameters.get(name); value != nil {
		c.note(match{&Setting{}, []string{"postgresql", "parameters", name}, value}, why)
		parameters.remove(name)
	}
}

// addTo adds the settings of the running server that Patroni's configuration lacks.
func (r *Running) addTo(parameters *tree) {
	for _, s := range r.Settings {
		known := func(name string) bool { return strings.EqualFold(name, s.Name) }
		if !slices.ContainsFunc(parameters.names, known) {
			parameters.set(s.Name, &tree{text: s.Value, at: "the running PostgreSQL", fromServer: true})
		}
	}
}

// chooseEtcd moves the section etcd to etcd3, because pgvigil uses the same servers. The two
// sections differ only in the version of etcd's interface.
func (c *conversion) chooseEtcd(root *tree) {
	old := root.get("etcd")
	switch {
	case old == nil:
		return
	case root.get("etcd3") == nil:
		root.set("etcd3", old)
	default:
		c.note(match{&Setting{}, []string{"etcd"}, old},
			"There are two sections for etcd. pgvigil uses the servers in the section etcd3.")
	}
	root.remove("etcd")
}

// removeMethods removes the sections of custom methods. The setting that lists the methods is
// reported instead.
func removeMethods(section *tree, methods []string) {
	for _, method := range methods {
		if method != "basebackup" && method != "initdb" {
			section.remove(method)
		}
	}
}
