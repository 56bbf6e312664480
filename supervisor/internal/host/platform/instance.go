// SPDX-License-Identifier: Apache-2.0

package platform

import (
	"path/filepath"
	"strings"
)

// ConfigDir is the directory of the configuration of a host's first cluster.
const ConfigDir = "/etc/pgvigil"

// Instance tells the clusters of one host apart. It is empty for the first cluster. Each further
// cluster has its own files and units, which carry this name.
type Instance string

// InstanceOf returns the instance whose units read the configuration in a directory. The result ok
// is false if no unit reads it.
func InstanceOf(dir string) (i Instance, ok bool) {
	if filepath.Dir(dir) == ConfigDir && filepath.Base(dir) != "conf.d" && !strings.HasSuffix(dir, ".hcl") {
		return Instance(filepath.Base(dir)), true
	}
	return "", dir == ConfigDir
}

// ConfigDir returns the directory of the instance's configuration.
func (i Instance) ConfigDir() string { return filepath.Join(ConfigDir, string(i)) }

// Name returns the instance's variant of a name or a path: haproxy.cfg becomes haproxy-NAME.cfg.
func (i Instance) Name(first string) string {
	if i == "" {
		return first
	}
	extension := filepath.Ext(first)
	return strings.TrimSuffix(first, extension) + "-" + string(i) + extension
}

// Unit returns the instance's variant of a unit of pgvigil's package.
func (i Instance) Unit(first string) string {
	if i == "" {
		return first
	}
	return first + "@" + string(i)
}

// Command returns how a command line for this instance begins.
func (i Instance) Command() string {
	if i == "" {
		return "pgvigil"
	}
	return "pgvigil -c " + i.ConfigDir()
}

// For returns the facts with the paths that an instance uses.
func (p Platform) For(i Instance) Platform {
	if i != "" {
		p.HAProxySocket, p.HAProxyMaster = "/run/haproxy.sock-admin-"+string(i), "/run/haproxy.sock-master-"+string(i)
		p.TrackFile += "-" + string(i)
	}
	return p
}
