// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/plugins/etcd/internal/etcdtest"
	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// protect turns on authentication. It creates the user root with the password rootpw, and a user
// who may only use keys below /service/.
func protect(t *testing.T, c *etcdtest.Cluster) *clientv3.Client {
	t.Helper()
	client := c.NewClient(t, 0, "", "")
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(client.RoleAdd(t.Context(), "root"))
	must(client.UserAdd(t.Context(), "root", "rootpw"))
	must(client.UserGrantRole(t.Context(), "root", "root"))
	must(client.RoleAdd(t.Context(), "service"))
	must(
		client.RoleGrantPermission(
			t.Context(),
			"service",
			"/service/",
			clientv3.GetPrefixRangeEnd("/service/"),
			clientv3.PermissionType(clientv3.PermReadWrite),
		),
	)
	must(client.UserAdd(t.Context(), "user", "pw"))
	must(client.UserGrantRole(t.Context(), "user", "service"))
	must(client.AuthEnable(t.Context()))
	return c.NewClient(t, 0, "root", "rootpw")
}

func TestUserAndPassword(t *testing.T) {
	c := etcdtest.Start(t, 1, nil)
	root := protect(t, c)
	s := open(t, Config{Endpoints: c.Endpoints, Username: "user", Password: "pw"})
	mustPut(t, s, "/service/k", "v")

	t.Run("token not known any more", func(t *testing.T) {
		s.endpoints[0].auth.pretend("expired.1", true)
		mustPut(t, s, "/service/k", "with a new token")
		s.endpoints[0].auth.pretend("expired.2", true)
		if _, err := s.Read(t.Context(), "/service/"); err != nil {
			t.Error(err)
		}
		s.endpoints[0].auth.pretend("expired.3", true)
		steps, _ := follow(t, s, NewWatch("/service/", 0))
		<-steps
		mustPut(t, s, "/service/k", "seen")
		next(t, steps)
	})
	t.Run("users changed", func(t *testing.T) {
		if _, err := root.UserAdd(t.Context(), "another", "x"); err != nil {
			t.Fatal(err)
		}
		mustPut(t, s, "/service/k", "with an old auth revision")
	})
	restart := func() { c.KillMember(0); c.StartMember(t, 0) }
	t.Run("etcd restarted", func(t *testing.T) {
		restart()
		plugintest.Eventually(t, "commits work again", func() bool {
			_, err := s.Commit(t.Context(), nil, put("/service/k", "again"))
			return err == nil
		})
	})
	t.Run("key not permitted", func(t *testing.T) {
		if _, err := s.Read(t.Context(), "/secret"); !errors.Is(err, ErrDenied) {
			t.Errorf("read: %v", err)
		}
		if _, err := s.Commit(t.Context(), nil, put("/secret", "v")); !errors.Is(err, ErrDenied) ||
			!strings.Contains(err.Error(), "grant-permission") {
			t.Errorf("commit: %v", err)
		}
		err := s.FollowWatch(t.Context(), NewWatch("/secret", 0), func(Step) error { return nil })
		if !errors.Is(err, ErrDenied) {
			t.Errorf("watch: %v", err)
		}
	})
	t.Run("wrong password", func(t *testing.T) {
		s := open(t, Config{Endpoints: c.Endpoints, Username: "user", Password: "wrong"})
		if _, err := s.Read(t.Context(), "/service/"); !errors.Is(err, ErrDenied) {
			t.Errorf("got %v", err)
		}
		healthy, line := s.Health(t.Context())
		t.Log(line)
		if healthy || !strings.Contains(line, credentialsRemedy) {
			t.Errorf("healthy %v, or not told what to do: %s", healthy, line)
		}
	})
}

// pretend sets the current token.
func (t *authenticator) pretend(value string, valid bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.value, t.valid = value, valid
}

// Ensure a login that takes longer than the request that needs it continues after the request has
// ended, and is not started again.
func TestLoginOutlivesTheRequest(t *testing.T) {
	c := etcdtest.Start(t, 1, nil)
	protect(t, c)
	s := open(t, Config{Endpoints: c.Endpoints, Username: "user", Password: "pw"})
	mustPut(t, s, "/service/k", "v")
	s.endpoints[0].auth.pretend("", false)
	c.FreezeMember(t, 0)
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if _, err := s.Read(ctx, "/service/"); !errors.Is(err, ErrUnavailable) {
		t.Fatalf("a frozen etcd answered: %v", err)
	}
	c.ThawMember(t, 0)
	plugintest.Eventually(
		t,
		"the login is done without another request",
		func() bool { return s.endpoints[0].auth.currentToken() != "" },
	)
}

// Ensure a configuration without a user gets a clear error if etcd requires one.
func TestNoUserWhereOneIsNeeded(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 1, nil)
	protect(t, c)
	s := open(t, Config{Endpoints: c.Endpoints})
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if _, err := s.Read(ctx, "/service/"); err == nil || !strings.Contains(err.Error(), credentialsRemedy) {
		t.Errorf("got %v", err)
	}
}

func TestUserWithoutAuthentication(t *testing.T) {
	c := etcdtest.Start(t, 1, nil)
	s := open(t, Config{Endpoints: c.Endpoints, Username: "user", Password: "pw"})
	mustPut(t, s, "/service/k", "v")
	protect(t, c)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if _, err := s.Commit(ctx, nil, put("/service/k", "authentication is on now")); err != nil {
		t.Error(err)
	}
}
