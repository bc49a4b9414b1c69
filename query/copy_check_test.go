package query_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The checks of a COPY see the session, also in a bulk load. Its index entries and generated columns do not.
func TestCopyChecksSeeSession(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create function utc_hour(t timestamptz) returns int immutable language plpgsql as 'begin return extract(hour from t); end'", nil},
			{"create function local_hour(t timestamptz) returns int stable language plpgsql as 'begin return extract(hour from t); end'", nil},
			{"create domain morning as timestamptz check (extract(hour from value) = 9) check (local_hour(value) = 9)", nil},
			{`create table t (n int, began timestamptz default now() check (began = now()),
				at morning default '2020-01-02 00:00+00' check (extract(hour from at) = 9) check (utc_hour(at) = 9),
				hour int generated always as (utc_hour(at)) stored)`, nil},
			{"create index on t (utc_hour(at))", nil},
			{"set timezone = 'Asia/Tokyo'", nil},
		})
		for _, rows := range []int64{20_000, 1} {
			require.NoError(t, s.RunAll(t.Context(), "copy t (n) from stdin", func(r *query.Result) error { return copyNumbers(t.Context(), r.Copy, rows) }))
		}
		play(t, s, []step{{"reset timezone", nil}, {"select count(*) from t where utc_hour(at) = 0 and hour = 0", []string{"20001"}}})
	})
}

// Unlike INSERT, COPY does not give the null of an omitted column to its domain before the triggers.
func TestTriggerFillsOmittedDomainOfCopy(t *testing.T) {
	for name, tables := range map[string][]string{
		"table":      {"create table t (n int, d required)"},
		"partitions": {"create table t (n int, d required) partition by list (n)", "create table p partition of t default"},
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				s := boot(t, 1, 1).Engines[0].Session()
				defer s.Close(t.Context())
				run(t, s, "create domain required as int not null")
				sqltest.RunEach(t, s, tables...)
				copyRows := func() error {
					return s.RunAll(t.Context(), "copy t (n) from stdin", func(r *query.Result) error { return copyNumbers(t.Context(), r.Copy, 3) })
				}
				require.Equal(t, sqlstate.NotNullViolation, sqlstate.Of(copyRows()))
				sqltest.RunEach(t, s, "create function fill() returns trigger language plpgsql as 'begin return new; end'",
					"create trigger fill before insert on t for each row execute function fill()")
				require.Equal(t, sqlstate.NotNullViolation, sqlstate.Of(copyRows()))
				run(t, s, "create or replace function fill() returns trigger language plpgsql as 'begin new.d := 5; return new; end'")
				require.NoError(t, copyRows())
				play(t, s, []step{{"select sum(d) from t", []string{"15"}}})
			})
		})
	}
}
