# /etc/pgvigil/pgvigil.hcl on mdw (fd00::1), written by pgvigil setup.
# You can change this file. Then check it with: pgvigil config validate
# Each host has its own values for member, connect, listen_client and listen_peer.

cluster "demo" {
  member = "mdw"

  # The leader has a lease of this length, and renews it all the time.
  ttl = "5s"

  # Commits do not wait for a standby. After the loss of the primary's host, a failover waits for
  # the end of the lease, and can lose the latest commits. With "quorum", it loses no acknowledged
  # commit.
  durability = "async"
}

api {
  listen  = "[::]:8008"
  connect = "[fd00::1]:8008"
}

# The supervisors send each other heartbeats by UDP, at the addresses of the api block.
# The files with secrets are the same on all hosts. They belong to postgres and have mode 0600.
heartbeats {
  secret_file = "/etc/pgvigil/cluster.secret"
}

dcs "etcd" {
  # pgvigil-dcs.service runs this member of etcd.
  embedded {
    data_dir      = "/var/lib/pgvigil/etcd"
    listen_client = "http://[fd00::1]:2379"
    listen_peer   = "http://[fd00::1]:2380"

    # This list is the same on all hosts. Use one, three or five members.
    members = {
      mdw = "http://[fd00::1]:2380"
    }
  }
}

postgres {
  listen   = "[::]:5432"
  connect  = "[fd00::1]:5432"
  data_dir = "/var/lib/pgsql/17/data"
  bin_dir  = "/usr/pgsql-17/bin"

  # The members log in to each other with this password. The superuser has no password, and can only
  # log in through the Unix socket.
  replication {
    password_file = "/etc/pgvigil/replication.password"
  }
  members_from = ["fd00::1"]

  # pgvigil set changes these parameters for the whole cluster.
  default_parameters = {
    max_connections = 200
  }

  # pgvigil itself sets everything that replication needs, such as slots, wal_log_hints, hot_standby
  # and the addresses.
  parameters = {
    # shared_buffers = "1GB"
  }

  # pgvigil adds its own lines above these lines: for the superuser on the socket, and for the
  # members.
  hba = [
    "local  all  all                      scram-sha-256",
    "host   all  all  ::1/128             scram-sha-256",
    "host   all  all  fd00::/64           scram-sha-256",
  ]
}

# pgvigil render pgbouncer prints the pgbouncer.ini that belongs to this block. Add the user pgvigil
# with this password to PgBouncer's auth_file.
router "pgbouncer" {
  consoles      = ["host=/run/postgresql port=6432 user=pgvigil"]
  password_file = "/etc/pgvigil/pgbouncer.password"

  databases_file {
    path    = "/var/lib/pgbouncer/databases.ini"
    entries = { "*" = "", postgres = "" }
  }
}

# The supervisor uses a watchdog if the host has one. With mode = "required", a member without a
# watchdog cannot become the leader.
watchdog {
  mode          = "automatic"
  safety_margin = "2s" # the watchdog resets the host this long before the lease ends
}
