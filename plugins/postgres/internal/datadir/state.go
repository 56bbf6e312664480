// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// State is the state of a server in pg_control, as a number of PostgreSQL.
type State uint32

// The states that the plugin asks for.
const (
	ShutDown           State = 1
	ShutDownInRecovery State = 2
	shuttingDown       State = 3 // a primary during its shutdown checkpoint
	InCrashRecovery    State = 4
	InArchiveRecovery  State = 5
	InProduction       State = 6
)

// ReadState returns the state of a server and the time when PostgreSQL last wrote pg_control. It
// starts no program, so it may be called often. The state has the same offset in all versions.
func ReadState(dir string) (State, time.Time, error) {
	f, err := os.Open(filepath.Join(dir, "global", "pg_control"))
	if err != nil {
		return 0, time.Time{}, fmt.Errorf("pg_control: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return 0, time.Time{}, fmt.Errorf("pg_control: %w", err)
	}
	var state [4]byte
	if _, err := f.ReadAt(state[:], atState); err != nil {
		return 0, time.Time{}, fmt.Errorf("pg_control: %w", err)
	}
	return State(binary.NativeEndian.Uint32(state[:])), info.ModTime(), nil
}

// IsOpenPrimary reports whether a server that was started as a standby is a primary now and accepts
// writes. After a start, pg_control may still show the state from before the start. So a
// standby.signal counts first.
func IsOpenPrimary(dir string) (bool, error) {
	if HasStandbySignal(dir) {
		return false, nil
	}
	state, _, err := ReadState(dir)
	return state == InProduction, err
}

// HasStandbySignal reports whether the data directory tells its server to be a standby. A server
// removes this file when it is promoted, before it accepts writes.
func HasStandbySignal(dir string) bool { return pgconf.Exists(dir, "standby.signal") }
