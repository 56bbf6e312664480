// SPDX-License-Identifier: Apache-2.0

// Package support collects what a helper needs to find out what is wrong with a cluster, and writes
// it into one archive without secrets.
package support

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/secrets"
)

// Archive contains the parts that were collected. Each part goes through the filter when it is
// added, so the filter has to know the secrets before.
type Archive struct {
	Filter secrets.Filter
	parts  []part
}

// part is one file of the archive. If missing is not empty, it says why there is no such file.
type part struct{ path, about, text, missing string }

// Add adds a file. If there is no text, the error says why.
func (a *Archive) Add(path, about, text string, err error) {
	p := part{path: path, about: about, text: a.Filter.Clean(text)}
	if strings.TrimSpace(text) == "" {
		if err == nil {
			err = errors.New("there is nothing")
		}
		p.missing = a.Filter.Clean(strings.ReplaceAll(strings.TrimSpace(err.Error()), "\n", "; "))
	}
	a.parts = append(a.parts, p)
}

// Contents lists the files of the archive, and what is missing with its reason.
func (a *Archive) Contents() string {
	var there, missing strings.Builder
	width := 0
	for _, p := range a.parts {
		width = max(width, len(p.path))
	}
	for _, p := range a.parts {
		if p.missing == "" {
			fmt.Fprintf(&there, "  %-*s  %s\n", width, p.path, p.about)
		} else {
			fmt.Fprintf(&missing, "  %-*s  %s\n", width, p.path, p.missing)
		}
	}
	if missing.Len() == 0 {
		return there.String()
	}
	return there.String() + "\nNot in the archive:\n" + missing.String()
}

// Advice says what the reader should know before the archive leaves the site.
const Advice = `pgvigil has replaced passwords, keys and tokens by ***. In the configuration, it has
also removed the comments, the environment variables and most arguments of commands.
The logs of PostgreSQL can contain queries of your applications, with their data. Look
through the directory logs before you pass the archive on, or use --no-logs.
`

// Write writes the archive as a tar file, compressed with gzip. All files are in one directory. The
// first file is README.txt, which says what the others are.
func (a *Archive) Write(w io.Writer, directory string, at time.Time) error {
	packed := gzip.NewWriter(w)
	files := tar.NewWriter(packed)
	readme := fmt.Sprintf("%s, collected on %s UTC\n\nIn the archive:\n%s\n%s",
		directory, at.UTC().Format("2006-01-02 at 15:04:05"), a.Contents(), Advice)
	for _, p := range append([]part{{path: "README.txt", text: readme}}, a.parts...) {
		if p.missing != "" {
			continue
		}
		header := &tar.Header{
			Name: directory + "/" + p.path, Size: int64(len(p.text)), Mode: 0o600, ModTime: at.Truncate(time.Second),
		}
		err := files.WriteHeader(header)
		if err == nil {
			_, err = io.WriteString(files, p.text)
		}
		if err != nil {
			return fmt.Errorf("archive: %w", err)
		}
	}
	if err := errors.Join(files.Close(), packed.Close()); err != nil {
		return fmt.Errorf("archive: %w", err)
	}
	return nil
}

// WriteFile writes the archive to a new file, which only its owner can read.
func (a *Archive) WriteFile(path, name string, at time.Time) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return failure.Usage.Errorf("the archive cannot be written: %w (-o names another file)", err)
	}
	if err := errors.Join(a.Write(f, name, at), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
