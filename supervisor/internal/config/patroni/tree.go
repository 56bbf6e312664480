// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// tree is a part of Patroni's configuration: one value, a list, or a map.
type tree struct {
	// text is the value. It is empty for lists and maps.
	text string
	// null says that the file has the name, but no value.
	null bool
	// items are the elements of a list.
	items []*tree
	// names are the names in a map, in their order. fields has their values.
	names  []string
	fields map[string]*tree
	// at is the place of the value, such as "patroni.yml:12".
	at string
	// fromServer says that the value is a setting of the running PostgreSQL, and that Patroni's
	// configuration does not have it.
	fromServer bool
}

// Limits for one file. In YAML, a small file can stand for more values than fit into memory.
const (
	maxBytes  = 1 << 20
	maxValues = 20_000
	maxDepth  = 50
)

// reader reads one YAML document.
type reader struct {
	file string
	// values counts the values that were read, and bytes their text. depth says in how many lists and
	// maps the present value is.
	values, bytes, depth int
}

// parseYAML reads YAML, or JSON, which is a part of YAML. file is the name for messages.
func parseYAML(file string, text []byte) (*tree, error) {
	var document yaml.Node
	if err := yaml.Unmarshal(text, &document); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if len(document.Content) == 0 || document.Content[0].Kind != yaml.MappingNode {
		return nil, fmt.Errorf("%s: no settings in the form \"name: value\"", file)
	}
	t, err := (&reader{file: file}).read(document.Content[0])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return t, nil
}

func (r *reader) read(n *yaml.Node) (*tree, error) {
	r.values++
	r.depth++
	defer func() { r.depth-- }()
	if r.values > maxValues || r.depth > maxDepth {
		return nil, errors.New("too many values, or lists and maps inside each other")
	}
	if r.bytes += len(n.Value); r.bytes > maxBytes {
		return nil, fmt.Errorf("aliases that stand for more than %d bytes", maxBytes)
	}
	t := &tree{at: fmt.Sprintf("%s:%d", r.file, n.Line)}
	switch n.Kind {
	case yaml.AliasNode:
		return r.read(n.Alias)
	case yaml.SequenceNode:
		for _, item := range n.Content {
			value, err := r.read(item)
			if err != nil {
				return nil, err
			}
			t.items = append(t.items, value)
		}
	case yaml.MappingNode:
		return t, r.readFields(t, n.Content)
	default:
		t.text, t.null = scalarText(n), n.ShortTag() == "!!null"
	}
	return t, nil
}

// readFields reads the names and values of a map. If a name is there twice, the last value counts,
// as in Patroni.
func (r *reader) readFields(t *tree, content []*yaml.Node) error {
	t.fields = map[string]*tree{}
	for i := 0; i+1 < len(content); i += 2 {
		r.bytes += len(content[i].Value)
		value, err := r.read(content[i+1])
		switch {
		case err != nil:
			return err
		case content[i].ShortTag() == "!!merge":
			t.inherit(value)
		default:
			t.set(content[i].Value, value)
		}
	}
	return nil
}

// inherit adds the values of another map, or of a list of maps, whose names t lacks.
func (t *tree) inherit(from *tree) {
	for _, source := range append(slices.Clone(from.items), from) {
		for _, name := range source.names {
			if t.fields[name] == nil {
				t.set(name, source.fields[name])
			}
		}
	}
}

// scalarText returns a value as Patroni passes it on. Python reads 0640 and 1_000 as numbers, and
// writes them as decimal numbers.
func scalarText(n *yaml.Node) string {
	switch n.ShortTag() {
	case "!!null":
		return ""
	case "!!int":
		if i, err := strconv.ParseInt(strings.ReplaceAll(n.Value, "_", ""), 0, 64); err == nil {
			return strconv.FormatInt(i, 10)
		}
	}
	return n.Value
}

// newMap returns an empty map.
func newMap() *tree { return &tree{fields: map[string]*tree{}} }

// copyMap returns a copy of a map. The copy is empty if t is no map.
func copyMap(t *tree) *tree {
	out := newMap()
	if t != nil {
		out.at = t.at
		out.inherit(t)
	}
	return out
}

func (t *tree) isMap() bool { return t != nil && t.fields != nil }

// set sets the value of a name in a map.
func (t *tree) set(name string, value *tree) {
	if _, there := t.fields[name]; !there {
		t.names = append(t.names, name)
	}
	t.fields[name] = value
}

// remove removes a name from a map.
func (t *tree) remove(name string) {
	if t.isMap() {
		delete(t.fields, name)
		t.names = slices.DeleteFunc(t.names, func(n string) bool { return n == name })
	}
}

// get returns the value at a path of names, or nil if there is none.
func (t *tree) get(path ...string) *tree {
	for _, name := range path {
		if !t.isMap() {
			return nil
		}
		t = t.fields[name]
	}
	return t
}

// make returns the map at a path of names. It creates the map if there is none.
func (t *tree) make(path ...string) *tree {
	for _, name := range path {
		if !t.get(name).isMap() {
			t.set(name, newMap())
		}
		t = t.fields[name]
	}
	return t
}

// isEmpty reports whether there is no value: neither in t nor in anything below t.
func (t *tree) isEmpty() bool {
	if t == nil {
		return true
	}
	for _, name := range t.names {
		if !t.fields[name].isEmpty() {
			return false
		}
	}
	hasValue := func(item *tree) bool { return !item.isEmpty() }
	return t.text == "" && !slices.ContainsFunc(t.items, hasValue)
}

// String returns the text of a value. It is empty if there is no value.
func (t *tree) String() string {
	if t == nil {
		return ""
	}
	return strings.TrimSpace(t.text)
}

// isTrue reports whether a value means true in Patroni.
func (t *tree) isTrue() bool {
	return slices.Contains([]string{"on", "true", "yes", "1"}, strings.ToLower(t.String()))
}

// isFalse reports whether a value means false in Patroni.
func (t *tree) isFalse() bool {
	return slices.Contains([]string{"off", "false", "no", "0"}, strings.ToLower(t.String()))
}

// number returns a whole number.
func (t *tree) number() (int64, bool) {
	n, err := strconv.ParseInt(t.String(), 10, 64)
	return n, err == nil
}

// words returns the elements of a list. The list can also be one value with commas.
func (t *tree) words() []string {
	var words []string
	if t == nil || len(t.items) == 0 {
		words = strings.Split(t.String(), ",")
	} else {
		for _, item := range t.items {
			words = append(words, item.text)
		}
	}
	for i := range words {
		words[i] = strings.Trim(words[i], ` '"`)
	}
	return slices.DeleteFunc(words, func(word string) bool { return word == "" })
}

// merge returns a map with the values of both maps. If both have a value, the value of over counts.
func merge(base, over *tree) *tree {
	if !base.isMap() || !over.isMap() {
		if over == nil {
			return base
		}
		return over
	}
	out := copyMap(base)
	for _, name := range over.names {
		out.set(name, merge(base.fields[name], over.fields[name]))
	}
	return out
}

// secretWord matches the names of settings with secrets, and commands that contain a secret.
var secretWord = regexp.MustCompile(`(?i)^auth |passw|token|secret|auth_data|set_acls|headers`)

// urlLogin matches the user name and the password in a URL. The password can contain the sign @.
var urlLogin = regexp.MustCompile(`://\S*@`)

// describe returns a value in one line, without secrets. name is the name of the value.
func (t *tree) describe(name string) string {
	if secretWord.MatchString(name + " " + t.text) {
		return "(hidden)"
	}
	var parts []string
	switch {
	case t.isMap():
		for _, field := range t.names {
			parts = append(parts, field+": "+t.fields[field].describe(field))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case len(t.items) > 0:
		for _, item := range t.items {
			parts = append(parts, item.describe(""))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	}
	return urlLogin.ReplaceAllString(strings.Join(strings.Fields(t.text), " "), "://(hidden)@")
}
