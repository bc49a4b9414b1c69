package mvcc

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A reader sees the latest version at its timestamp, in whatever batches the versions were written.
// After a crash, a prefix of the log remains.
func TestVersions(t *testing.T) {
	r := newRig(t)
	require.Equal(t, []Answer{{}, {}}, r.apply(r.put(1, 10, "a", "1"), r.put(2, 20, "a", "2")))
	r.apply(r.put(3, 15, "b", "x"))
	require.NoError(t, r.s.Flush(t.Context(), r.index))
	require.Equal(t, r.index, r.s.Durable())
	r.apply(r.put(4, 30, "a", ""))
	require.Equal(t, "", r.get("a", 9))
	require.Equal(t, "1", r.get("a", 10))
	require.Equal(t, "1", r.get("a", 19))
	require.Equal(t, "2", r.get("a", 29))
	require.Equal(t, "", r.get("a", hlc.Max))
	require.Equal(t, "x", r.get("b", hlc.Max))
	require.Equal(t, "", r.get("ab", hlc.Max))
	r.crash()
	require.Equal(t, uint64(2), r.index)
	require.Equal(t, "2", r.get("a", hlc.Max))
}

// A panic in a visitor does not leave the engine open.
func TestVisitorPanics(t *testing.T) {
	r := newRig(t)
	r.apply(r.put(1, 10, "a", "1"))
	require.NoError(t, r.s.Flush(t.Context(), r.index))
	reader, err := r.s.Reader()
	require.NoError(t, err)
	require.Panics(t, func() { _, _ = reader.Scan("", "", hlc.Max, hlc.Max, func(string, *Version) bool { panic("odd") }) })
	require.NoError(t, reader.Close())
}

// A snapshot contains the state of the store when it was taken. A store that installs it has
// exactly that state, durably.
func TestSnapshot(t *testing.T) {
	r := newRig(t)
	r.apply(r.put(1, 10, "a", "1"), r.put(2, 20, "a", "2"), r.put(2, 20, "c", "3"))
	v, err := r.s.View()
	require.NoError(t, err)
	r.apply(r.put(3, 30, "a", "4"))
	var b bytes.Buffer
	n, err := v.WriteTo(&b)
	require.NoError(t, err)
	require.EqualValues(t, b.Len(), n)
	require.NoError(t, v.Close())

	to := newRig(t)
	to.s = to.shard(9)
	h := to.header(1, 5)
	to.index = 0
	require.NoError(t, to.s.Apply(&consensus.Batch{Index: 1, Commands: [][]byte{AppendWrite(AppendHeader(nil, &h), &Write{Key: "b", Kind: Put, Value: []byte("old")})}}, make([]consensus.Result, 1)))
	// Index 1 is applied there too.
	staged, err := to.s.Stage(bytes.NewReader(b.Bytes()))
	require.NoError(t, err)
	require.ErrorContains(t, staged.Install(t.Context()), "is applied")
	require.NoError(t, staged.Discard())
	r.apply(r.put(3, 40, "d", "5"))
	v, err = r.s.View()
	require.NoError(t, err)
	b.Reset()
	_, err = v.WriteTo(&b)
	require.NoError(t, err)
	staged, err = to.s.Stage(&b)
	require.NoError(t, err)
	require.Equal(t, "old", to.get("b", hlc.Max))
	require.NoError(t, staged.Install(t.Context()))
	require.Equal(t, uint64(3), to.s.Durable())
	lost := to.fs.CrashClone(vfs.CrashCloneCfg{})
	for range 2 {
		require.Equal(t, "", to.get("b", hlc.Max))
		require.Equal(t, "1", to.get("a", 15))
		require.Equal(t, "4", to.get("a", hlc.Max))
		require.Equal(t, "5", to.get("d", hlc.Max))
		require.NoError(t, to.e.Close())
		to.fs = lost
		to.open()
		to.s = to.shard(9)
	}
}

// The highest read timestamp for the next leaseholder is in the log, in snapshots, and survives
// merges.
func TestReadTimestampIsReplicated(t *testing.T) {
	r := newRig(t)
	require.Equal(t, Done, r.do(Header{Reads: 50}).Verdict)
	require.Equal(t, Done, r.do(Header{Reads: 40}).Verdict)
	require.Equal(t, hlc.Timestamp(50), r.s.State().Reads)
	require.NoError(t, r.s.Flush(t.Context(), r.index))
	r.crash()
	require.Equal(t, hlc.Timestamp(50), r.s.State().Reads)
	other := r.shard(8)
	install(t, other, snapshot(t, r.s))
	require.Equal(t, hlc.Timestamp(50), other.State().Reads)
	var s State
	s.merge(r.s.State())
	require.Equal(t, hlc.Timestamp(50), s.Reads)
}

// Commands are not applied twice, and a closed store returns errors.
func TestRefusals(t *testing.T) {
	r, other := newRig(t), newRig(t)
	other.index = 9
	other.apply(other.put(1, 10, "a", "theirs"))
	r.apply(r.put(1, 10, "a", "1"))
	r.apply(r.put(2, 20, "a", "2"))
	batch := &consensus.Batch{Index: 2, Term: 1, Commands: [][]byte{r.put(3, 20, "a", "3")}}
	results := make([]consensus.Result, 1)
	for _, batch.Index = range []uint64{0, 1, 2} {
		require.ErrorContains(t, r.s.Apply(batch, results), "2 is already applied")
		require.Equal(t, "2", r.get("a", hlc.Max))
	}
	require.ErrorContains(t, r.s.Flush(t.Context(), 3), "only 2 is applied")
	_, err := r.s.Open()
	require.ErrorContains(t, err, "already open")
	v, err := other.s.View()
	require.NoError(t, err)
	staged, err := r.s.Stage(bytes.NewReader(snapshot(t, other.s)))
	require.NoError(t, err)

	require.NoError(t, r.s.Close())
	batch.Index = 3
	require.ErrorIs(t, r.s.Apply(batch, results), ErrClosed)
	require.ErrorIs(t, r.s.Absorb(batch, v, "", ""), ErrClosed)
	require.NoError(t, v.Close())
	require.ErrorIs(t, r.s.Drop("", "", nil), ErrClosed)
	require.ErrorIs(t, staged.Install(t.Context()), ErrClosed)
	require.NoError(t, staged.Discard())
	_, err = r.s.View()
	require.ErrorIs(t, err, ErrClosed)
	_, _, err = r.s.Sweep(1, all)
	require.ErrorIs(t, err, ErrClosed)
	require.Equal(t, "2", r.get("a", hlc.Max))
	st, err := r.s.Open()
	require.NoError(t, err)
	require.Equal(t, consensus.State{Index: 2, Term: 1}, st)
}

// A destroyed replica does not return with its old contents after a power loss.
func TestDestroyOutlivesAPowerLoss(t *testing.T) {
	r := newRig(t)
	other := r.shard(8)
	require.NoError(t, other.Apply(&consensus.Batch{Index: 1, Commands: [][]byte{r.put(1, 10, "b", "theirs")}}, make([]consensus.Result, 1)))
	r.apply(r.put(1, 10, "a", "x"))
	require.NoError(t, r.s.Flush(t.Context(), r.index))
	require.NoError(t, r.s.Destroy())
	require.Zero(t, r.s.Durable())
	r.crash()
	require.Zero(t, r.s.Applied())
	require.Zero(t, r.s.Durable())
	require.Empty(t, r.get("a", 10))
	require.EqualValues(t, 1, r.shard(8).Applied())
}

// A reader of durable positions that is slower than Destroy does not raise the index of the next replica.
func TestDestroyDuringRefresh(t *testing.T) {
	r := newRig(t)
	r.apply(r.put(1, 10, "a", "x"))
	list := r.e.storesNotDurable()
	require.Same(t, r.s, list[0].store)
	require.NoError(t, r.s.Flush(t.Context(), r.index))
	it, err := dbOf(r.e).pebble.NewIter(&pebble.IterOptions{OnlyReadGuaranteedDurable: true})
	require.NoError(t, err)
	require.NoError(t, r.s.Destroy())
	require.NoError(t, r.e.raiseDurable(list, it))
	require.NoError(t, it.Close())
	require.Zero(t, r.s.Durable())
}
