// SPDX-License-Identifier: Apache-2.0

package provision

import "testing"

func TestDifferingLinesHideSecrets(t *testing.T) {
	const old = `# a comment
ttl = "9s"
password = "secret"
auth { password = "secret" }
"host all all all ldap ldapbindpasswd=secret",
"host all all 10.9.0.0/24 md5",
`
	const want = `  - ttl = "9s"
  - password = …
  - auth { password = …
  - "host all all all ldap ldapbindpasswd= …
  - "host all all 10.9.0.0/24 md5",
  + ttl = "5s"
  + password_file = "/etc/pgvigil/api.password"
`
	if got := differingLines(old, "ttl = \"5s\"\npassword_file = \"/etc/pgvigil/api.password\"\n"); got != want {
		t.Errorf("got:\n%s", got)
	}
}
