// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// measureREST measures the health check of the primary. It measures how many requests one core can
// answer. It also stops a process that the health check depends on, and measures the response time
// in the meantime.
func measureREST(ctx context.Context, s settings, c *lab.Cluster) error {
	primary, err := c.WaitPrimary(ctx)
	if err != nil {
		return err
	}
	unpin, err := pinToCore(primary.SupervisorPID())
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "REST: requests for /primary, the supervisor held to one core, the clients to the others.\n\n")
	s.printHeader("method", "connections", "kept alive", "requests/s", "median ms", "p99 ms", "worst ms")
	for _, l := range []load{{"OPTIONS", 64, true}, {"GET", 64, true}, {"GET", 16, true}, {"GET", 64, false}} {
		result, err := l.run(ctx, c, primary, s.load)
		if err != nil {
			return errors.Join(err, unpin())
		}
		s.printRow(
			l.method,
			l.connections,
			l.keepAlive,
			result.requestRate(),
			formatMillis(result.percentile(0.5)),
			formatMillis(result.percentile(0.99)),
			formatMillis(result.percentile(1)),
		)
	}
	fmt.Fprintln(s.out)
	return errors.Join(unpin(), measureHangs(ctx, s, c, primary))
}

// measureHangs measures the latency at a low rate of requests while a process is stopped.
func measureHangs(ctx context.Context, s settings, c *lab.Cluster, primary *lab.Node) error {
	fmt.Fprintf(
		s.out,
		"REST: latency of GET /primary, 200 requests/s, while something behind it is stopped (SIGSTOP) for two "+
			"seconds.\n\n",
	)
	s.printHeader("stopped", "n", "median ms", "p99 ms", "worst ms", "not 200")
	cases := []struct {
		name       string
		stop, cont func() error
	}{
		{"nothing", func() error { return nil }, func() error { return nil }},
		{
			"PostgreSQL",
			signalSender(primary.SignalPostgres, syscall.SIGSTOP),
			signalSender(primary.SignalPostgres, syscall.SIGCONT),
		},
		{"etcd of the node", primary.FreezeEtcd, primary.ThawEtcd},
		{"all etcds", onAllNodes(c, (*lab.Node).FreezeEtcd), onAllNodes(c, (*lab.Node).ThawEtcd)},
	}
	for _, k := range cases {
		if err := k.stop(); err != nil {
			return err
		}
		result, err := measureLatency(ctx, primary, 2*time.Second)
		if err := errors.Join(err, k.cont()); err != nil {
			return fmt.Errorf("with %s stopped: %w", k.name, err)
		}
		s.printRow(
			k.name,
			len(result.times),
			formatMillis(result.percentile(0.5)),
			formatMillis(result.percentile(0.99)),
			formatMillis(result.percentile(1)),
			result.others,
		)
		well, cancel := context.WithTimeout(ctx, time.Minute)
		err = c.WaitHealthy(well)
		cancel()
		if err != nil {
			return err
		}
		if primary, err = c.WaitPrimary(ctx); err != nil {
			return err
		}
	}
	fmt.Fprintln(s.out)
	return nil
}

func signalSender(f func(syscall.Signal) error, sig syscall.Signal) func() error {
	return func() error { return f(sig) }
}

func onAllNodes(c *lab.Cluster, f func(*lab.Node) error) func() error {
	return func() error {
		var errs []error
		for _, n := range c.Nodes {
			errs = append(errs, f(n))
		}
		return errors.Join(errs...)
	}
}

// pinToCore restricts a process to the last core and this process to the other cores. The returned
// function undoes this.
func pinToCore(pid int) (func() error, error) {
	var before unix.CPUSet
	if err := unix.SchedGetaffinity(0, &before); err != nil {
		return nil, err
	}
	var its, mine unix.CPUSet
	left := before.Count()
	for cpu := 0; left > 0; cpu++ {
		if !before.IsSet(cpu) {
			continue
		}
		if left--; left == 0 {
			its.Set(cpu)
		} else {
			mine.Set(cpu)
		}
	}
	if before.Count() == 1 {
		mine = its
	}
	err := errors.Join(setAffinity(pid, &its), setAffinity(os.Getpid(), &mine))
	return func() error { return errors.Join(setAffinity(pid, &before), setAffinity(os.Getpid(), &before)) }, err
}

// setAffinity sets the cores of all threads of a process. New threads inherit them.
func setAffinity(pid int, set *unix.CPUSet) error {
	entries, err := os.ReadDir("/proc/" + strconv.Itoa(pid) + "/task")
	if err != nil {
		return err
	}
	for _, entry := range entries {
		thread, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		if err := unix.SchedSetaffinity(thread, set); err != nil && !errors.Is(err, unix.ESRCH) {
			return err
		}
	}
	return nil
}

// loadResult is the result of many requests.
type loadResult struct {
	mu     sync.Mutex
	times  []time.Duration
	others int
	took   time.Duration
}

func (r *loadResult) addTimes(times []time.Duration, others int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.times = append(r.times, times...)
	r.others += others
}

func (r *loadResult) requestRate() int { return int(float64(len(r.times)) / r.took.Seconds()) }

// percentile returns the time that the given share of the requests did not exceed. The first call
// sorts the times.
func (r *loadResult) percentile(share float64) time.Duration {
	if len(r.times) == 0 {
		return 0
	}
	if !slices.IsSorted(r.times) {
		slices.Sort(r.times)
	}
	return r.times[int(share*float64(len(r.times)-1))]
}

func formatMillis(d time.Duration) string { return strconv.FormatFloat(d.Seconds()*1000, 'f', 2, 64) }
