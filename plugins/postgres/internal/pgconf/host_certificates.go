// SPDX-License-Identifier: Apache-2.0

package pgconf

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
)

// HostCertificates is what belongs to the TLS identity of this host and lies in the data directory.
// pg_rewind and pg_basebackup replace it by that of another host.
type HostCertificates struct {
	// Files are certificates, keys and revocation lists, and included files that name them. The
	// paths are relative to the data directory.
	Files map[string]HostFile `json:"files,omitempty"`
	// Settings are the lines of postgresql.base.conf and postgresql.auto.conf that name such files.
	// It is nil if the host has no certificate.
	Settings map[string][]string `json:"settings,omitempty"`
}

// HostFile is the content of a file, or the target of a symbolic link.
type HostFile struct {
	Content []byte `json:"content,omitempty"`
	Link    string `json:"link,omitempty"`
}

func namesCertificateFile(parameter string) bool {
	return slices.Contains([]string{
		"ssl_cert_file", "ssl_key_file", "ssl_ca_file", "ssl_crl_file", "ssl_crl_dir", "ssl_dh_params_file",
	}, parameter)
}

func isCertificateSetting(line string) bool {
	name := ParameterName(line)
	return namesCertificateFile(name) || name == "ssl_passphrase_command"
}

// ReadHostCertificates reads the files that any setting of this host names, and those with
// PostgreSQL's default names.
func ReadHostCertificates(c *config.Config) (HostCertificates, error) {
	paths := []string{"server.crt", "server.key"}
	for _, a := range []config.Account{c.Replication, c.Rewind} {
		paths = append(paths, a.SSLCert, a.SSLKey, a.SSLRootCert, a.SSLCRL)
	}
	for name, value := range c.Parameters {
		if namesCertificateFile(name) {
			paths = append(paths, value)
		}
	}
	settings := map[string][]string{baseFile: nil, autoFile: nil}
	for _, l := range siteFileLines(c) {
		if namesCertificateFile(ParameterName(l.text)) {
			paths = append(paths, parameterValue(l.text))
		}
		switch name := filepath.Base(l.path); {
		case !isCertificateSetting(l.text):
		case name == baseFile || name == autoFile:
			settings[name] = append(settings[name], l.text)
		default:
			paths = append(paths, l.path)
		}
	}
	h := HostCertificates{Files: map[string]HostFile{}}
	var failed error
	for _, path := range paths {
		if _, err := os.Stat(ResolvePath(c.DataDir, path)); path != "" && err == nil {
			h.Settings = settings
			failed = errors.Join(failed, h.add(c, ResolvePath(c.DataDir, path), 0))
		}
	}
	return h, failed
}

// add adds an existing path as far as it lies in the data directory. It follows symbolic links.
func (h HostCertificates) add(c *config.Config, path string, depth int) error {
	if depth > maxIncludeDepth {
		return errIncludeDepth
	}
	// The first link on the way decides where the rest of the path lies.
	for end := 1; end <= len(path); end++ {
		if end < len(path) && path[end] != '/' {
			continue
		}
		if target, err := os.Readlink(path[:end]); err == nil {
			if name, inside := nameInDataDir(c, path[:end]); inside {
				h.Files[name] = HostFile{Link: target}
			}
			return h.add(c, ResolvePath(filepath.Dir(path[:end]), target)+path[end:], depth+1)
		}
	}
	if entries, err := os.ReadDir(path); err == nil { // ssl_crl_dir, with names such as 9d66eef0.r0
		for _, e := range entries {
			if isList, _ := filepath.Match("*.r[0-9]*", e.Name()); isList {
				err = errors.Join(err, h.add(c, filepath.Join(path, e.Name()), depth+1))
			}
		}
		return err
	}
	name, inside := nameInDataDir(c, path)
	if !inside {
		return nil
	}
	content, err := readIncluded(c, path, 0)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist) {
		return nil // PostgreSQL cannot use this file either
	}
	h.Files[name] = HostFile{Content: []byte(content)}
	return err
}

// nameInDataDir returns a path relative to the data directory. No directory of the path is a link.
func nameInDataDir(c *config.Config, path string) (name string, inside bool) {
	dir, err := filepath.EvalSymlinks(c.DataDir)
	if err != nil {
		return "", false
	}
	return strings.CutPrefix(path, dir+"/")
}

// ReplaceLinks replaces each link to a file by a copy of the file, until Restore. pg_rewind sees a
// link of its source as a file, and refuses a target that has a link in this place.
func (h HostCertificates) ReplaceLinks(c *config.Config) error {
	var failed error
	for name, f := range h.Files {
		if content, err := readIncluded(c, filepath.Join(c.DataDir, name), 0); f.Link != "" && err == nil {
			failed = errors.Join(failed, HostFile{Content: []byte(content)}.restore(c, name))
		}
	}
	return failed
}

// Restore writes the files and the settings into the data directory, in place of those of another
// host.
func (h HostCertificates) Restore(c *config.Config) error {
	var failed error
	for name, f := range h.Files {
		failed = errors.Join(failed, f.restore(c, name))
	}
	for _, name := range []string{baseFile, autoFile} {
		if own, known := h.Settings[name]; known {
			failed = errors.Join(failed, restoreCertificateSettings(c, filepath.Join(c.DataDir, name), own))
		}
	}
	return failed
}

func (f HostFile) restore(c *config.Config, name string) error {
	if !filepath.IsLocal(name) {
		return &fs.PathError{Op: "restore", Path: name, Err: fs.ErrInvalid}
	}
	path := filepath.Join(c.DataDir, name)
	if err := makeParents(c, name); err != nil {
		return err
	}
	target, _ := os.Readlink(path)
	if target != f.Link {
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	if f.Link == "" {
		_, err := WriteFile(c.OS, path, f.Content)
		return err
	}
	if target == f.Link {
		return nil
	}
	return errors.Join(os.Symlink(f.Link, path), atomicfile.SyncDir(filepath.Dir(path)))
}

// makeParents makes the directories above a file in the data directory.
func makeParents(c *config.Config, name string) error {
	parent := filepath.Dir(name)
	dir := filepath.Join(c.DataDir, parent)
	if parent == "." {
		return nil
	}
	if err := makeParents(c, parent); err != nil {
		return err
	}
	if info, err := os.Lstat(dir); err == nil && info.IsDir() {
		return nil
	}
	if err := errors.Join(RemoveIfExists(dir), os.Mkdir(dir, 0o700)); err != nil {
		return err
	}
	return errors.Join(c.OS.TakeOwnership(dir), atomicfile.SyncDir(filepath.Dir(dir)))
}

func restoreCertificateSettings(c *config.Config, path string, own []string) error {
	text, err := readIfExists(path)
	lines := trimmedLines(text)
	found := slices.DeleteFunc(slices.Clone(lines), func(l string) bool { return !isCertificateSetting(l) })
	if err != nil || slices.Equal(found, own) {
		return err
	}
	lines = slices.Concat(slices.DeleteFunc(lines, isCertificateSetting), own, []string{""})
	_, err = WriteFile(c.OS, path, []byte(strings.Join(lines, "\n")))
	return err
}
