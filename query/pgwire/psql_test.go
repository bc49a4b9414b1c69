package pgwire_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// program runs a client of PostgreSQL, and returns its output.
func (s *server) program(t testing.TB, input, name string, args ...string) (out, errs string, err error) {
	t.Helper()
	path, err := exec.LookPath(filepath.Join(postgres.NeedPrograms(t), name))
	if err != nil {
		t.Skip(err)
	}
	c := exec.CommandContext(t.Context(), path, args...)
	c.Env = append(os.Environ(), "PGHOST=127.0.0.1", "PGPORT="+strconv.Itoa(s.port), "PGUSER=ann", "PGDATABASE=shop", "PGPASSWORD=secret", "LC_ALL=C")
	c.Stdin = strings.NewReader(input)
	var o, e bytes.Buffer
	c.Stdout, c.Stderr = &o, &e
	err = c.Run()
	return o.String(), e.String(), err
}

func TestPsql(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	out, errs, err := s.program(t, `
create table t (a int primary key, b text);
insert into t values (1, 'x'), (2, null);
\pset null -
select * from t order by a;
begin;
insert into t values (3, 'y');
\echo :ROW_COUNT
commit;
commit;
drop table if exists nothing;
select b from t where a = :x;
\set x 3
select b from t where a = :x;
show server_version;
select nix;
`, "psql", "-X", "-v", "x=1")
	require.NoError(t, err, errs)
	require.Equal(t, `CREATE TABLE
INSERT 0 2
Null display is "-".
 a | b 
---+---
 1 | x
 2 | -
(2 rows)

BEGIN
INSERT 0 1
1
COMMIT
COMMIT
DROP TABLE
 b 
---
 x
(1 row)

 b 
---
 y
(1 row)

 server_version 
----------------
 15.0
(1 row)

`, out)
	require.Equal(t, `WARNING:  there is no transaction in progress
NOTICE:  table "nothing" does not exist, skipping
ERROR:  column "nix" does not exist
LINE 1: select nix;
               ^
`, errs)
}

// The commands of psql that describe tables work.
func TestPsqlDescribes(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	out, errs, err := s.program(t, `
create table public.seen (a int primary key, b varchar(3) not null default 'x');
create index seen_b on seen (b);
\pset format unaligned
\d seen
\pset tuples_only on
\d
\di
\dn
\df
`, "psql", "-X", "-q")
	require.NoError(t, err, errs)
	require.Empty(t, errs)
	require.Equal(t, `Table "public.seen"
Column|Type|Collation|Nullable|Default
a|integer||not null|
b|character varying(3)||not null|'x'::character varying
Indexes:
    "seen_pkey" PRIMARY KEY, btree (a)
    "seen_b" btree (b)
public|seen|table|ann
public|seen_b|index|ann|seen
public|seen_pkey|index|ann|seen
public|pg_database_owner
`, out)
}
