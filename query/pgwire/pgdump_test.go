package pgwire_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/pgwire"
	"github.com/phantomdb/phantomdb/query/random"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// pg_dump writes tables, keys, constraints, sequences, comments and rows in a way that psql restores to the same.
func TestDumpIsRestored(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	run := func(input, name string, args ...string) string {
		t.Helper()
		out, errs, err := s.program(t, input, name, args...)
		require.NoError(t, err, errs)
		return out
	}
	shop, err := os.ReadFile(filepath.Join("..", "..", "testdata", "programs", "shop.sql"))
	require.NoError(t, err)
	run(string(shop), "psql", "-Xq", "-v", "ON_ERROR_STOP=1")
	run(`create role keeper; create role client;
		create function guarded() returns text language sql security definer set search_path = '', "A b" set timezone = 'Asia/Tokyo' as 'select current_user::text';
		alter function guarded owner to keeper; revoke execute on function guarded from public; grant execute on function guarded to client;`, "psql", "-Xq", "-v", "ON_ERROR_STOP=1")
	dump := func(database string) string { return s.dump(t, database) }
	first := dump("shop")
	for _, part := range []string{"FOREIGN KEY (a) REFERENCES public.a(id) ON DELETE CASCADE", "setval('public.s', 10, true)", "COMMENT ON TABLE public.a", "WHERE (a > 1)", "NOT VALID", "2\t2\t2021"} {
		require.Contains(t, first, part)
	}
	for _, part := range []string{"SECURITY DEFINER", "SET search_path TO '', 'A b'", "REVOKE ALL ON FUNCTION public.guarded() FROM PUBLIC", "ON FUNCTION public.guarded() TO client"} {
		require.Contains(t, first, part)
	}
	require.NotContains(t, first, "SCHEMA public") // which each database has
	run("", "createdb", "copy")
	run(first, "psql", "-Xq", "-v", "ON_ERROR_STOP=1", "copy")
	require.Equal(t, first, dump("copy"))
}

// A dump has standard bodies as such, after what they need, so that they mean the same when it is restored.
func TestStandardBodiesAreDumped(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	s.restore(t, "shop", `set timezone = 'Asia/Tokyo';
		create type z_mood as enum ('glad'); create sequence z_numbers;
		create table z_stock (item text constraint z_key primary key, n int, tag text constraint z_tag unique);
		create view z_view as select * from z_stock;
		create function z_fee(numeric) returns text return 'numeric';
		create function fee_of(n int) returns text return z_fee(n) || 'glad'::z_mood || nextval('z_numbers');
		create function z_fee(int) returns text return 'int';
		create function deadline() returns timestamptz return '2030-01-01'::timestamptz;
		create function put(i text, more int) returns setof text begin atomic
			insert into z_stock values (i, more, z_fee(more)) on conflict (item) do nothing;
			insert into z_stock values (i) on conflict on constraint z_tag do update set n = 0 returning tag;
		end;
		create function has(more int) returns bool return exists (select from z_view where n = more);
		create function tags() returns setof text begin atomic select tag from z_stock group by item; end;
		create procedure nothing() begin atomic end;
		alter table z_stock add more int; insert into z_stock values ('a', 1, 'x', 5);
		create or replace view z_view as select * from z_stock`)
	first := s.dump(t, "shop")
	require.Contains(t, first, "BEGIN ATOMIC")
	_, errs, err := s.program(t, "", "createdb", "copy")
	require.NoError(t, err, errs)
	s.restore(t, "copy", first)
	require.ElementsMatch(t, strings.Split(first, "\n"), strings.Split(s.dump(t, "copy"), "\n"), "only the order depends on OIDs")
	out, errs, err := s.program(t, "select fee_of(1), deadline() = '2029-12-31 15:00+00', has(1), has(5), tags()", "psql", "-XAt", "copy")
	require.NoError(t, err, errs)
	require.Equal(t, "numericglad1|t|t|f|x\n", out)
}

var (
	restrictLine = regexp.MustCompile(`(?m)^\\(un)?restrict .*$`) // which ends with a random word
	copiedRows   = regexp.MustCompile(`(?ms) FROM stdin;\n.*?^\\\.$`)
)

// dump returns what pg_dump writes for a database or a connection string.
func (s *server) dump(t *testing.T, database string, flags ...string) string {
	t.Helper()
	out, errs, err := s.program(t, "", "pg_dump", append(flags, database)...)
	require.NoError(t, err, errs)
	return restrictLine.ReplaceAllString(out, "")
}

// restore runs a dump in a database.
func (s *server) restore(t *testing.T, database, dump string) {
	t.Helper()
	_, errs, err := s.program(t, dump, "psql", "-Xq", "-v", "ON_ERROR_STOP=1", database)
	require.NoError(t, err, "%s\n%s", errs, dump)
}

// withSortedRows sorts the rows of each table in a dump.
func withSortedRows(dump string) string {
	return copiedRows.ReplaceAllStringFunc(dump, func(rows string) string {
		lines := strings.Split(rows, "\n")
		slices.Sort(lines[1 : len(lines)-1])
		return strings.Join(lines, "\n")
	})
}

// After random DDL a dump restores to the same database here, and in PostgreSQL to the one that the DDL has made there.
// PHANTOM_MODE=standard runs more rounds.
func TestRandomMigrationsAreDumped(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	rounds := uint64(1)
	if harness.CurrentMode() == harness.ModeStandard {
		rounds = 40
	}
	pg, e := postgres.Need(t), boot(t)
	s := serve(t, e, pgwire.Options{})
	reference := pg.Address() + " port=5432"
	for seed := harness.Seed(); seed < harness.Seed()+rounds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			session := e.Session()
			defer session.Close(t.Context())
			session.Warn = func(*sqlstate.Error) {}
			counts := random.Migration(t, seed, 30, pg.Ask(t), func(sql string) ([][]value.Value, error) {
				_, err := session.Run(t.Context(), sql)
				return nil, err
			})
			ours, copied := s.dump(t, "phantom", "--no-owner"), fmt.Sprint("copy", seed)
			s.restore(t, "phantom", "create database "+copied)
			s.restore(t, copied, ours)
			require.Equal(t, withSortedRows(ours), withSortedRows(s.dump(t, copied, "--no-owner")))
			if counts.Open+counts.Refused > 0 {
				return // the two sides may have different tables
			}
			// Both are restored once, since PostgreSQL simplifies expressions when it reads them again.
			var dumps []string
			for _, dump := range []string{s.dump(t, reference, "--no-owner", "--table=public.*"), ours} {
				s.restore(t, reference, "drop schema public cascade; create schema public;\n"+dump)
				dumps = append(dumps, withSortedRows(s.dump(t, reference, "--no-owner", "--table=public.*")))
			}
			require.Equal(t, dumps[0], dumps[1])
		})
	}
}
