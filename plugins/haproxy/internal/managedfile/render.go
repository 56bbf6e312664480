// SPDX-License-Identifier: Apache-2.0

// Package managedfile keeps a configuration file of HAProxy that belongs to the plugin. The file
// has a section for the primary and a section for the replicas. Both list every member as a server.
package managedfile

import (
	"bytes"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// firstLine is the first line of the file. The plugin recognizes its own file by the beginning of
// this line.
const firstLine = "# Written by pgvigil, which replaces it when a member is added, moved or gone for a day.\n"

// Section is a listen section in the file.
type Section struct {
	Name, Bind string
	// Check is the path and query of the health check.
	Check string
	// CutSessions makes HAProxy end the sessions on a server when a health check takes the server
	// down.
	CutSessions bool
	// NoRetries makes HAProxy report a refused connection to the client at once. Otherwise HAProxy
	// tries the same server again a second later.
	NoRetries bool
}

// Members contains the address and port of each member, by name.
type Members map[string]string

// renderFile returns the content of the file. Equal members give equal bytes.
func (c Config) renderFile(members Members) []byte {
	var b bytes.Buffer
	b.WriteString(firstLine)
	for _, s := range c.Sections {
		server := c.ServerOptions
		if s.CutSessions {
			server += " on-marked-down shutdown-sessions"
		}
		fmt.Fprintf(&b, sectionFormat, s.Name, s.Bind, s.Check, server)
		if s.CutSessions {
			b.WriteString(cutFilter)
		}
		if s.NoRetries {
			b.WriteString("    retries 0\n")
		}
		for _, m := range slices.Sorted(maps.Keys(members)) {
			fmt.Fprintf(&b, "    server %s %s check\n", m, members[m])
		}
	}
	return b.Bytes()
}

const sectionFormat = `
listen %s
    bind %s
    mode tcp
    timeout connect 4s
    timeout client 1d
    timeout server 1d
    timeout check 2s
    option clitcpka
    option srvtcpka
    option httpchk OPTIONS %s
    http-check expect status 200
    default-server init-addr last,libc,none %s
`

// cutFilter limits nothing in practice. Without a filter, HAProxy 3.0 never closes a session that it
// cuts while the session still connects to its server.
const cutFilter = `.if version_atleast(2.7)
    filter bwlim-in unlimited default-limit 1g default-period 10ms
    tcp-request content set-bandwidth-limit unlimited
.endif
`

// parseMembers returns the members that the content of a file lists.
func parseMembers(content []byte) Members {
	members := Members{}
	for _, m := range regexp.MustCompile(`(?m)^ +server (\S+) (\S+) check$`).FindAllStringSubmatch(string(content), -1) {
		members[m[1]] = m[2]
	}
	return members
}

// isManagedFile reports whether the plugin wrote this content, in this version or another one.
func isManagedFile(content []byte) bool {
	return strings.HasPrefix(string(content), "# Written by pgvigil")
}
