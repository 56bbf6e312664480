// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
)

const (
	// memberPatience is how long a member may take to answer while a command watches all of them.
	memberPatience = time.Second
	// watchPatience is how long the command waits for a supervisor before it asks another one.
	watchPatience = 3 * time.Second
)

// Watcher asks all members of a cluster again and again. So the loss of a supervisor, or of
// its connection to the others, hides nothing.
type Watcher struct {
	*Client
	// others contains the clients of single members, by the URLs of their REST interfaces.
	others map[string]*Client
}

// NewWatcher returns a watcher that takes over a client.
func NewWatcher(c *Client) *Watcher {
	c.http.Timeout = watchPatience
	return &Watcher{c, map[string]*Client{}}
}

// FindMembers asks one supervisor for the members. It returns its answer, and a client for each
// member.
func (w *Watcher) FindMembers(ctx context.Context) (*api.Status, map[string]*Client, error) {
	s, err := w.Status(ctx)
	if err != nil {
		return nil, nil, err
	}
	own := *w.Client
	own.endpoints = slices.Clone(own.endpoints[:1]) // the supervisor that has just answered
	clients := map[string]*Client{s.Self.Name: &own}
	for _, m := range s.Members {
		if m.Name == s.Self.Name {
			continue
		}
		if w.others[m.API] == nil {
			only, err := w.ForEndpoint(m.API)
			if err != nil {
				continue // a member without an address cannot be asked
			}
			w.others[m.API] = only
		}
		clients[m.Name] = w.others[m.API]
	}
	return s, clients, nil
}

// AskAll reads a document of several members at the same time. The result lacks the members that do
// not answer.
func AskAll[T any](ctx context.Context, clients map[string]*Client, path string) map[string]*T {
	ctx, cancel := context.WithTimeout(ctx, memberPatience)
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	answers := map[string]*T{}
	for name, c := range clients {
		all.Go(func() {
			answer := new(T)
			if c.Get(ctx, path, answer) != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			answers[name] = answer
		})
	}
	all.Wait()
	return answers
}

// MergeEvents returns the events of all answers, each once, the oldest first.
func MergeEvents(answers map[string]*api.EventList) []api.Event {
	var all []api.Event
	seen := map[events.ID]bool{}
	for _, list := range answers {
		for _, e := range list.Events {
			if !seen[e.ID()] {
				seen[e.ID()] = true
				all = append(all, e)
			}
		}
	}
	events.Sort(all)
	return all
}

// ForMember returns a client that asks only one member. If its address is not known, the client
// stays as it is.
func (c *Client) ForMember(s *api.Status, name string) (*Client, error) {
	if m := FindMember(s, name); m != nil && m.API != "" {
		return c.ForEndpoint(m.API)
	}
	return c, nil
}

// Answers reports whether the supervisor of a member answers. It is true if the member does not
// exist, because there is nothing to wait for.
func (c *Client) Answers(ctx context.Context, name string) bool {
	s, err := c.Status(ctx)
	if err != nil || FindMember(s, name) == nil {
		return true
	}
	only, err := c.ForEndpoint(FindMember(s, name).API)
	return err != nil || !IsUnanswered(only.Get(ctx, "/v1/status", new(api.Status)))
}

// FindMember returns the member with a name, or nil.
func FindMember(s *api.Status, name string) *api.Member {
	for i := range s.Members {
		if s.Members[i].Name == name {
			return &s.Members[i]
		}
	}
	return nil
}
