// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"os"
	"path/filepath"
)

// The setup of the first release wrote these files and no cluster.secret. Its clusters have no
// certificates, every secret is random, and the members log in as the superuser for a rewind. A new
// host of such a cluster needs the same configuration.
const (
	heartbeatFile = "heartbeat.secret"
	superuserFile = "superuser.password"
)

// detectFirstRelease notes in the plan whether the secrets are those of the first release.
func (i *Interview) detectFirstRelease() {
	dir := i.Secrets
	if !filepath.IsAbs(dir) {
		if i.Answers["certificates"] == made {
			return // the operator asks for a cluster of today, whatever lies in the directory
		}
		dir = i.Plan.Dir
	}
	has := func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	}
	i.Plan.FirstRelease = has(heartbeatFile) && !has(clusterFile)
}

func (i *Interview) proposeCertificates() string {
	if i.Plan.FirstRelease {
		return none
	}
	return made
}

// SecretFile returns the name of the file with the secret of the cluster.
func (p *Plan) SecretFile() string {
	if p.FirstRelease {
		return heartbeatFile
	}
	return clusterFile
}
