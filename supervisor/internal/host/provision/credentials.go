// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"context"
	"os"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/render"
)

// The functions of this file describe the files of the products that depend on the secret of the
// cluster.

// AddCredentials appends the steps that bring these files up to date after a change of the secret,
// and make the running products read them. It creates no file and starts no unit.
func (p *Plan) AddCredentials(ctx context.Context, s Site) {
	p.addUpdates(slices.Concat(s.etcdCredentials(), []file{s.haproxyAuthority()}, s.pgbouncerCredentials()))
	haproxy, pgbouncer := s.Instance.Name("haproxy"), s.Instance.Name("pgbouncer")
	needs := map[string]refresh{etcdUnit: p.needOf(etcdUnit), pgbouncer: p.needOf(pgbouncer), s.TickleUnit(): restart}
	needs[haproxy] = reload // it may read the supervisor's ca.pem, also without a block in the configuration
	if s.Embedded != nil {
		needs[s.DCSUnit()] = restart
	}
	for _, unit := range []string{haproxy, pgbouncer, etcdUnit, s.DCSUnit(), s.TickleUnit()} {
		if IsRunning(ctx, unit) {
			p.addRefresh(service{unit: unit}, needs[unit])
		}
	}
}

// AddPasswords appends the steps that make the running services use changed passwords.
func (p *Plan) AddPasswords(ctx context.Context, s Site) {
	p.addUpdates(s.pgbouncerCredentials())
	p.AddCommand("reload "+s.SupervisorUnit(), "systemctl", "reload", s.SupervisorUnit())
	if unit := s.Instance.Name("pgbouncer"); IsRunning(ctx, unit) {
		p.addRefresh(service{unit: unit}, p.needOf(unit))
	}
}

// addUpdates leaves no copies, because they would contain the old keys and passwords.
func (p *Plan) addUpdates(files []file) {
	for _, f := range files {
		if f.noCopy = true; exists(f.path) {
			p.addFile(f)
		}
	}
}

// trusted returns the certificates of the authority.
func (s Site) trusted(string) (string, error) {
	if keeper := s.Config.CertificateKeeper(); keeper != nil {
		return keeper.Trusted()
	}
	text, err := os.ReadFile(s.Config.API.TLS.CAFile)
	return string(text), err
}

func (s Site) haproxyAuthority() file {
	return file{path: s.Instance.Name(render.AuthorityCopy), content: s.trusted, unit: s.Instance.Name("haproxy")}
}

func (s Site) pgbouncerCredentials() []file {
	b, unit, account := s.PgBouncer, s.Instance.Name("pgbouncer"), s.Platform.PgBouncerUser
	if b == nil {
		return nil
	}
	files := []file{{path: b.UsersFile(), content: s.withLogins, owner: account, unit: unit}}
	if !b.TLS {
		return files
	}
	certificate := func(string) (string, error) { return s.Config.CertificateKeeper().ForService("pgbouncer", false) }
	return append(files,
		file{path: b.AuthorityFile(), content: s.trusted, unit: unit},
		file{path: b.CertificateFile(), content: certificate, owner: account, unit: unit})
}

// withLogins adds pgvigil's users to PgBouncer's file of users. The other users stay.
func (s Site) withLogins(text string) (_ string, err error) {
	quote := func(word string) string { return `"` + strings.ReplaceAll(word, `"`, `""`) + `"` }
	for _, l := range s.Logins {
		if l.PasswordFile != "" {
			if l.Password, err = secretfile.ReadFirstLine(l.PasswordFile); err != nil {
				return "", err
			}
		}
		if line := quote(l.User) + " " + quote(l.Password) + "\n"; !strings.Contains("\n"+text, "\n"+line) {
			text = withoutLines(text, quote(l.User)) + line
		}
	}
	return text, nil
}

func (s Site) etcdCredentials() []file {
	keeper := s.Config.CertificateKeeper()
	if s.Etcd == nil || !s.Etcd.TLS() || keeper == nil {
		return nil
	}
	dir := s.Platform.EtcdDir + "/"
	certificate := func(string) (string, error) { return keeper.ForService("etcd", true) }
	return []file{
		{path: dir + authority.TrustedFile, content: s.trusted, unit: etcdUnit, onlyAtStart: true},
		{path: dir + authority.HostFile, content: certificate, owner: "etcd", unit: etcdUnit, onlyAtStart: true},
	}
}
