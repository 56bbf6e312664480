// SPDX-License-Identifier: Apache-2.0

// Package console contains the files of the web console, and serves them. The files are the same on
// every host and contain no facts about the cluster. The console reads the facts from the REST
// interface, with the rights of the person who looks.
package console

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"
)

// Path is where the console is served.
const Path = "/ui/"

//go:embed files
var files embed.FS

// headers say what the browser may do with the files. No page of another site can contain the
// console, and the console can neither run a script from elsewhere nor send anything elsewhere.
// With trusted types, a mistake in a script cannot turn a name into HTML.
var headers = map[string]string{
	"Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
		"connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
		"require-trusted-types-for 'script'; trusted-types 'none'",
	"Cross-Origin-Opener-Policy":   "same-origin",
	"Cross-Origin-Resource-Policy": "same-origin",
	"Referrer-Policy":              "same-origin",
	"X-Content-Type-Options":       "nosniff",
	// The browser asks each time whether the file has changed. So an upgrade takes effect at once.
	"Cache-Control": "no-cache",
}

// contentTypes do not come from the host, because a browser runs no script with a wrong type.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
}

// ServeFile responds with the file of the console at the path of the request. It reports whether
// there is such a file.
func ServeFile(w http.ResponseWriter, r *http.Request) bool {
	name := strings.TrimPrefix(r.URL.Path, Path)
	if name == "" {
		name = "index.html"
	}
	content, err := files.ReadFile("files/" + name)
	if err != nil {
		return false
	}
	for name, value := range headers {
		w.Header().Set(name, value)
	}
	w.Header().Set("Content-Type", contentTypes[path.Ext(name)])
	w.Header().Set("ETag", etags()[name])
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(content))
	return true
}

// etags returns a hash of each file, by its name.
var etags = sync.OnceValue(func() map[string]string {
	out := map[string]string{}
	all, _ := files.ReadDir("files") // this cannot fail: the directory is embedded
	for _, file := range all {
		content, _ := files.ReadFile("files/" + file.Name())
		sum := sha256.Sum256(content)
		out[file.Name()] = `"` + hex.EncodeToString(sum[:8]) + `"`
	}
	return out
})
