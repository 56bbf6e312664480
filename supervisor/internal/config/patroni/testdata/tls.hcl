# pgvigil import patroni made this file from testdata/tls.yml.
# You can change this file. Then check it with: pgvigil config validate
# The PostgreSQL parameters in this file win over those that you set for the whole cluster (pgvigil
# set).
#
# The cluster-wide settings come from bootstrap.dcs. Patroni reads bootstrap.dcs only when it
# creates a cluster. So the running cluster may have other values. With --running, pgvigil import
# patroni asks the running cluster.
#
# pgvigil has nothing for these settings of Patroni:
#   bootstrap.post_init: /usr/local/bin/first
#     pgvigil runs no program after it has created a cluster.
#
# Check what became of these settings:
#   etcd: {host: localhost:4001}
#     There are two sections for etcd. pgvigil uses the servers in the section etcd3.
#   bootstrap.users: {reports: {password: (hidden), options: [createdb]}}
#     The roles that exist stay. In a new cluster, create roles with SQL.
#
# pgvigil does not need these settings: ctl.insecure, ctl.cacert, ctl.certfile

cluster "ledger" {
  member     = "db1.example.com"
  namespace  = "/service/pgvigil"
  ttl        = "20s"
  durability = "quorum"
  min_sync   = 1
}

api {
  listen  = "[::]:8008"
  connect = "db1.example.com:8008"

  tls {
    cert_file     = "/etc/ssl/site/host.pem"
    key_file      = "/etc/ssl/site/host.pem"
    ca_file       = "/etc/ssl/site/ca.pem"
    verify_client = "optional"
  }
}

dcs "etcd" {
  endpoints = [
    "https://db1.example.com:2379",
    "https://db2.example.com:2379",
    "https://db3.example.com:2379",
  ]

  tls {
    ca_file   = "/etc/ssl/site/ca.pem"
    cert_file = "/etc/ssl/site/host.pem"
    key_file  = "/etc/ssl/site/host.pem"
  }
}

postgres {
  listen                        = "*:5432"
  connect                       = "[2001:db8::1]:5432"
  data_dir                      = "/srv/ledger"
  bin_dir                       = "/usr/lib/postgresql/15/bin"
  use_rewind                    = true
  remove_data_on_rewind_failure = false
  hba                           = ["hostssl all all all scram-sha-256"]
  ident                         = ["members db1.example.com replicator"]
  socket_dir                    = "/run/postgresql"
  parameters = {
    ssl           = "on"
    ssl_cert_file = "/etc/ssl/site/host.pem"
    ssl_key_file  = "/etc/ssl/site/host.pem"
  }

  superuser {
    username = "postgres"
  }

  replication {
    username    = "replicator"
    sslmode     = "verify-full"
    sslcert     = "/etc/ssl/site/host.pem"
    sslkey      = "/etc/ssl/site/host.pem"
    sslrootcert = "/etc/ssl/site/ca.pem"
  }

  rewind {
    username      = "rewinder"
    password_file = "rewind.password"
  }
}

tags {
  failover_priority = 3
  clonefrom         = true
}

# With a secret, the supervisors prove to each other who they are. Write the same secret into the
# file heartbeats.secret on all hosts, and remove the signs # here:
# heartbeats {
#   secret = file("heartbeats.secret")
# }
