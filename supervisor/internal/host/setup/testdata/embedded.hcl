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

# The hosts prove their identity to each other with certificates. Each host signs its own
# certificate. The signing key comes from the secret in secret_file, which is the same on all hosts.
certificates {
  secret_file = "/etc/pgvigil/cluster.secret"
  directory   = "/var/lib/pgvigil/demo/certificates"
}

api {
  listen  = "0.0.0.0:8008"
  connect = "10.0.0.1:8008"

  tls {
    cert_file = "/var/lib/pgvigil/demo/certificates/host.pem"
    key_file  = "/var/lib/pgvigil/demo/certificates/host.pem"
    ca_file   = "/var/lib/pgvigil/demo/certificates/ca.pem"
  }

  # Changes over the REST interface need this user name and password.
  auth {
    username      = "pgvigil"
    password_file = "/etc/pgvigil/api.password"
  }
}

# The supervisors send each other heartbeats by UDP, at the addresses of the api block.
# The files with secrets are the same on all hosts. They belong to postgres and have mode 0600.
heartbeats {
  secret_file = "/etc/pgvigil/cluster.secret"
}

dcs "etcd" {
  tls {
    cert_file = "/var/lib/pgvigil/demo/certificates/host.pem"
    key_file  = "/var/lib/pgvigil/demo/certificates/host.pem"
    ca_file   = "/var/lib/pgvigil/demo/certificates/ca.pem"
  }

  # pgvigil-dcs.service runs this member of etcd.
  embedded {
    data_dir      = "/var/lib/pgvigil/etcd"
    listen_client = "https://10.0.0.1:2379"
    listen_peer   = "https://10.0.0.1:2380"

    # This list is the same on all hosts. Use one, three or five members.
    members = {
      mdw            = "https://10.0.0.1:2380"
      standby        = "https://10.0.0.2:2380"
      "standby1.dc2" = "https://10.0.0.3:2380"
    }

    peer_tls {
      cert_file = "/var/lib/pgvigil/demo/certificates/host.pem"
      key_file  = "/var/lib/pgvigil/demo/certificates/host.pem"
      ca_file   = "/var/lib/pgvigil/demo/certificates/ca.pem"
    }
  }
}

postgres {
  listen     = "0.0.0.0:5432"
  connect    = "10.0.0.1:5432"
  data_dir   = "/var/lib/pgsql/17/data"
  bin_dir    = "/usr/pgsql-17/bin"
  socket_dir = "/run/postgresql"

  # The members log in to each other with this password. The superuser has no password, and can only
  # log in through the Unix socket.
  replication {
    password_file   = "/etc/pgvigil/replication.password"
    sslmode         = "verify-ca"
    sslrootcert     = "/var/lib/pgvigil/demo/certificates/ca.pem"
    channel_binding = "require"
  }
  members_from = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]

  # pgvigil set changes these parameters for the whole cluster.
  default_parameters = {
    max_connections = 200
  }

  # pgvigil itself sets everything that replication needs, such as slots, wal_log_hints, hot_standby
  # and the addresses.
  parameters = {
    # shared_buffers = "1GB"
    ssl           = "on"
    ssl_cert_file = "/var/lib/pgvigil/demo/certificates/host.pem"
    ssl_key_file  = "/var/lib/pgvigil/demo/certificates/host.pem"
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
