// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/bare"
)

// choosePostgres returns the directory of PostgreSQL's programs and their major version. If no
// directory is given, it takes the newest of those for the tests.
func choosePostgres(given string) (dir string, version int, err error) {
	dirs := []string{given}
	if given == "" {
		if dirs, err = bare.BinDirs(); err != nil {
			return "", 0, err
		}
	}
	for _, candidate := range dirs {
		text, err := exec.Command(filepath.Join(candidate, "postgres"), "-V").Output()
		if err != nil {
			return "", 0, fmt.Errorf("version of PostgreSQL in %s: %w", candidate, err)
		}
		major, err := strconv.Atoi(string(regexp.MustCompile(`\d+`).Find(text)))
		if err != nil {
			return "", 0, fmt.Errorf("version of PostgreSQL in %q: %w", text, err)
		}
		if major > version {
			dir, version = candidate, major
		}
	}
	return dir, version, nil
}

// pgProgram returns the path of one of PostgreSQL's programs.
func (w *world) pgProgram(name string) string { return filepath.Join(w.PGBin(), name) }

// backrestProgram prefers the pgBackRest that contrib/lab/postgres17.sh unpacks beside PostgreSQL.
// The installed one may be too old for the chosen version.
func (w *world) backrestProgram() string {
	others, _ := bare.BinDirs() // there may be none besides the chosen one
	for _, dir := range append([]string{w.PGBin()}, others...) {
		beside := filepath.Join(dir, "../../../../bin/pgbackrest")
		if _, err := os.Stat(beside); err == nil && !strings.HasPrefix(dir, "/usr/") {
			return beside
		}
	}
	return "pgbackrest"
}

// command returns a command that runs as PostgreSQL's user.
func (w *world) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, program, args...)
	command.Dir = w.Dir
	command.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + w.account.Home, "LC_ALL=C", "TZ=UTC"}
	command.SysProcAttr = &syscall.SysProcAttr{Credential: w.account.Credential, Setsid: true}
	return command
}

// runProgram runs a program in the network of the clients, and returns its output.
func (w *world) runProgram(ctx context.Context, program string, args ...string) (string, error) {
	var output strings.Builder
	command := w.command(ctx, program, args...)
	command.Stdout, command.Stderr = &output, &output
	if err := w.AsClient(command.Start); err != nil {
		return "", err
	}
	if err := command.Wait(); err != nil {
		return "", fmt.Errorf("%s: %w: %s", filepath.Base(program), err, lastLines(output.String()))
	}
	return output.String(), nil
}

// lastLines returns the end of a program's output, indented for a finding.
func lastLines(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-8):], "\n      ")
}

// logEnd returns the last lines of a log file.
func logEnd(path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	return "\n      " + lastLines(string(text))
}
