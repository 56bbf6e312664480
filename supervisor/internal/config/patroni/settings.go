// SPDX-License-Identifier: Apache-2.0

// Package patroni converts the configuration of Patroni into the configuration of pgvigil.
//
// The functions in settings.go and settings_postgresql.go are one table with all settings of
// Patroni. The conversion goes through this table. To convert another setting, change its row. The
// files commands.go and calls.go have the commands of patronictl and the calls of the REST
// interface.
//
// Error messages and the tables in docs/patroni-reference.md are made from these tables.
package patroni

import (
	"slices"
	"strings"
)

// Answer says whether pgvigil has a setting of Patroni.
type Answer string

const (
	// Yes means that pgvigil has the same setting.
	Yes Answer = "yes"
	// Differently means that pgvigil has a similar setting, or needs none.
	Differently Answer = "differently"
	// No means that pgvigil cannot do this.
	No Answer = "no"
)

// Setting is a row of the table: a setting of Patroni, and what becomes of it.
type Setting struct {
	// Name is the path in patroni.yml, such as "postgresql.listen". A star stands for any name.
	Name string
	// Answer says whether pgvigil has this setting.
	Answer Answer
	// Becomes is the path in the configuration of pgvigil, such as "postgres.listen". A star stands
	// for the same name as in Name. It is empty if no attribute has this value.
	Becomes string
	// Text explains the answer, in sentences.
	Text string
	// convert writes the value into the configuration of pgvigil. If it is nil, the text is copied
	// to Becomes. Without Becomes, nothing is written: the setting is lost if Answer is No, and not
	// needed otherwise.
	convert func(*conversion, match)
}

// Settings returns the table. If a name fits several rows, the first one counts.
func Settings() []Setting {
	return slices.Concat(
		generalSettings(), dynamicSettings(), restSettings(), etcdSettings(), postgresqlSettings(), parameterSettings(),
		accountSettings(), bootstrapSettings(), watchdogSettings(), tagSettings(), logSettings(),
	)
}

// findSetting returns the row of a setting, or nil if there is none.
func findSetting(table []Setting, path []string) *Setting {
	for i := range table {
		if table[i].fits(path) {
			return &table[i]
		}
	}
	return nil
}

// fits reports whether the name of the setting stands for a path.
func (s *Setting) fits(path []string) bool {
	rest := s.Name
	for _, given := range path {
		part, after, _ := strings.Cut(rest, ".")
		if part != given && part != "*" {
			return false
		}
		rest = after
	}
	return rest == ""
}

// rows returns a row with the same answer for each name. The names begin with the prefix.
func rows(prefix string, answer Answer, text string, names ...string) []Setting {
	var out []Setting
	for _, name := range names {
		out = append(out, Setting{prefix + name, answer, "", text, nil})
	}
	return out
}

func generalSettings() []Setting {
	otherStore := "pgvigil keeps its state in etcd. It can run etcd itself on the members' hosts " +
		"(`embedded` in `dcs \"etcd\"`)."
	return slices.Concat([]Setting{
		{"scope", Yes, "", "This is the label of the block `cluster`: `cluster \"demo\" { … }`.", clusterName},
		{"name", Yes, "cluster.member", "The name has lower-case letters only.", memberName},
		{
			"namespace", Differently, "cluster.namespace",
			"Patroni and pgvigil have keys with the same names. So pgvigil uses a namespace below " +
				"Patroni's, such as `/service/pgvigil`, and Patroni's keys stay.",
			namespace,
		},
		{
			"raft", Differently, "",
			"pgvigil runs etcd on the same hosts (`embedded` in `dcs \"etcd\"`).", embeddedEtcd,
		},
		{"consul", No, "", otherStore, embeddedEtcd},
		{"zookeeper", No, "", otherStore, embeddedEtcd},
		{"exhibitor", No, "", otherStore, embeddedEtcd},
		{"kubernetes", No, "", otherStore, embeddedEtcd},
	},
		rows("", No, "pgvigil does not know Citus.", "citus"),
		rows("", Differently, "pgvigil needs no such limit.", "thread_pool_size", "thread_stack_size"),
	)
}

func dynamicSettings() []Setting {
	return []Setting{
		{"bootstrap.dcs.ttl", Yes, "cluster.ttl", "", asSeconds},
		{"bootstrap.dcs.loop_wait", Differently, "", "pgvigil acts on events, and needs no interval.", nil},
		{
			"bootstrap.dcs.retry_timeout", Differently, "",
			"pgvigil tries to reach etcd for as long as `ttl` allows.", nil,
		},
		{"bootstrap.dcs.synchronous_mode", Differently, "cluster.durability",
			"`quorum` and `on` become `\"quorum\"`: any of the standbys can acknowledge a commit. " +
				"`off` becomes `\"async\"`.", synchronousMode},
		{"bootstrap.dcs.synchronous_node_count", Yes, "cluster.synchronous_standbys", "", nodeCount},
		{"bootstrap.dcs.synchronous_mode_strict", Differently, "cluster.min_sync",
			"`on` is 1, and `off` is 0.", minSync},
		{"bootstrap.dcs.maximum_lag_on_failover", Yes, "cluster.maximum_lag_on_failover", "", asSize},
		{"bootstrap.dcs.maximum_lag_on_syncnode", Differently, "",
			"Any of the standbys can acknowledge a commit, so a slow standby delays nothing.", nil},
		{"bootstrap.dcs.primary_start_timeout", Yes, "cluster.primary_start_timeout",
			"Patroni's 0 needs no setting: if PostgreSQL crashes, another member takes over at once.", startTimeout},
		{"bootstrap.dcs.master_start_timeout", Yes, "cluster.primary_start_timeout",
			"Patroni's 0 needs no setting: if PostgreSQL crashes, another member takes over at once.", startTimeout},
		{"bootstrap.dcs.primary_stop_timeout", Yes, "cluster.primary_stop_timeout", "", stopTimeout},
		{"bootstrap.dcs.master_stop_timeout", Yes, "cluster.primary_stop_timeout", "", stopTimeout},
		{"bootstrap.dcs.failsafe_mode", Differently, "",
			"With quorum durability, the primary always goes on without etcd while enough standbys answer. " +
				"With asynchronous durability, set `failsafe_mode` in `cluster`, and give all supervisors the same " +
				"secret (`heartbeats`).", failsafeMode},
		{"bootstrap.dcs.primary_race_backoff", Differently, "",
			"With quorum durability, nobody takes over while the standbys receive WAL from the " +
				"primary. With asynchronous durability, pgvigil has nothing like this.", needsQuorum},
		{"bootstrap.dcs.check_timeline", Differently, "", "pgvigil always does this.", nil},
		{"bootstrap.dcs.max_timelines_history", Differently, "", "pgvigil keeps the last 1000 entries.", nil},
		{"bootstrap.dcs.pause", Differently, "", "Run `pgvigil pause`.", nil},
		{"bootstrap.dcs.member_slots_ttl", Differently, "",
			"pgvigil keeps the slot of a member until you run `pgvigil forget MEMBER`. " +
				"`max_slot_wal_keep_size` limits the WAL.", nil},
		{"bootstrap.dcs.ignore_slots", Differently, "", "pgvigil does not touch slots of others.", nil},
		{"bootstrap.dcs.slots", No, "",
			"pgvigil does not create slots for other programs. PostgreSQL 17 and later copies logical slots to the " +
				"standbys. After a failover, create all other slots on the new primary.", nil},
		{"bootstrap.dcs.standby_cluster", No, "",
			"pgvigil has no standby clusters. Keep Patroni on these hosts.", nil},
	}
}

func bootstrapSettings() []Setting {
	return []Setting{
		{"bootstrap.initdb", Differently, "postgres.initdb",
			"The options `encoding`, `locale`, `data-checksums` and `auth` are attributes. The others are in `options`.",
			initdbOptions},
		{"bootstrap.pg_hba", Differently, "postgres.hba",
			"Only without `postgresql.pg_hba`, and together with the lines that initdb wrote.", bootstrapHBA},
		{"bootstrap.method", No, "",
			"pgvigil creates a new cluster with initdb only. This does not matter for a cluster that exists.",
			bootstrapMethod},
		{"bootstrap.users", Differently, "", "The roles that exist stay. In a new cluster, create roles with SQL.", noteOnly},
		{"bootstrap.post_bootstrap", No, "", "pgvigil runs no program after it has created a cluster.", nil},
		{"bootstrap.post_init", No, "", "pgvigil runs no program after it has created a cluster.", nil},
	}
}

func restSettings() []Setting {
	return slices.Concat([]Setting{
		{"restapi.listen", Yes, "api.listen", "", restAddress},
		{"restapi.connect_address", Yes, "api.connect", "", restAddress},
		{"restapi.certfile", Yes, "api.tls.cert_file", "", restCertificate},
		{"restapi.keyfile", Yes, "api.tls.key_file", "", restTLS},
		{"restapi.cafile", Yes, "api.tls.ca_file", "", restTLS},
		{"restapi.verify_client", Yes, "api.tls.verify_client", "", restTLS},
		{"restapi.auth", Yes, "", "The short form of `authentication`.", restLogin},
		{"restapi.authentication.username", Yes, "api.auth.username", "", nil},
		{"restapi.authentication.password", Yes, "api.auth.password_file", "", asSecret("api.password")},
		{"restapi.allowlist", Yes, "api.changes_from", "Only addresses and networks. Changes also need a password or a " +
			"client certificate.", allowList},
		{"restapi.allowlist_include_members", Differently, "", "On the hosts of the cluster, `pgvigil` uses a Unix socket, " +
			"which `changes_from` does not limit.", allowMembers},
	},
		rows("restapi.", No, "pgvigil reads only keys without a password.", "keyfile_password"),
		rows("restapi.", No, "pgvigil sends no additional headers.", "http_extra_headers", "https_extra_headers"),
		rows("restapi.", Differently, "pgvigil accepts TLS 1.2 and later, with safe ciphers only.", "ciphers"),
		rows("restapi.", Differently, "pgvigil needs no such setting.",
			"request_queue_size", "thread_pool_size", "server_tokens"),
		rows("ctl.", Differently, "The command `pgvigil` uses the `api` block. `pgvigil --help` lists its options for TLS.",
			"auth", "authentication", "insecure", "cacert", "certfile", "keyfile"),
		rows("ctl.", No, "pgvigil reads only keys without a password.", "keyfile_password"),
	)
}

func etcdSettings() []Setting {
	return slices.Concat([]Setting{
		{"etcd3.hosts", Yes, "dcs.endpoints", "", etcdServers},
		{"etcd3.host", Differently, "dcs.endpoints",
			"Patroni asks this server for the others. pgvigil uses only the servers in `endpoints`.", etcdServers},
		{"etcd3.url", Differently, "dcs.endpoints", "As `host`.", etcdServers},
		{"etcd3.proxy", Yes, "dcs.endpoints", "", etcdServers},
		{"etcd3.port", Differently, "", "The port is a part of `endpoints`.", used},
		{"etcd3.protocol", Differently, "", "`https` is a part of `endpoints`.", used},
		{"etcd3.username", Yes, "dcs.username", "", nil},
		{"etcd3.password", Yes, "dcs.password_file", "", asSecret("etcd.password")},
		{"etcd3.cacert", Yes, "dcs.tls.ca_file", "", etcdTLS},
		{"etcd3.cert", Yes, "dcs.tls.cert_file", "", etcdCertificate},
		{"etcd3.key", Yes, "dcs.tls.key_file", "", etcdTLS},
	},
		rows("etcd3.", Differently, "pgvigil always uses `endpoints` as they are.", "use_proxies"),
		rows("etcd3.", No, "Write the servers into `endpoints`.", "srv", "srv_suffix"),
	)
}

func watchdogSettings() []Setting {
	return []Setting{
		{"watchdog.mode", Yes, "watchdog.mode", "", watchdogMode},
		{"watchdog.device", Yes, "watchdog.device", "", nil},
		{"watchdog.safety_margin", Yes, "watchdog.safety_margin", "-1 becomes half of `ttl`.", safetyMargin},
	}
}

func tagSettings() []Setting {
	return []Setting{
		{"tags.nofailover", Yes, "tags.nofailover", "Commits do not wait for this member either.", ifTrue},
		{"tags.failover_priority", Yes, "tags.failover_priority", "", failoverPriority},
		{"tags.noloadbalance", Yes, "tags.noloadbalance", "", ifTrue},
		{"tags.clonefrom", Yes, "tags.clonefrom", "", ifTrue},
		{"tags.nosync", Yes, "tags.nosync", "", ifTrue},
		{"tags.sync_priority", No, "",
			"Any of the standbys can acknowledge a commit. Only 0 has a counterpart: `nosync`.", syncPriority},
		{"tags.replicatefrom", Differently, "", "All standbys follow the leader, so the leader sends WAL to this one, too.",
			noteOnly},
		{"tags.nostream", No, "", "All standbys receive WAL from the leader.", nil},
		{"tags.*", Yes, "tags.*", "Other tags keep their names.", otherTag},
	}
}

func logSettings() []Setting {
	return slices.Concat([]Setting{
		{"log.level", Yes, "log.level", "", logLevel},
		{"log.type", Yes, "log.format", "", logFormat},
	},
		rows("log.", Differently, "pgvigil writes to the journal of systemd.",
			"dir", "file_num", "file_size", "mode", "format", "dateformat", "max_queue_size"),
		rows("log.", Differently, "`level` is for all messages.",
			"loggers", "traceback_level", "deduplicate_heartbeat_logs"),
		rows("log.", No, "pgvigil adds no fields of your own.", "static_fields"),
	)
}
