package pgwire_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// The programs of PostgreSQL make databases, go from one to the other and drop them, and what one does in its own
// changes no other.
func TestProgramsOfDatabases(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	run := func(input, name string, args ...string) (string, string) {
		t.Helper()
		out, errs, err := s.program(t, input, name, args...)
		require.NoError(t, err, errs)
		return out, errs
	}
	_, errs := run("", "createdb", "-E", "UTF8", "-T", "template0", "tiny")
	require.Empty(t, errs)
	run("create table pgbench_accounts (a int); insert into pgbench_accounts values (7);", "psql", "-Xq", "-d", "shop")
	run("", "pgbench", "-i", "-q", "tiny")
	out, errs := run(`select a from pgbench_accounts;
\c tiny
select count(*) from pgbench_accounts;
select current_database();
\c shop
drop table pgbench_accounts;
`, "psql", "-XAtq", "-d", "shop")
	require.Empty(t, errs)
	require.Equal(t, "7\n100000\ntiny\n", out)
	out, _ = run("", "psql", "-XAtl")
	require.Equal(t, "phantom|ann|UTF8|C|C||libc|\npostgres|ann|UTF8|C|C||libc|\nshop|ann|UTF8|C|C||libc|\ntiny|ann|UTF8|C|C||libc|\n", out)

	c, err := pgx.Connect(t.Context(), s.address("")+"&database=tiny")
	require.NoError(t, err)
	_, errs, err = s.program(t, "", "dropdb", "tiny")
	require.Error(t, err)
	require.Contains(t, errs, `database "tiny" is being accessed by other users`)
	run("", "dropdb", "--force", "tiny")
	_, err = c.Exec(t.Context(), "select 1")
	var ended *pgconn.PgError
	require.ErrorAs(t, err, &ended)
	require.Equal(t, "57P01", ended.Code)
	_, errs, err = s.program(t, "", "dropdb", "tiny")
	require.Error(t, err)
	require.Contains(t, errs, `database "tiny" does not exist`)

	// A client in a database that does not exist gets a notice, with a similar name if there is one.
	_, errs = run("create table t (a int);", "psql", "-Xq", "-d", "shpo")
	require.Contains(t, errs, `NOTICE:  database "shpo" does not exist; it will be created with its first table`)
	require.Contains(t, errs, `Perhaps you meant "shop".`)
	run("alter system set unknown_databases = refused", "psql", "-Xq")
	_, errs, err = s.program(t, "", "psql", "-X", "-d", "shp")
	require.Error(t, err)
	require.Contains(t, errs, `FATAL:  database "shp" does not exist`)
}
