// SPDX-License-Identifier: Apache-2.0

package vm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"path/filepath"
)

// RebootOnReset makes the machine boot again after the next reset. Otherwise a reset switches it
// off. The channel receives a value when the watchdog resets the machine. The method must be called
// only once.
func (m *Machine) RebootOnReset(ctx context.Context) (reset <-chan struct{}, err error) {
	conn, err := m.dialSocket(ctx, m.config.monitorSocket())
	if err != nil {
		return nil, err
	}
	q := qmp{conn, json.NewDecoder(conn)}
	if err := errors.Join(q.readGreeting(), q.runCommand("qmp_capabilities", struct{}{}), q.runCommand("set-action", map[string]string{"reboot": "reset"})); err != nil {
		return nil, errors.Join(fmt.Errorf("monitor of virtual machine %s: %w", m.config.Name, err), conn.Close())
	}
	bitten := make(chan struct{}, 1)
	go func() {
		defer conn.Close()
		for {
			said, err := q.readMessage()
			if err != nil {
				return
			}
			if said.Event == "WATCHDOG" {
				bitten <- struct{}{}
			}
		}
	}()
	return bitten, nil
}

// WaitRebooted waits until the guest accepts commands again after a reset.
func (m *Machine) WaitRebooted(ctx context.Context) error {
	return errors.Join(m.rpc.Close(), m.waitForGuest(ctx))
}

func (c Config) monitorSocket() string { return filepath.Join(c.Dir, "monitor") }

// qmp is a connection to QEMU's monitor, which uses JSON.
type qmp struct {
	net.Conn
	*json.Decoder
}

// qmpMessage is a message of the monitor: a greeting, an answer, or an event.
type qmpMessage struct {
	QMP    *struct{}
	Event  string
	Return *struct{}
	Error  *struct{ Desc string }
}

func (q qmp) readMessage() (s qmpMessage, err error) {
	err = q.Decode(&s)
	return s, err
}

func (q qmp) readGreeting() error {
	if s, err := q.readMessage(); err != nil || s.QMP == nil {
		return fmt.Errorf("no greeting: %w", err)
	}
	return nil
}

// runCommand sends a command to the monitor and waits for the answer.
func (q qmp) runCommand(what string, arguments any) error {
	if err := json.NewEncoder(q.Conn).Encode(map[string]any{"execute": what, "arguments": arguments}); err != nil {
		return err
	}
	for {
		s, err := q.readMessage()
		switch {
		case err != nil:
			return err
		case s.Error != nil:
			return fmt.Errorf("%s: %s", what, s.Error.Desc)
		case s.Return != nil:
			return nil
		}
	}
}
