// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"strings"
	"testing"
)

func TestUnreservedPorts(t *testing.T) {
	for _, c := range []struct{ usable, reserved, want string }{
		{"32768\t60999", "", ""},
		{"1024\t65535", "", "2379 2380 5432 8008"},
		{"1024\t65535", "2000-2379,8008", "2380 5432"},
		{"5432\t5432", "", "5432"},
		{"1024\t65535", "2379-2380,5432,8008", ""},
		{"", "", ""},
	} {
		if got := strings.Join(unreservedPorts([]int{8008, 2379, 2380, 5432, 8008}, c.usable, c.reserved), " "); got != c.want {
			t.Errorf("range %q, reserved %q: %q, want %q", c.usable, c.reserved, got, c.want)
		}
	}
}
