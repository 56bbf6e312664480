// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// Owner is the operating system user that runs the supervisor and PostgreSQL.
type Owner struct {
	Name     string
	UID, GID int
}

// File is a file that setup wrote, or that existed already.
type File struct {
	Path  string `json:"path"`
	Mode  string `json:"mode"`
	Owner string `json:"owner"`
	// Kept says that the file existed and was not changed.
	Kept bool `json:"kept"`
	// Backup is the path of the old file if this file replaced one.
	Backup string `json:"backup,omitempty"`
}

// Stage holds the files of a plan in a temporary directory until they are put in place.
type Stage struct {
	plan        *Plan
	owner       Owner
	anywhere    bool
	dir         string
	madeDirs    []string // the directories above dir that setup created, the outermost first
	keptSecrets map[string]bool
	// broughtFiles are the existing files with secrets that still belong to root.
	broughtFiles []string
	// authority signs with the secret of the cluster.
	authority *authority.Authority
}

const (
	configMode = 0o640
	secretMode = 0o600
)

// NewStage writes the files into a hidden directory next to their final place. With anywhere, it
// writes them into a directory for temporary files instead.
//
// Existing secrets are kept. Missing secrets are generated, or copied from the directory that
// secrets names. Close removes the stage.
func NewStage(plan *Plan, owner Owner, secrets string, anywhere bool) (*Stage, error) {
	s := &Stage{plan: plan, owner: owner, anywhere: anywhere, keptSecrets: map[string]bool{}}
	if err := s.stageFiles(secrets); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Stage) stageFiles(secrets string) (err error) {
	parent := ""
	if !s.anywhere {
		parent = s.plan.Dir
		if err := s.makeDir(parent); err != nil {
			return err
		}
	}
	if s.dir, err = os.MkdirTemp(parent, ".setup-*"); err != nil {
		return err
	}
	for _, name := range s.plan.SecretFiles() {
		if err := s.stageSecret(name, secrets); err != nil {
			return err
		}
	}
	here := *s.plan
	here.Dir = s.dir
	if here.Own() {
		here.staged = s.stagedPath("certificates")
		if err := s.stageCertificates(here.staged); err != nil {
			return err
		}
	}
	return s.writeFile(ConfigFile, here.HCL(), configMode, os.Geteuid())
}

// stageCertificates creates certificates that are only for the check, in which PostgreSQL reads
// them as the owner. The supervisor later creates the real certificates.
func (s *Stage) stageCertificates(dir string) error {
	host := authority.Host{Member: s.plan.Member, Lifetime: authority.DefaultLifetime}
	if _, err := s.authority.RenewFiles(dir, host, time.Now()); err != nil {
		return err
	}
	for _, name := range []string{authority.TrustedFile, authority.HostFile} {
		if err := os.Chown(filepath.Join(dir, name), s.owner.UID, s.owner.GID); err != nil {
			return err
		}
	}
	return os.Chmod(s.dir, 0o711)
}

// makeDir creates a directory and the missing ones above it. It remembers which directories it
// created.
func (s *Stage) makeDir(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := s.makeDir(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	s.madeDirs = append(s.madeDirs, dir)
	return os.Chmod(dir, 0o755) // the umask must not matter, because the owner of the secrets is another user
}

// stageSecret stages one file with a secret. The first file contains the secret of the cluster,
// which is generated or copied from the first host. The other secrets are derived from it, unless
// they exist already or are copied from the first host.
func (s *Stage) stageSecret(name, from string) error {
	text, err := s.readExisting(name)
	if err != nil {
		return err
	}
	s.keptSecrets[name] = text != nil
	var given []byte
	if from != NewSecrets && from != "" {
		given, err = readGiven(from, name)
		if err != nil && (name == clusterFile || s.plan.FirstRelease || !errors.Is(err, fs.ErrNotExist)) {
			return fmt.Errorf("secret of the first host: %w", err)
		}
	}
	switch {
	case given != nil && text != nil && !bytes.Equal(text, given):
		return fmt.Errorf(
			"%s and %s differ: remove the wrong file",
			s.plan.File(name),
			givenPath(from, name),
		)
	case given != nil:
		text = given
	case text == nil && name == s.plan.SecretFile():
		text = []byte(GenerateSecret() + "\n")
	case text == nil:
		text = s.deriveSecret(name)
	}
	switch {
	case name == s.plan.SecretFile():
		if s.authority, err = authority.New(s.plan.Cluster, string(text)); err != nil {
			return fmt.Errorf("%s: %w", s.plan.File(name), err)
		}
	case !bytes.Equal(text, s.deriveSecret(name)):
		s.plan.copied = append(s.plan.copied, name)
	}
	return s.writeFile(name, text, secretMode, s.owner.UID)
}

// givenPath returns where the first host's file of a name is. from is a directory, or the copy of the
// cluster's secret. The path is empty if from cannot contain the file.
func givenPath(from, name string) string {
	switch info, err := os.Stat(from); {
	case err != nil || info.IsDir():
		return filepath.Join(from, name)
	case name == clusterFile:
		return from
	}
	return ""
}

func readGiven(from, name string) ([]byte, error) { return os.ReadFile(givenPath(from, name)) }

// readExisting returns an existing secret, or nil if there is none.
func (s *Stage) readExisting(name string) ([]byte, error) {
	if s.anywhere {
		return nil, nil
	}
	path := s.plan.File(name)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return text, s.checkPrivate(path)
}

// checkPrivate returns an error if a file with a secret belongs to another user than the owner, or
// is open to others. A private file of root was just copied here, and PlaceFiles gives it to the owner.
func (s *Stage) checkPrivate(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if account.OwnerOf(info) == 0 && os.Geteuid() == 0 && info.Mode().Perm()&0o077 == 0 {
		s.broughtFiles = append(s.broughtFiles, path)
		return nil
	}
	if uid := account.OwnerOf(info); uid != s.owner.UID || info.Mode().Perm()&0o077 != 0 {
		return fmt.Errorf(
			"%s must belong to %s, and other users must not be able to read it: %s && %s",
			path, s.owner.Name, phrase.Command("chown", s.owner.Name, path), phrase.Command("chmod", "0600", path),
		)
	}
	return nil
}

// GenerateSecret returns a new secret of 256 bits.
func GenerateSecret() string {
	var b [32]byte
	_, _ = rand.Read(b[:]) // rand.Read never fails
	return base64.RawURLEncoding.EncodeToString(b[:])
}

// DerivePassword returns the password for the file of a name.
func DerivePassword(a *authority.Authority, name string) string {
	return base64.RawURLEncoding.EncodeToString(a.DeriveSecret(name))
}

func (s *Stage) deriveSecret(name string) []byte {
	return []byte(DerivePassword(s.authority, name) + "\n")
}

// writeFile writes a file of the stage and flushes it to disk.
func (s *Stage) writeFile(name string, text []byte, mode fs.FileMode, uid int) error {
	f, err := os.OpenFile(s.stagedPath(name), os.O_CREATE|os.O_WRONLY|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Chmod(mode), f.Chown(uid, s.owner.GID), f.Sync(), f.Close())
}

func (s *Stage) stagedPath(name string) string { return filepath.Join(s.dir, name) }

// ConfigPath returns the path of the staged configuration. This configuration names the staged
// secrets.
func (s *Stage) ConfigPath() string { return s.stagedPath(ConfigFile) }

// WithFinalPaths replaces the paths of staged files in a text by their final paths.
func (s *Stage) WithFinalPaths(text string) string {
	return strings.ReplaceAll(text, s.dir, s.plan.Dir)
}

// PlaceFiles puts all files in place, the configuration last. If one of them fails, none is put in
// place. An existing configuration is replaced only with force, and a backup of it is kept.
func (s *Stage) PlaceFiles(force bool) (files []File, err error) {
	if err := s.writeFile(ConfigFile, s.plan.HCL(), configMode, os.Geteuid()); err != nil {
		return nil, err
	}
	for _, path := range s.broughtFiles {
		if err := os.Chown(path, s.owner.UID, s.owner.GID); err != nil {
			return nil, err
		}
	}
	var placed []string
	defer func() {
		if err != nil {
			for _, path := range placed {
				err = errors.Join(err, os.Remove(path))
			}
		}
	}()
	for _, name := range s.plan.SecretFiles() {
		path := s.plan.File(name)
		files = append(files, File{Path: path, Mode: "0600", Owner: s.owner.Name, Kept: s.keptSecrets[name]})
		if s.keptSecrets[name] {
			continue
		}
		if err := os.Link(s.stagedPath(name), path); err != nil {
			return nil, err
		}
		placed = append(placed, path)
	}
	last := File{Path: s.plan.File(ConfigFile), Mode: "0640", Owner: configOwner(s.owner)}
	if s.plan.Apply && s.plan.IsInPlace() {
		last.Kept, s.madeDirs, placed = true, nil, nil
		return append(files, last), atomicfile.SyncDir(s.plan.Dir)
	}
	if force {
		if last.Backup, err = BackUpFile(last.Path); err != nil {
			return nil, err
		}
	}
	if last.Backup != "" {
		placed = append(placed, last.Backup)
		err = os.Rename(s.ConfigPath(), last.Path)
	} else {
		err = os.Link(s.ConfigPath(), last.Path)
	}
	if err != nil {
		return nil, err
	}
	s.madeDirs, placed = nil, nil
	return append(files, last), atomicfile.SyncDir(s.plan.Dir)
}

// IsInPlace reports whether the configuration file has the content of the plan.
func (p *Plan) IsInPlace() bool {
	text, err := os.ReadFile(p.File(ConfigFile))
	return err == nil && bytes.Equal(text, p.HCL())
}

// MissingSecrets returns the paths of the files with secrets that the owner does not have yet.
func (p *Plan) MissingSecrets(owner Owner) (paths []string) {
	for _, name := range p.SecretFiles() {
		if info, err := os.Stat(p.File(name)); err != nil || account.OwnerOf(info) != owner.UID {
			paths = append(paths, p.File(name))
		}
	}
	return paths
}

// configOwner returns the owner of the configuration: root, or the user who runs setup if that is
// not root.
func configOwner(owner Owner) string {
	if os.Geteuid() == 0 {
		return "root"
	}
	return owner.Name
}

// BackUpFile gives a file a second name with a number, as cp --backup=numbered does. It returns an
// empty string if there is no file.
func BackUpFile(path string) (string, error) {
	for n := 1; ; n++ {
		name := fmt.Sprintf("%s.~%d~", path, n)
		switch err := os.Link(path, name); {
		case errors.Is(err, fs.ErrExist):
		case errors.Is(err, fs.ErrNotExist):
			return "", nil
		default:
			return name, err
		}
	}
}

// Close removes the stage. It also removes directories that were created for files which were never
// put in place.
func (s *Stage) Close() error {
	var errs []error
	if s.dir != "" {
		errs = append(errs, os.RemoveAll(s.dir))
	}
	for n := len(s.madeDirs) - 1; n >= 0; n-- {
		errs = append(errs, os.Remove(s.madeDirs[n]))
	}
	return errors.Join(errs...)
}
