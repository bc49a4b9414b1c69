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
	require.Equal(t, "phantom|ann|UTF8|C|C.UTF-8||libc|\npostgres|ann|UTF8|C|C.UTF-8||libc|\nshop|ann|UTF8|C|C.UTF-8||libc|\ntiny|ann|UTF8|C|C.UTF-8||libc|\n", out)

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

	_, errs, err = s.program(t, "", "pg_dump", "shpo")
	require.Error(t, err)
	require.Contains(t, errs, `FATAL:  database "shpo" does not exist`)
	require.Contains(t, errs, `Perhaps you meant "shop".`)
}

// Only a client that has not chosen its database gets the first one.
func TestDefaultDatabase(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	for parameters, want := range map[string]string{
		"user=ann": "phantom", "user=shop": "shop", "user=ann dbname=ann application_name=psql": "phantom",
		"user=ann dbname=ann": "3D000", "user=ann dbname=ann application_name=pg_dump": "3D000", "user=ann dbname=shpo application_name=psql": "3D000",
	} {
		require.Equal(t, want, s.answer(t, parameters, "select current_database()"), parameters)
	}
	require.Equal(t, "1", s.answer(t, "user=phantom", "create role ann login", "select 1"))
	require.Equal(t, "phantom", s.answer(t, "user=ann", "select current_database()"))
	require.Equal(t, "3D000", s.answer(t, "user=ann dbname=ann application_name=psql", "select 1"), "the role's own database may have been meant")
}
