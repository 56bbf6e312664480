// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// visitImpostors opens sites whose certificates were signed with the secret of the cluster. A
// browser that trusts the output of pgvigil certificates browser must accept only a member's name.
func (s *story) visitImpostors(n *lab.Node, secret string) {
	s.Helper()
	trusted, err := authority.ReadFile(s.TrustedFile())
	s.do(err)
	signer, err := authority.New(strings.TrimPrefix(trusted[0].For, "pgvigil cluster "), secret)
	s.do(err)
	sites := map[string]string{}
	for _, name := range []string{n.Name, "www." + n.Name, "bank.example", "127.0.0.2"} {
		sites[name] = s.serveAs(signer, name)
	}
	trust := trusting(s.T, s.pgvigil(n, "certificates", "browser"))
	b := startBrowser(s.T, redirectHosts(sites), trust)
	ctx, cancel := context.WithTimeout(b.page, patience)
	defer cancel()
	for name := range sites {
		tab, closeTab := chromedp.NewContext(ctx) // an error page that still loads could abort the next visit
		_, err := chromedp.Run(tab, chromedp.Navigate("https://"+name+"/"))
		closeTab()
		if name == n.Name && err != nil || name != n.Name && !strings.Contains(fmt.Sprint(err), "ERR_CERT_") {
			s.Errorf("the visit of %s ended with %v", name, err)
		}
	}
}

// serveAs starts a web server with a certificate for a name, and returns its address.
func (s *story) serveAs(signer *authority.Authority, name string) string {
	s.Helper()
	dir := s.TempDir()
	_, err := signer.RenewFiles(dir, authority.Host{Member: name, Names: []string{name}, Lifetime: time.Hour}, time.Now())
	s.do(err)
	file := filepath.Join(dir, authority.HostFile)
	pair, err := tls.LoadX509KeyPair(file, file)
	s.do(err)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, name) }))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	server.StartTLS()
	s.Cleanup(server.Close)
	return server.Listener.Addr().String()
}
