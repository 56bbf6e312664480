// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// checkSecrets checks the files with secrets that the supervisor's own blocks name.
func (d *Doctor) checkSecrets(_ context.Context, r *report) {
	check := func(attribute, path string) {
		if path != "" {
			checkSecretFile(r, attribute, path)
		}
	}
	if tls := d.Config.API.TLS; tls != nil {
		check("api.tls.key_file", tls.KeyFile)
	}
	if auth := d.Config.API.Auth; auth != nil {
		check("api.auth.password_file", auth.PasswordFile)
	}
	for _, user := range d.Config.API.Users {
		check("api.user.password_file", user.PasswordFile)
	}
	check("heartbeats.secret_file", d.Config.Heartbeats.SecretFile)
	if n := d.Config.Notify; n != nil && n.Webhook != nil {
		check("notify.webhook.token_file", n.Webhook.TokenFile)
		check("notify.webhook.signature_file", n.Webhook.SignatureFile)
	}
	if n := d.Config.Notify; n != nil && n.Mail != nil {
		check("notify.mail.password_file", n.Mail.PasswordFile)
	}
}

// secretNames lists how the names of plugin attributes end that name a file with a secret.
var secretNames = []string{"password_file", "key_file", "secret_file", "sslkey"}

// checkPluginSecrets checks the files with secrets that the block of a plugin names.
func checkPluginSecrets(r *report, block config.PluginBlock, body []byte) {
	var decoded map[string]any
	if json.Unmarshal(body, &decoded) == nil {
		checkNestedSecrets(r, block.Name, decoded)
	}
}

func checkNestedSecrets(r *report, path string, body any) {
	switch b := body.(type) {
	case []any:
		for _, element := range b {
			checkNestedSecrets(r, path, element)
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(b)) {
			text, is := b[name].(string)
			if is && text != "" && slices.ContainsFunc(secretNames, func(end string) bool {
				return strings.HasSuffix(name,
					end)
			}) {
				checkSecretFile(r, path+"."+name, text)
				continue
			}
			checkNestedSecrets(r, path+"."+name, b[name])
		}
	}
}

// checkSecretFile checks whether this user can read a file, and whether nobody else can read or
// change it.
func checkSecretFile(r *report, attribute, path string) {
	const id = "secrets.file"
	var st unix.Stat_t
	switch err := unix.Stat(path, &st); {
	case errors.Is(err, fs.ErrNotExist):
		r.fail(id, "create the file with mode 0600, and give it to PostgreSQL's user",
			"%s (%s): %v", path, attribute, err)
		return
	case err != nil:
		r.fail(id, "let PostgreSQL's user enter each directory above this file", "%s (%s): %v", path, attribute, err)
		return
	}
	mode := st.Mode & 0o7777
	switch err := unix.Access(path, unix.R_OK); {
	case err != nil:
		r.fail(id, "give it to PostgreSQL's user with chown",
			"%s (%s) cannot be read: %v; owner %d, mode %04o", path, attribute, err, st.Uid, mode)
	case st.Mode&unix.S_IFMT != unix.S_IFREG:
		r.note(id, "", "%s (%s) is no regular file", path, attribute)
	case mode&0o007 != 0 && int(st.Uid) != os.Geteuid():
		r.fail(id, "copy it to a file with mode 0600 that belongs to PostgreSQL's user, and use the copy",
			"%s (%s) is open to every user: mode %04o", path, attribute, mode)
	case mode&0o007 != 0:
		r.fail(id, phrase.Command("chmod", "o-rwx", path), "%s (%s) is open to every user: mode %04o", path, attribute, mode)
	case mode&0o020 != 0 || st.Uid != 0 && int(st.Uid) != os.Geteuid():
		r.warn(id, "give it to root or to PostgreSQL's user with chown, and run chmod g-w",
			"%s (%s) can be changed by other users: owner %d, mode %04o",
			path, attribute, st.Uid, mode)
	default:
		r.ok(id, "%s (%s), mode %04o", path, attribute, mode)
	}
}
