package query_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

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
