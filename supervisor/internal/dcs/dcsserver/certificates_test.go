// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"context"
	"crypto/tls"
	"net"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
)

// TestCertificateOfAnotherHost connects with a certificate that the right authority has signed for
// a host that does not belong to the cluster. The member must refuse it at both ports.
func TestCertificateOfAnotherHost(t *testing.T) {
	a, err := authority.New("site", "the secret of the site's authority")
	if err != nil {
		t.Fatal(err)
	}
	s := newSite(t, 1)
	c := &s.configs[0]
	for _, text := range []*string{&c.ListenClient, &c.ListenPeer} {
		*text = strings.Replace(*text, "http:", "https:", 1)
	}
	c.Members = map[string]string{"m0": c.ListenPeer}
	host := mustParse(c.ListenPeer)
	issue := func(name string) *TLS {
		dir := filepath.Join(s.dir, name)
		host := authority.Host{Member: name, Names: []string{name}, Lifetime: authority.DefaultLifetime}
		if _, err := a.RenewFiles(dir, host, time.Now()); err != nil {
			t.Fatal(err)
		}
		pem := filepath.Join(dir, authority.HostFile)
		return &TLS{CertFile: pem, KeyFile: pem, CAFile: filepath.Join(dir, authority.TrustedFile)}
	}
	own, stranger := issue(host.Hostname()), issue("printer.example")
	own.Hosts = []string{host.Hostname()}
	c.ClientTLS, c.PeerTLS = own, own
	s.start(0)
	s.eventually("the member serves its own host", func() bool { return reads(t, c.ListenClient, own) == nil })
	if err := reads(t, c.ListenClient, stranger); err == nil {
		t.Error("a host that does not belong to the cluster may use etcd")
	}
	s.eventually("the port for members serves its own host", func() bool { return connects(t, c.ListenPeer, own) == nil })
	if err := connects(t, c.ListenPeer, stranger); err == nil {
		t.Error("a host that does not belong to the cluster may talk to the members")
	}
}

func clientConfig(t *testing.T, files *TLS) *tls.Config {
	t.Helper()
	config, err := (&TLS{CertFile: files.CertFile, KeyFile: files.KeyFile, CAFile: files.CAFile}).transportInfo().
		ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	return config
}

// reads reads a key with a client certificate.
func reads(t *testing.T, endpoint string, files *TLS) error {
	t.Helper()
	client, err := clientv3.New(
		clientv3.Config{Endpoints: []string{endpoint}, TLS: clientConfig(t, files), Logger: zap.NewNop()},
	)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	_, err = client.Get(ctx, "x")
	return err
}

// connects asks the port for members for their list. With TLS 1.3, a refused certificate shows only
// when the client reads.
func connects(t *testing.T, peer string, files *TLS) error {
	t.Helper()
	u, err := url.Parse(peer)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: 2 * time.Second}, "tcp", u.Host, clientConfig(t, files))
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return err
	}
	if _, err := conn.Write([]byte("GET /members HTTP/1.0\r\n\r\n")); err != nil {
		return err
	}
	_, err = conn.Read(make([]byte, 1))
	return err
}

// secure gives all members one certificate, and returns its files.
func (s *site) secure(t *testing.T) *TLS {
	t.Helper()
	a, err := authority.New("site", "a secret of the cluster")
	if err != nil {
		t.Fatal(err)
	}
	peers, names := map[string]string{}, []string{}
	for i := range s.configs {
		c := &s.configs[i]
		for _, text := range []*string{&c.ListenClient, &c.ListenPeer} {
			*text = strings.Replace(*text, "http:", "https:", 1)
		}
		peers[c.Name] = c.ListenPeer
		host := mustParse(c.ListenPeer)
		names = append(names, host.Hostname())
	}
	host := authority.Host{Member: "m", Names: names, Lifetime: authority.DefaultLifetime}
	if _, err := a.RenewFiles(s.dir, host, time.Now()); err != nil {
		t.Fatal(err)
	}
	pem := filepath.Join(s.dir, authority.HostFile)
	own := &TLS{CertFile: pem, KeyFile: pem, CAFile: filepath.Join(s.dir, authority.TrustedFile)}
	for i := range s.configs {
		s.configs[i].Members, s.configs[i].ClientTLS, s.configs[i].PeerTLS = peers, own, own
	}
	return own
}
