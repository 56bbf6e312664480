// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"os"

	"github.com/hashicorp/hcl/v2"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
)

// minSecret is the smallest length of the heartbeats' secret, in bytes.
const minSecret = 16

const secretHint = "Create a secret with: openssl rand -base64 32. The secret must be the same on all hosts of the cluster."

func heartbeatsSchema() Block {
	return Block{Attributes: []Attribute{
		{
			Name:      "secret",
			Type:      String,
			Sensitive: true,
			Description: "Secret that only the members of the cluster know. With the secret, the " +
				"supervisors prove who has sent a heartbeat.",
		},
		{Name: "secret_file", Type: String, Description: "File with the secret."},
	}}
}

func (d *decoder) readHeartbeats(c *Config, root *decoded) {
	b := root.firstBlock(blockHeartbeats)
	if b == nil {
		d.refuseForgedPromises(c, root)
		return
	}
	c.Heartbeats.at = b.placeOf("secret_file")
	switch given, file := b.seen["secret"], b.seen["secret_file"]; {
	case given && file:
		d.diags.errorf(b.placeOf("secret_file"), "Two secrets", `Set only one of "secret" and "secret_file".`)
	case !given && !file:
		d.diags.errorf(b.header, "The secret is missing", `Set "secret_file", or remove the block.`)
	case b.isSet("secret") && len(c.Heartbeats.Secret) < minSecret:
		d.diags.errorf(
			b.placeOf("secret"),
			"The secret is too short",
			"It must have at least %d bytes. %s",
			minSecret,
			secretHint,
		)
	default:
		d.checkAbsolute(b, "secret_file")
	}
}

// refuseForgedPromises reports an error if a cluster without a secret relies on promises. Anybody
// could forge them, and then there could be two primaries.
func (d *decoder) refuseForgedPromises(c *Config, root *decoded) {
	if c.Failsafe && c.Durability == DurabilityAsync {
		d.diags.errorf(
			root.firstBlock(blockCluster).placeOf("failsafe_mode"),
			"failsafe_mode needs a secret",
			"The members promise each other not to take over. Without a secret, anybody could forge "+
				"these promises. Add the block: heartbeats { secret_file = \"/etc/pgvigil/heartbeats.secret\" }. %s",
			secretHint,
		)
	}
}

// Heartbeats contains the secret that authenticates the datagrams between supervisors. If both
// Secret and SecretFile are empty, the datagrams are not authenticated.
type Heartbeats struct {
	Secret     Secret `setting:"secret"`
	SecretFile string `setting:"secret_file"`

	at hcl.Range
}

// ReadSecrets returns the secrets, or nil if there is none. The supervisor authenticates its own
// datagrams with the first secret, and accepts datagrams with any of the secrets. So an operator
// can replace a secret host by host. The diagnostics say what is wrong with the file, and name
// invisible characters in the other secret files. Only the user that runs the supervisor needs to
// be able to read the files.
func (c *Config) ReadSecrets() ([][]byte, *Diagnostics) {
	diags := c.Diagnostics()
	c.warnAboutSecretFiles(diags)
	h := c.Heartbeats
	switch {
	case h.Secret != "":
		return [][]byte{[]byte(h.Secret)}, diags
	case h.SecretFile == "":
		return nil, diags
	}
	text, err := secretfile.Read(h.SecretFile)
	if err != nil {
		diags.errorf(
			h.at,
			"The secret of heartbeats cannot be read",
			"%s: %v. %s",
			h.SecretFile,
			errorCause(err),
			secretHint,
		)
		return nil, diags
	}
	lines := secretfile.Lines(text)
	if len(lines) == 0 {
		lines = []string{""} // an empty file must not switch the secret off
	}
	var secrets [][]byte
	for _, line := range lines {
		if len(line) < minSecret {
			diags.errorf(
				h.at,
				"The secret of heartbeats is too short",
				"%s has a secret of %d bytes, but a secret must have at least %d bytes. %s",
				h.SecretFile,
				len(line),
				minSecret,
				secretHint,
			)
			return nil, diags
		}
		secrets = append(secrets, []byte(line))
	}
	if info, err := os.Stat(h.SecretFile); err == nil && info.Mode().Perm()&0o004 != 0 {
		diags.warnf(h.at, "Secret in a file that everybody can read",
			"%s", fmt.Sprintf("Every user can read %s. Remove this permission with chmod o-r.", h.SecretFile))
	}
	return secrets, diags
}
