// SPDX-License-Identifier: Apache-2.0

package cluster

import "cmp"

// Notes are the facts in a member's record that are only shown or passed on. No decision depends on
// them, so they are collected outside the core. The fields are those of Member.
type Notes struct {
	Warnings []string
	// Advice is the message of the member if the core has none.
	Advice   string
	Notified []Notified
	Settings MemberSettings
	Routers  []RouterReport
}

// AddTo returns a member's record with the notes.
func (n Notes) AddTo(m Member) Member {
	m.Message = cmp.Or(m.Message, n.Advice)
	m.Warnings, m.Notified, m.Settings, m.Routers = n.Warnings, n.Notified, n.Settings, n.Routers
	return m
}

// Notified says which events one receiver of notifications knows about.
type Notified struct {
	// Receiver is the name of the receiver, such as "webhook".
	Receiver string `json:"receiver"`
	// Epoch is the last leadership whose beginning the receiver knows. Number counts the
	// notifications that were sent in this epoch.
	Epoch  Epoch  `json:"epoch"`
	Number uint64 `json:"number"`
	// Degraded says that, as far as the receiver knows, no standby can replace the primary.
	Degraded bool `json:"degraded,omitempty"`
}

// RouterReport is what a member says about one of its routers. No decision depends on it.
type RouterReport struct {
	Name string `json:"name"`
	// Problem says why the plugin cannot do its work. It is empty if the plugin can.
	Problem string `json:"problem,omitempty"`
	// Blocked says that the router has passed no clients on this host for some time.
	Blocked bool `json:"blocked,omitempty"`
	// Passing says that the router is known to have passed clients on this host for some time.
	Passing bool `json:"passing,omitempty"`
}

// MemberSettings says how a member uses the settings for the whole cluster.
type MemberSettings struct {
	// Revision is the number of the revision in use.
	Revision uint64 `json:"revision,omitempty"`
	// Checked is the ID of the revision that the member has checked last. Refused says why the
	// member cannot use this revision.
	Checked string `json:"checked,omitempty"`
	Refused string `json:"refused,omitempty"`
	// Own are the parameters of the revision in force that the member's own configuration sets, too.
	Own []string `json:"own,omitempty"`
	// InFiles are all parameters that the member's own configuration sets. The settings for the whole
	// cluster cannot change them on this member.
	InFiles []string `json:"in_files,omitempty"`
	// Differing are the settings in the member's configuration files that differ from the leader's.
	Differing []string `json:"differing,omitempty"`
}
