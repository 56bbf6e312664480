// SPDX-License-Identifier: Apache-2.0

package render

import "path/filepath"

// PgBouncer describes a PgBouncer that routes clients to the primary.
type PgBouncer struct {
	Cluster
	// Suggest is true if pgvigil's configuration has no block for PgBouncer yet. Then the text
	// shows such a block.
	Suggest bool
	Port    uint16
	// SocketDir is the directory of PgBouncer's Unix socket.
	SocketDir string
	// Admin is the user with which pgvigil's plugin logs in to the console.
	Admin string
	// Include is the file in which pgvigil's plugin writes the databases. If it is empty, PgBouncer
	// connects to Host and Port: an address that moves with the primary.
	Include  string
	Host     string
	HostPort string
	// BehindHAProxy is true if Host and HostPort are HAProxy's port for writes.
	BehindHAProxy bool
	// Console is how pgvigil's plugin connects to the console.
	Console string
	// AuthUser is the role with which PgBouncer asks PostgreSQL for passwords. If it is empty, all
	// users must be in the file of users.
	AuthUser string
	// TLS says that CertificateFile and AuthorityFile are there.
	TLS bool
}

// Path returns the path of the configuration file.
func (p PgBouncer) Path() string { return p.Instance.Name("/etc/pgbouncer/pgbouncer.ini") }

// UsersFile returns the path of the file with users and passwords.
func (p PgBouncer) UsersFile() string { return p.Instance.Name("/etc/pgbouncer/userlist.txt") }

// AccessFile returns the path of the file with the text of Access.
func (p PgBouncer) AccessFile() string { return p.Instance.Name("/etc/pgbouncer/pgvigil-hba.conf") }

// CertificateFile returns the path of the file with PgBouncer's certificate and its key.
func (p PgBouncer) CertificateFile() string {
	return p.Instance.Name("/etc/pgbouncer/pgvigil-host.pem")
}

// AuthorityFile returns the path of the file with the cluster's authority.
func (p PgBouncer) AuthorityFile() string { return p.Instance.Name("/etc/pgbouncer/pgvigil-ca.pem") }

// Access returns the rules that let only the networks in Allowed log in.
func (p PgBouncer) Access() string { return fillTemplate(accessText, p) }

// String returns the text of pgbouncer.ini.
func (p PgBouncer) String() string { return fillTemplate(pgbouncerText, p) }

// IncludeDir returns the directory of Include. The plugin replaces files there.
func (p PgBouncer) IncludeDir() string { return filepath.Dir(p.Include) }

const pgbouncerText = `; {{.Path}} for the cluster "{{.Name}}".
; The file is the same on every host with PgBouncer.
; PgBouncer only allows comments in separate lines.
{{- if .Suggest}}
;
; Add this block to the configuration of pgvigil. Clients then wait during a switchover, and see no
; error:
;
;   router "pgbouncer" {
;     consoles      = ["{{.Console}}"]
;     password_file = "/etc/pgvigil/pgbouncer.password"
{{- if .Include}}
;
;     databases_file {
;       path    = "{{.Include}}"
;       entries = { "*" = "" }
;     }
{{- end}}
;   }
{{- end}}

{{if .Include -}}
; pgvigil's plugin writes the databases into this file whenever the primary changes. Do not write
; the same databases here. PgBouncer does not start without the file, so run this command once as
; root:
;   test -d {{.IncludeDir}} || install -d -o {{.User}} {{.IncludeDir}}; runuser -u {{.User}} -- touch {{.Include}}
%include {{.Include}}
{{- else -}}
[databases]
; All databases. The address leads to the primary.
* = host={{.Host}} port={{.HostPort}}
{{- if .AuthUser}}
postgres = host={{.Host}} port={{.HostPort}}
{{- end}}
{{- end}}

[pgbouncer]
listen_addr = *
listen_port = {{.Port}}
; The account of PgBouncer must be allowed to write to this directory.
unix_socket_dir = {{.SocketDir}}

{{if .Allowed -}}
; PostgreSQL sees only the address of this host, so pg_hba.conf cannot keep other clients out.
; pgvigil setup --apply writes this file.
auth_type = hba
auth_hba_file = {{.AccessFile}}
{{- else -}}
auth_type = scram-sha-256
{{- end}}
; The file has one line for each user: "user" "password". Instead of the password, you can write the
; SCRAM secret from pg_authid. Give the file to {{.Platform.PgBouncerUser}}, with the mode 0600.
auth_file = {{.UsersFile}}
{{- if .AuthUser}}
; PgBouncer asks PostgreSQL for users that are not in the file, so new roles and passwords work at once.
auth_user = {{.AuthUser}}
auth_dbname = postgres
auth_query = SELECT * FROM pgvigil.pooler_login($1)
{{- else}}
; With a block pooler in the postgres block of pgvigil, PgBouncer 1.20 and later can ask PostgreSQL for
; the users instead. Add the block, and run pgvigil setup --apply.
{{- end}}

; The user of pgvigil's plugin. Its password must be in auth_file. The plugin runs PAUSE and RESUME,
; so the user must be an admin user.
admin_users = {{.Admin}}
; Users who can only read statistics, for monitoring.
;stats_users = monitor

; A client uses a connection to PostgreSQL only for one transaction. So a switchover only waits for
; the end of the running transactions. With "session", it would wait until the clients disconnect.
pool_mode = transaction
; The number of clients in total, and the number of connections to PostgreSQL for each user and
; database. All PgBouncers together must use fewer connections than max_connections of PostgreSQL.
max_client_conn = 1000
default_pool_size = 20
; PgBouncer 1.21 and later: allows prepared statements with pool_mode = transaction.
;max_prepared_statements = 200
; JDBC sends this parameter. PgBouncer refuses clients that send a parameter that it does not know.
ignore_startup_parameters = extra_float_digits

; After a failed login, PgBouncer tries again after this many seconds. With the default of 15,
; clients would wait for 15 seconds after a failover.
server_login_retry = 0.05
{{- if .BehindHAProxy}}
; While there is no primary, HAProxy lets a new connection wait for 10 seconds. This is longer.
server_connect_timeout = 15
{{- else}}
; A connection attempt to a lost host gets no answer. PgBouncer gives up after this many seconds.
; The default is 15.
server_connect_timeout = 3
{{- end}}
; Clients that have waited for this many seconds get an error. This must be longer than a
; switchover.
query_wait_timeout = 120

; If a host is lost in the middle of a transaction, PgBouncer notices this after 15 seconds of
; silence, or if the host does not confirm sent data for 15000 milliseconds.
tcp_keepalive = 1
tcp_keepidle = 5
tcp_keepintvl = 2
tcp_keepcnt = 5
tcp_user_timeout = 15000

; TLS for the connections of clients, and for the connections to PostgreSQL.
{{- if .TLS}}
; pgvigil setup --apply writes these files. With "require", clients without TLS are refused.
client_tls_sslmode = prefer
client_tls_cert_file = {{.CertificateFile}}
client_tls_key_file = {{.CertificateFile}}
server_tls_sslmode = verify-ca
server_tls_ca_file = {{.AuthorityFile}}
{{- else}}
;client_tls_sslmode = require
;client_tls_cert_file = /etc/pgbouncer/server.crt
;client_tls_key_file = /etc/pgbouncer/server.key
;server_tls_sslmode = verify-full
;server_tls_ca_file = /etc/pgbouncer/ca.crt
{{- end}}
`

const accessText = `# {{.AccessFile}} for the cluster "{{.Name}}": who may log in to PgBouncer.
local all all scram-sha-256
{{- range .Allowed}}
host all all {{.}} scram-sha-256
{{- end}}
`
