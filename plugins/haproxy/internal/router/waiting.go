// SPDX-License-Identifier: Apache-2.0

package router

import (
	"context"
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/plugins/haproxy/internal/admin"
	"github.com/pgvigil/pgvigil/plugins/sdk"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// waitingSuffix ends the name of the backend in which connections wait for a primary. Its servers
// track those of the primary backend, so the plugin pushes nothing to them.
const waitingSuffix = "_waiting"

// waitingProblems names the servers of the primary backend that the waiting backend lacks.
func (i *instance) waitingProblems(o desiredState, state admin.State) []string {
	backend := o.body.PrimaryBackend + waitingSuffix
	if !slices.Contains(state.Backends, backend) {
		return nil
	}
	var found []string
	waiting := serversInBackend(state.Servers, backend)
	for _, s := range serversInBackend(state.Servers, o.body.PrimaryBackend) {
		if !slices.ContainsFunc(waiting, func(w admin.Server) bool { return w.Name == s.Name }) {
			found = append(found, fmt.Sprintf("connections that wait for a primary in HAProxy behind %s cannot "+
				"reach %s: add \"server %s ADDRESS:PORT track %s\" to %s", i.socket, s.Name, s.Name, s, backend))
		}
	}
	return found
}

// adviseWaiting warns about each HAProxy in which connections could wait for a primary, but do not.
func (r *Router) adviseWaiting(ctx context.Context) []*pluginv1.Diagnostic {
	o, _ := r.latestDesiredState()
	if o.body.ConfigFile != nil || o.body.NewServer != "" {
		return nil
	}
	var found []*pluginv1.Diagnostic
	for _, i := range r.currentInstances() {
		state, err := i.socket.ReadState(ctx)
		if err != nil || slices.Contains(state.Backends, o.body.PrimaryBackend+waitingSuffix) {
			continue // Health reports the error
		}
		found = append(found, sdk.Warnf(sdk.Path(),
			fmt.Sprintf("HAProxy behind %s refuses new connections while there is no primary, instead of letting them wait", i.socket),
			"Write haproxy.cfg again with pgvigil render haproxy, and reload HAProxy. Then add write_address = "+
				"\"127.0.0.2:5000\" to router \"haproxy\", and master_sockets as the head of haproxy.cfg says."))
	}
	return found
}
