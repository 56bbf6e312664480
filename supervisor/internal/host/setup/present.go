// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"os"
	"path/filepath"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// HasConfig reports whether the directory has a configuration already.
func (p *Plan) HasConfig() bool {
	_, err := os.Lstat(p.File(ConfigFile))
	return err == nil
}

// MoreFiles returns the directory conf.d if it has files.
func (p *Plan) MoreFiles() []string {
	if more, _ := filepath.Glob(p.File("conf.d/*.hcl")); len(more) > 0 {
		return []string{p.File("conf.d")}
	}
	return nil
}

// Load loads the configuration as it will be when it is in place.
func (p *Plan) Load() (*config.Config, error) {
	dir, err := os.MkdirTemp("", "pgvigil-setup-*")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	paths := []string{filepath.Join(dir, ConfigFile)}
	if err := os.WriteFile(paths[0], p.HCL(), 0o600); err != nil {
		return nil, err
	}
	cfg, diags := config.Load(append(paths, p.MoreFiles()...)...)
	if cfg == nil {
		return nil, failure.Config{Diagnostics: diags}
	}
	return cfg, nil
}
