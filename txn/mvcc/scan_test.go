package mvcc

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/stats"
)

func numbered(i int) string { return fmt.Sprintf("%04d", i) }

// Scans that share an iterator, skip dead spans or trust empty ones find the rows that a model has, also at earlier timestamps.
func TestScansAgreeWithModel(t *testing.T) {
	const keys, steps = 400, 150
	seed := harness.Seed()
	t.Logf("PHANTOM_SEED=%d", seed)
	rng, r := rand.New(rand.NewPCG(seed, 6)), newRig(t)
	history := make([][keys]bool, steps+1)
	for step := 1; step <= steps; step++ {
		history[step] = history[step-1]
		var writes []part
		from, exists := rng.IntN(keys), rng.IntN(3) == 0
		for i, to := from, min(keys, from+1+rng.IntN(1+rng.IntN(120))); i < to; i++ {
			w := Write{Key: numbered(i), Kind: Delete}
			if history[step][i] = exists; exists {
				w = putOf(w.Key, "v")
			}
			writes = append(writes, write(w))
		}
		r.must(r.header(uint64(step), hlc.Timestamp(step)), writes...)

		reader, err := r.s.Reader()
		require.NoError(t, err)
		reader.ScanAhead(numbered(keys))
		at := max(1, step-rng.IntN(2)*rng.IntN(step))
		for from := rng.IntN(20); from < keys; {
			to := min(keys, from+1+rng.IntN(1+rng.IntN(200)))
			span := []meta.Span{{Start: numbered(from), End: numbered(to)}}
			var want, got []string
			for i := from; i < to; i++ {
				if history[at][i] {
					want = append(want, numbered(i))
				}
			}
			_, err := reader.ScanSpans(span, hlc.Timestamp(at), hlc.Timestamp(at), func(key string, _ *Version) bool {
				got = append(got, key)
				return true
			})
			require.NoError(t, err)
			require.Equal(t, want, got, "step %d, %v at %d", step, span, at)
			require.False(t, want != nil && r.s.KnowsEmpty(span), "step %d, %v", step, span)
			require.NoError(t, r.s.LearnEmpty(span))
			from = to + rng.IntN(10)
		}
		require.NoError(t, reader.Close())
	}
}

// After the first scan, neither end of a queue is found by passing its deleted rows.
func TestDeletedRowsArePassedOnce(t *testing.T) {
	const keys = 3000
	r := newRig(t)
	var puts, deletes []part
	for i := range keys {
		if puts = append(puts, write(putOf(numbered(i), "v"))); i < 1000 || i >= 2000 {
			deletes = append(deletes, write(Write{Key: numbered(i), Kind: Delete}))
		}
	}
	r.must(r.header(1, 1), puts...)
	r.must(r.header(2, 2), deletes...)
	ends := func() (keysRead int64) {
		before := stats.TotalReads().Keys
		reader, err := r.s.Reader()
		require.NoError(t, err)
		var last string
		_, err = reader.Scan("", "", 2, 2, func(key string, _ *Version) bool {
			last = key
			return true
		})
		require.NoError(t, err)
		require.Equal(t, numbered(1999), last)
		tail, err := reader.TailStart("", "", 3)
		require.NoError(t, err)
		require.Equal(t, numbered(1997), tail)
		require.NoError(t, reader.Close())
		return stats.TotalReads().Keys - before
	}
	require.Greater(t, ends(), int64(keys))
	require.Less(t, ends(), int64(1100))
}

// Keys that were inserted and deleted many times are no rows of the tail.
func TestTailSkipsDeletedKeysWithManyVersions(t *testing.T) {
	r := newRig(t)
	for step := 1; step <= 2*maxBackwardSteps; step++ {
		writes := []part{write(putOf("a", "v")), write(putOf("b", "v")), write(putOf("c", "v"))}
		if step%2 == 0 {
			writes[2] = write(Write{Key: "c", Kind: Delete})
		}
		r.must(r.header(uint64(step), hlc.Timestamp(step)), writes...)
	}
	reader, err := r.s.Reader()
	require.NoError(t, err)
	defer reader.Close()
	for n, want := range []string{"b", "a", ""} {
		tail, err := reader.TailStart("", "", n+1)
		require.NoError(t, err)
		require.Equal(t, want, tail)
	}
}
