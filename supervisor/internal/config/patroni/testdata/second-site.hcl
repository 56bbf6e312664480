# pgvigil import patroni made this file from testdata/second-site.yml.
# You can change this file. Then check it with: pgvigil config validate
# The PostgreSQL parameters in this file win over those that you set for the whole cluster (pgvigil
# set).
#
# The cluster-wide settings come from bootstrap.dcs. Patroni reads bootstrap.dcs only when it
# creates a cluster. So the running cluster may have other values. With --running, pgvigil import
# patroni asks the running cluster.
#
# pgvigil has nothing for these settings of Patroni:
#   bootstrap.dcs.standby_cluster: {host: 192.0.2.1, port: 5432, recovery_min_apply_delay: 1h}
#     pgvigil has no standby clusters. Keep Patroni on these hosts.
#
# Check what became of these settings:
#   raft: {self_addr: 198.51.100.1:2222, partner_addrs: [198.51.100.2:2222, 198.51.100.3:2222],
#   password: (hidden)}
#     pgvigil runs etcd on the same hosts (embedded in dcs "etcd"). The list members must be the
#     same on all hosts. The hosts use the ports 2379 and 2380.

cluster "books-b" {
  member                = "b1"
  namespace             = "/service/pgvigil"
  durability            = "async"
  primary_start_timeout = "60s"
}

api {
  listen  = "198.51.100.1:8008"
  connect = "198.51.100.1:8008"
}

dcs "etcd" {
  embedded {
    name          = "198.51.100.1"
    data_dir      = "/var/lib/pgvigil/etcd"
    listen_client = "http://198.51.100.1:2379"
    listen_peer   = "http://198.51.100.1:2380"
    members = {
      "198.51.100.1" = "http://198.51.100.1:2380"
      "198.51.100.2" = "http://198.51.100.2:2380"
      "198.51.100.3" = "http://198.51.100.3:2380"
    }
  }
}

postgres {
  listen                        = "198.51.100.1:5432"
  connect                       = "198.51.100.1:5432"
  data_dir                      = "/srv/books"
  bin_dir                       = "/usr/lib/postgresql/15/bin"
  use_rewind                    = true
  remove_data_on_rewind_failure = false
  socket_dir                    = "/run/postgresql"
  synchronous_commit            = "off"

  superuser {
    username      = "postgres"
    password_file = "superuser.password"
  }

  replication {
    username      = "replicator"
    password_file = "replication.password"
  }
}

tags {
  nofailover    = true
  noloadbalance = true
}

# With a secret, the supervisors prove to each other who they are. Write the same secret into the
# file heartbeats.secret on all hosts, and remove the signs # here:
# heartbeats {
#   secret = file("heartbeats.secret")
# }
