// SPDX-License-Identifier: Apache-2.0

// Package tickle ends the old connections of a virtual address when the address moves. It is the
// program pgvigil-tickle. docs/adr/0052 says which alternatives there were.
//
// A client that waits for an answer sends nothing, so it does not notice that another host has the
// address. The new holder sends such a client a tickle: a TCP segment with a wrong sequence number.
// The client answers with the right numbers, and the kernel of the new holder resets the
// connection. A living connection ignores a tickle.
//
// A host is either the holder of the address (holder.go) or a follower (follower.go). A follower
// connects to the virtual address (link.go), so it needs no list of members. The holder tells its
// followers every new connection. address.go, sockets.go, capture.go and sender.go talk to the
// kernel. status.go answers pgvigil doctor.
package tickle
