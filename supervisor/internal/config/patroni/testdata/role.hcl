# pgvigil import patroni made this file from testdata/role.yml.
# You can change this file. Then check it with: pgvigil config validate
# The PostgreSQL parameters in this file win over those that you set for the whole cluster (pgvigil
# set).
#
# The cluster-wide settings come from bootstrap.dcs. Patroni reads bootstrap.dcs only when it
# creates a cluster. So the running cluster may have other values. With --running, pgvigil import
# patroni asks the running cluster.
#
# pgvigil has nothing for these settings of Patroni:
#   bootstrap.dcs.slots: {search: {type: logical, database: shop, plugin: pgoutput}}
#     pgvigil does not create slots for other programs. PostgreSQL 17 and later copies logical slots
#     to the standbys. After a failover, create all other slots on the new primary.
#   postgresql.create_replica_methods: [wal_g, basebackup]
#     pgvigil copies the data of another member with pg_basebackup.
#   postgresql.parameters.synchronous_commit: off
#     With quorum durability, it is on or remote_apply. Sessions can still choose less.
#   bootstrap.method: wal_g
#     pgvigil creates a new cluster with initdb only. This does not matter for a cluster that
#     exists.
#
# Check what became of these settings:
#   postgresql.parameters.max_worker_processes: 1
#     Patroni ignores values below 2.
#   bootstrap.dcs.synchronous_mode: true
#     Patroni chooses the synchronous standbys. With pgvigil, any of the standbys can acknowledge a
#     commit.
#   postgresql.recovery_conf.restore_command: wal-g wal-fetch %f %p
#     With quorum durability, standbys do not use the archive. The slots on the primary keep the
#     WAL.
#   postgresql.authentication.replication.username: postgres
#     pgvigil needs a role of its own for replication, and creates the role replicator.
#   tags.replicatefrom: shop-3
#     All standbys follow the leader, so the leader sends WAL to this one, too.
#
# pgvigil does not need these settings: bootstrap.dcs.master_start_timeout,
# bootstrap.dcs.failsafe_mode, postgresql.recovery_conf.recovery_target_timeline,
# postgresql.use_unix_socket, postgresql.config_dir, log.dir, log.file_num

cluster "shop" {
  member               = "shop-2"
  namespace            = "/service/pgvigil"
  ttl                  = "30s"
  durability           = "quorum"
  min_sync             = 0
  synchronous_standbys = 2
}

api {
  listen       = "0.0.0.0:8008"
  connect      = "192.0.2.12:8008"
  changes_from = ["192.0.2.0/24"]

  auth {
    username      = "patroni"
    password_file = "api.password"
  }
}

dcs "etcd" {
  endpoints = [
    "http://192.0.2.11:2379",
    "http://192.0.2.12:2379",
    "http://192.0.2.13:2379",
  ]
  username      = "shop"
  password_file = "etcd.password"
}

postgres {
  listen                        = "0.0.0.0:5432"
  connect                       = "192.0.2.12:5432"
  data_dir                      = "/var/lib/postgresql/15/shop"
  bin_dir                       = "/usr/lib/postgresql/15/bin"
  use_rewind                    = false
  remove_data_on_rewind_failure = true
  hba = [
    "local all all peer",
    "host all all 192.0.2.0/24 scram-sha-256",
  ]
  restore_command  = "wal-g wal-fetch %f %p"
  archive_command  = "wal-g wal-push %p"
  socket_dir       = "/var/run/postgresql"
  more_socket_dirs = ["/tmp"]
  parameters = {
    archive_mode             = "on"
    log_file_mode            = "416"
    max_connections          = "500"
    "pg_stat_statements.max" = "10000"
    wal_level                = "logical"
  }

  basebackup {
    max_rate   = "100M"
    checkpoint = "fast"
    options    = ["--verbose", "--waldir=/wal/shop"]
  }

  superuser {
    username      = "postgres"
    password_file = "superuser.password"
  }

  replication {
    username      = "replicator"
    password_file = "replication.password"
  }
}

watchdog {
  mode          = "automatic"
  device        = "/dev/watchdog"
  safety_margin = "15s"
}

tags {
  failover_priority = 0
  nosync            = true
  site              = "b"
}

log {
  level = "warn"
}

router "exec" {
  patroni_callbacks {
    on_role_change = ["/usr/local/bin/notify"]
  }
}

# With a secret, the supervisors prove to each other who they are. Write the same secret into the
# file heartbeats.secret on all hosts, and remove the signs # here:
# heartbeats {
#   secret = file("heartbeats.secret")
# }
