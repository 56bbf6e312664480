// SPDX-License-Identifier: Apache-2.0

package blocks

import "github.com/pgvigil/pgvigil/supervisor/internal/config"

// These functions read single settings without the plugin, which reports what is wrong with its block.

// PostgresPart contains settings of the block postgres.
type PostgresPart struct {
	Listen string `json:"listen"`
	BinDir string `json:"bin_dir"`
}

// Postgres reads the block postgres.
func Postgres(cfg *config.Config) (b PostgresPart) {
	cfg.DecodePart(cfg.Postgres, config.PluginSchema("postgres"), &b)
	return b
}

// EtcdPart contains settings of the block dcs "etcd".
type EtcdPart struct {
	Endpoints []string `json:"endpoints"`
	TLS       struct {
		CertFile string `json:"cert_file"`
		CAFile   string `json:"ca_file"`
	} `json:"tls"`
}

// Etcd reads the block dcs "etcd", with the endpoints of an embedded etcd.
func Etcd(cfg *config.Config) (b EtcdPart, isEmbedded bool) {
	cfg.DecodePart(cfg.DCS, config.PluginSchema("etcd"), &b)
	embedded, _ := cfg.DecodeEmbedded()
	if embedded != nil {
		b.Endpoints = embedded.Endpoints
	}
	return b, embedded != nil
}
