package mvcc

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

func anchorOf(who uint64) string { return fmt.Sprintf("k%02d", who) }

// abort writes everything that an aborted transaction leaves.
func abort(who uint64) part {
	return func(b []byte) []byte {
		b = AppendRecord(b, &Record{Txn: id.Txn{Key: txn(who), Anchor: anchorOf(who)}, Status: Aborted})
		return AppendPreventIntent(b, txn(who), anchorOf(who))
	}
}

// aborted reports whether a store knows that a transaction was aborted. It must then also have
// prevented its intent.
func (r *rig) aborted(who uint64) bool {
	r.t.Helper()
	rec, err := r.s.Record(id.Txn{Key: txn(who), Anchor: anchorOf(who)})
	require.NoError(r.t, err)
	barred, err := r.s.IntentPrevented(txn(who), anchorOf(who))
	require.NoError(r.t, err)
	require.Equal(r.t, rec != nil, barred, "transaction %d", who)
	return barred
}

// counted checks that the counts are at least the true numbers.
func (r *rig) counted() {
	r.t.Helper()
	r.s.mu.RLock()
	aborted, bars := r.s.aborted, r.s.preventedIntents
	r.s.mu.RUnlock()
	g := &removal{threshold: hlc.Max, batch: dbOf(r.e).pebble.NewBatch()}
	require.NoError(r.t, r.s.collectAbortedRows(g, all()))
	require.NoError(r.t, g.batch.Close())
	require.LessOrEqual(r.t, g.removed, aborted+bars)
	for who := range uint64(100) {
		b, err := r.s.get(appendTxnKey(nil, r.s.shard, tablePreventedIntents, anchorOf(who), txn(who)))
		require.NoError(r.t, err)
		require.Equal(r.t, b != nil, r.aborted(who), "transaction %d", who)
	}
}

// sweep sweeps until nothing is left to do.
func (r *rig) sweep() (removed int) {
	r.t.Helper()
	for {
		n, ended, err := r.s.Sweep(2, all)
		require.NoError(r.t, err)
		if removed += n; ended {
			return removed
		}
	}
}

// sweepAround is one call of Sweep, with something else between its reads and its commit.
func (r *rig) sweepAround(meanwhile func()) (found, removed int) {
	r.t.Helper()
	g, _, err := r.s.beginRemoval()
	require.NoError(r.t, err)
	require.NoError(r.t, r.s.collect(g, all(), 1<<20))
	meanwhile()
	removed, _, err = r.s.endRemoval(g, nil)
	require.NoError(r.t, err)
	return g.removed, removed
}

// A sweep keeps all versions above the threshold, and the latest one at or below it unless that is
// a tombstone. It keeps the state of aborted transactions that began above the threshold.
func TestSweep(t *testing.T) {
	r := newRig(t)
	r.apply(r.put(1, 10, "a", "1"), r.put(2, 20, "a", "2"), r.put(3, 21, "a", "3"), r.put(4, 30, "a", "4"))
	r.apply(r.put(1, 10, "b", "1"), r.put(2, 20, "b", ""), r.put(4, 30, "b", "4"))
	r.apply(r.put(1, 10, "c", "1"), r.put(3, 21, "c", ""), r.put(5, 22, "d", ""))
	r.must(r.header(8, 20), writeIntent(putOf("e", "laid")))
	r.must(Header{}, abort(19), abort(20), abort(21), abort(22))
	r.must(Header{Closed: 25}, record(Record{Txn: id.Txn{Key: txn(18), Anchor: "e"}, Status: Committed}))
	require.Zero(t, r.sweep(), "below the threshold there is nothing")
	r.must(Header{}, threshold(20))
	require.Equal(t, 3+2*2, r.sweep())
	require.Zero(t, r.sweep())
	rd, err := r.s.Reader()
	require.NoError(t, err)
	require.Equal(t, []string{
		"a@30=4 by 4", "a@21=3 by 3", "a@20=2 by 2", "b@30=4 by 4", "c@21=- by 3", "c@10=1 by 1", "d@22=- by 5",
	}, versions(t, rd))
	require.NoError(t, rd.Close())
	require.Len(t, r.s.Intents("e"), 1)
	require.False(t, r.aborted(19) || r.aborted(20))
	require.True(t, r.aborted(21) && r.aborted(22))
	require.Len(t, r.s.records, 1)
	require.Equal(t, []int{2, 2}, []int{r.s.aborted, r.s.preventedIntents}, "what is looked for no more")
}

// A sweep continues where the last one stopped, and does not divide the versions of a key.
func TestSweepInSteps(t *testing.T) {
	r := newRig(t)
	for _, key := range []string{"a", "b", "c"} {
		for ts := hlc.Timestamp(1); ts <= 5; ts++ {
			r.apply(r.put(uint64(ts), ts, key, "x"))
		}
	}
	r.must(Header{Closed: 9}, threshold(0))
	r.must(Header{}, threshold(9))
	for i, want := range []int{4, 4, 4} {
		n, ended, err := r.s.Sweep(1, all)
		require.NoError(t, err)
		require.Equal(t, want, n)
		require.Equal(t, i == 2, ended)
	}
	require.Zero(t, r.sweep())
}

// Keys that have only versions above the threshold count towards the limit of a call.
func TestSweepOfNewKeysIsBounded(t *testing.T) {
	r := newRig(t)
	r.apply(r.put(3, 20, "a", "x"), r.put(1, 1, "z", "x"), r.put(2, 2, "z", "y")) // one changed span
	r.apply(r.put(4, 20, "b", "x"), r.put(5, 20, "c", "x"), r.put(6, 20, "d", "x"))
	r.must(Header{Closed: 9})
	r.must(Header{}, threshold(9))
	for i, want := range []int{0, 0, 1} {
		n, ended, err := r.s.Sweep(2, all)
		require.NoError(t, err)
		require.Equal(t, want, n)
		require.Equal(t, i == 2, ended)
	}
}

// After a complete sweep, the next one begins only when the threshold has risen or the contents
// were replaced. Nearly all shards are idle.
func TestSweepWaitsForHigherThreshold(t *testing.T) {
	r, other := newRig(t), newRig(t)
	looked := false
	sweep := func() (removed int) {
		looked = false
		for {
			n, ended, err := r.s.Sweep(1, func() meta.Span { looked = true; return meta.Span{} })
			require.NoError(t, err)
			if removed += n; ended {
				return removed
			}
		}
	}
	for _, one := range []*rig{r, other} {
		for ts := hlc.Timestamp(1); ts <= 5; ts++ {
			one.apply(one.put(uint64(ts), ts, "a", "x"), one.put(uint64(ts), ts, "z", "x"))
		}
		one.must(Header{Closed: 9})
		one.must(Header{}, threshold(3))
	}
	require.Equal(t, 4, sweep())
	require.Zero(t, sweep())
	require.False(t, looked)
	r.must(Header{}, threshold(4))
	_, ended, err := r.s.Sweep(1, all)
	require.NoError(t, err)
	require.False(t, ended)
	r.must(Header{}, threshold(5)) // behind the position of the sweep
	require.Equal(t, 3, sweep())
	require.Zero(t, sweep())
	require.False(t, looked)

	require.NoError(t, r.s.Drop("b", "", nil))
	v, err := other.s.View()
	require.NoError(t, err)
	r.index++
	require.NoError(t, r.s.Absorb(&consensus.Batch{Index: r.index, Term: 1}, v, "b", ""))
	require.NoError(t, v.Close())
	require.Equal(t, 4, sweep())
	require.Zero(t, sweep())
	require.False(t, looked)

	// The same applies to contents that are new to this replica.
	right := other.shard(8)
	for ts := uint64(1); ts <= 3; ts++ {
		b := &consensus.Batch{Index: ts, Commands: [][]byte{other.put(ts, hlc.Timestamp(ts), "zz", "x")}}
		require.NoError(t, right.Apply(b, make([]consensus.Result, 1)))
	}
	v, err = right.View()
	require.NoError(t, err)
	r.index++
	require.NoError(t, r.s.Absorb(&consensus.Batch{Index: r.index, Term: 1}, v, "zz", ""))
	require.NoError(t, v.Close())
	require.Equal(t, 2, sweep())
}

// pair returns two replicas of one log, with aborted transactions and a key with two versions, one
// of which is below its threshold.
func pair(t *testing.T) (r, other *rig) {
	r, other = newRig(t), newRig(t)
	both := func(h Header, parts ...part) {
		r.must(h, parts...)
		other.must(h, parts...)
	}
	both(r.header(1, 1), write(putOf("v", "first")))
	both(r.header(2, 2), write(putOf("v", "second")))
	for who := uint64(10); who < 15; who++ {
		both(Header{}, abort(who))
	}
	both(Header{Closed: 25})
	both(Header{}, threshold(5))
	return r, other
}

// changes are the ways in which the contents of a store are replaced. They get another replica of
// the same log.
var changes = map[string]func(t *testing.T, r, other *rig){
	"installs": func(t *testing.T, r, other *rig) {
		other.must(Header{}, abort(30))
		install(t, r.s, snapshot(t, other.s))
	},
	"opens again": func(t *testing.T, r, _ *rig) {
		r.must(Header{}, abort(30))
		require.NoError(t, r.s.Close())
		_, err := r.s.Open()
		require.NoError(t, err)
	},
	"drops and absorbs": func(t *testing.T, r, other *rig) {
		other.must(Header{}, abort(30))
		to := r.shard(8)
		install(t, to, snapshot(t, other.s))
		require.NoError(t, r.s.Drop("", "", nil))
		v, err := to.View()
		require.NoError(t, err)
		r.index++
		require.NoError(t, r.s.Absorb(&consensus.Batch{Index: r.index, Term: 1}, v, "", ""))
		require.NoError(t, v.Close())
	},
}

// A sweep must not subtract the aborted transactions that it has found from the count of replaced
// contents: later sweeps would miss some.
func TestSweepOfRowsWhileContentsChange(t *testing.T) {
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			r, other := pair(t)
			for _, one := range []*rig{r, other} {
				one.must(Header{}, threshold(20))
			}
			other.sweep() // it has none of those that are about to be removed
			found, removed := r.sweepAround(func() { change(t, r, other) })
			require.Equal(t, []int{1 + 10, 0}, []int{found, removed})
			require.True(t, r.aborted(30))
			r.counted()
			r.sweep()
			require.True(t, r.aborted(30))
			require.False(t, r.aborted(10))
			r.counted()
		})
	}
}

// The same holds for versions: a tombstone of the old contents must not make the sweep keep
// versions of the new ones, which come from a replica that was swept less.
func TestSweepOfVersionsWhileContentsChange(t *testing.T) {
	for _, name := range []string{"installs", "drops and absorbs"} {
		t.Run(name, func(t *testing.T) {
			r, other := pair(t)
			require.Equal(t, 1, r.sweep(), "the first version, of this replica only")
			for _, one := range []*rig{r, other} {
				one.apply(one.put(9, 30, "v", ""))
				one.must(Header{Closed: 40}, threshold(5))
				one.must(Header{}, threshold(35))
			}
			found, _ := r.sweepAround(func() { changes[name](t, r, other) })
			require.Equal(t, 2+10, found)
			require.Empty(t, r.get("v", 40), "what was deleted is there again")
			r.sweep()
			require.Empty(t, r.get("v", 40))
		})
	}
}

// Repeated aborts are counted several times until a sweep has corrected the count.
func TestSweepCounts(t *testing.T) {
	r := newRig(t)
	for range 3 {
		r.must(Header{}, abort(30), abort(31))
	}
	require.Equal(t, []int{6, 6}, []int{r.s.aborted, r.s.preventedIntents})
	r.sweepAround(func() { r.must(Header{}, abort(32)) })
	require.Equal(t, []int{3, 3}, []int{r.s.aborted, r.s.preventedIntents})
	r.counted()
	r.must(Header{Closed: 1}, forget(30, anchorOf(30)))
	r.must(Header{}, threshold(1))
	r.sweep()
	require.Equal(t, []int{2, 3}, []int{r.s.aborted, r.s.preventedIntents})
}
