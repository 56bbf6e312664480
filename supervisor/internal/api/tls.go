// SPDX-License-Identifier: Apache-2.0

package api

import (
	"crypto/tls"
	"net/http"

	"github.com/pgvigil/pgvigil/supervisor/internal/api/listener"
)

// TLS names the files for HTTPS. The server reads the files again when they change.
type TLS struct {
	// CertFile and KeyFile are PEM files. CertFile contains the certificate, followed by its chain.
	CertFile, KeyFile string
	// ClientCAFile contains the certificates of the authorities that sign client certificates. It
	// is needed if Verify requests client certificates.
	ClientCAFile string
	// Verify says who must show a client certificate.
	Verify Verify
	// PlainText accepts all requests without TLS, too. Otherwise only health checks need no TLS.
	PlainText bool
}

func (t *TLS) certificates() *listener.Certificates {
	if t == nil {
		return nil
	}
	files := &listener.Certificates{CertFile: t.CertFile, KeyFile: t.KeyFile, ClientCAFile: t.ClientCAFile}
	if t.Verify == VerifyRequired {
		files.ClientAuth = tls.RequireAndVerifyClientCert
	} else if t.Verify.requestsCertificate() {
		files.ClientAuth = tls.VerifyClientCertIfGiven
	}
	return files
}

const livenessPath = "/liveness"

// lacksTLS reports whether a request came over the network without the TLS that this server asks
// for.
func (s *Server) lacksTLS(r *http.Request) bool {
	_, local := localUserID(r)
	return s.config.TLS != nil && !s.config.TLS.PlainText && r.TLS == nil && !local
}

// serveWithoutTLS answers a health check with its status code only, so that the load balancers of a
// site keep working when the port gets TLS. It refuses everything else, and reads no password.
func (s *Server) serveWithoutTLS(w http.ResponseWriter, r *http.Request, rt *route) {
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions
	switch {
	case s.config.TLS.Verify == VerifyRequired:
		demandTLS(w, `this port needs HTTPS and a client certificate, also for health checks (verify_client = "required")`)
	case reads && r.URL.Path == livenessPath:
		s.serveLiveness(w, r)
	case reads && rt != nil && rt.check != nil:
		codeOnly := *r
		codeOnly.Method = http.MethodHead
		s.serveHealthCheck(w, &codeOnly, rt)
	default:
		demandTLS(w, "this port answers only health checks over plain HTTP: use https:// for everything else")
	}
}

func demandTLS(w http.ResponseWriter, reason string) {
	w.Header().Set("Upgrade", "TLS/1.2, HTTP/1.1")
	w.Header().Set("Connection", "close")
	writeError(w, http.StatusUpgradeRequired, reason)
}
