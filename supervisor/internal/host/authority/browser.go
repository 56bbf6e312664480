// SPDX-License-Identifier: Apache-2.0

package authority

import (
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"net"
	"slices"
	"strings"
	"time"
)

// Pool returns the certificates of the authority, to verify hosts with.
func (a *Authority) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(a.trustedPEM())
	return pool
}

// BrowserCertificates returns certificates of the authority in PEM that are valid only for servers
// with the names of the given hosts. It also returns these names. There is one certificate for each
// secret that has signed for one of the hosts, so a browser does not trust a retired secret. The
// caller must have verified the certificates of the hosts.
func (a *Authority) BrowserCertificates(hosts []*x509.Certificate, now time.Time) (certificates [][]byte, names []string, err error) {
	template, err := constrainedTemplate(hosts)
	if err != nil {
		return nil, nil, err
	}
	for i, s := range a.signers {
		if !slices.ContainsFunc(hosts, func(h *x509.Certificate) bool { return h.CheckSignatureFrom(s.certificate) == nil }) {
			continue
		}
		// Browsers refuse two certificates with the same issuer and the same serial number.
		template.Subject, template.SerialNumber = s.certificate.Subject, big.NewInt(now.UnixNano()+int64(i))
		c, err := signCertificate(template, template, s.key, s.key)
		if err != nil {
			return nil, nil, err
		}
		certificates = append(certificates, encodePEM("CERTIFICATE", c.Raw))
	}
	return certificates, template.PermittedDNSDomains, nil
}

// constrainedTemplate returns the template of an authority that may sign only for the names and
// addresses of the hosts. Addresses are among the DNS names, too: a browser refuses a certificate
// if one of its names is not permitted.
func constrainedTemplate(hosts []*x509.Certificate) (*x509.Certificate, error) {
	t := &x509.Certificate{
		NotBefore: beginning, NotAfter: neverExpires,
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
		ExtKeyUsage:                 []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		PermittedDNSDomainsCritical: true,
		// A type of name without a constraint is unconstrained. No real name is in this domain.
		PermittedEmailAddresses: []string{"invalid"}, PermittedURIDomains: []string{"invalid"},
	}
	var names []string
	for _, h := range hosts {
		for _, name := range h.DNSNames {
			names = append(names, strings.ToLower(name))
		}
		for _, ip := range h.IPAddresses {
			if !slices.ContainsFunc(t.PermittedIPRanges, func(n *net.IPNet) bool { return n.IP.Equal(ip) }) {
				t.PermittedIPRanges = append(t.PermittedIPRanges, &net.IPNet{IP: ip, Mask: net.CIDRMask(8*len(ip), 8*len(ip))})
			}
		}
	}
	if len(names) == 0 || len(t.PermittedIPRanges) == 0 { // pgvigil always adds localhost and 127.0.0.1
		return nil, errors.New("no certificate of a host with names and addresses")
	}
	slices.Sort(names)
	t.PermittedDNSDomains = slices.Compact(names)
	// A permitted name also permits its subdomains: a host "dev" would permit "go.dev". With a dot
	// in front, a constraint means only the subdomains.
	for _, name := range t.PermittedDNSDomains {
		for _, other := range t.PermittedDNSDomains {
			if strings.HasSuffix(other, "."+name) {
				return nil, fmt.Errorf("names %[1]s and %[2]s in the certificates of the hosts: to permit both, the "+
					"authority must permit every name below %[1]s. Rename a host, or remove one name from the certificates block", name, other)
			}
		}
		t.ExcludedDNSDomains = append(t.ExcludedDNSDomains, "."+name)
	}
	return t, nil
}
