# Certificates everywhere, IPv6, and an old section for etcd.
scope: ledger
name: db1.example.com
restapi:
  listen: '[::]:8008'
  connect_address: db1.example.com:8008
  certfile: /etc/ssl/site/host.pem
  cafile: /etc/ssl/site/ca.pem
  verify_client: optional
ctl: {insecure: false, certfile: /etc/ssl/site/host.pem, cacert: /etc/ssl/site/ca.pem}
etcd: {host: localhost:4001}
etcd3:
  hosts: [db1.example.com:2379, db2.example.com:2379, db3.example.com:2379]
  protocol: https
  cacert: /etc/ssl/site/ca.pem
  cert: /etc/ssl/site/host.pem
bootstrap:
  dcs:
    ttl: 20
    synchronous_mode: quorum
    synchronous_mode_strict: true
    postgresql:
      use_pg_rewind: true
      parameters: {ssl: on, ssl_cert_file: /etc/ssl/site/host.pem, ssl_key_file: /etc/ssl/site/host.pem}
      pg_hba: [hostssl all all all scram-sha-256]
      pg_ident: [members db1.example.com replicator]
  users: {reports: {password: user-secret, options: [createdb]}}
  post_init: /usr/local/bin/first
postgresql:
  listen: '*:5432'
  connect_address: '[2001:db8::1]:5432'
  data_dir: /srv/ledger
  bin_dir: /usr/lib/postgresql/15/bin
  authentication:
    superuser: {username: postgres}
    replication: {username: replicator, sslmode: verify-full, sslcert: /etc/ssl/site/host.pem,
      sslkey: /etc/ssl/site/host.pem, sslrootcert: /etc/ssl/site/ca.pem}
    rewind: {username: rewinder, password: rewind-secret}
tags: {failover_priority: 3, clonefrom: true}
