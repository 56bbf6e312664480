// SPDX-License-Identifier: Apache-2.0

package api

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
)

// Ensure docs/rest-api.md names every path that the server serves, and every kind of event.
func TestPathsAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../docs/rest-api.md")
	if err != nil {
		t.Fatal(err)
	}
	documented := regexp.MustCompile(`/[a-z0-9/_-]*`).FindAllString(string(page), -1)
	for path, rt := range New(Config{}).routes {
		if rt.whyMissing == "" && !slices.Contains(documented, path) {
			t.Errorf("docs/rest-api.md does not name %s", path)
		}
	}
	for _, kind := range events.Kinds() {
		if !strings.Contains(string(page), "`"+string(kind)+"`") {
			t.Errorf("docs/rest-api.md does not name the event %s", kind)
		}
	}
}
