// SPDX-License-Identifier: Apache-2.0

// Package pgbin finds the installations of PostgreSQL on this machine.
package pgbin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Installation is an installation of PostgreSQL.
type Installation struct {
	// Bin is the directory of the installation's programs.
	Bin, Version string
	Major        int
}

// Programs are the PostgreSQL programs that pgvigil needs.
var Programs = []string{"postgres", "initdb", "pg_basebackup", "pg_rewind", "pg_controldata"}

const oldest = 13

// places are the directories where distributions and people install PostgreSQL's programs.
var places = []string{
	"/usr/lib/postgresql/*/bin", "/usr/pgsql-*/bin", "/usr/bin", "/usr/local/pgsql/bin",
	"/usr/local/bin", "/opt/postgresql*/bin", "/opt/pgsql*/bin",
}

var versionNumber = regexp.MustCompile(`\(PostgreSQL\) (\d+)\S*`)

// Find returns the installations on this machine, the newest first. If no installation can be used,
// the error says why.
func Find(ctx context.Context) ([]Installation, error) {
	var found []Installation
	var errs []error
	for _, dir := range candidateDirs(places, os.Getenv("PATH")) {
		p, err := Inspect(ctx, dir)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		found = append(found, p)
	}
	if len(found) == 0 {
		return nil, notFound(errs)
	}
	slices.SortStableFunc(found, func(a, b Installation) int { return b.Major - a.Major })
	return found, nil
}

func notFound(errs []error) error {
	text := "no PostgreSQL server programs found on this machine: install them (apt-get install postgresql, or " +
		"dnf install postgresql-server), or give --pg-bin"
	if len(errs) == 0 {
		return errors.New(text)
	}
	return fmt.Errorf("%s; unusable: %w", text, errors.Join(errs...))
}

// candidateDirs returns the directories that contain a program called postgres. Each directory is
// listed once.
func candidateDirs(patterns []string, path string) []string {
	var dirs []string
	for _, pattern := range append(slices.Clone(patterns), filepath.SplitList(path)...) {
		found, _ := filepath.Glob(filepath.Join(pattern, "postgres"))
		for _, program := range found {
			dir := filepath.Dir(program)
			if real, err := filepath.EvalSymlinks(program); err == nil {
				dir = filepath.Dir(real)
			}
			if !slices.Contains(dirs, dir) {
				dirs = append(dirs, dir)
			}
		}
	}
	return dirs
}

// Inspect returns the installation whose programs are in a directory.
func Inspect(ctx context.Context, bin string) (Installation, error) {
	for _, name := range Programs {
		if err := CheckExecutable(filepath.Join(bin, name)); err != nil {
			return Installation{}, err
		}
	}
	cmd := exec.CommandContext(ctx, filepath.Join(bin, "postgres"), "--version")
	// The owner of the program, often postgres, must not get the rights of root through it.
	if st := new(syscall.Stat_t); os.Geteuid() == 0 && syscall.Stat(cmd.Path, st) == nil && st.Uid != 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: st.Uid, Gid: st.Gid}}
	}
	text, err := cmd.Output()
	if err != nil {
		return Installation{}, fmt.Errorf("version of %s: %w", filepath.Join(bin, "postgres"), err)
	}
	p, err := parseVersion(string(text))
	p.Bin = bin
	return p, err
}

func parseVersion(text string) (Installation, error) {
	match := versionNumber.FindStringSubmatch(text)
	if match == nil {
		return Installation{}, fmt.Errorf("version of PostgreSQL: cannot make sense of %q", strings.TrimSpace(text))
	}
	major, err := strconv.Atoi(match[1])
	if err != nil {
		return Installation{}, err
	}
	if major < oldest {
		return Installation{}, fmt.Errorf("PostgreSQL %d is too old: %d or newer is needed", major, oldest)
	}
	return Installation{Version: strings.TrimPrefix(match[0], "(PostgreSQL) "), Major: major}, nil
}

// CheckExecutable returns an error if a path is not a program.
func CheckExecutable(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if info.IsDir() || info.Mode()&0o111 == 0 {
		return fmt.Errorf("%s: not an executable file", path)
	}
	return nil
}
