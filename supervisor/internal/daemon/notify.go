// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

const (
	// defaultBeatInterval is the time between two keep-alive messages if the systemd unit has no
	// watchdog timeout.
	defaultBeatInterval = 10 * time.Second
	// stopExtension is the extension that a stopping supervisor requests from systemd with every
	// keep-alive message. The core decides how long the stop of PostgreSQL may take, not systemd.
	stopExtension = 30 * time.Second
	// minWatchdogTimeout is the shortest watchdog timeout that the supervisor requests from
	// systemd. The loop ticks only once a second.
	minWatchdogTimeout = 3 * time.Second
	// outboxLength is how many messages may wait while systemd does not read them.
	outboxLength = 16
)

// notifier tells systemd the state of the supervisor, and that the loop makes progress. Ticks of
// the loop trigger the keep-alive messages, not a timer, so systemd notices a loop that hangs.
//
// The notifier sends READY with the first tick, whatever PostgreSQL does: a recovery may take
// hours. Without NOTIFY_SOCKET it sends nothing.
type notifier struct {
	log *slog.Logger
	// outbox contains the messages for systemd. A separate goroutine sends them, because a systemd
	// that hangs must not cost the leadership. outbox is nil if there is no receiver.
	outbox   chan string
	delivery sync.WaitGroup
	// unitTimeout is the watchdog timeout that the systemd unit sets, or 0 if there is none.
	// timeout is the watchdog timeout in force, which may be shorter.
	unitTimeout  time.Duration
	timeout      atomic.Int64
	readyOnce    sync.Once
	informedOnce sync.Once
	// started is closed with the first tick. informed is closed with the first tick that knows the
	// cluster and PostgreSQL.
	started  chan struct{}
	informed chan struct{}
	lastBeat time.Time // when the last keep-alive message was sent
	lastLine statusLine
	stopping atomic.Bool
}

func newNotifier(log *slog.Logger, ttl time.Duration) *notifier {
	interval, err := systemd.SdWatchdogEnabled(false)
	if err != nil {
		log.Warn("watchdog setting of systemd not understood", "error", err)
	}
	n := &notifier{log: log, unitTimeout: interval, started: make(chan struct{}), informed: make(chan struct{})}
	if os.Getenv("NOTIFY_SOCKET") != "" {
		n.outbox = make(chan string, outboxLength)
		n.delivery.Go(n.deliverMessages)
	}
	n.setWatchdogTimeout(ttl)
	return n
}

// setWatchdogTimeout requests a watchdog timeout of half the TTL, if the unit would allow more.
// Then systemd ends a supervisor that hangs while its leadership still lasts.
//
// The first call sends nothing, because systemd would begin to count before READY. The first tick
// sends the timeout.
func (n *notifier) setWatchdogTimeout(ttl time.Duration) {
	before := n.timeout.Swap(int64(min(max(ttl/2, minWatchdogTimeout), n.unitTimeout)))
	if before != 0 && before != n.timeout.Load() {
		n.queueMessage(n.watchdogMessage())
	}
}

func (n *notifier) watchdogMessage() string {
	return fmt.Sprintf("WATCHDOG_USEC=%d", time.Duration(n.timeout.Load()).Microseconds())
}

// beatInterval returns the time between two keep-alive messages.
func (n *notifier) beatInterval() time.Duration {
	if n.unitTimeout == 0 {
		return defaultBeatInterval
	}
	return time.Duration(n.timeout.Load()) / 3
}

// onTick is called by the loop after every tick. Values that change all the time are sent only with
// the keep-alive message, in the same datagram.
func (n *notifier) onTick(s *status.Snapshot) {
	var words []string
	n.readyOnce.Do(func() {
		words = append(words, systemd.SdNotifyReady)
		if n.timeout.Load() < int64(n.unitTimeout) {
			words = append(words, n.watchdogMessage())
		}
		close(n.started)
	})
	if s.View != nil && s.Postgres != nil {
		n.informedOnce.Do(func() { close(n.informed) })
	}
	if n.outbox == nil {
		return
	}
	line := newStatusLine(s)
	beat := time.Since(n.lastBeat) >= n.beatInterval()
	if beat {
		n.lastBeat = time.Now()
		words = append(words, systemd.SdNotifyWatchdog)
	}
	if beat && n.stopping.Load() {
		words = append(words, extendMessage())
	}
	if beat || !line.sameExceptNumbers(n.lastLine) {
		n.lastLine = line
		words = append(words, "STATUS="+line.String())
	}
	if len(words) > 0 {
		n.queueMessage(words...)
	}
}

// notifyStopping tells systemd that the supervisor is stopping.
func (n *notifier) notifyStopping() {
	n.stopping.Store(true)
	n.queueMessage(systemd.SdNotifyStopping, extendMessage())
}

func extendMessage() string {
	return fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", stopExtension.Microseconds())
}

// notifyReloading tells systemd that a reload has begun. systemd expects the time of the beginning
// in the same datagram.
func (n *notifier) notifyReloading() {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		n.log.Debug("systemd not notified", "error", err)
		return
	}
	n.queueMessage(systemd.SdNotifyReloading, fmt.Sprintf("MONOTONIC_USEC=%d", now.Nano()/1000))
}

// notifyReloaded tells systemd that the reload is over, whether it succeeded or not.
func (n *notifier) notifyReloaded() { n.queueMessage(systemd.SdNotifyReady) }

// queueMessage queues a message for systemd. It never waits: if the queue is full, the message is
// lost.
func (n *notifier) queueMessage(words ...string) {
	select {
	case n.outbox <- strings.Join(words, "\n"):
	default:
	}
}

func (n *notifier) deliverMessages() {
	for message := range n.outbox {
		if _, err := systemd.SdNotify(false, message); err != nil {
			n.log.Debug("systemd not notified", "error", err)
		}
	}
}

// NotifyEnded makes `systemctl status` show in one line why the supervisor ended.
func NotifyEnded(err error) {
	// If this fails, there is no other way to report it.
	_ = notifySystemd("STATUS=" + strings.ReplaceAll(err.Error(), "\n", " | "))
}
