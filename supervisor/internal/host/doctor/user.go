// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"errors"
	"os"
	"os/user"
	"strconv"
)

// checkUser reports with whose rights the other checks are made.
func (d *Doctor) checkUser(_ context.Context, r *report) {
	const id = "user.account"
	name := d.Config.Server.User
	wanted, err := user.Lookup(name)
	euid := strconv.Itoa(os.Geteuid())
	switch {
	case d.AccountError != nil:
		r.fail(id, "", "%v", d.AccountError)
	case errors.As(err, new(user.UnknownUserError)):
		r.fail(id, "useradd --system "+name+", or set user in the postgres block",
			"there is no user %q, but PostgreSQL must run as this user", name)
	case err != nil:
		r.fail(id, "", "%v", err)
	case wanted.Uid != euid:
		r.warn(
			id,
			"run pgvigil doctor as root or as "+name,
			"the supervisor runs as %s, but the doctor runs as user id %s. So the findings about files and sockets may not "+
				"be true for the supervisor",
			name,
			euid,
		)
	default:
		r.ok(id, "%s, user id %s. The doctor makes its checks as this user", name, euid)
	}
}
