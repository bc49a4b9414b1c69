package query_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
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
