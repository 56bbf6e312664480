// SPDX-License-Identifier: Apache-2.0

package apps

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// GigabyteScale is the scale at which the tables of pgbench have 1 GB.
const GigabyteScale = 70

// Pgbench runs pgbench in the network of the clients.
type Pgbench struct {
	Cluster *lab.Cluster
	Target  Target
}

// CreateTables creates and fills the tables.
func (p Pgbench) CreateTables(ctx context.Context, scale int) error {
	_, err := p.run(ctx, "--initialize", "--init-steps=dtGvp", "--scale="+strconv.Itoa(scale))
	return err
}

// StartLoad runs the given number of transactions a second on four connections. pgbench ends when it
// has lost all of them, and is then started again. The returned function ends the load.
func (p Pgbench) StartLoad(ctx context.Context, rate int) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for again := true; again; again = sleep.WithContext(ctx, time.Second) {
			// With the limit, pgbench does not make up for the transactions that a fault has delayed.
			_, _ = p.run(ctx, "--no-vacuum", "--client=4", "--time=86400", "--latency-limit=500",
				"--rate="+strconv.Itoa(rate))
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// MeasureThroughput returns how many transactions the clients commit in a second.
func (p Pgbench) MeasureThroughput(ctx context.Context, clients int, during time.Duration) (float64, error) {
	output, err := p.run(ctx, "--no-vacuum", "--client="+strconv.Itoa(clients),
		"--time="+strconv.Itoa(max(1, int(during.Seconds()))))
	if err != nil {
		return 0, err
	}
	found := regexp.MustCompile(`(?m)^tps = ([0-9.]+) \((without|excluding)`).FindStringSubmatch(output)
	if found == nil {
		return 0, fmt.Errorf("no throughput in the output of pgbench: %s", output)
	}
	return strconv.ParseFloat(found[1], 64)
}

func (p Pgbench) run(ctx context.Context, args ...string) (string, error) {
	role, err := labLogin(p.Cluster)
	if err != nil {
		return "", err
	}
	args = append(args, p.Target.ConnStrings[Libpq])
	command := exec.CommandContext(ctx, filepath.Join(p.Cluster.PGBin(), "pgbench"), args...)
	command.Env = []string{"HOME=" + p.Cluster.Dir, "PGUSER=" + role.user, "PGPASSWORD=" + role.password}
	var output strings.Builder
	command.Stdout, command.Stderr = &output, &output
	if err := p.Cluster.AsClient(command.Start); err != nil {
		return "", err
	}
	if err := command.Wait(); err != nil {
		return "", fmt.Errorf("pgbench: %w: %s", err, strings.TrimSpace(output.String()))
	}
	return output.String(), nil
}
