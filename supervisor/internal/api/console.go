// SPDX-License-Identifier: Apache-2.0

package api

import (
	"encoding/base64"
	"mime"
	"net/http"
	"net/url"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/api/console"
)

// consoleScheme is the scheme of the Authorization header with which the web console sends a name
// and a password. Browsers remember logins of the schemes that they know, such as Basic, and add
// them to later requests. They never do so with this scheme. So a person has typed the password for
// the page that sends it.
const consoleScheme = "Pgvigil"

// serveConsole responds with a file of the web console. The files contain no secrets, so everybody
// may read them.
func (s *Server) serveConsole(w http.ResponseWriter, r *http.Request) {
	if !console.ServeFile(w, r) {
		s.notFound(w, r)
	}
}

// redirectToConsole leads from "/ui" to "/ui/". The address is relative, so that it is also right
// behind a proxy that serves the interface below another path.
func redirectToConsole(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Location", strings.TrimPrefix(console.Path, "/"))
	w.WriteHeader(http.StatusTemporaryRedirect)
}

// refuseWebPage returns why a web page may not make the change that it requests. It returns nil if
// no web page sent the request, and for the console of this server with the login of a user.
//
// Any site can make the browser of an administrator send requests to this server. Such a request
// may be forged: it has the rights of the administrator's host, and the browser adds the client
// certificate. So everything that the browser adds by itself counts for nothing here. Browsers send
// Sec-Fetch-Site only over connections on which nobody can listen or pretend to be this server:
// with TLS, and to the browser's own host.
func (s *Server) refuseWebPage(r *http.Request) *failure {
	site, page := r.Header.Get("Sec-Fetch-Site"), r.Header.Get("Origin")
	if site == "" && page == "" {
		return nil
	}
	refused := func(reason string) *failure { return &failure{code: http.StatusForbidden, reason: reason} }
	origin, err := url.Parse(page)
	isOwnPage := err == nil && origin.Host != "" && strings.EqualFold(origin.Host, r.Host)
	_, isLocal := localUserID(r)
	switch content, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); {
	case isOwnPage && site == "":
		return refused("the console can make changes only over HTTPS, or through a tunnel to localhost")
	case !isOwnPage && site == "same-origin" && strings.HasPrefix(page, "http"):
		return refused("a proxy has changed the header Host: it must leave this header as it is")
	case !isOwnPage || site != "same-origin" || content != "application/json":
		return refused("requests out of web pages are refused, except those of the console at " + console.Path)
	case isLocal || len(s.config.Auth.Users) == 0:
		return refused("the console can make changes only with the password of a user (api block)")
	case !strings.HasPrefix(r.Header.Get("Authorization"), consoleScheme+" "):
		return &failure{code: http.StatusUnauthorized, reason: "the console has to send a user name and a password"}
	}
	return nil
}

// readConsoleLogin returns the name and the password that the console sent.
func readConsoleLogin(r *http.Request) (loginCredentials, bool) {
	text, ok := strings.CutPrefix(r.Header.Get("Authorization"), consoleScheme+" ")
	if !ok {
		return loginCredentials{}, false
	}
	plain, err := base64.StdEncoding.DecodeString(text)
	name, password, ok := strings.Cut(string(plain), ":")
	return loginCredentials{name, password}, ok && err == nil && name != ""
}

// writeRefusal responds with the reason why a caller may not do something. If the console needs a
// login, the response names the scheme of the console. With another scheme, the browser would ask
// for the login itself, and remember it.
func writeRefusal(w http.ResponseWriter, r *http.Request, f *failure) {
	if strings.HasPrefix(r.Header.Get("Authorization"), consoleScheme) && f.code == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", consoleScheme)
	}
	f.writeResponse(w)
}
