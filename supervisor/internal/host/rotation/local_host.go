// SPDX-License-Identifier: Apache-2.0

package rotation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/products"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/provision"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// LocalHost implements Host for a host that runs the units of the package.
type LocalHost struct {
	Files    Files
	Instance platform.Instance
	// Out gets a line for each step.
	Out io.Writer

	cfg      *config.Config
	products *products.Host
	tls      client.TLSFiles
}

// NewLocalHost returns the host of a configuration that was read from path.
func NewLocalHost(cfg *config.Config, path string, around *products.Host, tls client.TLSFiles, out io.Writer) (*LocalHost, error) {
	instance, forUnits := platform.InstanceOf(filepath.Clean(path))
	if !forUnits || cfg.Certificates == nil || cfg.API.TLS == nil || cfg.Heartbeats.SecretFile != cfg.Certificates.SecretFile {
		return nil, failure.Usage.Errorf("this command is for clusters as pgvigil setup creates them: in %s, with one secret for certificates "+
			"and heartbeats. For others, see \"Rotating by hand\" in docs/tls.md", platform.ConfigDir)
	}
	owner, err := account.Find(cfg.Server.User)
	files := Files{Cluster: cfg.Cluster.Name, Secret: cfg.Certificates.SecretFile, UID: owner.UID, GID: owner.GID}
	return &LocalHost{files, instance, out, cfg, around, tls}, err
}

// checkMayBegin returns an error if a rotation could not come to its end.
func (h *LocalHost) checkMayBegin(ctx context.Context, secret string) error {
	site, err := h.products.Site(ctx)
	if err != nil {
		return err
	}
	if !provision.IsRunning(ctx, site.SupervisorUnit()) {
		return fmt.Errorf("%s.service does not run", site.SupervisorUnit())
	}
	// Another host may have begun, and restart its supervisor just now.
	all, err := h.Secrets(ctx)
	for end := time.Now().Add(10 * time.Second); err != nil && ctx.Err() == nil && time.Now().Before(end); {
		<-time.After(200 * time.Millisecond)
		all, err = h.Secrets(ctx)
	}
	if err != nil {
		return err
	}
	if err := h.checkEtcdTakesPart(ctx, site); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if next := all[name].Next; name != h.cfg.Cluster.Member && next != "" && next != api.Fingerprint([]byte(secret)) {
			return fmt.Errorf("%s has begun a rotation with another secret: take its %s with --from", name, h.Files.NewSecret())
		}
	}
	_, err = Phases(all, secret)
	return err
}

// checkEtcdTakesPart returns an error if a server of etcd has the cluster's certificates, but no host
// would replace them. All members would lose the DCS.
func (h *LocalHost) checkEtcdTakesPart(ctx context.Context, site provision.Site) error {
	etcd, _ := blocks.Etcd(h.cfg)
	if dir := h.cfg.Certificates.Directory; filepath.Dir(etcd.TLS.CertFile) != dir && filepath.Dir(etcd.TLS.CAFile) != dir {
		return nil
	}
	s, err := client.HostStatus(ctx, h.cfg, h.Instance.ConfigDir(), h.tls)
	if err != nil {
		return err
	}
	for _, endpoint := range etcd.Endpoints {
		u, err := url.Parse(endpoint)
		onMember := err == nil && slices.ContainsFunc(s.Members, func(m api.Member) bool { return m.Host == u.Hostname() })
		if !onMember || site.EtcdEndpoints() == nil && u.Hostname() == h.cfg.Server.Host {
			return fmt.Errorf("pgvigil cannot replace the certificates of etcd at %s: they must be on a member's host, in %s. "+
				"See \"Rotating by hand\" in docs/tls.md", endpoint, site.Platform.EtcdDir)
		}
	}
	return nil
}

// get reads a JSON document. It reads the certificates anew, because they change.
func (h *LocalHost) get(ctx context.Context, address string, into any) error {
	settings, err := h.tls.Or(h.cfg.API.TLS).Config()
	if err != nil {
		return err
	}
	direct := http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{TLSClientConfig: settings, DisableKeepAlives: true}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	answer, err := direct.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	switch answer.StatusCode {
	case http.StatusOK:
		return json.NewDecoder(io.LimitReader(answer.Body, 1<<16)).Decode(into)
	case http.StatusNotFound:
		return errors.New("it runs an earlier release, so upgrade it first")
	}
	return errors.New(answer.Status)
}

// Secrets implements Host.
func (h *LocalHost) Secrets(ctx context.Context) (map[string]api.Secrets, error) {
	if cfg, _ := config.Load(h.Instance.ConfigDir()); cfg != nil { // the operator may have removed a lost member
		h.cfg.Routing = cfg.Routing
	}
	s, err := client.HostStatus(ctx, h.cfg, h.Instance.ConfigDir(), h.tls)
	if err != nil {
		return nil, err
	}
	all := map[string]api.Secrets{}
	for _, m := range s.Members {
		var secrets api.Secrets
		if err := h.get(ctx, m.API+api.SecretsPath, &secrets); err != nil {
			return nil, fmt.Errorf("the supervisor of %s does not tell its secrets: %w", m.Name, err)
		}
		all[m.Name] = secrets
	}
	// A member whose record is missing for a moment must not be left behind.
	expected := []string{h.cfg.Cluster.Member}
	if h.cfg.Routing != nil {
		expected = slices.AppendSeq(expected, maps.Keys(h.cfg.Routing.Members))
	}
	for _, name := range slices.Sorted(slices.Values(expected)) {
		if _, known := all[name]; !known {
			return nil, fmt.Errorf("%s is in the configuration, but not in pgvigil list", name)
		}
	}
	return all, nil
}

// CheckDCS implements Host.
func (h *LocalHost) CheckDCS(ctx context.Context) error {
	site, err := h.products.Site(ctx)
	if err != nil {
		return err
	}
	for _, endpoint := range site.EtcdEndpoints() {
		var state struct{ Health string }
		if err := h.get(ctx, endpoint+"/health", &state); err != nil || state.Health != "true" {
			return errors.Join(fmt.Errorf("etcd at %s does not work", endpoint), err)
		}
	}
	return nil
}

// RefreshProducts implements Host.
func (h *LocalHost) RefreshProducts(ctx context.Context) error {
	if _, err := provision.MakeCertificates(h.cfg); err != nil {
		return err
	}
	return h.refresh(ctx, (*provision.Plan).AddCredentials)
}

// RefreshPasswords implements Host.
func (h *LocalHost) RefreshPasswords(ctx context.Context) error {
	return h.refresh(ctx, (*provision.Plan).AddPasswords)
}

func (h *LocalHost) refresh(ctx context.Context, add func(*provision.Plan, context.Context, provision.Site)) error {
	site, err := h.products.Site(ctx)
	if err != nil {
		return err
	}
	var plan provision.Plan
	if add(&plan, ctx, site); plan.Err() != nil {
		return plan.Err()
	}
	return plan.Run(ctx, func(s provision.Step) { fmt.Fprintf(h.Out, "%s: %s\n", s.State, s.What) })
}

// RestartSupervisor implements Host.
func (h *LocalHost) RestartSupervisor(ctx context.Context) error {
	return provision.RestartSupervisor(ctx, h.Instance.Unit("pgvigil"))
}
