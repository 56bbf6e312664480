// SPDX-License-Identifier: Apache-2.0

package products

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/render"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// listMembers returns the members of the routing block, or else those that the supervisor knows, and
// also those given with --member. They are sorted by name. If two have the same name, --member wins.
func (r *Host) listMembers(ctx context.Context) ([]render.Member, error) {
	all := map[string]render.Member{}
	if r.cfg.Routing == nil {
		if err := r.addKnownMembers(ctx, all); err != nil {
			return nil, err
		}
	}
	for _, text := range append(r.routingMembers(), r.Members...) {
		m, err := r.parseMember(text)
		if err != nil {
			return nil, err
		}
		all[m.Name] = m
	}
	for _, m := range all {
		for _, word := range []string{m.Name, m.Host, m.APIHost} {
			if !safeWord.MatchString(word) {
				return nil, fmt.Errorf("member %q: %q has a character that a configuration file must not contain", m.Name, word)
			}
		}
	}
	return slices.SortedFunc(
		maps.Values(all),
		func(a, b render.Member) int { return strings.Compare(a.Name, b.Name) },
	), nil
}

// routingMembers returns the members of the routing block in the form of --member.
func (r *Host) routingMembers() (texts []string) {
	if r.cfg.Routing == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(r.cfg.Routing.Members)) {
		texts = append(texts, name+"="+r.cfg.Routing.Members[name])
	}
	return texts
}

// safeWord matches names and addresses that can be written into a configuration.
var safeWord = regexp.MustCompile(`^[A-Za-z0-9._:-]+$`)

// addKnownMembers adds the members that the supervisor knows. If no supervisor answers, it adds
// this member. The user must then have named the others with --member.
func (r *Host) addKnownMembers(ctx context.Context, all map[string]render.Member) error {
	c, err := r.Connect()
	if err != nil && !errors.Is(err, failure.Permission) { // the password or the key may not have been created yet
		return err
	}
	var s *api.Status
	if err == nil {
		s, err = c.Status(ctx)
	}
	switch {
	case err == nil:
		return r.addStatusMembers(s, all)
	case len(r.Members) == 0:
		return fmt.Errorf("%w\nIf no supervisor runs yet, name each member with --member NAME=HOST", err)
	}
	fmt.Fprintf(r.Warnings, "pgvigil: %v\npgvigil: the output contains only this member and the members that you named with --member\n", err)
	if own := r.cfg.Server; own.Host != "" {
		m := render.Member{Name: r.cfg.Cluster.Member, Host: own.Host, Port: own.Port}
		m.APIHost, m.APIPort = r.apiAddress()
		all[m.Name] = m
	}
	return nil
}

// addStatusMembers adds the members of a status.
func (r *Host) addStatusMembers(s *api.Status, all map[string]render.Member) error {
	if s.Cluster.Name != r.cfg.Cluster.Name {
		return failure.Usage.Errorf(
			"the supervisor that answers belongs to cluster %q, but the configuration belongs to cluster %q: "+
				"give the --config or the --endpoint of the right cluster",
			s.Cluster.Name,
			r.cfg.Cluster.Name,
		)
	}
	for _, m := range s.Members {
		u, err := client.ParseEndpoint(m.API)
		if err != nil {
			return fmt.Errorf("the address of the REST interface of member %s is not known: %v", m.Name, err)
		}
		port, err := strconv.ParseUint(u.Port(), 10, 16)
		if err != nil {
			return fmt.Errorf("REST interface of member %s: %w", m.Name, err)
		}
		all[m.Name] = render.Member{
			Name:    m.Name,
			Host:    m.Host,
			Port:    m.Port,
			APIHost: u.Hostname(),
			APIPort: uint16(port),
		}
	}
	return nil
}

// parseMember parses a member given as NAME=HOST or NAME=HOST:PORT. It assumes that the member's
// REST interface has the same port as the one of this host.
func (r *Host) parseMember(text string) (render.Member, error) {
	name, host, ok := strings.Cut(text, "=")
	port := "5432"
	if h, p, err := net.SplitHostPort(host); err == nil {
		host, port = h, p
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if !ok || err != nil || n == 0 || !safeWord.MatchString(name) || !safeWord.MatchString(host) {
		return render.Member{}, failure.Usage.Errorf("--member %q must have the form NAME=HOST or NAME=HOST:PORT, such as mdw=10.0.0.1", text)
	}
	_, apiPort := r.apiAddress()
	return render.Member{Name: name, Host: host, Port: uint16(n), APIHost: host, APIPort: apiPort}, nil
}

// apiAddress returns the address of this host's REST interface.
func (r *Host) apiAddress() (host string, port uint16) {
	host, text, err := net.SplitHostPort(r.cfg.API.Connect)
	n, _ := strconv.ParseUint(text, 10, 16)
	if err != nil || n == 0 {
		return r.cfg.Server.Host, 8008 // the configuration is valid, so the address contains a port
	}
	return host, uint16(n)
}

// findSelf returns the member for whose host the configuration is printed.
func (r *Host) findSelf(members []render.Member) (render.Member, error) {
	name := r.For
	if name == "" {
		name = r.cfg.Cluster.Member
	}
	var names []string
	for _, m := range members {
		if m.Name == name {
			return m, nil
		}
		names = append(names, m.Name)
	}
	return render.Member{}, failure.Usage.Errorf(
		"there is no member %q: give --for with one of %s",
		name,
		strings.Join(names, ", "),
	)
}
