// SPDX-License-Identifier: Apache-2.0

// Command pgvigil-tickle ends the old connections of the virtual address when the address moves;
// see package tickle. The command "pgvigil tickle" reads the configuration, and then becomes this
// program. So the process that keeps the capabilities is small, and needs little memory.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math"
	"net/netip"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/tickle"
)

func main() {
	runtime.GOMAXPROCS(1) // more threads would only wake each other
	helper := &tickle.Helper{Log: slog.New(slog.NewTextHandler(os.Stderr, nil))}
	flag.TextVar(&helper.Address, "address", netip.Addr{}, "the virtual address")
	port := flag.Uint("port", tickle.DefaultPort, "TCP port at the virtual address, the same on all hosts")
	secretFile := flag.String("secret-file", "", "file with the secret of the heartbeats")
	flag.Parse()
	if !helper.Address.IsValid() || *port == 0 || *port > math.MaxUint16 || flag.NArg() > 0 {
		fmt.Fprintln(os.Stderr, "usage: pgvigil-tickle --address ADDRESS [--secret-file FILE] [--port 1..65535]")
		os.Exit(2)
	}
	helper.Port = uint16(*port)
	if err := run(helper, *secretFile); err != nil && !errors.Is(err, context.Canceled) {
		fmt.Fprintln(os.Stderr, "pgvigil-tickle:", err)
		os.Exit(1)
	}
}

func run(helper *tickle.Helper, secretFile string) error {
	if secretFile != "" {
		// Each new link reads the file again, so a new secret needs no restart.
		helper.Secrets = func() ([][]byte, error) { return tickle.ReadSecrets(secretFile) }
		if _, err := helper.Secrets(); err != nil {
			return err
		}
	} else if secret := os.Getenv(tickle.SecretVariable); secret != "" {
		helper.Secrets = func() ([][]byte, error) { return [][]byte{[]byte(secret)}, nil }
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return helper.Run(ctx)
}
