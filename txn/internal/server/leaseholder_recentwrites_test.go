package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// recentWrites never clears a span that has changed, although timestamps arrive out of order and old entries are dropped.
func TestRecentWritesMissNoChange(t *testing.T) {
	t.Logf("PHANTOM_SEED=%d repeats it", harness.Seed())
	rng := rand.New(rand.NewPCG(harness.Seed(), 0))
	key := func(n int) string { return fmt.Sprintf("%04d", n) }
	var w recentWrites
	var all []recentWrite
	cleared := 0
	for now := hlc.Timestamp(100); now < 2*maxRecentWrites; now++ {
		e := recentWrite{key: key(rng.IntN(5000)), ts: now + hlc.Timestamp(rng.IntN(30))}
		w.add(e.key, e.ts)
		if all = append(all, e); now%16 != 0 {
			continue
		}
		after := now - hlc.Timestamp(rng.IntN(1+rng.IntN(int(now))>>rng.IntN(10)))
		at, spans := after+hlc.Timestamp(rng.IntN(200)), make([]meta.Span, 1+rng.IntN(80))
		for i := range spans {
			start := rng.IntN(5000)
			spans[i] = meta.Span{Start: key(start), End: key(start + 1 + rng.IntN(1<<rng.IntN(9)))}
		}
		left := w.mayHaveChanged(slices.Clone(spans), after, at)
		cleared += len(spans) - len(left)
		between := slices.DeleteFunc(slices.Clone(all), func(e recentWrite) bool { return e.ts <= after || e.ts > at })
		for _, sp := range spans {
			if slices.ContainsFunc(between, func(e recentWrite) bool { return sp.Contains(e.key) }) {
				require.Contains(t, left, sp, "in (%d, %d]", after, at)
			}
		}
	}
	require.Greater(t, cleared, 5000)
}

// A bulk write makes only reads of its own spans search the store, for as long as it is remembered.
func TestRecentSpans(t *testing.T) {
	var w recentWrites
	w.addSpan(meta.Span{Start: "c", End: "e"}, 20)
	w.addSpan(meta.Span{Start: "m", End: "n"}, 10)
	mayHaveChanged := func(start, end string, after hlc.Timestamp) bool {
		return len(w.mayHaveChanged([]meta.Span{{Start: start, End: end}}, after, 100)) > 0
	}
	require.False(t, mayHaveChanged("a", "c", 5))
	require.False(t, mayHaveChanged("e", "m", 5))
	require.True(t, mayHaveChanged("a", "z", 15))
	require.True(t, mayHaveChanged("d", "d\x00", 15))
	require.False(t, mayHaveChanged("d", "d\x00", 20))
	for range maxRecentSpans {
		w.addSpan(meta.Span{Start: "x", End: "y"}, 30)
	}
	require.True(t, mayHaveChanged("d", "d\x00", 15))
}
