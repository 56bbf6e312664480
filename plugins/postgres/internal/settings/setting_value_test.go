// SPDX-License-Identifier: Apache-2.0

package settings

import "testing"

// Ensure values are compared as PostgreSQL reads them.
func TestSettingEquals(t *testing.T) {
	memory := runningSetting{shown: "128MB", value: "16384", unit: "8kB", kind: "integer"}
	pause := runningSetting{shown: "5min", value: "300", unit: "s", kind: "integer"}
	factor := runningSetting{shown: "1.5", value: "1.5", kind: "real"}
	flag := runningSetting{shown: "on", value: "on", kind: "bool"}
	level := runningSetting{shown: "replica", value: "replica", kind: "enum"}
	libraries := runningSetting{shown: "a, b", value: "a, b", kind: "string"}
	for _, x := range []struct {
		now  runningSetting
		text string
		want bool
	}{
		{memory, "131072kB", true}, {memory, "16384", true}, {memory, "0.125GB", true}, {memory, "129MB", false},
		{memory, "128 MB", true}, {memory, "128s", false}, {memory, "much", false},
		{pause, "300s", true}, {pause, "300000ms", true}, {pause, "5", false},
		{factor, "1.50", true}, {factor, "1.6", false},
		{flag, "TRUE", true}, {flag, "off", false},
		{level, "hot_standby", true}, {level, "logical", false},
		{libraries, "a,b", true}, {libraries, "a", false},
	} {
		if got := x.now.equals(x.text); got != x.want {
			t.Errorf("%s equals %q: %t", x.now.shown, x.text, got)
		}
	}
}
