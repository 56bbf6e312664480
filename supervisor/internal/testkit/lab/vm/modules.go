// SPDX-License-Identifier: Apache-2.0

package vm

import (
	"bytes"
	"context"
	"debug/elf"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// baseDrivers are the modules that every guest needs and that a distribution's kernel does not
// contain.
var baseDrivers = []string{"virtio_pci", "virtio_net", "virtio_console", "9pnet_virtio", "9p"}

// neededDrivers returns the modules that the guest loads when it starts.
func (c Config) neededDrivers() []string {
	if c.System != "" {
		return append(slices.Clone(baseDrivers), "overlay")
	}
	if c.Watchdog {
		return append(slices.Clone(baseDrivers), "softdog")
	}
	return baseDrivers
}

// module is a kernel module, not compressed.
type module struct {
	name string
	code []byte
}

// moduleSet collects modules together with the modules that they need.
type moduleSet struct {
	files   map[string]string // by the name of the module
	builtin []string
	// order contains the modules in an order in which they can be loaded.
	order []module
}

// collectModules returns the named modules and the modules that these need, in an order in which
// they can be loaded. The modules that are needed now come first, and the result first is the
// number of these modules. Modules that are built into the kernel are left out.
func collectModules(ctx context.Context, dir string, now, later []string) (modules []module, first int, err error) {
	l := moduleSet{files: make(map[string]string)}
	if err := l.findFiles(dir); err != nil {
		return nil, 0, err
	}
	for i, name := range slices.Concat(now, later) {
		if err := l.addModule(ctx, name); err != nil {
			return nil, 0, err
		}
		if i < len(now) {
			first = len(l.order)
		}
	}
	return l.order, first, nil
}

// findFiles finds the files of all modules, and the names of the modules that are built into the
// kernel.
func (l *moduleSet) findFiles(dir string) error {
	text, err := os.ReadFile(filepath.Join(dir, "modules.builtin"))
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(text)) {
		l.builtin = append(l.builtin, moduleName(strings.TrimSpace(line)))
	}
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err == nil && strings.Contains(filepath.Base(path), ".ko") {
			l.files[moduleName(path)] = path
		}
		return err
	})
}

// moduleName returns the name that other modules use for a module. The name of its file may contain
// dashes instead of underscores.
func moduleName(path string) string {
	name, _, _ := strings.Cut(filepath.Base(path), ".ko")
	return strings.ReplaceAll(name, "-", "_")
}

func (l *moduleSet) addModule(ctx context.Context, name string) error {
	if slices.Contains(l.builtin, name) || slices.ContainsFunc(l.order, func(m module) bool { return m.name == name }) {
		return nil
	}
	path, ok := l.files[name]
	if !ok {
		return fmt.Errorf("this kernel has no module %s", name)
	}
	code, err := readModule(ctx, path)
	if err != nil {
		return fmt.Errorf("module %s: %w", name, err)
	}
	needs, err := moduleDependencies(code)
	if err != nil {
		return fmt.Errorf("module %s: %w", name, err)
	}
	for _, other := range needs {
		if err := l.addModule(ctx, other); err != nil {
			return fmt.Errorf("needed by %s: %w", name, err)
		}
	}
	l.order = append(l.order, module{name, code})
	return nil
}

// readModule reads a module. Some distributions compress their modules.
func readModule(ctx context.Context, path string) ([]byte, error) {
	switch filepath.Ext(path) {
	case ".xz":
		return exec.CommandContext(ctx, "xz", "-dc", path).Output()
	case ".zst":
		return exec.CommandContext(ctx, "zstd", "-dc", path).Output()
	}
	return os.ReadFile(path)
}

// moduleDependencies returns the names of the modules that a module needs, as its file says.
func moduleDependencies(code []byte) ([]string, error) {
	file, err := elf.NewFile(bytes.NewReader(code))
	if err != nil {
		return nil, err
	}
	section := file.Section(".modinfo")
	if section == nil {
		return nil, fmt.Errorf("no section .modinfo")
	}
	info, err := section.Data()
	if err != nil {
		return nil, err
	}
	for entry := range bytes.SplitSeq(info, []byte{0}) {
		if list, ok := bytes.CutPrefix(entry, []byte("depends=")); ok && len(list) > 0 {
			return strings.Split(string(list), ","), nil
		}
	}
	return nil, nil
}
