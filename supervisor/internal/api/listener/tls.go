// SPDX-License-Identifier: Apache-2.0

package listener

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"
)

// Certificates names the PEM files for HTTPS. They are read again when they change.
type Certificates struct {
	CertFile, KeyFile string
	// ClientCAFile is read only if ClientAuth asks clients for a certificate.
	ClientCAFile string
	ClientAuth   tls.ClientAuthType
}

// recheckInterval is the shortest interval between two checks whether the files have changed. The
// server checks when a client connects.
const recheckInterval = time.Second

// certReloader reads the TLS configuration from files, and reads them again when they change. If
// the new files cannot be used, the old configuration stays in force.
type certReloader struct {
	files Certificates
	log   *slog.Logger

	mu      sync.Mutex
	checked time.Time
	stamp   string
	config  *tls.Config
}

// reloadingConfig reads the files for the first time.
func reloadingConfig(files Certificates, log *slog.Logger) (*tls.Config, error) {
	k := &certReloader{files: files, log: log, stamp: files.fileStamp(), checked: time.Now()}
	var err error
	if k.config, err = files.loadConfig(); err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			return k.currentConfig(), limitHandshake(hello)
		},
	}, nil
}

func (k *certReloader) currentConfig() *tls.Config {
	k.mu.Lock()
	defer k.mu.Unlock()
	if now := time.Now(); now.Sub(k.checked) >= recheckInterval {
		k.checked = now
		k.reloadIfChanged()
	}
	return k.config
}

func (k *certReloader) reloadIfChanged() {
	stamp := k.files.fileStamp()
	if stamp == k.stamp {
		return
	}
	k.stamp = stamp
	config, err := k.files.loadConfig()
	if err != nil {
		k.log.Warn("api certificates cannot be read again, the old ones stay in force", "error", err)
		return
	}
	k.config = config
	k.log.Info("api certificates read again")
}

// fileStamp returns a text that changes when one of the files changes.
func (t Certificates) fileStamp() string {
	stamp := ""
	for _, name := range []string{t.CertFile, t.KeyFile, t.ClientCAFile} {
		if info, err := os.Stat(name); err == nil {
			stamp += fmt.Sprintf("%s %d %d\n", name, info.ModTime().UnixNano(), info.Size())
		}
	}
	return stamp
}

func (t Certificates) loadConfig() (*tls.Config, error) {
	cert, err := tls.LoadX509KeyPair(t.CertFile, t.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("api certificate %s: %w", t.CertFile, err)
	}
	config := &tls.Config{
		MinVersion:   tls.VersionTLS12,
		Certificates: []tls.Certificate{cert},
		NextProtos:   []string{"http/1.1"},
		ClientAuth:   t.ClientAuth,
	}
	if t.ClientAuth != tls.NoClientCert {
		config.ClientCAs, err = loadClientCAs(t.ClientCAFile)
	}
	return config, err
}

func loadClientCAs(file string) (*x509.CertPool, error) {
	if file == "" {
		return nil, errors.New("api client authorities: verifying clients needs a CA file")
	}
	pem, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("api client authorities: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("api client authorities %s: no certificate in it", file)
	}
	return pool, nil
}
