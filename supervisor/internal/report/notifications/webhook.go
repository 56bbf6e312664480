// SPDX-License-Identifier: Apache-2.0

package notifications

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
)

// webhook sends events to an HTTP server.
type webhook struct {
	config.Webhook
	caFile string
}

// send posts an event as JSON. Every status from 200 to 299 means that the server has accepted it.
// Redirects are not followed, because another server must not get the token.
func (w webhook) send(ctx context.Context, e Event) error {
	body, err := w.body(e)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, string(w.URL), bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	if err := w.authenticate(req, body); err != nil {
		return err
	}
	trusted, err := tlsConfig(w.caFile)
	if err != nil {
		return err
	}
	client := http.Client{
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, TLSClientConfig: trusted, ForceAttemptHTTP2: true,
			DisableKeepAlives: true, // events are rare
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := client.Do(req)
	var withURL *url.Error
	if errors.As(err, &withURL) {
		return fmt.Errorf("%s: %w", req.URL.Host, withURL.Err) // the rest of the URL is secret
	}
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("%s answers %s", req.URL.Host, resp.Status)
	}
	return nil
}

// body returns the event as JSON, or the operator's template with the values of the event.
func (w webhook) body(e Event) ([]byte, error) {
	if w.Body == "" {
		return json.Marshal(e)
	}
	values := map[string]string{
		"id": e.ID, "event": e.Kind, "cluster": e.Cluster, "epoch": fmt.Sprint(uint64(e.Epoch)),
		"time": e.Time.Format(time.RFC3339Nano), "primary": e.Primary, "former_primary": e.Former,
		"cause": string(e.Cause), "text": e.Text,
	}
	return w.FillBody(func(name string) string { return values[name] }), nil
}

// authenticate adds the token and the signature, if there are secrets for them.
func (w webhook) authenticate(req *http.Request, body []byte) error {
	if w.TokenFile != "" {
		token, err := config.ReadSecret(w.TokenFile)
		if err != nil {
			return err
		}
		req.Header.Set("Authorization", "Bearer "+string(token))
	}
	if w.SignatureFile != "" {
		secret, err := config.ReadSecret(w.SignatureFile)
		if err != nil {
			return err
		}
		sum := hmac.New(sha256.New, []byte(secret))
		sum.Write(body)
		req.Header.Set("X-Pgvigil-Signature", "sha256="+hex.EncodeToString(sum.Sum(nil)))
	}
	return nil
}

// tlsConfig returns the settings for connections to servers whose certificates must be valid. The
// authorities in caFile count in addition to those of the system. caFile may be empty.
func tlsConfig(caFile string) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if caFile == "" {
		return c, nil
	}
	text, err := os.ReadFile(caFile)
	if err != nil {
		return nil, fmt.Errorf("authorities: %w", err)
	}
	if c.RootCAs, err = x509.SystemCertPool(); err != nil {
		return nil, fmt.Errorf("authorities of the system: %w", err)
	}
	if !c.RootCAs.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("authorities: no certificate in %s", caFile)
	}
	return c, nil
}
