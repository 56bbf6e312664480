// SPDX-License-Identifier: Apache-2.0

package platform

import (
	"path/filepath"
	"testing"

	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
)

func TestFromOSRelease(t *testing.T) {
	for text, want := range map[string]string{
		"ID=\"rhel\"\nID_LIKE=\"fedora\"\nVERSION_ID=\"8.10\"\n":                  "EL 8",
		"ID=\"rocky\"\nID_LIKE=\"rhel centos fedora\"\nVERSION_ID=\"9.4\"\n":      "EL 9",
		"ID=\"ol\"\nID_LIKE=\"fedora\"\nVERSION_ID=\"9.3\"\n":                     "EL 9",
		"ID=\"almalinux\"\nID_LIKE=\"rhel centos fedora\"\nVERSION_ID=\"10.0\"\n": "EL 10",
		"ID=debian\nVERSION_ID=\"9\"\n":                                           "Debian",
		"ID=ubuntu\nID_LIKE=debian\nVERSION_ID=\"24.04\"\n":                       "Debian",
		"": "Debian",
	} {
		if got := fromOSRelease(text).Name; got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

// Ensure the installed HAProxy counts, and not the distribution's: PGDG has a new one for EL 8.
func TestHasOldHAProxy(t *testing.T) {
	for says, want := range map[string]bool{
		"HA-Proxy version 1.8.27-493ce0b 2020/11/06":                       true,
		"HAProxy version 2.4.22-f8e3218 2023/02/14 - https://haproxy.org/": false,
		"HAProxy version 3.2.8 2025/11/07":                                 false,
	} {
		dir := t.TempDir()
		t.Setenv("PATH", dir)
		if err := plugintest.WriteProgram(filepath.Join(dir, "haproxy"), []byte("#!/bin/sh\necho '"+says+"'\n")); err != nil {
			t.Fatal(err)
		}
		if got := EL8.HasOldHAProxy(t.Context()); got != want {
			t.Errorf("%s: old is %t", says, got)
		}
	}
}

func TestInstances(t *testing.T) {
	for dir, want := range map[string]string{
		"/etc/pgvigil": "pgvigil /etc/haproxy/haproxy.cfg", "/etc/pgvigil/shop": "pgvigil@shop /etc/haproxy/haproxy-shop.cfg",
		"/etc/pgvigil/conf.d": "", "/etc/pgvigil/pgvigil.hcl": "", "/srv/pgvigil": "",
	} {
		got := ""
		if i, ok := InstanceOf(dir); ok {
			got = i.Unit("pgvigil") + " " + i.Name("/etc/haproxy/haproxy.cfg")
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", dir, got, want)
		}
	}
}
