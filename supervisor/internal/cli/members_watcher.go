// SPDX-License-Identifier: Apache-2.0

package cli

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

// membersWatcher asks all members of a cluster again and again. So the loss of a supervisor, or of
// its connection to the others, hides nothing.
type membersWatcher struct {
	client *client
	// others contains the clients of single members, by the URLs of their REST interfaces.
	others map[string]*client
}

func (a *App) newMembersWatcher() (*membersWatcher, error) {
	c, err := a.watchingClient()
	if err != nil {
		return nil, err
	}
	c.http.Timeout = watchPatience
	return &membersWatcher{c, map[string]*client{}}, nil
}

// findMembers asks one supervisor for the members. It returns its answer, and a client for each
// member.
func (w *membersWatcher) findMembers(ctx context.Context) (*api.Status, map[string]*client, error) {
	s, err := w.client.fetchStatus(ctx)
	if err != nil {
		return nil, nil, err
	}
	own := *w.client
	own.endpoints = slices.Clone(own.endpoints[:1]) // the supervisor that has just answered
	clients := map[string]*client{s.Self.Name: &own}
	for _, m := range s.Members {
		if m.Name == s.Self.Name {
			continue
		}
		if w.others[m.API] == nil {
			only, err := w.client.forEndpoint(m.API)
			if err != nil {
				continue // a member without an address cannot be asked
			}
			w.others[m.API] = only
		}
		clients[m.Name] = w.others[m.API]
	}
	return s, clients, nil
}

// askAll reads a document of several members at the same time. The result lacks the members that do
// not answer.
func askAll[T any](ctx context.Context, clients map[string]*client, path string) map[string]*T {
	ctx, cancel := context.WithTimeout(ctx, memberPatience)
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	answers := map[string]*T{}
	for name, c := range clients {
		all.Go(func() {
			answer := new(T)
			if c.get(ctx, path, answer) != nil {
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

// mergeEvents returns the events of all answers, each once, the oldest first.
func mergeEvents(answers map[string]*api.EventList) []api.Event {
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
