// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/provision"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/rotation"
)

// rotatingHost implements rotation.Host for a host that runs the units of the package.
type rotatingHost struct {
	app      *App
	cfg      *config.Config
	instance platform.Instance
	files    rotation.Files
}

func (a *App) newRotatingHost() (*rotatingHost, error) {
	if os.Geteuid() != 0 {
		return nil, codedErrorf(ExitPermission, "this command reads the secret and restarts units: run it as root")
	}
	cfg, path, err := a.loadHostConfig()
	if err != nil {
		return nil, err
	}
	instance, forUnits := platform.InstanceOf(filepath.Clean(path))
	if !forUnits || cfg.Certificates == nil || cfg.API.TLS == nil || cfg.Heartbeats.SecretFile != cfg.Certificates.SecretFile {
		return nil, usageErrorf("this command is for clusters as pgvigil setup creates them: in %s, with one secret for certificates "+
			"and heartbeats. For others, see \"Rotating by hand\" in docs/tls.md", platform.ConfigDir)
	}
	owner, err := account.Find(cfg.Server.User)
	files := rotation.Files{Cluster: cfg.Cluster.Name, Secret: cfg.Certificates.SecretFile, UID: owner.UID, GID: owner.GID}
	return &rotatingHost{a, cfg, instance, files}, err
}

func (h *rotatingHost) site(ctx context.Context) (provision.Site, error) {
	return h.app.describeSite(ctx, h.cfg, h.instance.ConfigDir())
}

// checkMayBegin returns an error if a rotation could not come to its end.
func (h *rotatingHost) checkMayBegin(ctx context.Context, secret string) error {
	site, err := h.site(ctx)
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
			return fmt.Errorf("%s has begun a rotation with another secret: take its %s with --from", name, h.files.NewSecret())
		}
	}
	_, err = rotation.Phases(all, secret)
	return err
}

// checkEtcdTakesPart returns an error if a server of etcd has the cluster's certificates, but no host
// would replace them. All members would lose the DCS.
func (h *rotatingHost) checkEtcdTakesPart(ctx context.Context, site provision.Site) error {
	etcd, _ := etcdOf(h.cfg)
	if dir := h.cfg.Certificates.Directory; filepath.Dir(etcd.TLS.CertFile) != dir && filepath.Dir(etcd.TLS.CAFile) != dir {
		return nil
	}
	s, err := h.app.localStatus(ctx, h.cfg, h.instance.ConfigDir())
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
func (h *rotatingHost) get(ctx context.Context, address string, into any) error {
	settings, err := h.app.connection.tlsConfig(h.cfg.API.TLS)
	if err != nil {
		return err
	}
	client := http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{TLSClientConfig: settings, DisableKeepAlives: true}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	answer, err := client.Do(request)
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

// Secrets implements rotation.Host.
func (h *rotatingHost) Secrets(ctx context.Context) (map[string]api.Secrets, error) {
	if cfg, _ := config.Load(h.instance.ConfigDir()); cfg != nil { // the operator may have removed a lost member
		h.cfg.Routing = cfg.Routing
	}
	s, err := h.app.localStatus(ctx, h.cfg, h.instance.ConfigDir())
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

// CheckDCS implements rotation.Host.
func (h *rotatingHost) CheckDCS(ctx context.Context) error {
	site, err := h.site(ctx)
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

// RefreshProducts implements rotation.Host.
func (h *rotatingHost) RefreshProducts(ctx context.Context) error {
	if _, err := makeCertificates(h.cfg); err != nil {
		return err
	}
	return h.refresh(ctx, (*provision.Plan).AddCredentials)
}

// RefreshPasswords implements rotation.Host.
func (h *rotatingHost) RefreshPasswords(ctx context.Context) error {
	return h.refresh(ctx, (*provision.Plan).AddPasswords)
}

func (h *rotatingHost) refresh(ctx context.Context, add func(*provision.Plan, context.Context, provision.Site)) error {
	site, err := h.site(ctx)
	if err != nil {
		return err
	}
	var plan provision.Plan
	if add(&plan, ctx, site); plan.Err() != nil {
		return plan.Err()
	}
	return plan.Run(ctx, func(s provision.Step) { fmt.Fprintf(h.app.Out, "%s: %s\n", s.State, s.What) })
}

// RestartSupervisor implements rotation.Host.
func (h *rotatingHost) RestartSupervisor(ctx context.Context) error {
	return provision.RestartSupervisor(ctx, h.instance.Unit("pgvigil"))
}
