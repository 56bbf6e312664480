// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
)

// Direction is the direction of the traffic that is dropped, seen from the node.
type Direction int

// These are the directions of dropped traffic.
const (
	Both Direction = iota
	Inbound
	Outbound
)

// Traffic selects traffic of a node that is to be dropped. The zero value selects everything in
// both directions. The network card keeps its carrier, as when a switch or a firewall between the
// hosts fails.
type Traffic struct {
	Direction Direction
	// Peers limits the selection to the traffic with these nodes. Nil means everybody, including
	// clients.
	Peers []*Node
	// Ports limits the selection to TCP and UDP to and from these ports, whether they are ports of
	// the node or of others. Nil means everything.
	Ports []int
}

var (
	errLoopback = errors.New("the network of nodes on loopback addresses cannot be cut")
	errVirtual  = errors.New("a virtual machine can be unplugged but not cut")
)

// DropTraffic drops the selected traffic of the node. It replaces what an earlier call selected.
// The node must be in a network namespace.
func (n *Node) DropTraffic(c Traffic) error {
	net, ok := n.cluster.network.(*namespaces)
	if !ok {
		return errLoopback
	}
	if net.isVirtual(n.index) {
		return errVirtual
	}
	return net.dropTraffic(n.index, c)
}

// CutFromDCS drops the node's traffic with the etcds of the other nodes, and the traffic of its own
// etcd with them. All other traffic continues.
func (n *Node) CutFromDCS() error {
	return n.DropTraffic(Traffic{Ports: []int{n.ports.etcdClient, n.ports.etcdPeer}})
}

// CutFromStandbys drops the node's traffic with the other nodes, except the traffic of etcd. So it
// drops the connections to PostgreSQL and to the REST interface, and the heartbeats.
func (n *Node) CutFromStandbys() error {
	return n.DropTraffic(Traffic{Peers: n.cluster.OtherNodes(n), Ports: []int{n.ports.postgres, n.ports.api}})
}

// BlockHealthChecks drops the TCP connections of the other nodes to the node's REST interface, as a
// firewall on the node may do. The heartbeats use UDP and still arrive. HealNetwork undoes this.
func (n *Node) BlockHealthChecks() error {
	net, ok := n.cluster.network.(*namespaces)
	if !ok {
		return errLoopback
	}
	others := strings.Join(nodeAddresses(n.cluster.OtherNodes(n)), ", ")
	return net.replaceFilters(n.index, fmt.Sprintf(
		"table inet lab {\nchain input { type filter hook input priority 0;\nip saddr { %s } tcp dport %d drop\n}\n}\n",
		others, n.ports.api,
	))
}

// UnplugNetwork takes the carrier away from the node's network card, as a pulled cable does.
func (n *Node) UnplugNetwork() error { return n.setLinkState("down") }

// HealNetwork undoes DropTraffic and UnplugNetwork.
func (n *Node) HealNetwork() error {
	net, ok := n.cluster.network.(*namespaces)
	if !ok {
		return errLoopback
	}
	if net.isVirtual(n.index) {
		return n.setLinkState("up")
	}
	return errors.Join(n.setLinkState("up"), net.replaceFilters(n.index, ""))
}

func (n *Node) setLinkState(state string) error {
	net, ok := n.cluster.network.(*namespaces)
	if !ok {
		return errLoopback
	}
	return runCommands("ip -n " + net.switchNamespace() + " link set " + net.bridgePort(n.index) + " " + state)
}

func (n *namespaces) dropTraffic(i int, c Traffic) error {
	var rules, frames strings.Builder
	if c.Direction != Outbound {
		writeFilterChain(&rules, "input", "iifname", "saddr", c)
		frames.WriteString("chain input { type filter hook ingress device eth0 priority 0; drop\n}\n")
	}
	if c.Direction != Inbound {
		writeFilterChain(&rules, "output", "oifname", "daddr", c)
		frames.WriteString("chain output { type filter hook egress device eth0 priority 0; drop\n}\n")
	}
	tables := "table inet lab {\n" + rules.String() + "}\n"
	if len(c.Peers) == 0 &&
		len(c.Ports) == 0 { // drop all traffic, including frames that are not IP, such as ARP
		tables += "table netdev lab {\n" + frames.String() + "}\n"
	}
	return n.replaceFilters(i, tables)
}

// writeFilterChain writes the nftables rules of one direction.
func writeFilterChain(rules *strings.Builder, hook, device, far string, c Traffic) {
	fmt.Fprintf(rules, "chain %s { type filter hook %s priority 0;\n", hook, hook)
	match := device + ` "eth0"`
	if len(c.Peers) > 0 {
		match += " ip " + far + " { " + strings.Join(nodeAddresses(c.Peers), ", ") + " }"
	}
	if len(c.Ports) == 0 {
		fmt.Fprintf(rules, "%s drop\n}\n", match)
		return
	}
	for _, side := range []string{"dport", "sport"} {
		fmt.Fprintf(rules, "%s meta l4proto { tcp, udp } th %s { %s } drop\n", match, side, joinNumbers(c.Ports))
	}
	rules.WriteString("}\n")
}

// replaceFilters replaces all nftables tables of the node's namespace.
func (n *namespaces) replaceFilters(i int, tables string) error {
	command := exec.Command("ip", "netns", "exec", n.nodeNamespace(i), "nft", "-f", "-")
	command.Stdin = strings.NewReader("flush ruleset\n" + tables)
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("nftables in %s: %w: %s", n.nodeNamespace(i), err, output)
	}
	return nil
}

func nodeAddresses(nodes []*Node) []string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.Address)
	}
	return all
}

func joinNumbers(numbers []int) string {
	var all []string
	for _, number := range numbers {
		all = append(all, strconv.Itoa(number))
	}
	return strings.Join(all, ", ")
}
