// SPDX-License-Identifier: Apache-2.0

package config

import (
	"maps"
	"os"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// Loader reads configurations. The zero Loader reads them in the same way as the daemon.
type Loader struct {
	// LookupEnv returns the value of an environment variable. With nil, os.LookupEnv is used.
	LookupEnv func(string) (string, bool)
	// Hostname returns the name of this host. With nil, os.Hostname is used.
	Hostname func() (string, error)
	// Executable returns the path of the running program, from which the default plugin directory
	// is derived. With nil, os.Executable is used.
	Executable func() (string, error)
	// DCSOnly allows a configuration without a postgres block. A host that runs only a member of
	// the embedded DCS has such a configuration.
	DCSOnly bool
}

// Load reads the files and directories at paths with the zero Loader.
func Load(paths ...string) (*Config, *Diagnostics) {
	return new(Loader).Load(paths...)
}

// Load reads files and directories. A directory stands for its pgvigil.hcl and conf.d/*.hcl. The
// blocks of all files together form the configuration. Load reports everything that is wrong with
// the core's own blocks. DecodePlugin checks the bodies of the plugins' blocks. If the diagnostics
// have an error, the Config is nil.
func (l *Loader) Load(paths ...string) (*Config, *Diagnostics) {
	diags := &Diagnostics{}
	srcs := readSources(paths, diags)
	return l.loadSources(srcs, diags)
}

// loadSources decodes the files that were read.
func (l *Loader) loadSources(srcs sources, diags *Diagnostics) (*Config, *Diagnostics) {
	l = l.withDefaults()
	diags.sources = srcs
	if len(srcs) == 0 {
		if !diags.HasErrors() {
			diags.errorf(hcl.Range{}, "No configuration given", "Name a file or a directory.")
		}
		return nil, diags
	}
	incomplete := diags.HasErrors()
	for _, src := range srcs {
		src.parseHCL(diags)
		incomplete = incomplete || src.broken
	}
	d := l.newDecoder(srcs, diags)
	d.incomplete = incomplete
	c := &Config{loader: l, sources: srcs}
	root := d.decodeBody(l.topLevelSchema(), mergeBodies(srcs, diags), hcl.Range{Filename: srcs[0].name}, "")
	d.buildConfig(c, root)
	diags.sortByPlace()
	if diags.HasErrors() {
		return nil, diags
	}
	return c, diags
}

// withDefaults returns a copy of the Loader in which the functions that are nil have their
// defaults.
func (l *Loader) withDefaults() *Loader {
	out := *l
	if out.LookupEnv == nil {
		out.LookupEnv = os.LookupEnv
	}
	if out.Hostname == nil {
		out.Hostname = os.Hostname
	}
	if out.Executable == nil {
		out.Executable = os.Executable
	}
	return &out
}

func (l *Loader) newDecoder(srcs sources, diags *Diagnostics) *decoder {
	d := &decoder{diags: diags, sources: srcs, contexts: map[string]*hcl.EvalContext{}}
	for _, src := range srcs {
		d.contexts[src.name] = l.evalContext(src.name)
	}
	return d
}

func (l *Loader) topLevelSchema() *Block {
	root := rootSchema()
	root.FindBlock(blockPostgres).Required = !l.DCSOnly
	return root
}

// mergeBodies combines the top levels of all files. An attribute may be set in only one of them.
func mergeBodies(srcs sources, diags *Diagnostics) *hclsyntax.Body {
	out := &hclsyntax.Body{Attributes: hclsyntax.Attributes{}}
	for _, src := range srcs {
		for _, name := range slices.Sorted(maps.Keys(src.body.Attributes)) {
			a := src.body.Attributes[name]
			if before, ok := out.Attributes[name]; ok {
				diags.errorf(
					a.NameRange,
					"Attribute set twice",
					"%q is already set at %s. Set it in only one place.",
					name,
					formatPlace(before.NameRange),
				)
				continue
			}
			out.Attributes[name] = a
		}
		out.Blocks = append(out.Blocks, src.body.Blocks...)
	}
	return out
}

// buildConfig fills c from the decoded top level. If a value is unusable, the checks that need this
// value are skipped: the mistake was already reported.
func (d *decoder) buildConfig(c *Config, root *decoded) {
	d.fillConfig(c, root)
	d.readCluster(c, root)
	d.readDirectories(c, root)
	c.DCS = d.readPluginBlock(c, root.firstBlock(blockDCS), blockDCS)
	c.Postgres = d.readPluginBlock(c, root.firstBlock(blockPostgres), blockPostgres)
	d.readRouters(c, root)
	d.readRouting(c, root)
	d.checkSocketPaths(c, root)
	d.readServer(c)
	d.readAPI(c, root)
	d.readHeartbeats(c, root)
	d.readCertificates(c, root)
	d.readNotify(c, root)
	d.checkWatchdog(c, root)
	d.readTags(c, root)
}
