// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// Status is the state of one plugin.
type Status struct {
	Kind    Kind
	Name    string
	Version string // empty before the first start
	PID     int    // 0 while down
	// Up says that the process runs and answers. Configured says that the process has its body.
	// Healthy is what the plugin says about itself.
	Up         bool
	Configured bool
	Healthy    bool
	Restarts   int
	// Message says why the plugin is down or not healthy. For a healthy plugin it says what the
	// plugin is connected to.
	Message string
	// Remark is what an operator should know about a plugin that works, for example that the plugin
	// prints too much. It may be empty.
	Remark string
	// Servers is how many servers a DCS has, and ServersAnswering how many of them answer. Both are
	// 0 if the plugin does not know.
	Servers, ServersAnswering int
	// Voters are the servers that vote in a DCS, if the plugin knows them.
	Voters []dcsdata.Voter
	// Blocked says that a router has passed no clients for some time. Passing says that it has passed
	// them for as long.
	Blocked, Passing           bool
	blockedSince, passingSince time.Time
}
