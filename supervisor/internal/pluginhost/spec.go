// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"

	"github.com/pgvigil/pgvigil/proto/handshake"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Kind is the kind of a plugin as the configuration names it.
type Kind string

// These are the kinds of plugins.
const (
	KindDCS      Kind = handshake.KindDCS
	KindPostgres Kind = handshake.KindPostgres
	KindRouter   Kind = handshake.KindRouter
)

// Transport is how supervisor and plugin communicate over their Unix socket.
type Transport string

// These are the transports between the supervisor and a plugin.
const (
	// AutoMTLS encrypts the connection with certificates that are made for one process when it
	// starts. It is the default.
	AutoMTLS Transport = "auto-mtls"
	// InsecureLocal does not encrypt. Only the mode of the socket's directory (0700) protects the
	// connection.
	InsecureLocal Transport = "insecure-local"
)

// Spec says which plugin to run and how to run it.
type Spec struct {
	Kind Kind
	// Name is the label of the plugin's block. It is unique in a Host. The plugin must report the
	// same name.
	Name string
	// Command is the absolute path of the plugin's binary.
	Command string
	Args    []string
	// Env contains additional variables in the form "KEY=value".
	Env []string
	// SHA256 is the checksum of the binary in hexadecimal. If it is empty, the binary is not
	// compared.
	SHA256 string
	// Transport may be empty for AutoMTLS.
	Transport Transport
	// RunDir and StateDir are the directories of the supervisor. The plugin gets RunDir/Name and
	// StateDir/Name for its own files. Its socket is in RunDir/plugins/Name. All these directories
	// are created with mode 0700.
	RunDir   string
	StateDir string
	// Context is what the plugin learns about its surroundings.
	Context Context
	// Memory is how many bytes the process may use. A process that uses more is restarted. 0 means
	// 1 GiB.
	Memory uint64
	// Optional says that Open succeeds even if the plugin does not start.
	Optional bool
}

// Context is what every plugin learns about its surroundings.
type Context struct {
	Member   string
	Cluster  string
	Launcher string // the path of the launcher binary
	// NoFailover says that the member has the tag nofailover.
	NoFailover bool
	// TTL returns the present TTL. It is called each time when a plugin gets its context. nil means
	// that there is no TTL.
	TTL func() cluster.Span `json:"-"`
	// ClusterParameters returns the PostgreSQL parameters for the whole cluster. It is called each
	// time when a plugin gets its context. It is nil for all plugins except that of PostgreSQL.
	ClusterParameters func() map[string]string `json:"-"`
}

func (c Context) ttl() cluster.Span {
	if c.TTL == nil {
		return 0
	}
	return c.TTL()
}

// namePattern allows only names that can be part of a path and of a log line.
const namePattern = `^[a-z0-9][a-z0-9_-]{0,31}$`

// check returns an error if the Spec cannot work. The error uses the words of the configuration.
func (s Spec) check() error {
	switch s.Kind {
	case KindDCS, KindPostgres, KindRouter:
	default:
		return fmt.Errorf("unknown plugin kind %q", s.Kind)
	}
	if ok, _ := regexp.MatchString(namePattern, s.Name); !ok {
		return fmt.Errorf(
			"plugin name %q: must be up to 32 of a-z, 0-9, - and _, beginning with a letter or digit",
			s.Name,
		)
	}
	switch s.Transport {
	case "", AutoMTLS, InsecureLocal:
	default:
		return fmt.Errorf(
			"plugin %s: unknown transport %q: want %q or %q",
			s.Name,
			s.Transport,
			AutoMTLS,
			InsecureLocal,
		)
	}
	return errors.Join(s.checkPaths(), s.checkSHA256())
}

func (s Spec) checkPaths() error {
	for what, path := range map[string]string{"command": s.Command, "run directory": s.RunDir, "state directory": s.StateDir} {
		if !filepath.IsAbs(path) {
			return fmt.Errorf("plugin %s: %s %q is not an absolute path", s.Name, what, path)
		}
	}
	return checkSocketPath(s)
}

func (s Spec) checkSHA256() error {
	if s.SHA256 == "" {
		return nil
	}
	if sum, err := hex.DecodeString(s.SHA256); err != nil || len(sum) != 32 {
		return fmt.Errorf("plugin %s: sha256 %q is not 64 hexadecimal digits", s.Name, s.SHA256)
	}
	return nil
}

// socketDir returns the directory of the plugin's socket and of the record of its process group.
func (s Spec) socketDir() string { return filepath.Join(s.RunDir, "plugins", s.Name) }

// ownRunDir and ownStateDir return the directories for the plugin's own files.
func (s Spec) ownRunDir() string   { return filepath.Join(s.RunDir, s.Name) }
func (s Spec) ownStateDir() string { return filepath.Join(s.StateDir, s.Name) }
