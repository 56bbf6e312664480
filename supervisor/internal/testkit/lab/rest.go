// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"
)

// Member is one member in the answer of /cluster.
type Member struct {
	Name, Role, State, Host string
	Timeline                int
	// Lag is a number of bytes, or a string if the lag is not known.
	Lag any
}

// Get sends a GET request to the node's REST interface, as a client outside all nodes does. It
// returns the status code and the body.
func (n *Node) Get(ctx context.Context, path string) (int, []byte, error) {
	return n.sendRequest(ctx, http.MethodGet, path, nil)
}

// Post sends JSON to the node's REST interface. It returns the status code and the body.
func (n *Node) Post(ctx context.Context, path string, body io.Reader) (int, []byte, error) {
	return n.sendRequest(ctx, http.MethodPost, path, body)
}

func (n *Node) sendRequest(ctx context.Context, method, path string, body io.Reader) (int, []byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, n.httpURL(n.ports.api)+path, body)
	if err != nil {
		return 0, nil, err
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
		request.SetBasicAuth(labRole, n.cluster.password)
	}
	response, err := n.cluster.client.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, 1<<20))
	return response.StatusCode, text, err
}

// IsPrimary reports whether the node's health check says that the node is the primary.
func (n *Node) IsPrimary(ctx context.Context) (bool, error) {
	status, _, err := n.Get(ctx, "/primary")
	return status == http.StatusOK, err
}

// Members returns the members of the cluster as the node's /cluster shows them.
func (n *Node) Members(ctx context.Context) ([]Member, error) {
	status, body, err := n.Get(ctx, "/cluster")
	if err != nil {
		return nil, err
	}
	if status != http.StatusOK {
		return nil, fmt.Errorf("/cluster of %s: status %d", n.Name, status)
	}
	var answer struct{ Members []Member }
	if err := json.Unmarshal(body, &answer); err != nil {
		return nil, fmt.Errorf("/cluster of %s: %w", n.Name, err)
	}
	return answer.Members, nil
}

// Hold is the leadership that a node reports for itself.
type Hold struct {
	Valid bool
	Epoch uint64
}

// Status is the part of /v1/status that the lab uses.
type Status struct {
	Hold Hold
	// Message is what the PostgreSQL plugin says about the instance, such as the reason why the
	// instance does not start.
	Message string
	// Rule and Sentence describe the present decision.
	Rule, Sentence string
}

// Status asks the node's supervisor for its status.
func (n *Node) Status(ctx context.Context) (Status, error) {
	code, body, err := n.Get(ctx, "/v1/status")
	if err != nil {
		return Status{}, err
	}
	if code != http.StatusOK {
		return Status{}, fmt.Errorf("/v1/status of %s: status %d", n.Name, code)
	}
	var answer struct {
		Self struct {
			Hold     Hold
			Postgres struct{ Message string }
		}
		Decision struct{ Rule, Sentence string }
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return Status{}, fmt.Errorf("/v1/status of %s: %w", n.Name, err)
	}
	return Status{answer.Self.Hold, answer.Self.Postgres.Message, answer.Decision.Rule, answer.Decision.Sentence}, nil
}

// LeadingEpoch returns the epoch in which the node leads now. It returns false if the node does not
// say that it leads.
func (n *Node) LeadingEpoch(ctx context.Context) (uint64, bool) {
	status, err := n.Status(ctx)
	return status.Hold.Epoch, err == nil && status.Hold.Valid
}

// LastHandover describes the last handover that the node saw from beginning to end. It returns how
// long there was no primary, and how long clients of poolers waited. It returns false until the
// handover is over.
func (n *Node) LastHandover(ctx context.Context) (gap, wait time.Duration, over bool) {
	code, body, err := n.Get(ctx, "/v1/operation")
	if err != nil || code != http.StatusOK {
		return 0, 0, false
	}
	var answer struct {
		Operation struct {
			Handover struct {
				Over bool    `json:"over"`
				Gap  float64 `json:"gap_seconds"`
				Wait float64 `json:"wait_seconds"`
			} `json:"handover"`
		} `json:"operation"`
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return 0, 0, false
	}
	h := answer.Operation.Handover
	return secondsToDuration(h.Gap), secondsToDuration(h.Wait), h.Over
}

func secondsToDuration(seconds float64) time.Duration {
	return time.Duration(seconds * float64(time.Second))
}

// RequestSwitchover asks the node to hand the leadership over to another node. If that node is nil,
// the supervisors choose the best candidate.
func (n *Node) RequestSwitchover(ctx context.Context, to *Node) error {
	wish := map[string]string{"leader": n.Name}
	if to != nil {
		wish["candidate"] = to.Name
	}
	body, err := json.Marshal(wish)
	if err != nil {
		return err
	}
	code, answer, err := n.Post(ctx, "/switchover", bytes.NewReader(body))
	if err != nil {
		return err
	}
	if code != http.StatusOK && code != http.StatusAccepted {
		return fmt.Errorf("switchover from %s: status %d: %s", n.Name, code, bytes.TrimSpace(answer))
	}
	return nil
}
