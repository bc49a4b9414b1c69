package mvcc

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// transferSteps returns the operations of the commands of a commit at its anchor's shard.
func transferSteps(who uint64, w Write, ts hlc.Timestamp) [][]part {
	rec := Record{Txn: id.Txn{Key: txn(who), Anchor: w.Key}, Status: Staging, TS: ts, Promised: []string{w.Key}}
	staging := record(rec)
	rec.Status = Committed
	return [][]part{{writeIntent(w), staging}, {resolve(who, w.Key, ts), record(rec)}, {forget(who, w.Key)}}
}

func TestShortLivedIntentsNeverReachPebble(t *testing.T) {
	const commits = 1000
	r := newRig(t)
	for who := uint64(1); who <= commits; who++ {
		h := r.header(who, hlc.Timestamp(who))
		h.Lazy = true
		for _, parts := range transferSteps(who, putOf(fmt.Sprint(who), "v"), h.TS) {
			r.must(h, parts...)
		}
	}
	require.NoError(t, dbOf(r.e).pebble.Flush())
	levels, err := dbOf(r.e).pebble.SSTables()
	require.NoError(t, err)
	rows := uint64(0) // each takes a sequence number
	for _, level := range levels {
		for _, table := range level {
			rows = max(rows, uint64(table.LargestSeqNum))
		}
	}
	require.InEpsilon(t, commits, rows, 0.1, "rows written, of which each commit needs its version")
	r.crash()
	require.LessOrEqual(t, 3*commits-r.index, uint64(maxLazyCommands), "commands to apply again")
}

// randomSteps returns the commands of a random transaction. Those of different transactions may interleave.
func randomSteps(rng *rand.Rand, who uint64, ts hlc.Timestamp) [][]part {
	key := fmt.Sprint("k", rng.IntN(20))
	switch rng.IntN(16) {
	case 0:
		return transferSteps(who, Unbounded("counter", 1), ts)
	case 1:
		return [][]part{{write(Unbounded("counter", 1))}}
	case 2:
		abort := record(Record{Txn: id.Txn{Key: txn(who), Anchor: key}, Status: Aborted})
		return [][]part{transferSteps(who, putOf(key, "v"), ts)[0], {resolve(who, key, 0), abort}}
	case 3: // the first command misses a version that exists at its replay
		own := fmt.Sprint("own", who)
		return [][]part{{write(putOf(key, "early")), after(own, ts, txn(who))}, {write(putOf(own, "v"))}, {write(putOf(own+"'", "v")), after(own, ts, txn(who))}}
	case 4, 5:
		return [][]part{{write(Write{Key: key, Kind: Delete})}}
	}
	return transferSteps(who, putOf(key, fmt.Sprint(who)), ts)
}

// A store with lazy commands answers like one without, and has its contents after a checkpoint, whenever it loses power.
func TestCheckpointsAgreeWithEagerStore(t *testing.T) {
	t.Logf("PHANTOM_SEED=%d repeats it", harness.Seed())
	type open struct {
		who   uint64
		steps [][]part
	}
	rng, lazy, eager := rand.New(rand.NewPCG(harness.Seed(), 5)), newRig(t), newRig(t)
	var txns [4]open
	var log [][]byte
	var answers []Answer
	const last = 1500
	replayed := 0
	for who := uint64(1); who <= last; who++ {
		tx := &txns[rng.IntN(len(txns))]
		if len(tx.steps) == 0 {
			*tx = open{who, randomSteps(rng, who, hlc.Timestamp(who))}
		}
		h := eager.header(tx.who, hlc.Timestamp(tx.who))
		answers = append(answers, eager.do(h, tx.steps[0]...))
		h.Lazy = true
		log, tx.steps = append(log, command(h, tx.steps[0]...)), tx.steps[1:]
		if rng.IntN(12) == 0 {
			require.NoError(t, dbOf(lazy.e).pebble.Flush())
			applied := lazy.index
			lazy.crash()
			replayed += int(applied - lazy.index)
		}
		if rng.IntN(3) == 0 && who < last {
			continue
		}
		for from := int(lazy.index); from < len(log); from = int(lazy.index) {
			to := from + 1 + rng.IntN(len(log)-from)
			lazy.index = uint64(to - 1) // the batch has an entry for each command
			require.Equal(t, answers[from:to], lazy.apply(log[from:to]...), "up to index %d of %d", to, len(log))
		}
		for key := range 20 {
			name := id.Txn{Key: txn(tx.who), Anchor: fmt.Sprint("k", key)}
			want, err := eager.s.Record(name)
			require.NoError(t, err)
			got, err := lazy.s.Record(name)
			require.NoError(t, err)
			require.Equal(t, want, got)
		}
		switch rng.IntN(100) {
		case 0:
			require.Equal(t, snapshot(t, eager.s), snapshot(t, lazy.s))
		case 1:
			require.NoError(t, lazy.s.Flush(t.Context(), lazy.index))
			lazy.crash()
			require.Equal(t, eager.index, lazy.index)
		case 2:
			require.NoError(t, lazy.s.Drop("k5", "l", nil))
			require.NoError(t, eager.s.Drop("k5", "l", nil))
		}
	}
	require.Equal(t, snapshot(t, eager.s), snapshot(t, lazy.s))
	require.Greater(t, replayed, 100)
}
