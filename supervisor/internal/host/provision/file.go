// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/setup"
)

// file is a file with the content that it should have.
type file struct {
	path string
	// content returns the new content. It may fail while an earlier step has not created a secret.
	content func(old string) (string, error)
	// owner is the only account that may read the file. If it is empty, the file is root's and public.
	owner string
	// check is the product's command that checks a file, without the path at its end.
	check []string
	// unit reads the file. With onlyAtStart, a reload is not enough.
	unit        string
	onlyAtStart bool
	noCopy      bool
}

func fixed(text string) func(string) (string, error) {
	return func(string) (string, error) { return text, nil }
}

// addFile plans to write a file, unless the file has its content already.
func (p *Plan) addFile(f file) {
	old, err := os.ReadFile(f.path)
	exists := err == nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		p.refuse("%w", err)
		return
	}
	text, err := f.content(string(old))
	if exists && err == nil && text == string(old) {
		return
	}
	// The first line of a rendered file names the cluster. With another file, the product may listen
	// elsewhere, and a reload does not change that.
	need := reload
	if f.onlyAtStart || strings.Contains(firstLine(text), " for the cluster ") && firstLine(text) != firstLine(string(old)) {
		need = restart
	}
	what := "write " + f.path
	if exists && !f.noCopy {
		what = "replace " + f.path + ", and keep a copy"
	}
	p.addChange(what, f.unit, need, f.write)
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}

// write replaces the file if the product accepts the new content.
func (f file) write(ctx context.Context) (detail string, err error) {
	old, _ := os.ReadFile(f.path) // addFile has read it
	text, err := f.content(string(old))
	if err != nil {
		return "", err
	}
	options, owner := atomicfile.Options{Perm: 0o644}, account.Account{}
	if f.owner != "" {
		options.Perm = 0o600
		if owner, err = account.Find(f.owner); err != nil {
			return "", err
		}
	}
	options.Prepare = func(staged *os.File) error {
		if f.check != nil {
			if _, err := run(ctx, append(f.check, staged.Name())...); err != nil {
				return fmt.Errorf("%s refuses the new file: %w", filepath.Base(f.check[0]), err)
			}
		}
		return staged.Chown(owner.UID, owner.GID)
	}
	options.Confirm = func() error {
		if f.noCopy {
			return nil
		}
		backup, err := setup.BackUpFile(f.path)
		if backup != "" {
			detail = "the copy is " + backup
		}
		return err
	}
	if dir := filepath.Dir(f.path); !exists(dir) {
		if _, err := run(ctx, "install", "-d", "-m", "0755", dir); err != nil {
			return "", err
		}
	}
	err = atomicfile.WriteWith(f.path, []byte(text), options)
	return detail, err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// withVariable returns the content of an environment file in which a variable has the value that
// change returns. The other lines stay.
func withVariable(name string, change func(value string) string) func(string) (string, error) {
	return func(old string) (string, error) {
		value := platform.ValueIn(old, name)
		if change(value) == value {
			return old, nil
		}
		return withoutLines(old, name+"=") + name + `="` + change(value) + "\"\n", nil
	}
}

// withoutLines removes the lines that begin with a prefix. The result ends with a line break, unless
// it is empty.
func withoutLines(text, prefix string) string {
	var kept strings.Builder
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(strings.TrimSpace(line), prefix) {
			kept.WriteString(strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	return kept.String()
}

// program returns the path of a product's program. If there is none, the plan must not run.
func (p *Plan) program(name string, on platform.Platform) string {
	path := platform.FindProgram(name)
	if path == "" {
		p.refuse("%s is not installed: %s %s", name, on.Install, name)
	}
	return cmp.Or(path, name)
}
