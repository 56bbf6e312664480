// SPDX-License-Identifier: Apache-2.0

// Package etcdtest runs real etcd clusters for tests. Every member is a separate process, so that a
// test can kill and freeze it. The process is a second start of the test binary.
package etcdtest

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/server/v3/embed"
)

// memberEnv is the environment variable with the settings of a member, as JSON. A test binary that
// finds it runs as a member.
const memberEnv = "PGVIGIL_ETCDTEST_MEMBER"

// settings describes one member process.
type settings struct {
	Name, Dir, Token string
	Client, Peer     string
	Initial          string
	TLS              *Certificates
}

// Main is the TestMain function of packages that use etcdtest.
func Main(m *testing.M) {
	raw := os.Getenv(memberEnv)
	if raw == "" {
		os.Exit(m.Run())
	}
	if err := runMember(raw); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// runMember runs a member until it is killed.
func runMember(raw string) error {
	var s settings
	if err := json.Unmarshal([]byte(raw), &s); err != nil {
		return err
	}
	cfg, err := s.etcdConfig()
	if err != nil {
		return err
	}
	e, err := embed.StartEtcd(cfg)
	if err != nil {
		return err
	}
	return <-e.Err()
}

func (s settings) etcdConfig() (*embed.Config, error) {
	client, err := url.Parse(s.Client)
	if err != nil {
		return nil, err
	}
	peer, err := url.Parse(s.Peer)
	if err != nil {
		return nil, err
	}
	c := embed.NewConfig()
	c.Name, c.Dir = s.Name, s.Dir
	c.ListenClientUrls, c.AdvertiseClientUrls = []url.URL{*client}, []url.URL{*client}
	c.ListenPeerUrls, c.AdvertisePeerUrls = []url.URL{*peer}, []url.URL{*peer}
	c.InitialCluster, c.InitialClusterToken = s.Initial, s.Token
	c.TickMs, c.ElectionMs = 50, 1000 // a busy machine may stop the leader for half a second
	c.BcryptCost = 4                  // the lowest cost, because every connection of a test logs in
	c.UnsafeNoFsync = true            // the tests kill processes but never the kernel
	c.EnableGRPCGateway = false
	if !strings.Contains(s.Initial, ",") {
		c.ElectionMs = 5 * c.TickMs // a single member waits this long at its start, and has no rival
	}
	c.LogLevel, c.LogOutputs = "warn", []string{filepath.Join(s.Dir, "..", s.Name+".log")}
	if s.TLS != nil {
		c.ClientTLSInfo.CertFile, c.ClientTLSInfo.KeyFile = s.TLS.ServerCert, s.TLS.ServerKey
		c.ClientTLSInfo.TrustedCAFile, c.ClientTLSInfo.ClientCertAuth = s.TLS.CA, true
	}
	return c, nil
}
