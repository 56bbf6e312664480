// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"sync"
	"time"
)

// CheckOtherMembers returns an error if a member that runs already has another secret. The two would
// never find each other. Members that do not answer may not be set up yet.
func (s *Stage) CheckOtherMembers(ctx context.Context) error {
	p := s.plan
	if !p.Own() || s.anywhere {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	dialer := tls.Dialer{Config: &tls.Config{RootCAs: s.authority.Pool(), MinVersion: tls.VersionTLS12}}
	errs := make([]error, len(p.Members))
	var all sync.WaitGroup
	for i, name := range p.Names() {
		if name == p.Member {
			continue
		}
		all.Go(func() {
			conn, err := dialer.DialContext(ctx, "tcp", p.addressOf(p.Members[name], 8008))
			if err == nil {
				conn.Close()
			}
			if errors.As(err, new(x509.UnknownAuthorityError)) {
				errs[i] = fmt.Errorf("%s runs with another secret, or in another cluster: copy its %s to this host, "+
					"and leave --secrets out", name, p.File(clusterFile))
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}
