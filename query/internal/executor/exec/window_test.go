package exec_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// An asked context counts the calls of Err.
type asked struct {
	context.Context //nolint:containedctx // it is one
	times           atomic.Int64
}

func (a *asked) Err() error {
	a.times.Add(1)
	return a.Context.Err()
}

// Aggregates over frames reserve the memory that they use, once, and check for cancellation when they
// add the same rows again and again.
func TestFrames(t *testing.T) {
	w := &lowMemory{fs: vfs.NewMem(), memory: exec.NewMemory(1 << 30)}
	d := filled(t, func(ctx context.Context, q *plan.Query, d *memory.Tables) ([][]value.Value, error) {
		return w.answer(ctx, q, d)
	})
	for _, sql := range []string{"create table long (a int primary key, b text)", "insert into long select a, repeat('x', 10000) from t where a < 300"} {
		_, err := d.Run(t.Context(), sql)
		require.NoError(t, err)
	}
	for _, c := range []struct {
		limit     int64
		sql, want string
	}{
		{1 << 20, "max(b) over ()", "10000"},
		{10 << 20, "max(b) over (order by a rows between 200 preceding and 100 following)", "10000"},
		{1 << 20, "string_agg(left(b, 99), ',') over ()", "29999"},
		{1 << 20, "string_agg(left(b, 99), ',') over (order by a rows between unbounded preceding and current row)", "99"},
		{16 << 20, "string_agg(b, ',') over (order by a rows 200 preceding)", ""},
		{16 << 20, "array_agg(b) over (order by a rows between unbounded preceding and 200 following)", ""},
	} {
		w.limit = c.limit
		if c.want == "" { // before the next function begins
			_, err := d.Run(t.Context(), "select "+c.sql+", nth_value(a, 0) over (order by a) from long")
			require.Equal(t, sqlstate.OutOfMemory, sqlstate.Of(err), "%s: %v", c.sql, err)
			continue
		}
		rows, err := d.Run(t.Context(), "select length("+c.sql+") from long")
		require.NoError(t, err, c.sql)
		require.Len(t, rows, 300)
		require.Equal(t, c.want, rows[0][0].String(), c.sql)
		require.Zero(t, w.memory.Used())
	}

	w.limit = 8 << 10 // rows in flight may exceed it
	_, err := d.Run(t.Context(), "select count(a) over (partition by a / 50) from t")
	require.NoError(t, err)

	ctx := &asked{Context: t.Context()}
	w.limit = 1 << 20
	_, err = d.Run(ctx, "select sum(a::float8) over (order by a rows 200 preceding) from t")
	require.NoError(t, err)
	require.Greater(t, ctx.times.Load(), int64(1000), "for 1,200,000 rows that come")
}
