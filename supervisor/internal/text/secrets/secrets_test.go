// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"strings"
	"testing"
)

func TestClean(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{`password = "hunter2" # x`, `password = "***" # x`},
		{`{"admin_password":"hun\"ter2","token":null}`, `{"admin_password":"***","token":null}`},
		{`{"m":"host=a password=hunter2 user=b"}`, `{"m":"host=a password=*** user=b"}`},
		{`{"m":"password = \"hunter2\" x"}`, `{"m":"password = \"***\" x"}`},
		{`primary_conninfo = 'user=a password=''hunter 2'' port=5'`, `primary_conninfo = 'user=a password=''***'' port=5'`},
		{`password_file = "/etc/x"`, `password_file = "/etc/x"`},
		{`password_encryption = scram-sha-256`, `password_encryption = scram-sha-256`},
		{`FATAL:  password authentication failed for user "a"`, `FATAL:  password authentication failed for user "a"`},
		{`STATEMENT:  ALTER ROLE a PASSWORD 'hun''ter2' LOGIN`, `STATEMENT:  ALTER ROLE a PASSWORD '***' LOGIN`},
		{"LOG:  alter role a\n\tpassword\n\t'hunter2'\nLOG:  b", "LOG:  alter role a\n\tpassword\n\t'***'\nLOG:  b"},
		{"ERROR:  syntax error at or near \"hunter2b\"\nSTATEMENT:  create role a password hunter2b;", "ERROR:  syntax error at or near \"***\"\nSTATEMENT:  create role a password ***;"},
		{`could not create user a: password authentication failed`, `could not create user a: password authentication failed`},
		{`alter user a encrypted password "hunter2"`, `alter user a encrypted password "***"`},
		{`alter role a set password_encryption = 'md5'`, `alter role a set password_encryption = 'md5'`},
		{"00:00 host x[1]: alter role a\n                         password 'hunter2'", "00:00 host x[1]: alter role a\n                         password '***'"},
		{`host=a password=hun,ter;2 user=b`, `host=a password=*** user=b`},
		{`{"token":null,"password":"hunter2"}`, `{"token":null,"password":"***"}`},
		{`said password, password=hunter2`, `said password, password=***`},
		{`postgres://a:hunter2@host/db`, `postgres://a:***@host/db`},
		{`postgres://a:hun/t@er2@host/db`, `postgres://a:***@host/db`},
		{`https://a.blob.core.windows.net/b?se=1&sig=hunter2&x=1`, `https://a.blob.core.windows.net/b?se=1&sig=***&x=1`},
		{`Authorization: Basic aHVudGVyMg==`, `Authorization: ***`},
		{`sent Bearer hunter2hunter2`, `sent Bearer ***`},
		{`AWS_SECRET_ACCESS_KEY=hunter2 wal-g`, `AWS_SECRET_ACCESS_KEY=*** wal-g`},
		{`tool --api-token hunter2 --repo1-cipher-pass=hunter2`, `tool --api-token *** --repo1-cipher-pass=***`},
		{`ldap ldapserver=a ldapbindpasswd=hunter2`, `ldap ldapserver=a ldapbindpasswd=***`},
		{`radius radiussecrets="""hunter2"",""hunter2"""`, `radius radiussecrets="""***"""`},
		{`ldap "ldapbindpasswd=hun ter2"`, `ldap "ldapbindpasswd=***"`},
		{`a SCRAM-SHA-256$4096:abc$def:ghi b`, `a *** b`},
		{`-----BEGIN RSA PRIVATE KEY-----` + "\nhunter2\n" + `-----END RSA PRIVATE KEY-----`, `-----BEGIN RSA PRIVATE KEY-----***-----END RSA PRIVATE KEY-----`},
		{`said known"one, {"m":"known\"one"} to postgres`, `said ***, {"m":"***"} to postgres`},
		{`The failed archive command was: X=hunter2 /bin/push pg_wal/0001`, `The failed archive command was: X=*** /bin/push ***`},
		{`{"archive_command": "sh -c \"push hunter2\"", "a": 1}`, `{"archive_command": "sh -c *** ***", "a": 1}`},
		{`FATAL:  restore_command "get -p hunter2 0001" failed`, `FATAL:  restore_command "get -p *** ***" failed`},
		{`The failed archive command was: KEY=hunter2 "my tool" push pg_wal/0001 to 0001`, `The failed archive command was: KEY=*** *** *** *** %p *** %f`},
	} {
		var f Filter // a filter learns from what it cleans
		f.AddSecrets("known\"one", "postgres", "password")
		f.AddCommands(`KEY=hunter2 "my tool" push %p to %f`)
		if got := f.Clean(c.text); got != c.want {
			t.Errorf("%s\ngot  %s\nwant %s", c.text, got, c.want)
		}
	}
}

func TestHideInCommand(t *testing.T) {
	for _, command := range []string{
		"test ! -f /archive/%f && cp %p /archive/%f",
		"pgbackrest --config=/etc/pgbackrest.conf archive-push %p",
		"wal-g wal-push %p >> /var/log/wal-g.log 2>&1",
	} {
		if got := HideInCommand(command); got != command {
			t.Errorf("got %s, want %s", got, command)
		}
	}
	for _, command := range []string{
		"sshpass -p hunter2 scp %p backup:", "sshpass -phunter2 scp %p backup:", "KEY=hunter2 x %p", "/bin/x hunter2", "x; y hunter2",
		"curl -H 'Key: hunter2' -T %p https://hunter2/", "x --stanza=hunter2", `sh -c "x hunter2"`, "A=1 B='a hunter2' x",
		"B='a hunter2 b' x", `B=a\ hunter2 x`,
	} {
		if got := HideInCommand(command); strings.Contains(got, "hunter2") || !strings.Contains(got, Hidden) {
			t.Errorf("%s: %s", command, got)
		}
	}
}
