// SPDX-License-Identifier: Apache-2.0

package authority

import (
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// HasFiles reports whether the files of this host were made.
func (k *Keeper) HasFiles() bool {
	_, err := os.Stat(filepath.Join(k.Directory, HostFile))
	return err == nil
}

// Trusted returns the certificates of the authority in PEM.
func (k *Keeper) Trusted() (string, error) {
	a, err := k.Authority()
	if err != nil {
		return "", err
	}
	return string(a.trustedPEM()), nil
}

// ForService returns a certificate with its key for another service of this host. It never expires, and
// is the same each time. Only with asClient can the service log in to etcd or to a supervisor with it.
func (k *Keeper) ForService(service string, asClient bool) (string, error) {
	a, err := k.Authority()
	if err != nil {
		return "", err
	}
	usages := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	if asClient {
		usages = append(usages, x509.ExtKeyUsageClientAuth)
	}
	purpose := service + " on " + k.Host.Member
	serial := binary.BigEndian.Uint64(a.DeriveSecret(fmt.Sprint("serial of ", purpose, k.Host.Names))) >> 1
	text, err := a.issue(purpose, k.Host, time.Unix(0, int64(serial)), neverExpires, usages...)
	return string(text), err
}
