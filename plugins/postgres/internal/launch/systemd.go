// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/godbus/dbus/v5"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
)

// ErrNoAnswer says that systemd could not be asked or did not answer in time.
var ErrNoAnswer = errors.New("no answer from systemd over D-Bus")

// startJob makes systemd start a unit, and waits until the unit has started. It never cancels what
// others have asked systemd for, such as the shutdown of the host.
func startJob(ctx context.Context, unit string) error {
	conn, err := systemd.NewSystemConnectionContext(ctx)
	if err != nil {
		return noAnswerError(unit, err)
	}
	defer conn.Close()
	result := make(chan string, 1)
	if _, err := conn.StartUnitContext(ctx, unit, "fail", result); err != nil {
		return refusalError(unit, err)
	}
	select {
	case how := <-result:
		if how == "done" {
			return nil
		}
		return fmt.Errorf("%s did not start: %s", unit, failureReason(ctx, conn, unit, how))
	case <-ctx.Done():
		return fmt.Errorf("%w: %s is not started yet", ErrNoAnswer, unit)
	}
}

// awaitUnitEnd waits until systemd reports that a unit is down. The unit's main process must have
// ended already.
func awaitUnitEnd(ctx context.Context, unit string) error {
	conn, err := systemd.NewSystemConnectionContext(ctx)
	if err != nil {
		return noAnswerError(unit, err)
	}
	defer conn.Close()
	for {
		p, err := conn.GetUnitPropertyContext(ctx, unit, "ActiveState")
		if err != nil {
			return noAnswerError(unit, err)
		}
		if state := p.Value.Value(); state == "inactive" || state == "failed" {
			return nil
		}
		if !sleep.WithContext(ctx, 10*time.Millisecond) {
			return fmt.Errorf("%s does not end: see systemctl status", unit)
		}
	}
}

func noAnswerError(unit string, err error) error {
	return fmt.Errorf(
		`%w, which has to start %s: %v: see that dbus.service and polkit.service run, or set manage = "direct"`,
		ErrNoAnswer,
		unit,
		err,
	)
}

// refusalError turns an error from systemd or from D-Bus into a message that says what to do.
func refusalError(unit string, err error) error {
	var said dbus.Error
	if !errors.As(err, &said) {
		return noAnswerError(unit, err)
	}
	const bus, manager = "org.freedesktop.DBus.Error.", "org.freedesktop.systemd1."
	switch said.Name {
	case bus + "AccessDenied", bus + "InteractiveAuthorizationRequired":
		return fmt.Errorf(
			"systemd may not start %s for us (%s): install polkit and, in /usr/share/polkit-1/rules.d, pgvigil's rule",
			unit,
			said.Error(),
		)
	case manager + "NoSuchUnit":
		return fmt.Errorf("systemd does not know %s: install pgvigil's units, then systemctl daemon-reload", unit)
	case manager + "UnitMasked":
		return fmt.Errorf("systemd refuses to start %s: %s Use systemctl unmask", unit, said.Error())
	}
	if strings.HasPrefix(said.Name, bus) {
		return noAnswerError(unit, said)
	}
	return fmt.Errorf("systemd refuses to start %s: %s", unit, said.Error())
}

// failureReason returns the last status text that the launcher sent to systemd. If there is none,
// it says where to look.
func failureReason(ctx context.Context, conn *systemd.Conn, unit, result string) string {
	if p, err := conn.GetUnitTypePropertyContext(ctx, unit, "Service", "StatusText"); err == nil {
		if text, ok := p.Value.Value().(string); ok && text != "" {
			return text
		}
	}
	return fmt.Sprintf("%s; journalctl -u %s tells why", result, unit)
}
