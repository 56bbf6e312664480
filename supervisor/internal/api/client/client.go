// SPDX-License-Identifier: Apache-2.0

// Package client talks to the REST interfaces of supervisors.
package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

const (
	dialTimeout   = 2 * time.Second
	answerTimeout = 10 * time.Second
	// maxAnswer limits how many bytes of an answer are read.
	maxAnswer = 16 << 20
)

// Client sends requests to supervisors. It uses the first endpoint that answers. Once a supervisor
// has named the other members, the client can use their endpoints too.
type Client struct {
	// source says where the endpoints come from. Error messages show it.
	source string
	// config is the configuration of this host, if the client comes from there.
	config             *config.Config
	Username, Password string
	endpoints          []*url.URL
	// distrusted contains the hosts that must not get the password without a certificate, and the
	// reasons.
	distrusted map[string]string
	// substitutes are the endpoints that answer in place of this host's supervisor. If one does,
	// TellSubstitute is called once, with the error of this host. It may be nil.
	substitutes    []*url.URL
	TellSubstitute func(substitute string, own error)
	// readsNeedLogin says that a supervisor answers read requests only for its users.
	readsNeedLogin bool
	// socket is the path of the Unix socket of this host's supervisor. The client uses it for
	// requests to localEndpoint.
	socket string
	http   *http.Client
}

// localEndpoint stands for the Unix socket. No host can have this name, because it contains an
// underscore and the top-level domain is reserved.
var localEndpoint = &url.URL{Scheme: "http", Host: "this_host.invalid:8008"}

// displayName returns the name of an endpoint for messages.
func (c *Client) displayName(e *url.URL) string {
	if e.Host == localEndpoint.Host {
		return "supervisor of this host"
	}
	return e.Host
}

func (c *Client) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if c.socket != "" && address == localEndpoint.Host {
		network, address = "unix", c.socket
	}
	return Dialer.DialContext(ctx, network, address)
}

// Dialer opens the connections to supervisors. Tests use it to keep their traffic on loopback.
var Dialer = net.Dialer{Timeout: dialTimeout}

// Status asks for /v1/status. It also learns the endpoints of the other members from the
// answer.
func (c *Client) Status(ctx context.Context) (*api.Status, error) {
	var s api.Status
	if err := c.Get(ctx, "/v1/status", &s); err != nil {
		return nil, err
	}
	for _, m := range s.Members {
		// A member without an address cannot be asked, but the others can.
		_ = c.addLearnedEndpoint(m.API)
	}
	return &s, nil
}

// Get reads the JSON document at a path. It asks one endpoint after the other until one answers.
func (c *Client) Get(ctx context.Context, path string, into any) error {
	return c.tryEndpoints(
		ctx,
		func(e *url.URL) error { return c.sendRequest(ctx, e, http.MethodGet, path, nil, into) },
		IsUnanswered,
	)
}

// Send asks a supervisor to change something: it sends body as JSON, and decodes the answer.
// It tries the next endpoint only if the request certainly did not reach the previous one. Otherwise
// the change could be made twice.
func (c *Client) Send(ctx context.Context, method, path string, body, into any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("request: %w", err)
	}
	return c.tryEndpoints(
		ctx,
		func(e *url.URL) error { return c.sendRequest(ctx, e, method, path, text, into) },
		isUnreached,
	)
}

// tryEndpoints calls try for one endpoint after the other, until one succeeds or more returns false
// for an error. The endpoint that answered becomes the first one for later requests. If none
// succeeds, tryEndpoints returns the errors of all attempts.
func (c *Client) tryEndpoints(ctx context.Context, try func(*url.URL) error, more func(error) bool) error {
	var errs []error
	for i, e := range slices.Clone(c.endpoints) {
		err := try(e)
		if err == nil {
			c.endpoints = slices.Insert(slices.Delete(c.endpoints, i, i+1), 0, e)
			if c.TellSubstitute != nil && len(errs) > 0 && slices.Contains(c.substitutes, e) {
				c.TellSubstitute(e.Host, errs[0])
				c.TellSubstitute = nil
			}
			return nil
		}
		errs = append(errs, err)
		if !more(err) || ctx.Err() != nil {
			break
		}
	}
	return errors.Join(errs...)
}

func (c *Client) sendRequest(ctx context.Context, e *url.URL, method, path string, body []byte, into any) error {
	request, err := http.NewRequestWithContext(ctx, method, e.String()+path, bytes.NewReader(body))
	if err != nil {
		return failure.Usage.Errorf("endpoint %s: %w", e.Redacted(), err)
	}
	if c.Username != "" && (method != http.MethodGet || c.readsNeedLogin) { // most supervisors accept read requests without a login
		if why := c.distrusted[e.Host]; why != "" && !c.mustShowCertificate(e) {
			return &unansweredError{
				text: fmt.Sprintf(
					"pgvigil does not send the password to %s: %s, and no certificate proves whose address "+
						"it is. To trust the address, add --endpoint %s",
					c.displayName(e),
					why,
					e,
				),
			}
		}
		request.SetBasicAuth(c.Username, c.Password)
	}
	answer, err := c.http.Do(request)
	if err != nil {
		return c.explainNoAnswer(e, err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	if err != nil {
		return c.explainNoAnswer(e, err)
	}
	if answer.StatusCode == http.StatusUnauthorized && method == http.MethodGet && c.Username != "" &&
		!c.readsNeedLogin {
		c.readsNeedLogin = true
		return c.sendRequest(ctx, e, method, path, body, into)
	}
	if e.Scheme == "http" && demandsTLS(answer.StatusCode, text) {
		return fmt.Errorf("%s needs TLS, but pgvigil asked without TLS (%s). Run the command as a user who "+
			"may read the configuration, for example with sudo. Or get a copy of the cluster's ca.pem, and add "+
			"--endpoint https://%[1]s --ca-file ca.pem. If the supervisor demands a client certificate, also add "+
			"--cert-file and --key-file", e.Host, c.source)
	}
	if answer.StatusCode >= 300 {
		return statusError(c.displayName(e), answer.StatusCode, text)
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("the answer of %s is not the answer of a supervisor: %w", c.displayName(e), err)
	}
	return nil
}

// demandsTLS reports whether an answer refuses a request because it came without TLS. Supervisors of
// earlier releases give the answer of Go's HTTP server.
func demandsTLS(status int, text []byte) bool {
	return status == http.StatusUpgradeRequired ||
		status == http.StatusBadRequest && bytes.Contains(text, []byte("HTTP request to an HTTPS server"))
}

// mustShowCertificate reports whether an endpoint must prove its identity with a certificate.
func (c *Client) mustShowCertificate(e *url.URL) bool {
	t, ok := c.http.Transport.(*http.Transport)
	return ok && e.Scheme == "https" && !t.TLSClientConfig.InsecureSkipVerify
}

// unansweredError is the error of an endpoint that gave no answer. reached says that the request
// may have arrived.
type unansweredError struct {
	text    string
	reached bool
}

func (u *unansweredError) Error() string { return u.text }

// IsUnanswered reports whether an error means that an endpoint gave no answer.
func IsUnanswered(err error) bool { return errors.As(err, new(*unansweredError)) }

func isUnreached(err error) bool {
	u := new(unansweredError)
	return errors.As(err, &u) && !u.reached
}

// explainNoAnswer tells the operator why there is no answer, and what to check.
func (c *Client) explainNoAnswer(e *url.URL, err error) error {
	var dial *net.OpError
	reached := !errors.As(err, &dial) || dial.Op != "dial"
	var timeout net.Error
	var text string
	switch {
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted")
	case errors.Is(err, syscall.ECONNREFUSED):
		text = fmt.Sprintf(
			"%s refuses connections (%s). Check whether the supervisor runs there: systemctl status pgvigil",
			c.displayName(e),
			c.source,
		)
	case errors.As(err, &timeout) && timeout.Timeout() && !reached:
		text = fmt.Sprintf(
			"%s cannot be reached within %s (%s). Check whether the host runs, and whether a firewall blocks the port",
			c.displayName(e),
			dialTimeout,
			c.source,
		)
	case errors.As(err, &timeout) && timeout.Timeout():
		text = fmt.Sprintf("%s does not answer within %s (%s)", c.displayName(e), c.http.Timeout, c.source)
	case isCertificateError(err):
		text = fmt.Sprintf("%s: %v (name the file of the authorities with --ca-file)",
			c.displayName(e), errors.Unwrap(err))
	default:
		text = fmt.Sprintf("%s: %v (%s)", c.displayName(e), errors.Unwrap(err), c.source)
	}
	return &unansweredError{text, reached}
}

func isCertificateError(err error) bool {
	return errors.As(err, new(*tls.CertificateVerificationError))
}

// statusError returns the error for an answer in which a supervisor refuses a request.
func statusError(who string, status int, text []byte) error {
	var said api.Error
	if err := json.Unmarshal(text, &said); err != nil || said.Error == "" {
		return fmt.Errorf("%s answered %d %s", who, status, http.StatusText(status))
	}
	if kind, known := kindOfStatus[status]; known {
		return kind.Errorf("%s: %s", who, said.Error)
	}
	return fmt.Errorf("%s: %s", who, said.Error)
}

var kindOfStatus = map[int]failure.Kind{
	http.StatusBadRequest: failure.Usage, http.StatusUnauthorized: failure.Permission, http.StatusForbidden: failure.Permission,
	http.StatusConflict: failure.Refused, http.StatusPreconditionFailed: failure.Refused, http.StatusServiceUnavailable: failure.DCS,
}
