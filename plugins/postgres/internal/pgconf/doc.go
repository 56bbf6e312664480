// SPDX-License-Identifier: Apache-2.0

// Package pgconf knows the formats of the files that PostgreSQL reads: postgresql.conf,
// postgresql.auto.conf, pg_hba.conf, pg_ident.conf and the password file. Only package settings
// calls the functions that write them.
package pgconf
