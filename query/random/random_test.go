package random_test

import (
	"context"
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/random"
	"github.com/phantomdb/phantomdb/query/value"
)

var length = flag.Duration("for", 0, "minimum `duration` for which random statements are generated")

func TestMain(m *testing.M) {
	slowtest.HoldBallast()
	harness.Main(m)
}

// on answers statements on tables in memory.
func on(t testing.TB, answer memory.Answer, buckets int) random.Run {
	tables := memory.New(answer, buckets)
	return func(sql string) ([][]value.Value, error) {
		most := 300 * time.Millisecond
		if strings.HasPrefix(sql, "insert") { // of many rows
			most = 10 * time.Second
		}
		ctx, cancel := context.WithTimeout(t.Context(), most)
		defer cancel()
		return tables.Run(ctx, sql)
	}
}

// rounds calls one with n different seeds, and with more ones until the time of -for is over.
func rounds(t *testing.T, n uint64, one func(i, seed uint64) random.Counts) {
	first, began := harness.Seed(), time.Now()
	t.Logf("seeds from %d (PHANTOM_SEED)", first)
	var all random.Counts
	for i := uint64(0); i < n || time.Since(began) < *length; i++ {
		all.Add(one(i, first+i))
	}
	t.Log(all)
}

// Random statements return the same as PostgreSQL. -for=10m runs for that long.
func TestAgainstPostgreSQL(t *testing.T) {
	slowtest.Mark(t)
	ask := postgres.Need(t, "jit=off", "statement_timeout=1s").Ask(t)
	ways := append([]memory.ExecutionMode{{Name: "naive", Answer: memory.Naive}, {Name: "optimized", Answer: memory.Optimized}}, memory.ExecutionModes()...)
	rounds(t, 12, func(i, seed uint64) random.Counts {
		way := ways[i%uint64(len(ways))]
		t.Logf("seed %d %s", seed, way.Name)
		return random.Compare(t, seed, 120, ask, on(t, way.Answer, 1+int(i%5)))
	})
}

// The results do not depend on the number of buckets.
func TestBuckets(t *testing.T) {
	buckets := []int{2, 4, 7, 20}
	ask := random.Like(func() random.Run { return on(t, memory.Naive, 1) })
	rounds(t, 4, func(i, seed uint64) random.Counts {
		return random.Compare(t, seed, 60, ask, on(t, memory.Optimized, buckets[i%4]))
	})
}

// Results are consistent with each other: the rows for which a condition is true, false or null are all
// rows.
func TestPartition(t *testing.T) {
	rounds(t, 4, func(_, seed uint64) random.Counts {
		return random.Partition(t, seed, 50, on(t, memory.Optimized, 3))
	})
}
