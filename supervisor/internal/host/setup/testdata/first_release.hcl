# /etc/pgvigil/pgvigil.hcl on mdw (10.0.0.1), written by pgvigil setup.
# You can change this file. Then check it with: pgvigil config validate
# Each host has its own values for member, connect, listen_client and listen_peer.

cluster "demo" {
  member = "mdw"

  # The leader has a lease of this length, and renews it all the time.
  ttl = "5s"

  # Each commit waits for a standby. A failover loses no acknowledged commit, and does not wait for
  # the end of the lease.
  durability = "quorum"

  # The standbys replace a primary whose host is silent for this long. A pause of 250 ms is
  # tolerated. Raise it if your virtual machines or your network pause for longer.
  suspect_after = "400ms"
}

api {
  listen  = "0.0.0.0:8008"
  connect = "10.0.0.1:8008"

  # Changes over the REST interface need this user name and password.
  auth {
    username      = "pgvigil"
    password_file = "/etc/pgvigil/api.password"
  }
}

# The supervisors send each other heartbeats by UDP, at the addresses of the api block.
# The files with secrets are the same on all hosts. They belong to postgres and have mode 0600.
heartbeats {
  secret_file = "/etc/pgvigil/heartbeat.secret"
}

dcs "etcd" {
  # pgvigil-dcs.service runs this member of etcd.
  embedded {
    data_dir      = "/var/lib/pgvigil/etcd"
    listen_client = "http://10.0.0.1:2379"
    listen_peer   = "http://10.0.0.1:2380"

    # This list is the same on all hosts. Use one, three or five members.
    members = {
      mdw      = "http://10.0.0.1:2380"
      standby  = "http://10.0.0.2:2380"
      standby1 = "http://10.0.0.3:2380"
    }
  }
}

postgres {
  listen   = "0.0.0.0:5432"
  connect  = "10.0.0.1:5432"
  data_dir = "/var/lib/pgsql/data"
  bin_dir  = "/usr/pgsql-17/bin"

  superuser {
    password_file = "/etc/pgvigil/superuser.password"
  }

  replication {
    password_file = "/etc/pgvigil/replication.password"
  }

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
    "host   all  all  127.0.0.1/32        scram-sha-256",
    "host   all  all  10.0.0.0/24         scram-sha-256",
  ]
}

# The supervisor uses a watchdog if the host has one. With mode = "required", a member without a
# watchdog cannot become the leader.
watchdog {
  mode          = "automatic"
  safety_margin = "2s" # the watchdog resets the host this long before the lease ends
}
