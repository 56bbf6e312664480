// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// CheckHostIsFree returns an error if the first configuration of a host names a data directory or a
// virtual address that something else uses.
func (i *Interview) CheckHostIsFree(ctx context.Context) error {
	p, isNewCluster := i.Plan, i.Secrets == NewSecrets
	entries, _ := os.ReadDir(p.DataDir)
	_, noDatabase := os.Stat(filepath.Join(p.DataDir, "PG_VERSION"))
	switch {
	case noDatabase != nil && len(entries) > 0 && (len(entries) > 1 || entries[0].Name() != "lost+found"):
		return fmt.Errorf("%s has other files than a database: choose an empty or a new directory with --data-dir", p.DataDir)
	case noDatabase == nil && isNewCluster && len(p.Members) > 1:
		// etcd begins to work only with the second host, which could then create a database of its own.
		return fmt.Errorf("%s contains a database. To take it over, follow docs/adopt.md, and add --apply only when "+
			"this host leads. Otherwise choose another --data-dir", p.DataDir)
	}
	network, isNear := i.Host.networkOf(p.VIP)
	switch {
	case !isNear:
	case network.Addr().Is4() && network.Bits() < 31 && (p.VIP == network.Addr() || !network.Contains(p.VIP.Next())):
		return fmt.Errorf("--vip %s is the first or the last address of %s, which no host can have", p.VIP, network)
	case isNewCluster && answers(ctx, p.VIP):
		return fmt.Errorf("--vip %s: a host or another cluster has this address already", p.VIP)
	}
	return nil
}

// answers reports whether something has an address. Firewalls mostly let the port of ssh through.
func answers(ctx context.Context, address netip.Addr) bool {
	dialer := net.Dialer{Timeout: 500 * time.Millisecond}
	conn, err := dialer.DialContext(ctx, "tcp", netip.AddrPortFrom(address, 22).String())
	if err == nil {
		conn.Close()
	}
	return err == nil || errors.Is(err, syscall.ECONNREFUSED)
}
