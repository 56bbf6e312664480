// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/hcl/v2"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
)

// CheckCertificates returns a warning for each certificate that ends soon and was not replaced in
// time. It checks the certificate that pgvigil renews, and the files of the REST interface. It
// also warns if these files of the site do not exist. pgvigil's own files may not exist before the
// first start.
func (c *Config) CheckCertificates(now time.Time) *Diagnostics {
	diags := c.Diagnostics()
	own := ""
	if keeper := c.CertificateKeeper(); keeper != nil {
		own = filepath.Join(keeper.Directory, authority.HostFile)
		found, err := authority.ReadFile(own)
		if err == nil && len(found) > 0 && found[0].Until.Sub(now) < keeper.Host.Lifetime/4 {
			diags.warnf(c.Certificates.at, "The certificate of this host was not renewed",
				"%s is valid until %s. Run pgvigil certificates renew: the command says why the certificate was not renewed.",
				own, found[0].Until.Format(time.RFC3339))
		}
	}
	if tls := c.API.TLS; tls != nil {
		for _, path := range []string{tls.CertFile, tls.KeyFile, tls.CAFile} {
			isOwn := own != "" && filepath.Dir(path) == filepath.Dir(own)
			if _, err := os.Stat(path); path != "" && !isOwn && errors.Is(err, fs.ErrNotExist) {
				diags.warnf(hcl.Range{}, "A file for TLS is missing", "%s does not exist. The REST interface needs it.", path)
			}
		}
		if tls.CertFile != own {
			diags.warnIfEndsSoon("The certificate of the REST interface ends soon", tls.CertFile, hostCertificate, now)
		}
		diags.warnIfEndsSoon("The certificate of the authority ends soon", tls.CAFile, lastAuthority, now)
	}
	return diags
}

// warnIfEndsSoon adds a warning if the certificate that choose returns from a file ends soon.
func (d *Diagnostics) warnIfEndsSoon(
	summary, path string,
	choose func([]authority.Certificate) authority.Certificate,
	now time.Time,
) {
	all, err := authority.ReadFile(path)
	if err != nil || len(all) == 0 {
		return
	}
	if c := choose(all); c.EndsSoon(now) {
		d.warnf(hcl.Range{}, summary, "%s is valid until %s. Replace the file.", path, c.Until.Format(time.RFC3339))
	}
}

// hostCertificate returns the certificate of a host. The certificates of its authorities may follow
// in the file.
func hostCertificate(all []authority.Certificate) authority.Certificate { return all[0] }

// lastAuthority returns the authority that ends last. A file may have an old authority beside its
// successor.
func lastAuthority(all []authority.Certificate) authority.Certificate {
	return slices.MaxFunc(all, func(a, b authority.Certificate) int { return a.Until.Compare(b.Until) })
}

// CertificateEnds returns until when the host's certificate in each file is valid: the file that
// pgvigil renews, and the file of the REST interface. It ignores files that it cannot read.
func (c *Config) CertificateEnds() map[string]time.Time {
	var files []string
	if keeper := c.CertificateKeeper(); keeper != nil {
		files = append(files, filepath.Join(keeper.Directory, authority.HostFile))
	}
	if tls := c.API.TLS; tls != nil {
		files = append(files, tls.CertFile)
	}
	ends := map[string]time.Time{}
	for _, path := range files {
		if all, err := authority.ReadFile(path); err == nil && len(all) > 0 {
			ends[path] = hostCertificate(all).Until
		}
	}
	return ends
}
