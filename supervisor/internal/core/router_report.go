// SPDX-License-Identifier: Apache-2.0

package core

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
