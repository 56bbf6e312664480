// SPDX-License-Identifier: Apache-2.0

package portguard

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/cilium/ebpf/link"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// stateFile says which rules are in force, because only root can ask the kernel. The file
// disappears at the next boot, as the rules do.
const stateFile = "/run/pgvigil-ports"

// failed begins the text of the state file if the kernel did not accept the rules. The reason
// follows.
const failed = "failed: "

// Protect puts the rules in force until the next boot, in place of earlier rules. Only root can do
// this.
func (r Rules) Protect() error {
	err := r.replace()
	text := r.name()
	if err != nil {
		text = failed + err.Error()
	}
	options := atomicfile.Options{Perm: 0o644, Volatile: true}
	return errors.Join(err, atomicfile.WriteWith(stateFile, []byte(text+"\n"), options))
}

// replace attaches the new programs before it removes the old ones, so that the ports are protected
// all the time.
func (r Rules) replace() error {
	group, err := openRootGroup()
	if err != nil {
		return err
	}
	defer group.Close()
	removeOld, err := prepareRemoval(group)
	if err != nil {
		return err
	}
	if err := r.attach(group); err != nil {
		return err
	}
	return removeOld()
}

// Release lifts the rules.
func Release() error {
	group, err := openRootGroup()
	if err != nil {
		return err
	}
	defer group.Close()
	remove, err := prepareRemoval(group)
	if err == nil {
		err = remove()
	}
	if gone := os.Remove(stateFile); !errors.Is(gone, fs.ErrNotExist) {
		err = errors.Join(err, gone)
	}
	return err
}

// prepareRemoval returns a function that removes the programs which are attached now.
func prepareRemoval(group *os.File) (remove func() error, err error) {
	var removals []func() error
	for _, h := range hooks {
		programs, err := h.attached(group)
		for _, program := range programs {
			removals = append(removals, func() error {
				defer program.Close()
				return link.RawDetachProgram(link.RawDetachProgramOptions{
					Target: int(group.Fd()), Program: program, Attach: h.at,
				})
			})
		}
		if err != nil {
			return nil, err
		}
	}
	return func() (err error) {
		for _, remove := range removals {
			err = errors.Join(err, remove())
		}
		return err
	}, nil
}

// State says whether the ports are protected.
type State int

// The states.
const (
	// Off means that nobody has protected the ports since the last boot.
	Off State = iota
	// On means that the rules are in force.
	On
	// Outdated means that other rules are in force, such as those of an earlier configuration.
	Outdated
	// Impossible means that the rules could not be put in force.
	Impossible
)

// State returns the state of the rules. If they could not be put in force, it also returns the
// reason.
func (r Rules) State() (State, string) {
	text, err := os.ReadFile(stateFile)
	said := strings.TrimSpace(string(text))
	reason, isFailed := strings.CutPrefix(said, failed)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Off, ""
	case err != nil:
		return Impossible, err.Error()
	case isFailed:
		return Impossible, reason
	case said != r.name():
		return Outdated, ""
	}
	return On, ""
}

// formatPorts returns the ports as people write them: "2379, 2380 and 5432".
func formatPorts(ports []uint16) string {
	words := make([]string, 0, len(ports))
	for _, p := range ports {
		words = append(words, fmt.Sprint(p))
	}
	return phrase.Join(words, "and")
}

// String says what ordinary accounts may not do.
func (r Rules) String() string {
	text := "listen on the ports " + formatPorts(r.Listen)
	if len(r.Connect) > 0 {
		text += ", or connect to etcd"
	}
	if len(r.Heartbeats) > 0 {
		text += ", or send heartbeats"
	}
	return text
}
