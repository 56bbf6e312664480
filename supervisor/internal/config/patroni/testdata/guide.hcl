# pgvigil import patroni made this file from testdata/guide.yml.
# You can change this file. Then check it with: pgvigil config validate
# The PostgreSQL parameters in this file win over those that you set for the whole cluster (pgvigil
# set).
#
# The cluster-wide settings come from bootstrap.dcs. Patroni reads bootstrap.dcs only when it
# creates a cluster. So the running cluster may have other values. With --running, pgvigil import
# patroni asks the running cluster.
#
# Check what became of these settings:
#   postgresql.parameters.max_connections: 300
#     Patroni ignores this parameter here. It counts only in the dynamic configuration.
#   name: Alpha
#     pgvigil writes names of members in lower-case letters: alpha.
#   etcd3.host: 127.0.0.1:2379
#     Patroni asks this server for the others. pgvigil uses only the servers in endpoints: add the
#     others there.
#   bootstrap.pg_hba: [host replication replicator 192.0.2.0/24 md5, host all all 192.0.2.0/24 md5]
#     The first six lines of hba are those of initdb. Somebody may have changed pg_hba.conf since
#     then. With --running, pgvigil import patroni reads the present lines.
#
# pgvigil does not need these settings: bootstrap.dcs.loop_wait, bootstrap.dcs.retry_timeout,
# postgresql.use_slots, postgresql.parameters.hot_standby

cluster "books" {
  member                  = "alpha"
  namespace               = "/db/pgvigil"
  ttl                     = "30s"
  durability              = "async"
  maximum_lag_on_failover = "1MB"
}

api {
  listen  = "192.0.2.1:8008"
  connect = "192.0.2.1:8008"
}

dcs "etcd" {
  endpoints = ["http://127.0.0.1:2379"]
}

postgres {
  listen                        = "192.0.2.1,127.0.0.1:5432"
  connect                       = "192.0.2.1:5432"
  data_dir                      = "/srv/books"
  bin_dir                       = "/usr/lib/postgresql/15/bin"
  use_rewind                    = true
  remove_data_on_rewind_failure = false
  archive_command               = "test ! -f /archive/%f && cp %p /archive/%f"
  socket_dir                    = "/run/postgresql"
  hba = [
    "local all all trust",
    "host all all 127.0.0.1/32 md5",
    "host all all ::1/128 md5",
    "local replication all trust",
    "host replication all 127.0.0.1/32 md5",
    "host replication all ::1/128 md5",
    "host replication replicator 192.0.2.0/24 md5",
    "host all all 192.0.2.0/24 md5",
  ]
  parameters = {
    archive_mode    = "off"
    max_wal_senders = "8"
    wal_keep_size   = "128MB"
    wal_level       = "replica"
  }

  superuser {
    username      = "postgres"
    password_file = "superuser.password"
  }

  replication {
    username      = "replicator"
    password_file = "replication.password"
  }

  initdb {
    encoding       = "UTF8"
    data_checksums = true
    auth           = "md5"
  }
}

watchdog {
  mode = "off"
}

# With a secret, the supervisors prove to each other who they are. Write the same secret into the
# file heartbeats.secret on all hosts, and remove the signs # here:
# heartbeats {
#   secret = file("heartbeats.secret")
# }
