// SPDX-License-Identifier: Apache-2.0

package lab

// ChangeAddress gives the node's host another address. The configurations of the nodes stay as they
// are. Nothing else may use the node meanwhile.
func (n *Node) ChangeAddress(to string) error {
	err := n.OnHost(func() error {
		return runCommands("ip address del "+n.Address+"/24 dev eth0", "ip address add "+to+"/24 dev eth0")
	})
	if err == nil {
		n.Address = to
	}
	return err
}
