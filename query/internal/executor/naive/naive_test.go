package naive_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/answers"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/value"
)

// TestNaiveAgainstPostgreSQL runs the statements of the corpus with and without the optimizer, and compares the results with
// PostgreSQL's.
func TestNaiveAgainstPostgreSQL(t *testing.T) {
	for _, f := range answers.Scripts(t, "../../../testdata") {
		if slices.Contains([]string{"changes", "definitions", "sessions"}, f.Name) {
			continue // which need more than tables in memory
		}
		if f.Name == "guards" {
			continue // it computes each operator for all rows, so it fails for those that no consumer takes
		}
		large := f.Name == "tpch" || f.Name == "ssb"
		for _, optimize := range []bool{false, true} {
			if large && !optimize {
				continue // it would take years
			}
			t.Run(fmt.Sprintf("%s/optimize=%v", f.Name, optimize), func(t *testing.T) {
				answer := memory.Answer(memory.Naive)
				if optimize {
					answer = memory.Optimized
				}
				tables := memory.New(answer, 1)
				f.Compare(t, func(sql string) ([][]value.Value, error) { return tables.Run(t.Context(), sql) })
			})
		}
		if large {
			for i, sql := range f.Statements {
				reads := strings.HasPrefix(sql, "select") || strings.HasPrefix(sql, "with")
				require.Equal(t, reads, len(f.Want[i].Rows) > 0, "%s\nhas nothing to compare: %v", sql, f.Want[i])
			}
		}
	}
}

// Two large tables are joined in moments, where all pairs of their rows would take minutes.
func TestNaiveJoinsOfManyRows(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	tables := memory.New(memory.Answer(memory.Naive), 1)
	run := func(sql string) [][]value.Value {
		rows, err := tables.Run(ctx, sql)
		require.NoError(t, err, sql)
		return rows
	}
	run("create table many (i int primary key, j int)")
	run("insert into many select i, nullif(i % 40000, 7) from (select 300 * a + b as i from generate_series(0, 199) a, generate_series(1, 300) b) n")
	require.Equal(t, "99996", run("select count(*) from many a join many b on a.j = b.j")[0][0].String())
	require.Equal(t, "80002", run("select count(*) from many a full join many b on b.j = a.i")[0][0].String())
	require.Equal(t, "59998", run("select count(*) from many a join many b on a.i::bigint = b.i + 2::bigint")[0][0].String())
}

// The frames of a large partition would take minutes. A statement that computes them can be canceled.
func TestNaiveWindowOfManyRowsIsCanceled(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := memory.New(memory.Answer(memory.Naive), 1).Run(ctx, "select sum(a) over (order by b) from generate_series(1, 300) a, generate_series(1, 300) b")
	require.ErrorIs(t, err, context.DeadlineExceeded)
}
