// SPDX-License-Identifier: Apache-2.0

package config

import (
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni"
)

// Ensure a user who writes a setting of Patroni into pgvigil.hcl learns what became of the setting.
func TestEveryPatroniSettingHasAHint(t *testing.T) {
	postgres, etcd, exec := PluginSchema("postgres"), PluginSchema("etcd"), PluginSchema("exec")
	// The keys are the sections of patroni.yml. The values are the blocks where users look for the
	// same settings.
	blocks := map[string]struct {
		schema *Block
		path   string
	}{
		"":                            {rootSchema(), ""},
		"bootstrap.dcs":               {rootSchema(), "cluster"},
		"bootstrap":                   {&postgres, "postgres"},
		"postgresql":                  {&postgres, "postgres"},
		"postgresql.authentication.*": {&postgres, "postgres.superuser"},
		"postgresql.callbacks":        {&exec, "exec.patroni_callbacks"},
		"restapi":                     {rootSchema(), "api"},
		"restapi.authentication":      {rootSchema(), "api.auth"},
		"ctl":                         {rootSchema(), "api"},
		"etcd3":                       {&etcd, "dcs"},
		"watchdog":                    {rootSchema(), "watchdog"},
		"tags":                        {rootSchema(), "tags"},
		"log":                         {rootSchema(), "log"},
	}
	for _, s := range patroni.Settings() {
		section, name := "", s.Name
		if i := strings.LastIndexByte(name, '.'); i >= 0 {
			section, name = name[:i], name[i+1:]
		}
		if name == "*" || section == "postgresql.parameters" {
			continue // these names are the same in pgvigil, or the PostgreSQL plugin reports them
		}
		schema, where := blocks[section].schema, ""
		if schema == nil {
			t.Fatalf("no block for the section %s", section)
		}
		for where = range strings.SplitSeq(blocks[section].path, ".") {
			if inner := schema.FindBlock(where); inner != nil {
				schema = &inner.Body
			}
		}
		hint := patroni.Hint(name, where)
		if schema.FindAttribute(name) == nil && schema.FindBlock(name) == nil && hint == "" {
			t.Errorf("no hint for %s in %s", name, where)
		}
		t.Logf("%-12s %-22s %s", where, name, hint)
	}
}
