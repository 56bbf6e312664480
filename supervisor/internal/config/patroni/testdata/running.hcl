# pgvigil import patroni made this file from testdata/guide.yml.
# You can change this file. Then check it with: pgvigil config validate
# The PostgreSQL parameters in this file win over those that you set for the whole cluster (pgvigil
# set).
#
# Check what became of these settings:
#   postgresql.parameters.max_connections: 300
#     Patroni ignores this parameter here. It counts only in the dynamic configuration.
#   name: Alpha
#     pgvigil writes names of members in lower-case letters: alpha.
#   etcd3.host: 127.0.0.1:2379
#     Patroni asks this server for the others. pgvigil uses only the servers in endpoints: add the
#     others there.

cluster "books" {
  member     = "alpha"
  namespace  = "/db/pgvigil"
  ttl        = "60s"
  durability = "quorum"
  min_sync   = 0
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
  hba                           = ["local  all  all  peer", "@more"]
  archive_command               = "test ! -f /archive/%f && cp %p /archive/%f"
  socket_dir                    = "/tmp"
  more_socket_dirs              = ["/run/x"]
  parameters = {
    archive_mode    = "off"
    max_connections = "200"
    work_mem        = "8MB"

    # These settings are not in Patroni's configuration. The running PostgreSQL has them.
    TimeZone = "UTC"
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
