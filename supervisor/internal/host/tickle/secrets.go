// SPDX-License-Identifier: Apache-2.0

package tickle

import (
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
)

// SecretVariable is the environment variable for a secret that is in no file.
const SecretVariable = "PGVIGIL_TICKLE_SECRET"

// minSecret is the smallest length of a secret in bytes, as for the heartbeats.
const minSecret = 16

// ReadSecrets returns the secrets in a file, which has one secret on each line.
func ReadSecrets(file string) ([][]byte, error) {
	text, err := secretfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("secret of the cluster: %w", err)
	}
	var secrets [][]byte
	for _, line := range secretfile.Lines(text) {
		secrets = append(secrets, []byte(line))
	}
	if len(secrets) == 0 || slices.ContainsFunc(secrets, func(secret []byte) bool { return len(secret) < minSecret }) {
		return nil, fmt.Errorf("secret with less than %d bytes in %s", minSecret, file)
	}
	return secrets, nil
}
