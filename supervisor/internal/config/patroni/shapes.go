// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"slices"
	"strings"
)

// wrongShape says in a sentence why the converter of a setting would misread its value. It is empty
// if the value has a shape that the converter knows.
func wrongShape(m match) string {
	isText := func(t *tree) bool { return !t.isMap() && len(t.items) == 0 }
	value := m.value
	switch shapeOf(m.Name) {
	case anyShape:
	case mapShape:
		if !value.isMap() {
			return notAMap
		}
	case listShape:
		if value.isMap() || slices.ContainsFunc(value.items, func(item *tree) bool { return !isText(item) }) {
			return "This must be a list of texts. Write an element in quotes if it contains a colon and a space."
		}
	case flagShape:
		if !value.isTrue() && !value.isFalse() {
			return "This must be true or false. It counts as false."
		}
	case modeShape:
		if !value.isTrue() && !value.isFalse() && !strings.EqualFold(value.String(), "quorum") {
			return "This must be on, off or quorum. It counts as off."
		}
	case numberShape:
		if _, ok := value.number(); !ok {
			return "This must be a whole number."
		}
	case textShape:
		if !isText(value) {
			return "This must be one value, and not a list or a map. Write it in quotes."
		}
	}
	return ""
}

const notAMap = `This must contain settings in the form "name: value".`

type shape int

const (
	textShape shape = iota
	flagShape
	modeShape
	numberShape
	// listShape also allows one text.
	listShape
	mapShape
	anyShape
)

// shapeOf returns the shape that a row of the table converts.
func shapeOf(setting string) shape {
	switch setting[strings.LastIndexByte(setting, '.')+1:] {
	case "synchronous_mode_strict", "failsafe_mode", "use_pg_rewind", "remove_data_directory_on_rewind_failure",
		"remove_data_directory_on_diverged_timelines", "allowlist_include_members", "nofailover", "noloadbalance",
		"clonefrom", "nosync":
		return flagShape
	case "synchronous_mode":
		return modeShape
	case "synchronous_node_count", "wal_keep_segments", "port":
		return numberShape
	case "pg_hba", "pg_ident", "hosts", "allowlist", "create_replica_methods", "create_replica_method",
		"unix_socket_directories":
		return listShape
	case "recovery_conf", "raft":
		return mapShape
	case "initdb", "basebackup", "users", "consul", "zookeeper", "exhibitor", "kubernetes":
		return anyShape
	}
	return textShape
}

// checkSections reports sections that are no maps. effectiveSettings takes them for empty.
func (c *conversion) checkSections(root *tree) {
	for _, name := range []string{
		"bootstrap", "bootstrap.dcs", "bootstrap.dcs.postgresql", "bootstrap.dcs.postgresql.parameters",
		"postgresql", "postgresql.parameters", "postgresql.authentication",
	} {
		path := strings.Split(name, ".")
		if section := root.get(path...); !section.isEmpty() && !section.isMap() {
			c.loseUnread(match{&Setting{}, path, section}, notAMap)
		}
	}
}
