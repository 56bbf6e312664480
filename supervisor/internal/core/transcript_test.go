// SPDX-License-Identifier: Apache-2.0

package core_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	. "github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

var update = flag.Bool("update", false, "write what happens into the transcripts; commit only what you understand")

// Ensure the transcripts in testdata match the decisions. A line that begins with ">" is a command.
// The lines below the command are what the supervisors decided while the command ran. The comment
// of perform lists the commands.
func TestTranscripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) < 10 {
		t.Fatalf("%d transcripts: %v", len(files), err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got := tell(t, string(want))
			if *update {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			if got != string(want) {
				t.Errorf("the story goes differently now:\n%s\nrun with -update and look at the difference", got)
			}
		})
	}
}

// tell runs the commands of a transcript. It returns the transcript with the output of each
// command.
func tell(t *testing.T, text string) string {
	t.Helper()
	var out strings.Builder
	w := newWorld("a", "b", "c")
	for _, line := range strings.Split(text, "\n") {
		switch {
		case strings.HasPrefix(line, "#"):
			out.WriteString(line + "\n")
		case strings.HasPrefix(line, ">"):
			out.WriteString("\n" + line + "\n")
			w.out.Reset()
			if err := w.perform(strings.Fields(line[1:])); err != nil {
				t.Errorf("%s: %v", line, err)
			}
			out.WriteString(w.out.String())
		}
	}
	for _, v := range w.violations {
		t.Error(v)
	}
	return out.String()
}

// perform carries out one command:
//
//	born                 run until the new cluster is healthy, and print nothing
//	open X SYSTEM        X has a running primary of that database system, without a supervisor so far
//	quorum K MIN         durability is "quorum": K standbys acknowledge, at least MIN; before "born"
//	suspect-after MS     set suspect_after on all members; after "quorum"
//	failsafe             leaders go on without the DCS while all others promise; before "born"
//	healthy N            run until one primary leads and all others stream, at most N seconds
//	run N                run N seconds
//	primary X            fail unless X is the only writable primary
//	none                 fail if any server is writable
//	write                write to every primary
//	kill-postmaster X    kill PostgreSQL on X
//	start-by-hand X      start the stopped PostgreSQL on X, as an administrator does
//	promote-by-hand X    promote the standby on X, as an administrator does
//	kill-host X, boot X  switch the host off, switch it on again
//	cut X, heal X        disconnect the host from all others and from the DCS, connect it again
//	freeze X, thaw X     suspend the supervisor, resume it (PostgreSQL keeps running)
//	starve X, feed X     no process on the host gets to run, but its kernel answers; they run again
//	end X                end the supervisor, and do not restart it
//	reinstall X          replace the operating system of a host that is switched off; the data directory stays
//	restart X            restart the supervisor
//	lose-run X           restart the supervisor, and its plugins have lost the files in their run directories
//	deaf X, mute X       drop everything that is sent to the host, everything that the host sends
//	hear X               end "deaf" and "mute"
//	block X, unblock X   a firewall blocks health checks of X from other hosts, does not any more
//	refuse X, admit X    PostgreSQL on other members refuses replication by X, accepts it again
//	dcsless X, dcsful X  disconnect the host from the DCS only, connect it again
//	stale X, fresh X     the host gets no new views of the DCS, but its writes succeed; gets them again
//	apart X Y, together X  disconnect two hosts from each other, connect them again
//	patroni X            Patroni's leader key names X, or nobody with "nobody"
//	patroni-runs X, patroni-ends X  a Patroni supervises PostgreSQL on X, does not any more
//	routers              every host has routers; before "born"
//	pooler X             the host has a connection pooler
//	jam X                the pooler fails to pause its clients
//	lose X, find X       drop the answers of the DCS to X, deliver them again
//	dcs down|up          stop the DCS, start it
//	forget               delete the cluster's records from the DCS
//	delete KEY           delete one of the cluster's records from the DCS
//	force X              request a forced failover to X without the checks of "failover"
//	switchover X         request a switchover to X, or to any member with "any"
//	failover X [forced]  request a failover to X; "forced" accepts data loss
//	reinit X             request a new copy of the data on X
//	restart-postgres [X ...]  request a restart of PostgreSQL on these members, or on all; the words
//	                     "in-place", "anyway" and "pending" are the flags of the command
//	schedule switchover X N M  schedule a switchover to X in N seconds, or up to M seconds later
//	schedule restart X N M     schedule a restart of PostgreSQL on X in the same way
//	cancel [X]           cancel the pending operation, or the reinit of X
//	foreign X SYSTEM     X has a data directory of that database system, and PostgreSQL is down
//	alias X Y            restart the supervisor of X with the wrong name Y
//	nosync X, clonefrom X, nofailover X  set that tag on X
//	prefer X             X has a higher priority than the others
//	cannot-fence X       the supervisor of X has failed to prove that it can fence
//	zone X Z             X is in the zone Z, and leaders prefer standbys in other zones
//	dull X               promotions on X never end, until its supervisor is restarted
//	stubborn X           PostgreSQL on X applies new settings only after a restart
//	slotless X           PostgreSQL on X applies new settings, but has no room for another replication slot
//	lock X               the standby X accepts no connections until it is started with a leader as its upstream
//	uncopyable X         copying data to X fails
//	linger X             the plugin on X reports the end of a stop a second after PostgreSQL has ended
//	unstartable X, startable X  PostgreSQL on X does not start, starts again
//	lower X              the configuration of X has a lower max_connections than the running PostgreSQL
//	outgrow X            the standby X ends, because the primary has a higher max_connections
//	hang X, unhang X     the disk of X hangs, works again (the plugin reports this at once)
//	fail-logins X        new logins fail on X until PostgreSQL is restarted
//	fragile X            new logins fail on X whenever it is the primary
//	break-disk X         writes of the self-test fail on X
//	wall X               other hosts cannot open new connections to PostgreSQL on X
//	overload X           PostgreSQL on X has more clients than it can accept
//	untested X           X has a release without self-tests
//	backlog X            the standby X has a gigabyte of WAL to replay
//	mend X               end the last seven
//	from-files BOOL      expect that the history says that the last election trusted one disk, or not
//	unreadable X         PostgreSQL on X cannot replay the last write, although it has received it
//	lose-tail X          kill PostgreSQL on X, and its files lose the last write
//	unclean X            every stop of PostgreSQL on X ends as a crash
//	slow X, fast X       every long action on X takes 100 s and advances meanwhile, does not any more
//	smart-stop X         somebody asks PostgreSQL on X to shut down when its sessions have ended
//	stop X               ask the supervisor to stop PostgreSQL and to end
//	forgive              an operator accepts the loss of the commits that were acknowledged so far
//	pause, resume        pause the cluster, resume it
//	show                 print the state of the cluster
//	history              print the leaders, and the cause of each change
func (w *world) perform(c []string) error {
	if known, err := w.arrange(c); known {
		return err
	}
	switch c[0] {
	case "born":
		defer w.out.Reset()
		return w.await([]string{"healthy", "20"})
	case "healthy", "run":
		return w.await(c)
	case "primary":
		return expect(w.primary(), c[1])
	case "from-files":
		return expect(strconv.FormatBool(w.dcs.lastHistory().FromFiles), c[1])
	case "none":
		return expect(w.primary(), "")
	case "write":
		w.write()
	case "apart":
		w.node(c[1]).apart = c[2]
	case "forgive":
		w.acked = w.acked.UpTo(1)
	case "forget":
		w.dcs.forget()
	case "delete":
		delete(w.dcs.keys, c[1])
		w.dcs.rev++
	case "force":
		w.dcs.apply(
			[]cluster.Write{{Key: cluster.KeyOperation, Record: cluster.Operation{ID: "to " + c[1], Kind: cluster.Failover, To: c[1], Force: true, State: cluster.Pending}}},
		)
	case "dcs":
		w.dcs.down = c[1] == "down"
	case "pause", "resume":
		w.dcs.apply([]cluster.Write{{Key: cluster.KeyConfig, Record: cluster.Config{Paused: c[0] == "pause"}}})
	case "restart-postgres":
		w.askRestart(c[1:])
	case "schedule":
		return w.schedule(c[1:])
	case "cancel":
		w.cancel(strings.Join(c[1:], ""))
	case "show":
		w.show()
	case "history":
		for _, h := range w.view().History {
			w.say("epoch %d, leader %s: %s", h.Value.Epoch, h.Value.Leader, h.Value.Cause)
		}
	default:
		kind := cluster.OperationKind(c[0])
		if !slices.Contains([]cluster.OperationKind{cluster.Switchover, cluster.Failover, cluster.Reinit}, kind) {
			return w.inflict(c[0], w.node(c[1]))
		}
		to, forced := strings.TrimPrefix(c[1], "any"), len(c) > 2 && c[2] == "forced"
		w.ask(cluster.Operation{ID: strings.Join(c[:2], " "), Kind: kind, To: to, State: cluster.Pending, Force: forced})
	}
	return nil
}

// arrange performs a command that sets up the cluster. It returns false for all other commands.
func (w *world) arrange(c []string) (known bool, err error) {
	switch c[0] {
	case "open":
		pg := &w.node(c[1]).pg
		*pg = pgmodel.NewServer(pg.PID, 0, w.newHistory())
		pg.Running, pg.Ready, pg.Primary, pg.SyncProven = true, true, true, true
		_, err := fmt.Sscan(c[2], &pg.SystemID)
		return true, err
	case "quorum":
		k, least := 0, 0
		if _, err := fmt.Sscan(c[1]+" "+c[2], &k, &least); err != nil {
			return true, err
		}
		w.makeQuorum(k, least)
	case "suspect-after":
		ms, err := strconv.Atoi(c[1])
		for _, n := range w.nodes {
			n.policy.SuspectAfter = cluster.Span(ms) * cluster.Millisecond
		}
		return true, err
	case "failsafe":
		for _, n := range w.nodes {
			n.policy.Failsafe = true
		}
	case "patroni":
		w.patroni = cluster.Patroni{Key: "/patroni/leader", Leader: strings.TrimPrefix(c[1], "nobody")}
		w.dcs.rev++
	case "routers":
		for _, n := range w.nodes {
			n.policy.Routers = true
		}
	case "foreign":
		pg := &w.node(c[1]).pg
		*pg = pgmodel.NewServer(pg.PID, 0, w.newHistory())
		_, err := fmt.Sscan(c[2], &pg.SystemID)
		return true, err
	case "alias":
		w.node(c[1]).policy.Self.Name = c[2]
		return true, w.inflict("restart", w.node(c[1]))
	case "zone":
		w.node(c[1]).policy.Self.Tags = map[string]string{"zone": c[2]}
		for _, n := range w.nodes {
			n.policy.PreferOtherZone = true
		}
	default:
		return false, nil
	}
	return true, nil
}

// ask writes an operation to the DCS unless it has to wait for another one. It makes no other check,
// as if the cluster had changed since the request was admitted.
func (w *world) ask(op cluster.Operation) {
	v := w.view()
	if _, refused := operation.Conflict(v, operation.Request{Kind: op.Kind, To: op.To, Force: op.Force}); refused != nil {
		w.say("refused: %s", refused.Reason)
		return
	}
	write := cluster.Write{Key: cluster.KeyOperation, Record: op}
	if op.Kind == cluster.Reinit {
		others := slices.DeleteFunc(slices.Clone(v.Reinits.Value.Operations), func(x cluster.Operation) bool { return x.To == op.To })
		write = cluster.Write{Key: cluster.KeyReinits, Record: cluster.Reinits{Operations: append(others, op)}}
	}
	w.dcs.apply([]cluster.Write{write})
}

// situation returns what a supervisor knows.
func (n *node) situation() Situation { return Recall(n.state, n.o, n.policy) }

// send passes a request to the first running supervisor. It returns the refusal, if there is one.
func (w *world) send(r operation.Request) (refusal string) {
	n := w.nodes[slices.IndexFunc(w.nodes, func(n *node) bool { return n.up && !n.frozen })]
	o := n.o
	if w.reaches(n) {
		o.View = w.view()
	}
	c, refused := operation.Plan(Recall(n.state, o, n.policy), r)
	if refused != nil {
		w.say("refused: %s", refused.Reason)
		return refused.Reason
	}
	w.dcs.apply(c.Writes)
	return ""
}

// askRestart requests a restart as the first running supervisor would.
func (w *world) askRestart(args []string) {
	var want cluster.RestartRequest
	for _, arg := range args {
		switch arg {
		case "in-place":
			want.InPlace = true
		case "anyway":
			want.Force = true
		case "pending":
			want.Pending = true
		default:
			want.Members = append(want.Members, arg)
		}
	}
	w.send(operation.Request{Kind: cluster.Restart, ID: fmt.Sprint("restart at ", w.now), Restart: want})
}

// schedule schedules an operation as the first running supervisor would.
func (w *world) schedule(c []string) error {
	var in, window int64
	if _, err := fmt.Sscan(c[2]+" "+c[3], &in, &window); err != nil {
		return err
	}
	r := operation.Request{ID: strings.Join(c, " "), Kind: cluster.OperationKind(c[0]), To: c[1]}
	if r.Kind == cluster.Restart {
		r.To, r.Restart.Members = "", c[1:2]
	}
	due := int64(w.now) + in*int64(cluster.Second)
	w.send(r.Between(due, due+window*int64(cluster.Second)))
	return nil
}

// cancel cancels the reinit of a member, or the pending operation if member is empty.
func (w *world) cancel(member string) string {
	return w.send(operation.Request{Kind: operation.Cancel, To: member, By: "an operator"})
}

func expect(got, want string) error {
	if got != want {
		return fmt.Errorf("the primary is %q, want %q", got, want)
	}
	return nil
}

func (w *world) await(c []string) error {
	seconds, err := strconv.ParseFloat(c[1], 64)
	if err != nil {
		return err
	}
	if c[0] == "run" {
		w.run(cluster.Span(seconds*float64(cluster.Second)), nil)
		return nil
	}
	w.run(cluster.Span(seconds*float64(cluster.Second)), w.healthy)
	if !w.healthy() {
		return fmt.Errorf("not healthy in time")
	}
	return nil
}

// inflict applies a fault to a node.
func (w *world) inflict(what string, n *node) error {
	switch what {
	case "kill-postmaster":
		n.kill()
		n.wake = w.now
	case "start-by-hand":
		n.pg.StartByHand()
		n.wake = w.now
	case "promote-by-hand":
		n.pg.Promote(0, w.newHistory())
		n.wake = w.now
	case "remove-data":
		n.pg.Exists = false // PostgreSQL still runs
	case "kill-host":
		n.up, n.job = false, nil
		n.kill()
	case "boot":
		n.boots++
		n.up = true
		n.policy.Self.Token = fmt.Sprintf("t-%s-%d", n.name, n.boots)
		n.state = State{Durable: Durable{OfDisk: n.state.OfDisk}}
		n.o, n.wake, n.rule, n.engine = Observation{}, w.now, "", operation.Engine{}
	case "reinstall":
		n.state, n.policy.Self.Instance = State{}, n.policy.Self.Instance+"-new"
	case "restart", "lose-run":
		n.state, n.o, n.job, n.wake, n.rule = State{Durable: n.state.Durable}, Observation{}, nil, w.now, ""
		n.frozen, n.gone, n.dull, n.engine = false, false, false, operation.Engine{}
		n.plugin = n.plugin.Restarted()
		if what == "lose-run" {
			n.plugin = pgmodel.Plugin{}
		}
	case "cut", "heal":
		n.cut = what == "cut"
	case "refuse", "admit":
		n.refused = what == "refuse"
	case "dcsless", "dcsful":
		n.dcsless = what == "dcsless"
	case "patroni-runs", "patroni-ends":
		n.patroni = what == "patroni-runs"
	case "together":
		n.apart = ""
	case "freeze", "thaw":
		n.frozen = what == "freeze"
	case "starve", "feed":
		n.frozen, n.starved = what == "starve", what == "starve"
	case "end":
		n.frozen, n.gone = true, true
	case "deaf", "mute", "hear":
		n.deaf, n.mute = what == "deaf", what == "mute"
	case "block":
		n.blockedSince = w.now
	case "unblock":
		n.blockedSince = 0
	case "lower":
		n.pg.HasHigherSettings = true
	case "outgrow":
		n.kill()
		n.pg.EndedByLowSettings, n.wake = true, w.now
	case "hang", "unhang":
		n.pg.SetDisk(what == "hang")
		n.wake = w.now
	case "stale", "fresh":
		n.stale = what == "stale"
	case "lose", "find":
		n.loseAnswers = what == "lose"
	default:
		return w.damage(what, n)
	}
	return nil
}

// damage applies a fault to the WAL of a node, or to the way in which it stops.
func (w *world) damage(what string, n *node) error {
	switch what {
	case "unreadable":
		n.pg.UnreadableFrom = n.pg.WAL.End - 1000
	case "lose-tail":
		n.kill()
		n.pg.WAL.End -= 1000
		n.state.Reached = cluster.Position{} // the supervisor had not seen the write yet
	case "smart-stop":
		n.pg.Stopping = true
	case "stop":
		n.o.Stopping = true
	default:
		return n.setProperty(what)
	}
	n.wake = w.now
	return nil
}

// setProperty changes a property of a node that lasts.
func (n *node) setProperty(what string) error {
	switch what {
	case "pooler":
		n.pools = true
	case "jam":
		n.stuck = "transactions do not end"
	case "nosync", "clonefrom":
		n.policy.Self.Tags = map[string]string{what: "true"}
	case "nofailover":
		n.policy.Self.NoFailover = true
	case "cannot-fence":
		n.policy.Self.CannotFence = true
	case "prefer":
		n.policy.Self.Priority = 2
	case "stubborn":
		n.stubborn = true
	case "slotless":
		n.slotless = true
	case "lock":
		n.locked, n.pg.LoginsLocked = true, true
	case "dull":
		n.dull = true
	case "uncopyable":
		n.uncopyable = true
	case "unclean":
		n.unclean = true
	case "slow":
		n.slow = 100 * cluster.Second
	case "fast":
		n.slow = 0
	case "linger":
		n.lingers = true
	case "unstartable", "startable":
		n.unstartable = what == "unstartable"
	default:
		if !n.setDefect(what) {
			return fmt.Errorf("unknown command %q", what)
		}
	}
	return nil
}

func (w *world) show() {
	if c := fetch[cluster.Cohort](w.dcs, cluster.KeyCohort).Value; len(c.Members) > 0 {
		w.say("cohort of epoch %d: %s, k %d", c.Epoch, strings.Join(c.Members, " "), c.K)
	}
	if c := fetch[cluster.Cohort](w.dcs, cluster.KeyCohort).Value; len(c.Candidates) > 0 {
		w.say("candidates of epoch %d: %s", c.Epoch, strings.Join(c.Candidates, " "))
	}
	l := fetch[cluster.Leader](w.dcs, cluster.KeyLeader).Value
	w.say("epoch %d, leader %s, released %t", l.Epoch, l.Holder, l.Released)
	if op := fetch[cluster.Operation](w.dcs, cluster.KeyOperation).Value; op.ID != "" {
		w.say("%s: %s %s", op, op.State, op.Result)
	}
	for _, op := range fetch[cluster.Reinits](w.dcs, cluster.KeyReinits).Value.Operations {
		w.say("%s: %s %s", op, op.State, op.Result)
	}
	if r := fetch[cluster.RollingRestart](w.dcs, cluster.KeyRestart).Value; r.ID != "" {
		w.say("%s: %s %s", r, r.State, r.Result)
	}
	for _, x := range fetch[cluster.Schedule](w.dcs, cluster.KeySchedule).Value.Operations {
		w.say("%s: %s %s", x, x.State, x.Result)
	}
	for _, n := range w.nodes {
		role := "down"
		switch {
		case !n.up:
			role = "host down"
		case n.pg.Primary:
			role = "primary"
		case n.pg.Running:
			role = "standby of " + n.pg.Upstream
		}
		w.say("  %s: %s, timeline %d, lsn %d", n.name, role, n.pg.WAL.Timeline(), n.pg.WAL.End)
	}
}
