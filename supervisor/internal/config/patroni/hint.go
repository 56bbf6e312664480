// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"fmt"
	"slices"
	"strings"
)

// Hint says what became of a setting of Patroni, for a user who wrote its name into a block of
// pgvigil's configuration. where is the name of the block, and empty outside of all blocks. The
// hint is empty if Patroni has no such setting, and if the name is not typical of Patroni.
func Hint(name, where string) string {
	where, _, _ = strings.Cut(where, " ") // without the label
	if text := sectionHint(name); text != "" {
		return text
	}
	const typical = 6 // shorter names, such as host and key, can mean anything
	table := Settings()
	for _, section := range sectionsOf(where) {
		if s := findByName(table, section, name); s != nil {
			return s.hint(name, where)
		}
	}
	if where == "tags" || len(name) < typical {
		return ""
	}
	i := slices.IndexFunc(table, func(s Setting) bool {
		return strings.HasSuffix(s.Name, "."+name) && !strings.HasPrefix(s.Name, "tags.")
	})
	if i < 0 {
		return ""
	}
	return table[i].hint(name, where)
}

// sectionHint returns the hint for the name of a section of patroni.yml.
func sectionHint(name string) string {
	switch name {
	case "restapi":
		return "Patroni's restapi is the api block."
	case "postgresql":
		return "Patroni's postgresql is the postgres block."
	case "etcd", "etcd3":
		return `The DCS is a block with the plugin's name as label: dcs "etcd" { … }.`
	case "bootstrap":
		return "The settings of bootstrap are in two blocks: the times in the cluster block, and " +
			"parameters, hba and initdb in the postgres block."
	case "authentication":
		return "Patroni's authentication is the blocks superuser, replication and rewind in the postgres block, " +
			"and the auth block in the api block."
	case "callbacks":
		return `Patroni's callbacks are the block patroni_callbacks in router "exec".`
	case "ctl":
		return "The command pgvigil uses the api block."
	}
	return ""
}

// sectionsOf returns the sections of patroni.yml whose settings a user may look for in a block of
// pgvigil.hcl. The most likely section is the first one.
func sectionsOf(block string) []string {
	switch block {
	case "":
		return []string{"", "bootstrap.dcs."}
	case "cluster":
		return []string{"bootstrap.dcs.", ""}
	case "dcs":
		return []string{"etcd3."}
	case "api", "auth":
		return []string{"restapi.", "restapi.authentication.", "ctl."}
	case "tls":
		return []string{"restapi.", "etcd3.", "ctl."}
	case "postgres":
		return []string{"postgresql.", "bootstrap.", "postgresql.parameters.", "bootstrap.dcs."}
	case "superuser", "replication", "rewind":
		return []string{"postgresql.authentication.*."}
	case "patroni_callbacks":
		return []string{"postgresql.callbacks."}
	}
	return []string{block + "."}
}

// findByName returns the setting with a name in a section, or nil if there is none.
func findByName(table []Setting, section, name string) *Setting {
	i := slices.IndexFunc(table, func(s Setting) bool { return s.Name == section+name })
	if i < 0 {
		return nil
	}
	return &table[i]
}

// hint says what became of the setting, for a user who wrote its name into a block.
func (s *Setting) hint(name, where string) string {
	places := strings.Split(s.Becomes, ".")
	slices.Reverse(places)
	text := withoutMarks(s.Text)
	if s.Becomes == "" || places[0] == "*" {
		return text
	}
	inner := len(places) == 3 && places[1] != "*" && places[1] != where
	place := "the " + places[len(places)-1] + " block"
	if inner {
		place = "the " + places[1] + " block in " + place
	}
	if places[0] == name {
		return strings.TrimSpace(fmt.Sprintf("%q belongs in %s. %s", name, place, text))
	}
	return strings.TrimSpace(fmt.Sprintf("Patroni's %s is %q in %s. %s", name, places[0], place, text))
}

// withoutMarks removes the marks that the documentation has around names.
func withoutMarks(text string) string { return strings.ReplaceAll(text, "`", "") }
