// SPDX-License-Identifier: Apache-2.0

package phrase

import (
	"os/exec"
	"strings"
	"testing"
)

func TestCommand(t *testing.T) {
	words := []string{"/srv/my data", "it's", "$HOME", "*", "", "a;b", "[::1]:5432", "a=10.0.0.1,b=10.0.0.2"}
	line := Command(append([]string{"printf", `%s\n`}, words...)...)
	out, err := exec.Command("sh", "-c", line).Output()
	if err != nil || string(out) != strings.Join(words, "\n")+"\n" || !strings.HasSuffix(line, " a=10.0.0.1,b=10.0.0.2") {
		t.Errorf("%s prints %q: %v", line, out, err)
	}
}
