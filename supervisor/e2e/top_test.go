// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli/terminal/terminaltest"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// onlooker is a person who looks at a cluster with pgvigil top, and writes down its events with
// pgvigil watch.
type onlooker struct {
	*story
	screen *terminaltest.Terminal
	before *unix.Termios
	top    *exec.Cmd
	watch  *exec.Cmd
	events string
}

// lookAt starts both commands with the configuration of a node.
func (s *story) lookAt(n *lab.Node) *onlooker {
	s.Helper()
	o := &onlooker{story: s, screen: terminaltest.Open(s, 80, 24), events: filepath.Join(s.TempDir(), "events")}
	var err error
	o.before, err = unix.IoctlGetTermios(int(o.screen.TTY.Fd()), unix.TCGETS)
	s.do(err)
	file, err := os.Create(o.events)
	s.do(err)
	defer file.Close()
	program := filepath.Join(binaries(), "pgvigil")
	o.top = exec.Command(program, "top", "--config", n.ConfigFile())
	o.top.Stdin, o.top.Stdout, o.top.Stderr = o.screen.TTY, o.screen.TTY, o.screen.TTY
	o.top.Env = append(os.Environ(), "TERM=xterm-256color")
	o.top.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true} // so that it gets SIGWINCH
	o.watch = exec.Command(program, "watch", "--events", "-o", "jsonl", "--since", "1", "--config", n.ConfigFile())
	o.watch.Stdout = file
	for _, c := range []*exec.Cmd{o.top, o.watch} {
		s.do(s.AsClient(c.Start))
		s.Cleanup(func() { _ = c.Process.Kill() }) // if the test fails before leave
	}
	return o
}

func (o *onlooker) sees(text string) {
	o.Helper()
	o.screen.Await(o, text, patience)
}

// asks opens the pages of the view about a new leader, and changes the size of the window.
func (o *onlooker) asks(leader *lab.Node) {
	o.Helper()
	o.sees(leader.Name + " leads")
	o.screen.Type(o, "\r")
	o.sees(leader.Name + ": P-")
	o.screen.Type(o, "e")
	o.sees(leader.Name + " replaced")
	o.screen.Resize(o, 50, 10)
	o.sees("window too small")
	o.screen.Resize(o, 100, 30)
	o.sees(leader.Name + " replaced")
	o.screen.Type(o, "e")
}

// leave ends both commands by SIGTERM. The terminal must be as it was before.
func (o *onlooker) leave() {
	o.Helper()
	for _, c := range []*exec.Cmd{o.top, o.watch} {
		o.do(c.Process.Signal(syscall.SIGTERM))
		_ = c.Wait() // the exit code says that the command was interrupted
	}
	after, err := unix.IoctlGetTermios(int(o.screen.TTY.Fd()), unix.TCGETS)
	o.do(err)
	if *after != *o.before {
		o.Errorf("pgvigil top has changed the terminal: %+v, before %+v", after, o.before)
	}
	o.screen.AwaitEnd(o, patience)
}

// knowsEverything fails the test unless pgvigil watch has printed each event that a node knows, and
// none of them twice.
func (o *onlooker) knowsEverything(n *lab.Node) {
	o.Helper()
	var known api.EventList
	_, body, err := n.Get(o.Context(), "/v1/events")
	o.do(err)
	o.do(json.Unmarshal(body, &known))
	if len(known.Events) == 0 {
		o.Error("the members have recorded no events")
	}
	o.eventually("pgvigil watch has printed all events", func() bool {
		text, err := os.ReadFile(o.events)
		o.do(err)
		printed := map[api.Event]int{}
		for line := range strings.Lines(string(text)) {
			var e api.Event
			if json.Unmarshal([]byte(line), &e) == nil {
				if printed[e]++; printed[e] > 1 {
					o.Fatalf("printed twice: %s", line)
				}
			}
		}
		for _, e := range known.Events {
			if printed[e] == 0 {
				return false
			}
		}
		return true
	})
}

// collects runs pgvigil support on a node, and looks for the state of all members, for the logs of
// the node, and for the passwords of the lab.
func (o *onlooker) collects(n *lab.Node) {
	o.Helper()
	dir := o.TempDir()
	archive := filepath.Join(dir, "archive.tar.gz")
	list, err := n.RunPgvigil("support", "-o", archive)
	o.do(err)
	if out, err := exec.Command("tar", "-xzf", archive, "-C", dir, "--strip-components=1").CombinedOutput(); err != nil {
		o.Fatalf("%v: %s", err, out)
	}
	for path, part := range map[string]string{
		"logs/pgvigil.log": "leadership taken", "logs/postgresql.log": "database system is ready", "doctor.json": `"findings"`,
		"postgresql/postgresql.conf": "=", "postgresql/controldata.txt": "Database cluster state:",
	} {
		if text, err := os.ReadFile(filepath.Join(dir, path)); err != nil || !strings.Contains(string(text), part) {
			o.Errorf("%s lacks %q (%v); %s", path, part, err, list)
		}
	}
	for _, member := range o.Nodes {
		if _, err := os.Stat(filepath.Join(dir, "cluster", member.Name, "status.json")); err != nil {
			o.Errorf("%v; %s", err, list)
		}
	}
	o.do(os.Remove(archive))
	for _, m := range regexp.MustCompile(`password = "(.+)"`).FindAllStringSubmatch(n.DefaultConfig(), -1) {
		if out, err := exec.Command("grep", "-rF", m[1], dir).CombinedOutput(); err == nil || len(out) > 0 {
			o.Errorf("the archive contains a password: %s", out)
		}
	}
}
