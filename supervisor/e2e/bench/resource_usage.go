// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// watchedProcess is a process whose use of resources is measured.
type watchedProcess struct {
	host, name string
	pid        int
}

// cpuGoal limits the CPU time of the daemon, the plugins and the launcher of one host while the
// cluster is idle. It is a percentage of one core.
const cpuGoal = 1.0

// measureFootprint measures how much processor time and memory the processes use while nothing
// happens.
func measureFootprint(ctx context.Context, s settings, c *lab.Cluster) error {
	primary, err := c.WaitPrimary(ctx)
	if err != nil {
		return err
	}
	var subjects []watchedProcess
	for _, n := range c.Nodes {
		role := "standby"
		if n == primary {
			role = "primary"
		}
		for _, p := range n.Processes() {
			if p.Program != "postgres" {
				subjects = append(subjects, watchedProcess{role, processName(n, p), p.PID})
			}
		}
	}
	if s.patroni != "" {
		patroni, end, err := startPatroni(ctx, s, c)
		if err != nil {
			return err
		}
		defer end()
		subjects = append(subjects, patroni)
	}
	sleep.WithContext(ctx, 5*time.Second)
	return printFootprint(ctx, s, subjects)
}

func processName(n *lab.Node, p lab.Process) string {
	if p.PID == n.EtcdPID() {
		return "embedded etcd"
	}
	return p.Program
}

func printFootprint(ctx context.Context, s settings, subjects []watchedProcess) error {
	before, err := cpuTimes(subjects)
	if err != nil {
		return err
	}
	begin := time.Now()
	sleep.WithContext(ctx, s.idle)
	after, err := cpuTimes(subjects)
	if err != nil {
		return err
	}
	took := time.Since(begin)
	fmt.Fprintf(s.out, "Cost of the idle cluster over %s; memory in MiB.\n\n", s.idle)
	s.printHeader("host", "process", "CPU, % of a core", "RSS", "PSS")
	total := make(map[string][3]float64)
	for i, p := range subjects {
		cpu := 100 * float64(after[i]-before[i]) / float64(took)
		rss, pss, err := readMemory(p.pid)
		if err != nil {
			return err
		}
		s.printRow(p.host, p.name, formatDecimal(cpu, 2), formatDecimal(rss, 1), formatDecimal(pss, 1))
		if strings.HasPrefix(p.name, "pgvigil") {
			sum := total[p.host]
			total[p.host] = [3]float64{sum[0] + cpu, sum[1] + rss, sum[2] + pss}
		}
	}
	s.printRow(
		"primary",
		"**daemon, plugins and launcher**",
		formatDecimal(total["primary"][0], 2),
		formatDecimal(total["primary"][1], 1),
		formatDecimal(total["primary"][2], 1),
	)
	s.printRow(
		"standby",
		"**the same, two hosts**",
		formatDecimal(total["standby"][0], 2),
		formatDecimal(total["standby"][1], 1),
		formatDecimal(total["standby"][2], 1),
	)
	s.printVerdict("primary", total["primary"][0], 1)
	s.printVerdict("standby", total["standby"][0], 2)
	fmt.Fprintln(s.out)
	return nil
}

// printVerdict compares the average of the hosts with the goal.
func (s settings) printVerdict(host string, sum float64, hosts int) {
	word, each := "met", sum/float64(hosts)
	if each > cpuGoal {
		word = "missed"
	}
	fmt.Fprintf(
		s.out,
		"\n%s: %s %% of a core, goal %s %%: %s\n",
		host,
		formatDecimal(each, 2),
		formatDecimal(cpuGoal, 2),
		word,
	)
}

func formatDecimal(f float64, digits int) string { return strconv.FormatFloat(f, 'f', digits, 64) }

// cpuTimes returns the processor time that each process has used. It adds up the threads that the
// process has now.
func cpuTimes(subjects []watchedProcess) ([]time.Duration, error) {
	all := make([]time.Duration, len(subjects))
	for i, p := range subjects {
		threads, err := filepath.Glob("/proc/" + strconv.Itoa(p.pid) + "/task/*/schedstat")
		if err != nil || len(threads) == 0 {
			return nil, fmt.Errorf("%s of the %s: no threads", p.name, p.host)
		}
		for _, thread := range threads {
			stat, err := os.ReadFile(thread)
			if errors.Is(err, fs.ErrNotExist) {
				continue // the thread has just ended, which is rare in Go programs
			}
			if err != nil {
				return nil, fmt.Errorf("%s of the %s: %w", p.name, p.host, err)
			}
			run, _, _ := strings.Cut(string(stat), " ")
			ns, err := strconv.ParseInt(run, 10, 64)
			if err != nil {
				return nil, fmt.Errorf("%s of the %s: %w", p.name, p.host, err)
			}
			all[i] += time.Duration(ns)
		}
	}
	return all, nil
}

// readMemory returns the resident and the proportional set size of a process in MiB.
func readMemory(pid int) (rss, pss float64, err error) {
	file, err := os.Open("/proc/" + strconv.Itoa(pid) + "/smaps_rollup")
	if err != nil {
		return 0, 0, err
	}
	defer file.Close()
	for lines := bufio.NewScanner(file); lines.Scan(); {
		fields := strings.Fields(lines.Text())
		if len(fields) < 2 {
			continue
		}
		kib, _ := strconv.ParseFloat(fields[1], 64)
		switch fields[0] {
		case "Rss:":
			rss = kib / 1024
		case "Pss:":
			pss = kib / 1024
		}
	}
	return rss, pss, nil
}
