// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"

	"go.etcd.io/etcd/client/pkg/v3/transport"
)

// place is what the other members know of a member that has no data.
type place int

const (
	// founder means that this member belongs to the founders of the etcd cluster: no other member
	// answers, or those that answer wait for the first start of this member.
	founder place = iota
	// lost means that the member has served before, so its data was lost.
	lost
	// admitted means that the member was added to the running cluster and has never served.
	admitted
	// absent means that the cluster runs without the member.
	absent
)

// peerEntry is a member as etcd's peer interface lists it.
type peerEntry struct {
	Name       string   `json:"name"`
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs"`
}

// placeInCluster combines the views of several members. A view may be outdated, but what one view
// shows has happened.
func placeInCluster(c Config, views [][]peerEntry) place {
	verdict := founder
	for _, view := range views {
		verdict = max(verdict, placeInView(c, view))
		if placeInView(c, view) == lost {
			return lost
		}
	}
	return verdict
}

func placeInView(c Config, view []peerEntry) place {
	for _, m := range view {
		switch {
		case m.Name != c.Name && !slices.Contains(m.PeerURLs, c.Members[c.Name]):
			continue
		case len(m.ClientURLs) > 0:
			return lost
		case m.Name == "":
			return admitted
		}
		return founder
	}
	return absent
}

// askPeers asks all other members which members they know. This needs neither a quorum nor a
// leader. Members that do not answer in time, or that know no members, are left out.
func askPeers(ctx context.Context, c Config) [][]peerEntry {
	ctx, cancel := context.WithTimeout(ctx, questionTimeout)
	defer cancel()
	info := c.PeerTLS.transportInfo()
	rt, err := transport.NewTransport(info, questionTimeout)
	if err != nil {
		return nil // etcd itself will soon report the problem with the files
	}
	defer rt.CloseIdleConnections()
	var mu sync.Mutex
	var views [][]peerEntry
	var wg sync.WaitGroup
	for name, peer := range c.Members {
		if name == c.Name {
			continue
		}
		wg.Go(func() {
			if view, err := askPeer(ctx, rt, peer); err == nil && len(view) > 0 {
				mu.Lock()
				defer mu.Unlock()
				views = append(views, view)
			}
		})
	}
	wg.Wait()
	return views
}

func askPeer(ctx context.Context, rt http.RoundTripper, peer string) ([]peerEntry, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, peer+"/members", nil)
	if err != nil {
		return nil, err
	}
	resp, err := rt.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("members of %s: %s", peer, resp.Status)
	}
	var view []peerEntry
	if err := json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&view); err != nil {
		return nil, fmt.Errorf("members of %s: %w", peer, err)
	}
	return view, nil
}
