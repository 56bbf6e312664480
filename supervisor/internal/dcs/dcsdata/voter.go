// SPDX-License-Identifier: Apache-2.0

package dcsdata

// Voter is a server that votes in the DCS.
type Voter struct {
	Name string
	// Hosts are the names and addresses of the server's host.
	Hosts []string
	// Answers says that the server answers, and Silent that it does not. Both are false if this is not
	// known.
	Answers, Silent bool
}
