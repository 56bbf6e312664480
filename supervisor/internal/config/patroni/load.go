// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Config is the configuration of Patroni on one host.
type Config struct {
	path string
	root *tree
	// notes are about the text of the files.
	notes []Finding
}

// Load reads a patroni.yml, or all YAML files in a directory. As in Patroni, the variables
// PATRONI_… of the environment overrule the files. The environment has the form of os.Environ.
func Load(path string, environment []string) (*Config, error) {
	files, err := listFiles(path)
	if err != nil {
		return nil, err
	}
	c := &Config{path: path, root: newMap()}
	for _, file := range files {
		t, notes, err := readFile(file)
		if err != nil {
			return nil, err
		}
		c.root, c.notes = merge(c.root, t), append(c.notes, notes...)
	}
	fromEnvironment, err := parseEnvironment(environment)
	if err != nil {
		return nil, err
	}
	c.root = merge(c.root, fromEnvironment)
	return c, c.resolvePaths(filepath.Dir(files[0]))
}

// resolvePaths makes the paths in the configuration absolute. For Patroni, they start at its working
// directory, which is not known. So they start at this process's working directory if they exist
// there, and at dir otherwise.
func (c *Config) resolvePaths(dir string) error {
	names := []string{
		"postgresql.data_dir", "postgresql.bin_dir", "postgresql.pgpass", "restapi.certfile", "restapi.keyfile",
		"restapi.cafile", "etcd.cacert", "etcd.cert", "etcd.key", "etcd3.cacert", "etcd3.cert", "etcd3.key",
	}
	for _, role := range []string{"superuser", "replication", "rewind"} {
		for _, file := range []string{"sslcert", "sslkey", "sslrootcert", "sslcrl"} {
			names = append(names, "postgresql.authentication."+role+"."+file)
		}
	}
	for _, name := range names {
		value := c.root.get(strings.Split(name, ".")...)
		path := value.String()
		if path == "" || filepath.IsAbs(path) || path == "system" { // libpq's name for the system's authorities
			continue
		}
		if _, err := os.Stat(path); err != nil {
			path = filepath.Join(dir, path)
		}
		path, err := filepath.Abs(path)
		if err != nil {
			return err
		}
		c.notes = append(c.notes, Finding{value.at, name, "This path starts at Patroni's working directory. pgvigil " +
			"uses " + path + ". Correct it if Patroni runs elsewhere.", value.describe(name)})
		value.text = path
	}
	return nil
}

// listFiles returns the path itself or, for a directory, its YAML files in alphabetical order.
func listFiles(path string) ([]string, error) {
	info, err := os.Stat(path)
	if err != nil || !info.IsDir() {
		return []string{path}, err
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	var files []string
	for _, e := range entries {
		if slices.Contains([]string{".yml", ".yaml"}, filepath.Ext(e.Name())) {
			files = append(files, filepath.Join(path, e.Name()))
		}
	}
	if files == nil {
		return nil, fmt.Errorf("%s: no file ends in .yml or .yaml", path)
	}
	return files, nil
}

// addressVariable matches variables with one address. An IPv6 address begins with a bracket, like a list.
var addressVariable = regexp.MustCompile(`_(LISTEN|ADDRESS|ADDR|HOST)$`)

// parseEnvironment returns the settings in the variables PATRONI_….
func parseEnvironment(environment []string) (*tree, error) {
	root := newMap()
	for _, variable := range environment {
		name, text, _ := strings.Cut(variable, "=")
		path := variablePath(name)
		if path == nil || text == "" {
			continue
		}
		value := &tree{text: text, at: name}
		if strings.ContainsAny(text[:1], "[{-") && !secretWord.MatchString(name) && !addressVariable.MatchString(name) {
			list, err := parseYAML(name, []byte("value:\n  "+strings.ReplaceAll(text, "\n", "\n  ")))
			if err != nil {
				return nil, err
			}
			value = list.get("value")
		}
		last := len(path) - 1
		root.make(path[:last]...).set(path[last], value)
	}
	return root, nil
}

// variablePath returns the path of the setting that a variable sets, or nil if it sets none.
func variablePath(variable string) []string {
	name, ours := strings.CutPrefix(variable, "PATRONI_")
	name = strings.ToLower(name)
	section, key, _ := strings.Cut(name, "_")
	tool, isTool := strings.CutPrefix(key, "bin_")
	switch {
	case !ours:
		return nil
	case slices.Contains([]string{"name", "scope", "namespace", "thread_pool_size", "thread_stack_size"}, name):
		return []string{name}
	case slices.Contains([]string{"superuser", "replication", "rewind"}, section):
		return []string{"postgresql", "authentication", section, key}
	case slices.Contains([]string{"restapi", "ctl"}, section) && (key == "username" || key == "password"):
		return []string{section, "authentication", key}
	case section == "postgresql" && isTool && tool != "dir":
		return []string{"postgresql", "bin_name", tool}
	case slices.Contains(sectionsOfVariables(), section):
		return []string{section, key}
	}
	return nil
}

// sectionsOfVariables returns the sections whose settings can be variables.
func sectionsOfVariables() []string {
	return []string{
		"restapi", "ctl", "postgresql", "log", "etcd", "etcd3", "consul", "zookeeper", "exhibitor", "kubernetes",
		"raft", "citus",
	}
}
