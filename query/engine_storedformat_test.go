package query_test

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// Nodes of 0.1.0 read only numerics of 38 digits and the years 1 to 9999: until the upgrade is finished no others are
// stored or sent.
func TestWideValuesBeforeUpgrade(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWith(t, 2, 4, func(o *cluster.Options) { o.Format = meta.FirstFormat })
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		const ninth = "0.11111111111111111110888888888888888889" // of 40 digits
		play(t, s, []step{
			{"create table u (n numeric(39))", []string{"!0A000"}},
			{"create table u (n numeric(3, -1))", []string{"!0A000"}},
			{"create table t (i int primary key, n numeric, d date)", nil},
			{"insert into t values (1, 'NaN', null)", []string{"!22003"}},
			{"insert into t values (1, 1e38, null)", []string{"!22003"}},
			{"insert into t values (1, 1, '10000-01-01')", []string{"!0A000"}},
			{"insert into t values (1, 1 / 3.0, '9999-12-31'), (2, (1 / 3.0) * (1 / 3.0), null)", nil},
			{"select n::text from t where i = 2", []string{ninth}},
			{"select max(n * n) from t", []string{ninth}},
			{"update t set d = d + 1", []string{"!0A000"}},
			{"update t set d = 'infinity'", []string{"!0A000"}},
			{"create table u as select timestamp '-infinity'", []string{"!0A000"}},
			{"select count(*) from t where d < 'infinity'", []string{"1"}},
		})
		require.NoError(t, w.Node(1).Raise(t.Context(), 2))
		_, err := w.Node(1).Await(t.Context(), func(s *meta.State) bool { return s.Format == 2 })
		require.NoError(t, err)
		play(t, s, []step{{"create table u (n numeric(39))", nil}, {"update t set n = 'NaN', d = d + 1 where i = 1 returning d", []string{"10000-01-01"}}})
	})
}

// Before the upgrade is finished, long numerics stay on the client's node with all their digits: rounding those that are sent would
// make a join lose rows.
func TestWideValuesAreNotSentBeforeUpgrade(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var sent atomic.Bool
		w := bootWith(t, 2, 4, func(o *cluster.Options) { o.Format = meta.FirstFormat }, func(o *txn.Options) {
			for name, program := range o.Programs {
				o.Programs[name] = func(ctx context.Context, rows *txn.Rows, arg []byte) ([]byte, error) {
					answer, err := program(ctx, rows, arg)
					if bytes.Contains(slices.Concat(arg, answer), []byte("0.111111111111111111108888")) {
						sent.Store(true)
					}
					return answer, err
				}
			}
		})
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{{"create table t (i int primary key, n numeric)", nil}, {"insert into t select i, 1 / 3.0 from generate_series(1, 8) i", nil}})
		for _, strategy := range []string{"gather", "broadcast", "repartition"} {
			play(t, s, []step{
				{"set join_strategy = " + strategy, nil},
				{"select count(*) from t a join (select distinct n * n as m from t) b on a.n * a.n = b.m", []string{"8"}},
				{"select count(*) from t a join (select i, n * n as m from (select * from t limit 8) s) b on a.i = b.i and a.n * a.n = b.m", []string{"8"}},
				{"select count(*) from t where n * n = (select max(n * n) from t)", []string{"8"}},
			})
			require.False(t, sent.Load(), strategy)
		}
	})
}

// A default that 0.1.0 has stored without a time zone is one of UTC.
func TestDefaultOfFirstReleaseIgnoresTimeZone(t *testing.T) {
	c := &catalog.Column{Name: "at", Type: value.Type{Kind: value.TimestampTZ}, Default: "'2024-01-01 00:00'"}
	q, err := binder.BindDefault(new(catalog.Schema), c)
	require.NoError(t, err)
	plan.Map(plan.InTimeZone(q.Rel, time.FixedZone("JST", 9*3600)), func(e *plan.Expr) *plan.Expr {
		e.Walk(func(e *plan.Expr) bool {
			require.NotEqual(t, plan.Call, e.Op, "the constant is converted")
			return true
		})
		return e
	})
}

// An index is stored with the time zone of its literals. A query that omits the zone still uses it.
func TestIndexWithLiteralOfLocalTime(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (i int primary key, at timestamptz)", nil},
			{"create unique index since on t (coalesce(at, '2024-01-01'))", nil},
		})
		r, err := s.Run(t.Context(), "explain select i from t where coalesce(at, '2024-01-01') = '2024-02-01'")
		require.NoError(t, err)
		require.Contains(t, strings.Join(rows(r), "\n"), "since")
	})
}

// Each node binds the text of a default itself, so until the upgrade is finished it must be one that 0.1.0 can compute.
func TestDefaultsBeforeUpgrade(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWith(t, 1, 1, func(o *cluster.Options) { o.Format = meta.FirstFormat })
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		refused := []string{"!0A000"}
		play(t, s, []step{
			{`create table t (a text default current_user || upper('x'), b timestamptz default now() + interval '1 day', c date default '2024-01-02',
			d bigint default extract(epoch from current_timestamp), e varchar default 'today', f char(3) default case when 1 < 2 then 'x' end,
			h text default current_setting('TimeZone') || current_setting('app.user'::text))`, nil},
			{"create table u (at timestamp(0))", refused},
			{"create table u (a float8 default random())", refused},
			{"alter table t add g float8 default random()", refused},
		})
		later := []string{
			"gen_random_uuid()", "md5(random()::text)", "clock_timestamp()", "current_timestamp(3)", "(now() at time zone 'utc')", "date_trunc('day', now(), 'UTC')",
			"'{}'::jsonb", "'12:00'::time", "1::numeric(50)", "'NaN'::numeric", "array[1]", "row(1)", "('a' similar to 'a')", "('a' ~ '(?=a)')", "~ 1", "length('a'::bytea)",
			"date 'Jan 2 2024'", "date '20240102'", "date 'infinity'", "interval 'P1D'", "interval '1 2:03'", "now() + '1 day'", "to_char(1, 'RN')",
			"current_setting('work_mem')",
		}
		for _, sql := range later {
			play(t, s, []step{{"alter table t alter a set default " + sql, refused}})
		}
		require.NoError(t, w.Node(1).Raise(t.Context(), 2))
		_, err := w.Node(1).Await(t.Context(), func(s *meta.State) bool { return s.Format == 2 })
		require.NoError(t, err)
		for _, sql := range later {
			play(t, s, []step{{"alter table t alter a set default " + sql, nil}})
		}
	})
}

// A view with a function that 0.2.0 lacks would fail on its nodes.
func TestNewFunctionInDefinitionBeforeUpgrade(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWith(t, 1, 1, func(o *cluster.Options) { o.Format = 2 })
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		const call = "has_function_privilege('lower(text)', 'execute')"
		play(t, s, []step{
			{"select " + call, []string{"t"}},
			{"create view v as select " + call, []string{"!0A000"}},
			{"create table t (may bool default pg_catalog." + call + ")", []string{"!0A000"}},
		})
		require.NoError(t, w.Node(1).Raise(t.Context(), 3))
		_, err := w.Node(1).Await(t.Context(), func(s *meta.State) bool { return s.Format == 3 })
		require.NoError(t, err)
		play(t, s, []step{{"create view v as select " + call, nil}})
	})
}
