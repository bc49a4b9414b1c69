package shard_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
)

// A shard accepts no commands before Begin, and then only those for its generation, even if they share a
// batch with others.
func TestFenceChecksGeneration(t *testing.T) {
	n := newNode(t)
	n.open(2)
	require.NoError(t, n.machines[2].Apply(&consensus.Batch{Index: 7, Term: 1, Rows: rows(false)}, nil))
	n.applied[2] = 7
	_, err := shard.ParseResult(n.apply(2, entry{commands: [][]byte{put(0, "a")}})[0].Data)
	require.Zero(t, header(t, err).Generation)
	_, err = n.control(2, &shard.Control{Kind: shard.Split, Move: 1, Key: "m", Other: 3})
	header(t, err)
	_, err = n.control(2, &shard.Control{Kind: shard.Begin, Span: meta.Span{Start: "a", End: "z"}})
	require.NoError(t, err)
	h, err := n.control(2, &shard.Control{Kind: shard.Begin, Span: meta.Span{}})
	require.NoError(t, err)
	require.Equal(t, meta.Span{Start: "a", End: "z"}, h.Span, "Begin was applied before")

	results := n.apply(2, entry{commands: [][]byte{
		put(1, "b"), put(2, "c"), nil, put(1, "d"), put(0, "e"), {9}, kv.EncodePut(nil, []byte("f"), nil), put(1, "g"),
	}})
	for i, ok := range []bool{true, false, false, true, false, false, false, true} {
		answer, err := shard.ParseResult(results[i].Data)
		if !ok {
			require.Error(t, err, "command %d", i)
			continue
		}
		require.NoError(t, err)
		o, err := kv.ParseOutcome(answer)
		require.NoError(t, err)
		require.True(t, o.Done)
	}
	require.Equal(t, []string{"b", "d", "g"}, n.keys(2))
	_, err = shard.ParseResult(results[1].Data)
	require.Equal(t, uint64(1), header(t, err).Generation)
	_, err = shard.ParseResult(results[2].Data)
	require.ErrorContains(t, err, "malformed")

	// A Control must be the only command of its entry.
	split := (&shard.Control{Kind: shard.Split, Generation: 1, Move: 1, Key: "m", Other: 3}).Encode()
	_, err = shard.ParseControlResult(n.apply(2, entry{commands: [][]byte{split}})[0].Data)
	require.ErrorContains(t, err, "malformed")
	require.Equal(t, "z", n.machines[2].Header().Span.End)
	for _, bad := range [][]byte{nil, {0xe2}, {99}, append(split, 0)} {
		_, err = shard.ParseControlResult(n.apply(2, entry{commands: [][]byte{bad}, alone: true})[0].Data)
		require.ErrorContains(t, err, "malformed")
	}
	n.put(2, 1, "h")
}

// The Host computes its result rows from the results that clients get, including those of the fence.
func TestResultRowsSeeAllResults(t *testing.T) {
	for _, mixed := range []bool{false, true} {
		n := newNode(t)
		n.begin(2, meta.Span{})
		commands := [][]byte{put(1, "a"), put(1, "b")}
		if mixed {
			commands = [][]byte{put(1, "a"), put(7, "x"), put(1, "b")}
		}
		results := make([]consensus.Result, len(commands))
		var seen []consensus.Result
		b := &consensus.Batch{Index: 9, Term: 1, Commands: commands, ResultRows: func(r []consensus.Result) []consensus.Row {
			seen = append(seen, r...)
			return []consensus.Row{{Key: []byte("s"), Value: []byte{1}}}
		}}
		require.NoError(t, n.machines[2].Apply(b, results))
		require.Equal(t, results, seen)
		for _, r := range seen {
			require.NotEmpty(t, r.Data)
		}
	}
}

// A store that uses the answer byte of the fence stops its replica.
func TestReservedAnswerByteFromStore(t *testing.T) {
	n := newNode(t)
	n.begin(2, meta.Span{})
	m := n.machines[2]
	liar := shard.New(shard.Options{Shard: 2, Store: &badAnswerStore{Store: m.Store()}})
	_, err := liar.Open()
	require.NoError(t, err)
	err = liar.Apply(&consensus.Batch{Index: 9, Term: 1, Commands: [][]byte{put(1, "a")}}, make([]consensus.Result, 1))
	require.ErrorContains(t, err, "reserved for the fence")
}

type badAnswerStore struct{ shard.Store }

func (l *badAnswerStore) Open() (consensus.State, error) {
	h := shard.Header{Shard: 2, Generation: 1}
	return consensus.State{Index: 8, Term: 1, Rows: append(rows(false), consensus.Row{Key: []byte("shard"), Value: h.Append(nil)})}, nil
}

func (l *badAnswerStore) Apply(b *consensus.Batch, results []consensus.Result) error {
	err := l.Store.Apply(b, results)
	for i := range results {
		results[i].Data = []byte{0xff}
	}
	return err
}

// A machine does not open with the header of another shard, nor with a malformed one.
func TestForeignHeader(t *testing.T) {
	n := newNode(t)
	n.begin(2, meta.Span{})
	require.NoError(t, n.machines[2].Flush(t.Context(), n.applied[2]))
	store, err := kv.New(kv.Options{FS: n.fs, Dir: "shards/2"})
	require.NoError(t, err)
	_, err = shard.New(shard.Options{Shard: 3, Store: store}).Open()
	require.ErrorContains(t, err, "the store has the header of shard 2")
	_, err = shard.ParseHeader([]byte{9, 1})
	require.ErrorContains(t, err, "expected version 1")
	whole := n.machines[2].Header().Append(nil)
	for i := range whole {
		_, err = shard.ParseHeader(whole[:i])
		require.Error(t, err)
	}
	_, err = shard.ParseHeader(append(whole, 0))
	require.Error(t, err)
}

// While the leader waits for a split, the shard rejects reads of the right half.
func TestBlockReads(t *testing.T) {
	n := newNode(t)
	n.begin(2, meta.Span{Start: "a", End: "z"})
	m := n.machines[2]
	_, err := m.BlockReads(7, "m")
	header(t, err)
	before := m.Header()
	first, err := m.BlockReads(1, "m")
	require.NoError(t, err)
	require.NotSame(t, before, m.Header(), "readers notice the change")
	second, err := m.BlockReads(1, "m")
	require.NoError(t, err)
	_, err = m.BlockReads(1, "n")
	header(t, err)
	barred := func() bool { return !m.Header().Accepts("m") }
	require.True(t, barred())
	require.True(t, m.Header().Accepts("l"))
	require.False(t, m.Header().Covers(meta.Span{Start: "l", End: "m0"}))
	require.True(t, m.Header().Covers(meta.Span{Start: "l", End: "m"}))
	require.False(t, m.Header().Covers(meta.Span{Start: "l"}))
	first()
	first()
	require.True(t, barred(), "the second split may still be applied")
	n.put(2, 1, "x") // writes are accepted until the split is applied
	second()
	require.False(t, barred())

	undo, err := m.BlockReads(1, "m")
	require.NoError(t, err)
	_, err = n.control(2, &shard.Control{Kind: shard.Fence, Generation: 1, Move: 1})
	require.NoError(t, err)
	require.False(t, barred(), "the fence made the split stale")
	again, err := m.BlockReads(2, "m")
	require.NoError(t, err)
	undo()
	require.True(t, barred())
	again()
	require.False(t, barred())
}
