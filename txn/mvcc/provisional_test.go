package mvcc

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// provisional writes a value to some keys before the commit.
func provisional(value string, keys ...string) part {
	var p Packer
	for _, key := range keys {
		p.Add(key, []byte(value))
	}
	return func(b []byte) []byte { return AppendProvisional(b, keys[0], p.Pack()) }
}

func conclude(who uint64, ts hlc.Timestamp) part {
	return func(b []byte) []byte { return AppendOutcome(b, txn(who), ts) }
}

func drop(who uint64) part {
	return func(b []byte) []byte { return AppendDeleteProvisional(b, txn(who)) }
}

// Two shards that merge may know different things about a transaction: one may have received the
// outcome first, one may have forgotten it, and one may have no writes of it after a split. A
// committed write remains committed.
func TestMergeOfProvisionalVersions(t *testing.T) {
	for name, test := range map[string]struct {
		left, right []part
		keys        []string // keys with a value after the merge, at 50
		open        bool     // whether the store still waits for the outcome
	}{
		"left is open and has nothing":     {nil, []part{conclude(10, 20)}, []string{"x", "y"}, false},
		"left is open and has versions":    {[]part{provisional("v", "a", "b")}, []part{conclude(10, 20)}, []string{"a", "b", "x", "y"}, false},
		"left gave it up and has nothing":  {[]part{conclude(10, 0)}, []part{conclude(10, 30)}, []string{"x", "y"}, false},
		"left gave it up, right forgot it": {[]part{conclude(10, 0)}, []part{conclude(10, 30), threshold(40), drop(10)}, []string{"x", "y"}, false},
		"right is open":                    {[]part{provisional("v", "a", "b"), conclude(10, 20)}, nil, []string{"a", "b", "x", "y"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			r, other := newRig(t), newRig(t)
			h := Header{Writer: txn(10), TS: 20, Closed: 45}
			for _, one := range []*rig{r, other} { // as after a split
				one.must(h, provisional("v", "x", "y"))
			}
			require.NoError(t, r.s.Drop("m", "", nil))
			for i, p := range test.left {
				if i > 0 {
					h = Header{}
				}
				r.must(h, p)
			}
			for _, p := range test.right {
				other.must(Header{}, p)
			}
			v, err := other.s.View()
			require.NoError(t, err)
			r.index++
			require.NoError(t, r.s.Absorb(&consensus.Batch{Index: r.index, Term: 1}, v, "m", ""))
			require.NoError(t, v.Close())
			check := func() {
				t.Helper()
				var keys []string
				rd, err := r.s.Reader()
				require.NoError(t, err)
				_, err = rd.Scan("", "", 50, 0, func(key string, _ *Version) bool {
					keys = append(keys, key)
					return true
				})
				require.NoError(t, err)
				require.NoError(t, rd.Close())
				require.Equal(t, test.keys, keys)
				for _, key := range keys {
					require.Equal(t, "v", r.get(key, 50))
				}
				p := r.s.Provisional(txn(10))
				require.Equal(t, test.open, p != nil && p.Open())
			}
			check()
			require.NoError(t, r.s.Close()) // Pebble must contain what is in memory
			_, err = r.s.Open()
			require.NoError(t, err)
			check()
		})
	}
}

// A scan that sees a transaction's own provisional versions still ignores versions of others above its
// uncertainty interval: the transaction would move its read timestamp there for no reason.
func TestScanWithOwnVersionsIgnoresLaterOnes(t *testing.T) {
	r := newRig(t)
	r.apply(r.put(1, 10, "a", "old"))
	r.must(Header{Writer: txn(20), TS: 30}, provisional("own", "b"))
	r.apply(r.put(40, 40, "a", "new"))
	rd, err := r.s.Reader()
	require.NoError(t, err)
	defer func() { require.NoError(t, rd.Close()) }()
	rd.ReadAs(txn(20))
	got := map[string]string{}
	above, err := rd.Scan("", "", 20, 25, func(key string, v *Version) bool {
		got[key] = string(v.Value)
		return true
	})
	require.NoError(t, err)
	require.Equal(t, map[string]string{"a": "old", "b": "own"}, got)
	require.Zero(t, above)
}

// The removal of an aborted transaction's version spares a version that another transaction writes at the same
// timestamp in the same batch.
func TestDiscardSparesVersionOfSameTimestamp(t *testing.T) {
	r := newRig(t)
	r.must(Header{Writer: txn(10), TS: 20}, provisional("aborted", "k"))
	r.must(Header{}, conclude(10, 0))
	for _, a := range r.apply(r.put(11, 20, "k", "new"), command(Header{}, func(b []byte) []byte { return AppendDiscard(b, txn(10), "k", "l") })) {
		require.Equal(t, Done, a.Verdict)
	}
	require.Equal(t, "new", r.get("k", 50))
}

// After a long backup a store forgets all transactions that have ended meanwhile by one command.
func TestDropOfManyTransactions(t *testing.T) {
	const txns = 20_000
	r := newRig(t)
	var ended, forgotten []part
	for i := range uint64(txns) {
		ended, forgotten = append(ended, conclude(10+i, 0)), append(forgotten, drop(10+i))
	}
	r.must(Header{Closed: 1 << 20}, ended...)
	require.Equal(t, txns, r.s.table.Load().len())
	r.must(Header{}, threshold(1<<20))
	r.must(Header{}, forgotten...)
	require.Nil(t, r.s.table.Load())
}

// A command of a large transaction copies no more however many other ones the shard remembers.
func TestCommandsShareTheCommitTable(t *testing.T) {
	r := newRig(t)
	allocated := func() uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for i := range uint64(10) {
			r.must(Header{Writer: txn(1), TS: hlc.Timestamp(2 + i)}, provisional("v", "k"))
		}
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	few := allocated()
	var ended []part
	for i := range uint64(20_000) {
		ended = append(ended, conclude(10+i, 0))
	}
	r.must(Header{}, ended...)
	require.Less(t, allocated(), few+1<<20, "the table is copied")
}
