package query_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/base/stats"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/random"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn/testdata/reads"
)

// A cluster returns the same results as PostgreSQL for random statements, and the results are consistent with each other.
// PHANTOM_MODE=standard runs more of them.
func TestRandomStatements(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	compared(t, 200, func(i, seed uint64, s *query.Session, ask random.Ask) random.Counts {
		_, err := s.Run(t.Context(), "set join_strategy = "+[]string{"auto", "repartition", "broadcast", "repartition"}[i%4])
		require.NoError(t, err)
		stale := i%3 == 2
		if stale {
			_, err = s.Run(t.Context(), fmt.Sprintf("set read_staleness = %d", bound.Milliseconds()-1))
			require.NoError(t, err)
		}
		run := func(sql string) ([][]value.Value, error) {
			var args []value.Value
			if i%4 == 2 {
				sql, args = withArgs(sql)
			}
			rows, err := rowsOf(t, s, sql, args...)
			if stale && !strings.HasPrefix(sql, "select") {
				time.Sleep(bound) // the next statements read the tables as of that long ago
			}
			return rows, err
		}
		if i%4 == 3 {
			return random.Partition(t, seed, 20, run)
		}
		return random.Compare(t, seed, 60, ask, run)
	})
}

// PhantomDB reads few rows wherever PostgreSQL does. It is not parallel, because it counts the reads of the process.
func TestRandomRowsRead(t *testing.T) {
	slowtest.MarkLong(t)
	ask := postgres.Need(t, "jit=off", "max_parallel_workers_per_gather=0", "statement_timeout=1s").Ask(t)
	// The planner scans columns where a search would find too many rows, and may: they take a small part of the time.
	const mirrorRowsPerKey = 10
	read := func() int64 { return reads.Total().Keys + stats.MirrorRows.Load()/mirrorRowsPerKey }
	s := boot(t, 1, 0).Engines[0].Session()
	defer s.Close(t.Context())
	s.Warn = func(*sqlstate.Error) {} // about the tables that it drops
	first := harness.Seed()
	t.Logf("seeds from %d (PHANTOM_SEED)", first)
	var all random.Counts
	for i := range uint64(sqltest.Rounds(1, 10)) {
		all.Add(random.RowsRead(t, first+i, sqltest.Rounds(200, 1000), ask, func(sql string) ([][]value.Value, error) { return rowsOf(t, s, sql) }, read))
	}
	t.Log(all)
}

// The work of a statement with a subquery grows no faster than on PostgreSQL. It is not parallel, because it counts the work of the process.
func TestRandomGrowth(t *testing.T) {
	slowtest.Mark(t)
	ask := postgres.Need(t, "jit=off", "max_parallel_workers_per_gather=0", "statement_timeout=5s").Ask(t)
	work := func() int64 { return reads.Total().Keys + stats.MirrorRows.Load() + stats.RevisitedRows.Load() }
	s := boot(t, 1, 0).Engines[0].Session()
	defer s.Close(t.Context())
	s.Warn = func(*sqlstate.Error) {} // about the tables that it drops
	first := harness.Seed()
	t.Logf("seeds from %d (PHANTOM_SEED)", first)
	var all random.Counts
	for i := range uint64(sqltest.Rounds(1, 20)) {
		all.Add(random.Growth(t, first+i, sqltest.Rounds(40, 200), ask, func(sql string) ([][]value.Value, error) { return rowsOf(t, s, sql) }, work))
	}
	t.Log(all)
}

// compared compares rounds of random statements with PostgreSQL, the given number in the standard mode. Each has a session
// and a seed of its own.
func compared(t *testing.T, standard int, round func(i, seed uint64, s *query.Session, ask random.Ask) random.Counts) {
	t.Helper()
	ask := postgres.Need(t, "jit=off", "statement_timeout=1s").Ask(t)
	// On one node with a shared shard, statements take the paths for local rows.
	engines := append(boot(t, 3, 3).Engines[:2], boot(t, 3, 0).Engines[2], boot(t, 1, 0).Engines[0])
	first := harness.Seed()
	t.Logf("seeds from %d (PHANTOM_SEED)", first)
	var all random.Counts
	for i := range uint64(sqltest.Rounds(4, standard)) {
		s := engines[(i+i/4)%4].Session()
		s.Warn = func(*sqlstate.Error) {} // COMMIT without a block is no error
		all.Add(round(i, first+i, s, ask))
		s.Close(t.Context())
	}
	t.Log(all)
}

// rowsOf returns the rows of a statement, which has ten seconds for them.
func rowsOf(t *testing.T, s *query.Session, sql string, args ...value.Value) ([][]value.Value, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	r, err := s.Run(ctx, sql, args...)
	if err != nil {
		return nil, err
	}
	return r.Rows, nil
}

// withArgs returns a statement with parameters in place of its constants, where parameters are allowed. Two parameters are
// different expressions, so constants in grouping expressions stay.
func withArgs(text string) (string, []value.Value) {
	var scan parse.Scanner
	list, err := parse.Parse(text)
	if err != nil || scan.Scan(text) != nil || strings.Contains(text, " group by ") {
		return text, nil
	}
	var args []value.Value
	var b strings.Builder
	lifted, end := parse.Parameterize(list[0].Stmt, 1), 0
	for _, c := range scan.Constants {
		before := strings.TrimRight(text[:c.Start], " ")
		v, err := c.Value(text)
		if err != nil || len(args) == 100 || !slices.ContainsFunc(lifted, func(l parse.LiftedConstant) bool { return l.At == c.Start && !l.Negative }) || !strings.HasSuffix(before, "(") && !strings.HasSuffix(before, ",") && !strings.HasSuffix(before, "=") {
			continue
		}
		args = append(args, v)
		fmt.Fprintf(&b, "%s$%d", text[end:c.Start], len(args))
		end = c.End
	}
	return b.String() + text[end:], args
}

// Random sessions get the same results as on PostgreSQL, whatever they have changed before.
func TestRandomSessions(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	compared(t, 100, func(_, seed uint64, s *query.Session, ask random.Ask) random.Counts {
		return random.Session(t, seed, 60, ask, func(sql string) ([][]value.Value, error) { return rowsOf(t, s, sql) })
	})
}

// Triggers, functions with side effects and cascades run in PostgreSQL's order, and see the same rows.
func TestRandomTriggers(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	compared(t, 200, func(_, seed uint64, s *query.Session, ask random.Ask) random.Counts {
		return random.Triggers(t, seed, 25, ask, func(sql string) ([][]value.Value, error) { return rowsOf(t, s, sql) })
	})
}

// A volatile function gets the same calls as on PostgreSQL, in each clause of a statement.
func TestRandomCalls(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	compared(t, 100, func(_, seed uint64, s *query.Session, ask random.Ask) random.Counts {
		return random.Calls(t, seed, 150, ask, func(sql string) ([][]value.Value, error) { return rowsOf(t, s, sql) })
	})
}
