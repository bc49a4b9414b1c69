package mvcc

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A fencedRig is a rig whose store is behind the fence of a shard.
type fencedRig struct {
	*rig
	m          *shard.Machine
	generation uint64
	forks      map[meta.ShardID]*consensus.Fork
}

// newFencedRig returns a shard of one voter that covers all keys.
func newFencedRig(t *testing.T) *fencedRig {
	f := &fencedRig{rig: newRig(t)}
	f.open()
	f.index = 7
	conf := []byte{2, 1, 1, 0, 0, 0, 0, 1, 0, 7, 1, 1, 1}
	require.NoError(t, f.m.Apply(&consensus.Batch{Index: 7, Term: 1, Rows: []consensus.Row{{Key: []byte("conf"), Value: conf}}}, nil))
	f.control(&shard.Control{Kind: shard.Begin})
	return f
}

func (f *fencedRig) open() {
	require.NoError(f.t, f.s.Close())
	f.forks = map[meta.ShardID]*consensus.Fork{}
	f.m = shard.New(shard.Options{
		Shard: 7, Store: f.s,
		Fork: func(child meta.ShardID, k *consensus.Fork, _ func()) { f.forks[child] = k },
	})
	_, err := f.m.Open()
	require.NoError(f.t, err)
}

func (f *fencedRig) control(c *shard.Control) {
	f.t.Helper()
	f.index++
	results := make([]consensus.Result, 1)
	require.NoError(f.t, f.m.Apply(&consensus.Batch{Index: f.index, Term: 1, Commands: [][]byte{c.Encode()}, Alone: true}, results))
	h, err := shard.ParseControlResult(results[0].Data)
	require.NoError(f.t, err)
	f.generation = h.Generation
}

func (f *fencedRig) run(commands ...[]byte) {
	f.t.Helper()
	for _, c := range commands {
		f.index++
		results := make([]consensus.Result, 1)
		c = append(shard.AppendCommand(nil, f.generation), c...)
		require.NoError(f.t, f.m.Apply(&consensus.Batch{Index: f.index, Term: 1, Commands: [][]byte{c}}, results))
		data, err := shard.ParseResult(results[0].Data)
		require.NoError(f.t, err)
		a, err := ParseAnswer(data)
		require.NoError(f.t, err)
		require.Equal(f.t, Done, a.Verdict)
	}
}

// seed returns the initial state of this node's replica of a new shard.
func (f *fencedRig) seed(id meta.ShardID) []byte {
	f.t.Helper()
	k := f.forks[id]
	require.NotNil(f.t, k)
	var b bytes.Buffer
	require.NoError(f.t, k.Write(&b, consensus.State{Index: k.Index, Term: k.Term, Rows: k.View.State().Rows}))
	require.NoError(f.t, k.View.Close())
	return b.Bytes()
}

// A replica of a new shard that is created after a crash has the same initial state as all others,
// even if the original shard has applied later commands and was swept.
func TestReplicaOfSplitCreatedAfterCrash(t *testing.T) {
	f := newFencedRig(t)
	f.run(command(Header{Closed: 5}, lead(3), fence(2, 4)), f.put(10, 10, "b", "old"), f.put(10, 10, "x", "old"), f.put(11, 20, "x", "new"), f.put(11, 20, "y", ""))
	f.run(command(Header{}, protect(1, 6), preventIntent(12, "z"), record(Record{Txn: id.Txn{Key: txn(12), Anchor: "z"}, Status: Aborted})))
	f.control(&shard.Control{Kind: shard.Split, Generation: 1, Move: 5, Key: "m", Other: 8})
	want := f.seed(8)

	f.run(f.put(21, 21, "b", "new"), command(Header{Closed: 40, Reads: 50}, lead(4), fence(2, 9), fence(3, 1), unprotect(1), protect(2, 30)))
	f.run(command(Header{}, threshold(30)))
	removed, ended, err := f.s.Sweep(100, func() meta.Span { return f.m.Header().Span })
	require.NoError(t, err)
	require.True(t, ended)
	require.Equal(t, 1, removed)
	require.NoError(t, f.m.Flush(t.Context(), f.index))
	f.crash()
	f.open()
	require.Equal(t, hlc.Timestamp(30), f.s.State().Threshold, "nothing is to be replayed")
	require.Equal(t, want, f.seed(8))
}

// A shard can be split however many transactions its commit table has. They are kept for as long as an open transaction or
// a backup protects old versions.
func TestSplitWithLargeCommitTable(t *testing.T) {
	f := newFencedRig(t)
	const txns = 800 // of 12 KB each
	for i := range uint64(txns) {
		key := strings.Repeat("k", MaxKeyBytes-9) + fmt.Sprintf("%08d", i)
		f.run(command(f.header(10+i, 10), provisional("v", key), conclude(10+i, 20)))
	}
	f.control(&shard.Control{Kind: shard.Split, Generation: 1, Move: 5, Key: "m", Other: 8})
	want := f.seed(8)
	require.NoError(t, f.m.Flush(t.Context(), f.index))
	f.crash()
	f.open()
	require.True(t, bytes.Equal(want, f.seed(8)))
	require.Equal(t, txns, f.s.table.Load().len())
}

// An idle shard does not keep its last commands in memory.
func TestCommandsAreNotRetained(t *testing.T) {
	f := &fencedRig{rig: newRig(t)}
	f.open()
	f.control(&shard.Control{Kind: shard.Begin})
	apply := func() weak.Pointer[byte] {
		h := f.header(1, 10)
		w := putOf("a", strings.Repeat("x", 1<<20))
		c := AppendWrite(AppendHeader(shard.AppendCommand(nil, f.generation), &h), &w)
		f.index++
		require.NoError(t, f.m.Apply(&consensus.Batch{Index: f.index, Term: 1, Commands: [][]byte{c}}, make([]consensus.Result, 1)))
		return weak.Make(&c[0])
	}
	command := apply()
	runtime.GC()
	require.Nil(t, command.Value())
	require.LessOrEqual(t, cap(f.s.e.appliers.take().value), keptBytes)
	require.Len(t, f.get("a", 10), 1<<20)
}

// The size of a merge is known before it begins. It includes all versions, in files or not, without
// compression.
func TestSizeForAMerge(t *testing.T) {
	f := &fencedRig{rig: newRig(t)}
	f.open()
	f.control(&shard.Control{Kind: shard.Begin})
	empty, err := f.m.SizeUpTo(1 << 30)
	require.NoError(t, err)
	require.Less(t, empty, int64(200))
	value := strings.Repeat("x", 1<<20)
	f.run(f.put(1, 10, "a", value), f.put(2, 20, "a", value))
	require.NoError(t, f.m.Flush(t.Context(), f.index))
	f.run(f.put(3, 30, "b", value), command(f.header(4, 40), writeIntent(putOf("c", value))))
	size, err := f.m.SizeUpTo(1 << 30)
	require.NoError(t, err)
	require.InDelta(t, 4<<20, size, 1<<10)
	size, err = f.m.SizeUpTo(3 << 20)
	require.NoError(t, err)
	require.EqualValues(t, 3<<20, size)
}
