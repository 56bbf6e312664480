// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	"google.golang.org/grpc/grpclog"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sockets"
)

// clientsGrace is how long a stopped member waits for its clients to disconnect.
const clientsGrace = 500 * time.Millisecond

// Run runs the member until the context ends. Then it hands the etcd leadership over and stops, and
// the error is nil.
//
// A member with data continues with its data. A member without data takes its old place in the
// running cluster. If no cluster runs, it helps to found one.
func Run(ctx context.Context, c Config, log *slog.Logger) error {
	if err := c.Validate(); err != nil {
		return fmt.Errorf("embedded etcd: %w", err)
	}
	c = c.withDefaults()
	hasData, err := claimDataDir(ctx, c)
	if err != nil {
		return err
	}
	var stopping atomic.Bool
	cfg := embedConfig(c, zapLogger(log, &stopping))
	if !hasData {
		if err := joinCluster(ctx, c, cfg, log); err != nil {
			return err
		}
	}
	// The log of etcd contains everything important.
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
	return runMember(ctx, c, cfg, log, &stopping)
}

func runMember(ctx context.Context, c Config, cfg *embed.Config, log *slog.Logger, stopping *atomic.Bool) error {
	log.Info("starting etcd member", "member", c.Name, "listen_client", c.ListenClient,
		"listen_peer", c.ListenPeer, "state", cfg.ClusterState)
	e, err := embed.StartEtcd(cfg)
	if err != nil {
		return fmt.Errorf("etcd member: %w", sockets.NameHolder(err))
	}
	defer func() {
		stopping.Store(true)
		stopMember(e)
	}()
	guarded, cancel := context.WithCancel(ctx)
	defer cancel()
	go newFloodGuard(c, log).run(guarded)
	go avoidPrimaryHost(guarded, e.Server, c, log)
	ready := e.Server.ReadyNotify()
	for {
		select {
		case <-ready:
			ready = nil
			log.Info("etcd member ready", "member", c.Name, "member_id", e.Server.MemberID().String())
			if c.Ready != nil {
				c.Ready()
			}
		case <-ctx.Done():
			log.Info("stopping etcd member", "member", c.Name)
			return nil
		case err := <-e.Err():
			return fmt.Errorf("etcd member: %w", err)
		case <-e.Server.StopNotify():
			return errors.New("etcd member stopped, was it removed from the etcd cluster?")
		}
	}
}

// stopMember hands the etcd leadership over and stops the member. Then it waits for the clients,
// but only for clientsGrace. etcd would wait several seconds for watches to end, and would keep the
// leadership for that time.
func stopMember(e *embed.Etcd) {
	e.Server.Stop()
	closed := make(chan struct{})
	go func() {
		e.Close()
		close(closed)
	}()
	select {
	case <-closed:
	case <-time.After(clientsGrace):
	}
}

// embedConfig converts the settings to those of etcd. State and initial cluster are those of a new
// cluster.
func embedConfig(c Config, log *zap.Logger) *embed.Config {
	cfg := embed.NewConfig()
	cfg.Name, cfg.Dir = c.Name, c.DataDir
	cfg.ListenClientUrls, cfg.AdvertiseClientUrls = []url.URL{mustParse(c.ListenClient)}, []url.URL{c.clientURL(c.Name)}
	cfg.ListenPeerUrls, cfg.AdvertisePeerUrls = []url.URL{
		mustParse(c.ListenPeer),
	}, []url.URL{
		mustParse(c.Members[c.Name]),
	}
	cfg.InitialCluster, cfg.InitialClusterToken = initialCluster(c.Members), c.clusterToken()
	cfg.TickMs, cfg.ElectionMs = uint(c.Heartbeat.Milliseconds()), uint(c.Election.Milliseconds())
	cfg.QuotaBackendBytes = c.QuotaBytes
	cfg.AutoCompactionMode, cfg.AutoCompactionRetention = embed.CompactorModePeriodic, c.CompactionRetention.String()
	cfg.StrictReconfigCheck, cfg.PreVote = true, true
	cfg.EnableGRPCGateway = false
	cfg.ClientTLSInfo, cfg.PeerTLSInfo = c.ClientTLS.transportInfo(), c.PeerTLS.transportInfo()
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(log)
	// pgvigil writes only little, a few times a second. So etcd needs fewer old entries in memory
	// than by default, which is for thousands of writes.
	cfg.SnapshotCount, cfg.SnapshotCatchUpEntries = 5000, 1000
	return cfg
}

func (t *TLS) transportInfo() transport.TLSInfo {
	if t == nil {
		return transport.TLSInfo{}
	}
	return transport.TLSInfo{
		CertFile: t.CertFile, KeyFile: t.KeyFile,
		TrustedCAFile: t.CAFile, ClientCertAuth: t.CAFile != "", AllowedHostnames: t.Hosts,
		// A host with several addresses may connect from an address that its certificate does not
		// name.
		SkipClientSANVerify: true,
	}
}
