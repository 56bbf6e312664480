// SPDX-License-Identifier: Apache-2.0

package supervisor_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// releasedLinks are the pages and sections that the messages, units and alerts of releases name.
// They must stay, if only to point to another page.
var releasedLinks = strings.Fields(`
	benchmarks.md monitoring.md quickstart.md rules.md watchdog.md migrate-from-patroni.md
	configuration.md#certificates configuration.md#logins-of-the-members
	install.md#ordinary-accounts install.md#sandbox
	members.md#dismantling-a-cluster members.md#removing-a-host
	operate.md#pausing operate.md#restarting-postgresql
	runbooks.md#pgvigilcommitswait runbooks.md#pgvigilfailover runbooks.md#pgvigilhostwarning
	runbooks.md#pgvigilnoprimary runbooks.md#pgvigilnostandby runbooks.md#pgvigilnotreplicating
	runbooks.md#pgvigiloperationmissed runbooks.md#pgvigilpaused runbooks.md#pgvigilpluginfails
	runbooks.md#pgvigilstandbylags runbooks.md#pgvigilsupervisordown
	troubleshoot.md#a-member-is-not-a-streaming-standby troubleshoot.md#nobody-leads
	troubleshoot.md#pgvigil-works-with-another-login troubleshoot.md#the-primary-was-stopped`)

var (
	markdownLink = regexp.MustCompile(`\]\(([^):\s]+)\)`)
	// manualLink matches a page of the manual in any file: by its path in the repository or in the
	// package, or as the page of a finding.
	manualLink  = regexp.MustCompile(`(?:docs/|doc/pgvigil/|Page\b.*")((?:adr/)?[a-z0-9-]+\.md(?:#[\w-]+)?)`)
	heading     = regexp.MustCompile("(?ms)^```.*?^```|^#+ ([^\n]+)")
	punctuation = regexp.MustCompile(`[^\w -]`)
)

// TestLinks ensures that the links between pages, and those from programs to the manual, resolve.
func TestLinks(t *testing.T) {
	repository := os.DirFS("..")
	check := func(from, link string) {
		file, anchor, _ := strings.Cut(link, "#")
		if _, err := fs.Stat(repository, file); err != nil {
			t.Errorf("%s: %v", from, err)
		} else if anchor != "" && !slices.Contains(anchors(read(t, repository, file)), anchor) {
			t.Errorf("%s: %s has no heading #%s", from, file, anchor)
		}
	}
	for _, link := range releasedLinks {
		check("a release", "docs/"+link)
	}
	err := fs.WalkDir(repository, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", ".cache", "build", "testdata"}, entry.Name()):
			return fs.SkipDir
		case !entry.Type().IsRegular():
			return nil
		}
		text := read(t, repository, file)
		if strings.ContainsRune(text, 0) { // a picture, or a program that somebody built here
			return nil
		}
		if path.Ext(file) != ".md" {
			for _, link := range manualLink.FindAllStringSubmatch(text, -1) {
				check(file, "docs/"+link[1])
			}
			return nil
		}
		for _, link := range markdownLink.FindAllStringSubmatch(text, -1) {
			if strings.HasPrefix(link[1], "#") {
				check(file, file+link[1])
			} else {
				check(file, path.Join(path.Dir(file), link[1]))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// anchors returns the anchors that GitHub gives the headings of a page.
func anchors(page string) (all []string) {
	for _, found := range heading.FindAllStringSubmatch(page, -1) {
		all = append(all, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(found[1]), ""), " ", "-"))
	}
	return all
}

func read(t *testing.T, repository fs.FS, file string) string {
	t.Helper()
	text, err := fs.ReadFile(repository, file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
