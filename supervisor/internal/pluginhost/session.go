// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	goplugin "github.com/hashicorp/go-plugin"
	"github.com/hashicorp/go-plugin/runner"
	"github.com/pgvigil/pgvigil/proto/handshake"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
	"github.com/pgvigil/pgvigil/supervisor/internal/config/schema"
	"google.golang.org/grpc"
)

const (
	// startTimeout limits the start of a plugin, until the plugin has sent its schema.
	startTimeout = 15 * time.Second
	// stopTimeout limits each step of stopping a plugin.
	stopTimeout = 3 * time.Second
	// exitGrace is how long to wait for the end of a process that did not start correctly. How it
	// ended explains the error.
	exitGrace = drainTime + 200*time.Millisecond
)

// session is one plugin process, from its start to its end.
type session struct {
	spec    Spec
	client  *goplugin.Client
	process *process
	conn    *grpc.ClientConn
	base    pluginv1.BaseClient
	info    Info
	schema  schema.Block

	// suspected receives a value when a call got no answer in time. The plugin is then checked
	// immediately.
	suspected  chan struct{}
	configured atomic.Bool
}

// startSession starts the plugin and asks for its name and its schema. It returns a RefusedError if
// it cannot accept the plugin.
func startSession(ctx context.Context, spec Spec, sp *spawner, log *slog.Logger) (*session, error) {
	path, err := trustedBinary(spec)
	if err != nil {
		return nil, err
	}
	s := &session{spec: spec, suspected: make(chan struct{}, 1)}
	s.prepareClient(path, sp, newLogForwarder(log.With("plugin", spec.Name)))
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := s.startAndNegotiate(ctx); err != nil {
		err = s.explainFailure(err)
		s.killProcess()
		return nil, err
	}
	return s, nil
}

// prepareClient prepares the process and go-plugin's client. It starts nothing yet.
func (s *session) prepareClient(path string, sp *spawner, j *logForwarder) {
	s.process = newProcess(s.spec, path, sp, j)
	s.client = goplugin.NewClient(&goplugin.ClientConfig{
		HandshakeConfig: goplugin.HandshakeConfig{
			ProtocolVersion:  handshake.ProtocolVersion,
			MagicCookieKey:   handshake.CookieKey,
			MagicCookieValue: handshake.CookieValue,
		},
		Plugins:          goplugin.PluginSet{handshake.PluginName: nil},
		AllowedProtocols: []goplugin.Protocol{goplugin.ProtocolGRPC},
		AutoMTLS:         s.spec.Transport != InsecureLocal,
		SkipHostEnv:      true,
		StartTimeout:     startTimeout,
		UnixSocketConfig: &goplugin.UnixSocketConfig{TempDir: s.spec.socketDir()},
		RunnerFunc:       s.prepareRunner,
		// Any other level lets a line of output panic this process (go-plugin 1.8.0, parseJSON).
		Logger:          hclog.New(&hclog.LoggerOptions{Level: hclog.Off, Output: io.Discard}),
		SyncStdout:      j.newWriter(),
		SyncStderr:      j.newWriter(),
		GRPCDialOptions: s.dialOptions(),
	})
}

// prepareRunner returns the process for go-plugin, with the environment that go-plugin made. The
// socket is created in our own directory. The directory that go-plugin creates below it would only
// make the path longer.
func (s *session) prepareRunner(_ hclog.Logger, cmd *exec.Cmd, _ string) (runner.Runner, error) {
	protocol := append(cmd.Env, goplugin.EnvUnixSocketDir+"="+s.spec.socketDir())
	s.process.cmd.Env = pluginEnvironment(os.Environ(), s.spec.Env, protocol)
	return s.process, nil
}

// startAndNegotiate starts the process and asks for its name and its schema. When ctx ends before
// that, the process is killed, because nothing else would end the waiting of go-plugin.
func (s *session) startAndNegotiate(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() { _ = s.process.Kill(ctx) })()
	conn, err := connectClient(s.client)
	if err != nil {
		return errors.Join(err, ctx.Err())
	}
	s.conn, s.base = conn, pluginv1.NewBaseClient(conn)
	if s.info, err = s.askInfo(ctx); err != nil {
		return err
	}
	s.schema, err = s.askSchema(ctx)
	return err
}

// connectClient lets go-plugin start the process. An unexpected reply of the process can make
// go-plugin panic.
func connectClient(client *goplugin.Client) (conn *grpc.ClientConn, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("handshake reply not understood: %v", r)
		}
	}()
	protocol, err := client.Client()
	if err != nil {
		return nil, err
	}
	c, ok := protocol.(*goplugin.GRPCClient)
	if !ok {
		return nil, fmt.Errorf("plugin speaks %s, must be grpc", client.Protocol())
	}
	return c.Conn, nil
}

// explainFailure adds the last output of the process to an error. If the process ended by itself,
// it also adds how the process ended.
func (s *session) explainFailure(err error) error {
	var refused *RefusedError
	if errors.As(err, &refused) {
		return err
	}
	if s.process.ID() == "" {
		return err
	}
	patience := time.NewTimer(exitGrace)
	defer patience.Stop()
	select {
	case <-s.process.drained:
	case <-patience.C:
	}
	if state := s.process.exitState(); state != "" {
		err = fmt.Errorf("plugin %s did not start (%s): %w", s.spec.Name, state, err)
	} else {
		err = fmt.Errorf("plugin %s did not start: %w", s.spec.Name, err)
	}
	if last := s.process.forwarder.lastLines(); last != "" {
		err = fmt.Errorf("%w; its last output:\n%s", err, last)
	}
	return err
}

// stopProcess ends the plugin. It first calls the plugin's Stop, then go-plugin's shutdown, and
// then uses force. It reports whether the process has ended.
func (s *session) stopProcess() bool {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = s.process.Kill(ctx) })()
	_, _ = s.base.Stop(ctx, &pluginv1.StopRequest{})
	return s.waitForEnd()
}

// killProcess ends the plugin by force. It reports whether the process has ended.
func (s *session) killProcess() bool {
	_ = s.process.Kill(context.Background())
	return s.waitForEnd()
}

// waitForEnd closes go-plugin's client and reports whether the process has ended. It gives up after
// a while, because even SIGKILL does not end a process that sleeps in the kernel.
func (s *session) waitForEnd() bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		killClient(s.client)
	}()
	patience := time.NewTimer(2 * stopTimeout)
	defer patience.Stop()
	select {
	case <-done:
		return true
	case <-patience.C:
		return false
	}
}

// killClient ends go-plugin's client. A client that panicked at the start may panic again.
func killClient(client *goplugin.Client) {
	defer func() { _ = recover() }()
	client.Kill()
}

// markSuspected makes the host check the plugin immediately.
func (s *session) markSuspected() {
	select {
	case s.suspected <- struct{}{}:
	default:
	}
}

// takeSuspicion reports whether a call got no answer in time since the last check.
func (s *session) takeSuspicion() bool {
	select {
	case <-s.suspected:
		return true
	default:
		return false
	}
}
