// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
)

// errStopped says that the host stopped the plugin.
var errStopped = errors.New("plugin was stopped")

// keepRunning restarts the plugin whenever it ends, until ctx ends. Then it stops the plugin.
func (p *Plugin) keepRunning(ctx context.Context) {
	for {
		began := time.Now()
		ran, err := p.runOnce(ctx)
		if ctx.Err() != nil {
			p.goDown(errStopped)
			return
		}
		p.goDown(err)
		pause := p.backoff.nextPause(ran)
		p.log.Error("plugin is down", "plugin", p.spec.Name, "error", err,
			"after", time.Since(began), "restart_in", pause)
		if !sleep.WithContext(ctx, pause) {
			return
		}
	}
}

// runOnce starts the plugin and waits until it ends. It returns how long the plugin ran; 0 if it
// did not start.
func (p *Plugin) runOnce(ctx context.Context) (time.Duration, error) {
	if err := prepareDirectories(p.spec); err != nil {
		return 0, err
	}
	s, err := startSession(ctx, p.spec, p.spawner, p.log)
	if err != nil {
		return 0, err
	}
	if err := p.restoreSession(ctx, s); err != nil {
		s.killProcess()
		return 0, err
	}
	began := time.Now()
	err = p.watchSession(ctx, s)
	if errors.Is(err, errStopped) {
		p.goDown(err)
		s.stopProcess()
		return time.Since(began), err
	}
	p.goDown(err)
	if !s.killProcess() {
		p.log.Warn("plugin process does not end", "plugin", p.spec.Name, "pid", s.processID())
	}
	return time.Since(began), err
}

// restoreSession gives a new process the plugin's body, if there is one, and then makes the session
// the current one.
func (p *Plugin) restoreSession(ctx context.Context, s *session) error {
	p.bodyMutex.Lock()
	defer p.bodyMutex.Unlock()
	p.mu.Lock()
	body, bound := p.body, p.hasBody
	p.mu.Unlock()
	if bound {
		if err := s.restoreBody(ctx, body); err != nil {
			return err
		}
	}
	p.goUp(s)
	return nil
}

// watchSession checks the plugin regularly. It returns the reason when the session must end.
func (p *Plugin) watchSession(ctx context.Context, s *session) error {
	var c hangDetector
	next := time.NewTimer(healthRetryInterval)
	defer next.Stop()
	for {
		suspected := false
		select {
		case <-ctx.Done():
			return errStopped
		case <-s.process.exited:
			return fmt.Errorf("plugin %s ended: %s", p.spec.Name, s.process.exitState())
		case <-s.suspected:
			suspected = true
		case <-next.C:
		}
		if err := s.process.checkMemory(); err != nil {
			return err
		}
		configured := s.configured.Load()
		err := p.checkHealth(ctx, s, suspected || c.misses > 0)
		if c.recordCheck(err != nil, suspected || err != nil && s.takeSuspicion()) {
			return p.hangReason(s, err)
		}
		pause := c.nextPause()
		if !configured {
			pause = min(pause, time.Second) // the first answer that counts must not be 5 s away
		}
		next.Reset(pause)
	}
}

// checkHealth asks the plugin whether it is healthy and records the answer. In case of doubt it
// first asks the process for a sign of life, because that has a shorter time limit.
func (p *Plugin) checkHealth(ctx context.Context, s *session, doubt bool) error {
	if doubt {
		if err := s.pingProcess(ctx); err != nil {
			return err
		}
	}
	configured := s.configured.Load()
	answer, err := s.askHealth(ctx)
	if err != nil || !configured {
		return err // "not configured" would still be in the status when it is no longer true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status.Healthy, p.status.Message = answer.GetHealthy(), answer.GetMessage()
	p.status.takeDetails(answer, time.Now())
	p.status.Remark = s.process.forwarder.floodRemark(time.Now())
	if p.spec.Kind == KindRouter {
		p.logHealthChange()
	}
	return nil
}

// logHealthChange logs when a router becomes unhealthy, healthy, or unhealthy for another reason.
// The loop does this for the other plugins. The caller holds mu.
func (p *Plugin) logHealthChange() {
	now := ""
	if !p.status.Healthy {
		now = p.status.Message
	}
	switch now {
	case p.loggedProblem:
	case "":
		p.log.Info("plugin is healthy again", "plugin", p.spec.Name, "message", p.status.Message)
	default:
		p.log.Warn("plugin is not healthy", "plugin", p.spec.Name, "message", now)
	}
	p.loggedProblem = now
}

// hangReason returns why the session ends after a failed check. If the process has ended meanwhile,
// that is the reason, and not the failed check.
func (p *Plugin) hangReason(s *session, err error) error {
	select {
	case <-s.process.exited:
		return fmt.Errorf("plugin %s ended: %s", p.spec.Name, s.process.exitState())
	default:
		return fmt.Errorf("plugin %s does not answer: %w", p.spec.Name, err)
	}
}

// goUp makes a session the current one.
func (p *Plugin) goUp(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.session, p.failure = s, nil
	restarts := p.status.Restarts
	if p.status.Version != "" {
		restarts++
	}
	p.status = Status{
		Kind: p.spec.Kind, Name: p.spec.Name, Version: s.info.Version, PID: s.processID(),
		Up: true, Healthy: true, Restarts: restarts,
	}
	p.log.Info("plugin is up", "plugin", p.spec.Name, "version", s.info.Version, "pid", p.status.PID)
	p.notifyWaiters()
}

// goDown removes the current session, so that no new call uses it. After that the process is ended.
func (p *Plugin) goDown(reason error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.session, p.failure = nil, reason
	p.status.Up, p.status.Healthy, p.status.PID = false, false, 0
	p.status.takeDetails(nil, time.Now())
	p.status.Message = oneLine(reason)
	p.notifyWaiters()
}

// notifyWaiters wakes all goroutines that wait for a change. The caller holds mu.
func (p *Plugin) notifyWaiters() {
	close(p.changed)
	p.changed = make(chan struct{})
}

// messageWidth limits the description of a failure in a status and in the error of a call.
const messageWidth = 500

// oneLine returns the text of an error without line breaks, and not longer than messageWidth.
func oneLine(err error) string {
	line := strings.ReplaceAll(err.Error(), "\n", " | ")
	return strings.ToValidUTF8(line[:min(len(line), messageWidth)], "")
}
