// SPDX-License-Identifier: Apache-2.0

package support

import "testing"

// TestHideInUnits reads units with secrets in every place where systemd accepts them.
func TestHideInUnits(t *testing.T) {
	got := hideInUnits(`# /etc/systemd/system/pgvigil.service.d/site.conf
# the old key was hunter2
#Environment=KEY=hunter2
; hunter2
[Service]
Environment="LANG=C" \
  "KEY=hunter2"
ExecStartPre=/usr/bin/tell --key hunter2 \
  hunter2
SetCredential=key:hunter2 \
  hunter2
User=postgres
`)
	want := `# /etc/systemd/system/pgvigil.service.d/site.conf
[Service]
Environment=***
ExecStartPre=/usr/bin/tell --key *** *** ***
SetCredential=***
User=postgres
`
	if got != want {
		t.Errorf("got %s", got)
	}
}

func TestHideInSettings(t *testing.T) {
	for line, want := range map[string]string{
		`archive_command = 'a=''x hunter2'' /bin/push %p' # hunter2`: "archive_command = 'a=*** *** /bin/push %p'\n",
		`ARCHIVE_COMMAND '/bin/push -k hunter2 %p`:                   "ARCHIVE_COMMAND '/bin/push -k *** %p'\n",
		`# hunter2`:        "",
		`work_mem = '4MB'`: "work_mem = '4MB'\n",
	} {
		if got := hideInSettings(line + "\n"); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
