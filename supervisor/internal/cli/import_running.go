// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"

	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni"
)

// askPatroni asks the running Patroni and its PostgreSQL for their settings.
func askPatroni(ctx context.Context, source *patroni.Config) (*patroni.Running, error) {
	const patience = 10 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	get, err := patroniGetter(ctx, source.REST())
	if err != nil {
		return nil, err
	}
	if err := checkPatroni(get, source); err != nil {
		return nil, err
	}
	dynamic, err := get("/config")
	if err != nil {
		return nil, err
	}
	running, err := patroni.NewRunning(dynamic)
	if err != nil {
		return nil, err
	}
	return running, askPostgres(ctx, source, running)
}

// getter returns the document at a path of the REST interface.
type getter func(path string) ([]byte, error)

func patroniGetter(ctx context.Context, at patroni.RESTInterface) (getter, error) {
	settings, err := rest.TLSFiles{CA: at.CAFile, Cert: at.CertFile, Key: at.KeyFile, Insecure: at.Insecure}.Config()
	if err != nil {
		return nil, err
	}
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: settings, DisableKeepAlives: true}}
	return func(path string) ([]byte, error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, at.URL+path, nil)
		if err != nil {
			return nil, err
		}
		answer, err := client.Do(request)
		if err != nil {
			return nil, fmt.Errorf("running Patroni: %w; without --running, import needs only the file", err)
		}
		defer answer.Body.Close()
		const longest = 1 << 20
		text, err := io.ReadAll(io.LimitReader(answer.Body, longest))
		if err == nil && answer.StatusCode != http.StatusOK {
			err = fmt.Errorf("running Patroni: %s%s answers %s", at.URL, path, answer.Status)
		}
		return text, err
	}, nil
}

// checkPatroni ensures that the file is the configuration of the Patroni that answers.
func checkPatroni(get getter, source *patroni.Config) error {
	text, err := get("/patroni")
	if err != nil {
		return err
	}
	var answer struct {
		Patroni struct{ Scope, Name string }
	}
	if err := json.Unmarshal(text, &answer); err != nil {
		return fmt.Errorf("running Patroni: GET /patroni: %w", err)
	}
	scope, name := source.Cluster()
	if p := answer.Patroni; p.Scope != scope || p.Name != "" && p.Name != name {
		return usageErrorf(
			"the running Patroni is member %q of cluster %q, but the file is for member %q of cluster %q",
			p.Name, p.Scope, name, scope,
		)
	}
	return nil
}

// runningSettings returns the settings that PostgreSQL did not choose itself.
const runningSettings = `select name, current_setting(name) from pg_settings
	where source in ('configuration file', 'command line') and setting is distinct from boot_val
	or name = 'unix_socket_directories' order by name`

// connectPostgres connects to PostgreSQL. The password is not a part of conninfo, because messages
// about mistakes contain conninfo.
func connectPostgres(ctx context.Context, conninfo, password string) (*pgx.Conn, error) {
	c, err := pgx.ParseConfig(conninfo)
	if err != nil {
		return nil, err
	}
	if password != "" { // otherwise the password file counts, as in Patroni
		c.Password = password
	}
	return pgx.ConnectConfig(ctx, c)
}

// accessFiles returns the texts of pg_hba.conf and pg_ident.conf.
const accessFiles = `select pg_read_file(current_setting('hba_file')), pg_read_file(current_setting('ident_file'))`

// askPostgres adds the settings of the running PostgreSQL. It tries the connections one after the
// other.
func askPostgres(ctx context.Context, source *patroni.Config, running *patroni.Running) error {
	var problems []error
	ways, password := source.Conninfo()
	for _, way := range ways {
		conn, err := connectPostgres(ctx, way, password)
		if err != nil {
			problems = append(problems, err)
			continue
		}
		defer conn.Close(context.WithoutCancel(ctx))
		rows, err := conn.Query(ctx, runningSettings)
		if err != nil {
			return fmt.Errorf("settings of PostgreSQL: %w", err)
		}
		if running.Settings, err = pgx.CollectRows(rows, pgx.RowToStructByPos[patroni.ServerSetting]); err != nil {
			return fmt.Errorf("settings of PostgreSQL: %w", err)
		}
		err = conn.QueryRow(ctx, accessFiles).Scan(&running.HBA, &running.Ident)
		if err != nil {
			return fmt.Errorf("access rules of PostgreSQL: %w", err)
		}
		return nil
	}
	return fmt.Errorf("PostgreSQL: %w; without --running, import needs only the file", errors.Join(problems...))
}
