// SPDX-License-Identifier: Apache-2.0

package patroni

import "slices"

// postgresqlSettings returns the settings of the section postgresql. Most of them can be in
// patroni.yml and in the dynamic configuration.
func postgresqlSettings() []Setting {
	return slices.Concat([]Setting{
		{"postgresql.listen", Yes, "postgres.listen", "", postgresAddress},
		{"postgresql.connect_address", Yes, "postgres.connect", "", postgresAddress},
		{"postgresql.data_dir", Yes, "postgres.data_dir", "", nil},
		{"postgresql.bin_dir", Yes, "postgres.bin_dir", "", nil},
		{"postgresql.pgpass", Yes, "postgres.pgpass", "", nil},
		{"postgresql.use_pg_rewind", Yes, "postgres.use_rewind", "In pgvigil, the default is true.", useRewind},
		{"postgresql.remove_data_directory_on_rewind_failure", Yes, "postgres.remove_data_on_rewind_failure",
			"In pgvigil, the default is true.", asFlag},
		{"postgresql.remove_data_directory_on_diverged_timelines", Yes, "postgres.remove_data_on_rewind_failure",
			"In pgvigil, the default is true.", ifTrue},
		{"postgresql.pg_hba", Yes, "postgres.hba",
			"pgvigil adds the lines that the members need.", hbaLines},
		{"postgresql.pg_ident", Yes, "postgres.ident", "", identLines},
		{"postgresql.basebackup", Differently, "postgres.basebackup",
			"The options `checkpoint` and `max-rate` are attributes. The others are in `options`.", basebackupOptions},
		{"postgresql.recovery_conf", Differently, "",
			"`restore_command` is an attribute. The other settings are in `parameters`.", recoveryConf},
		{"postgresql.create_replica_methods", No, "",
			"pgvigil copies the data of another member with pg_basebackup.", replicaMethods},
		{"postgresql.create_replica_method", No, "",
			"pgvigil copies the data of another member with pg_basebackup.", replicaMethods},
	},
		callbackSettings(),
		rows("postgresql.", No, "pgvigil runs no scripts before a promotion or a stop.", "pre_promote", "before_stop"),
		rows("postgresql.", No, "pgvigil uses the usual names of PostgreSQL's programs.", "bin_name"),
		rows("postgresql.", No, "pgvigil does not publish this address.", "proxy_address"),
		rows("postgresql.", No, "pgvigil chooses the options of pg_rewind.", "rewind"),
		rows("postgresql.", No, "The settings of a member do not depend on its role.",
			"parameters_primary", "parameters_replica", "parameters_standby_leader",
			"pg_hba_primary", "pg_hba_replica", "pg_hba_standby_leader",
			"pg_ident_primary", "pg_ident_replica", "pg_ident_standby_leader"),
		rows("postgresql.", Differently, "Every member always has a slot.", "use_slots"),
		rows("postgresql.", Differently, "pgvigil always uses the Unix socket on its own host.",
			"use_unix_socket", "use_unix_socket_repl"),
		rows("postgresql.", Differently, "pgvigil writes PostgreSQL's files into the data directory.", "config_dir"),
		rows("postgresql.", Differently, "When pgvigil takes PostgreSQL over, it copies the settings of this file "+
			"into `postgresql.base.conf`.", "custom_conf"),
		rows("postgresql.", Differently, "pgvigil waits for as long as PostgreSQL needs. `start_timeout` can limit this.",
			"pg_ctl_timeout"),
	)
}

// callbackSettings returns the scripts that Patroni runs when a role changes.
func callbackSettings() []Setting {
	const prefix = "postgresql.callbacks."
	var out []Setting
	for _, name := range []string{"on_start", "on_stop", "on_role_change"} {
		out = append(out, Setting{prefix + name, Yes, "router.patroni_callbacks." + name, "", callback})
	}
	return slices.Concat(out,
		rows(prefix, Differently, "pgvigil calls `on_stop` and `on_start`.", "on_restart"),
		rows(prefix, No, "pgvigil calls nothing after a reload.", "on_reload"),
	)
}

// parameterSettings returns the PostgreSQL parameters. A test compares the names with the
// parameters that the PostgreSQL plugin manages.
func parameterSettings() []Setting {
	const prefix = "postgresql.parameters."
	return slices.Concat([]Setting{
		{prefix + "archive_command", Yes, "postgres.archive_command", "", archiveCommand},
		{prefix + "restore_command", Yes, "postgres.restore_command",
			"With quorum durability, standbys do not use the archive.", restoreCommand},
		{prefix + "unix_socket_directories", Yes, "postgres.socket_dir",
			"Further directories are in `more_socket_dirs`. A relative path starts at `data_dir`.", socketDirectories},
		{prefix + "wal_keep_segments", Differently, "",
			"`wal_keep_size` in `parameters`, with 16 MB for each segment.", keepSegments},
		{prefix + "wal_level", Yes, "", "`hot_standby` and `archive` become `replica`.", walLevel},
		{prefix + "synchronous_commit", Yes, "postgres.synchronous_commit",
			"With quorum durability, it is `on` or `remote_apply`. Sessions can still choose less.", synchronousCommit},
		{prefix + "synchronous_standby_names", Differently, "",
			"With `durability = \"quorum\"`, pgvigil sets this parameter.", standbyNames},
		{prefix + "hba_file", No, "", "pgvigil writes `pg_hba.conf` itself. Write the lines of this file into `hba`.",
			accessFile},
		{prefix + "ident_file", No, "", "pgvigil writes `pg_ident.conf` itself. Write the lines of this file into `ident`.",
			accessFile},
	},
		rows(prefix, Differently, "pgvigil sets this parameter.",
			"listen_addresses", "port", "data_directory", "config_file", "cluster_name", "hot_standby", "wal_log_hints",
			"restart_after_crash", "primary_conninfo", "primary_slot_name", "recovery_target_timeline", "standby_mode",
			"trigger_file", "promote_trigger_file"),
		rows(prefix, Differently, "pgvigil finds PostgreSQL by its data directory.", "external_pid_file"),
		rows(prefix, No, "A standby follows the leader to the end of the WAL.",
			"recovery_target", "recovery_target_action", "recovery_target_inclusive", "recovery_target_lsn",
			"recovery_target_name", "recovery_target_time", "recovery_target_xid"),
		rows(prefix, No, "pgvigil does not allow this parameter for a whole server.",
			"allow_in_place_tablespaces", "ignore_invalid_pages", "zero_damaged_pages", "ignore_checksum_failure",
			"ignore_system_indexes", "transaction_read_only"),
		[]Setting{{prefix + "*", Yes, "postgres.parameters", "All other parameters keep their names.", parameter}},
	)
}

// accountSettings returns the settings of the roles superuser, replication and rewind.
func accountSettings() []Setting {
	const from, to = "postgresql.authentication.*.", "postgres.*."
	return slices.Concat([]Setting{
		{from + "username", Yes, to + "username", "The role of `replication` must not be the superuser.", roleName},
		{from + "password", Yes, to + "password_file", "", rolePassword},
		{from + "sslmode", Yes, to + "sslmode", "", nil},
		{from + "sslcert", Yes, to + "sslcert", "", nil},
		{from + "sslkey", Yes, to + "sslkey", "", nil},
		{from + "sslrootcert", Yes, to + "sslrootcert", "", nil},
		{from + "sslcrl", Yes, to + "sslcrl", "", nil},
		{from + "channel_binding", Yes, to + "channel_binding", "", nil},
	},
		rows(from, No, "pgvigil reads only keys without a password.", "sslpassword"),
		rows(from, No, "pgvigil has no such setting for its connections.", "sslcrldir", "sslnegotiation", "gssencmode"),
	)
}
