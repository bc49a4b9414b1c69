package mvcc

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/stream"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A view does not change while the store applies commands and is swept.
func TestViewIsStableWhileStoreChanges(t *testing.T) {
	r := newPopulatedRig(t)
	for i := range 200 {
		r.apply(r.put(uint64(60+i), hlc.Timestamp(100+i), fmt.Sprintf("k%03d", i), "x"))
	}
	want := snapshot(t, r.s)
	v, err := r.s.View()
	require.NoError(t, err)
	var work sync.WaitGroup
	work.Go(func() {
		for i := range 200 {
			r.apply(r.put(uint64(400+i), hlc.Timestamp(500+i), fmt.Sprintf("k%03d", i), "y"))
			r.must(Header{Closed: hlc.Timestamp(500 + i)}, unprotect(1), resolve(10, "laid", 0), resolve(12, "n", 0))
			r.must(Header{}, threshold(hlc.Timestamp(500+i)))
			_, _, err := r.s.Sweep(50, all)
			require.NoError(t, err)
		}
	})
	for range 50 {
		var b bytes.Buffer
		_, err := v.WriteTo(&b)
		require.NoError(t, err)
		require.True(t, bytes.Equal(want, b.Bytes()), "the view has changed")
	}
	work.Wait()
	require.NoError(t, v.Close())
	_, err = v.WriteTo(io.Discard)
	require.ErrorIs(t, err, ErrClosed)
}

// A truncated or damaged snapshot is rejected with an error that says so. It leaves no file, and
// does not change the store.
func TestDamagedSnapshots(t *testing.T) {
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	rng := rand.New(rand.NewPCG(seed, 5))
	from := newPopulatedRig(t)
	whole := snapshot(t, from.s)
	to := newRig(t)
	to.apply(to.put(1, 10, "a", "mine"))
	before := to.contents()
	refused := func(b []byte, what string) {
		t.Helper()
		_, err := to.s.Stage(bytes.NewReader(b))
		require.ErrorContains(t, err, "mvcc: stage for shard 7: ", what)
		require.True(t, errors.Is(err, stream.ErrDamaged) || errors.Is(err, io.ErrUnexpectedEOF), "%s: %v", what, err)
		names, _ := to.fs.List(to.e.stageDir())
		require.Empty(t, names, what)
	}
	for range 100 {
		n := rng.IntN(len(whole))
		refused(whole[:n], fmt.Sprintf("the first %d of %d bytes", n, len(whole)))
		b := bytes.Clone(whole)
		b[n] ^= byte(1 + rng.IntN(255))
		refused(b, fmt.Sprintf("byte %d is %x", n, b[n]))
	}
	require.Equal(t, before, to.contents())
	install(t, to.s, whole)
	require.Equal(t, from.contents(), to.contents())
}

// So is a complete snapshot of another shard or format.
func TestForeignSnapshots(t *testing.T) {
	position := consensus.Row{Key: appendKey(nil, 0, tableRows, string([]byte{rowPosition}))[8:], Value: (&position{index: 5}).append(nil)}
	row := func(t table, key, value string) consensus.Row {
		return consensus.Row{Key: appendKey(nil, 0, t, key)[8:], Value: []byte(value)}
	}
	r := newRig(t)
	r.apply(r.put(1, 10, "a", "mine"))
	before := r.contents()
	for want, rows := range map[string][]consensus.Row{
		"there is no position":       {row(tableVersions, "a", "x")},
		"expected ascending keys":    {position, row(tableVersions, "b", "x"), row(tableVersions, "a", "x")},
		"key 000000000000000707":     {position, row(tableEnd, "a", "x")},
		"position of 1 bytes":        {row(tableRows, string([]byte{rowPosition}), "x")},
		"intent is malformed":        {position, row(tableIntents, "a", "x")},
		"record is malformed":        {position, row(tableRecords, "a", "x")},
		`row "z" is malformed`:       {position, row(tableRows, "z", "x")},
		"key 000000000000000705ff61": {position, {Key: []byte("\x05\xffa"), Value: []byte("x")}},
	} {
		var b bytes.Buffer
		w := stream.NewWriter(&b, magic)
		for _, r := range rows {
			w.Uvarint(uint64(len(r.Key)))
			w.Bytes(r.Key)
			w.Uvarint(uint64(len(r.Value)))
			w.Bytes(r.Value)
		}
		w.Uvarint(0)
		_, err := w.Close()
		require.NoError(t, err)
		_, err = r.s.Stage(&b)
		require.ErrorIs(t, err, stream.ErrDamaged, want)
		require.ErrorContains(t, err, want)
	}
	require.Equal(t, before, r.contents())
}

// Readers see whole batches while others are applied, and versions are swept. So does a reader
// whose timestamp is protected.
func TestReadersBesideAppliersAndSweeps(t *testing.T) {
	const keys, batches = 10, 300
	r := newRig(t)
	key := func(i int) string { return fmt.Sprintf("k%02d", i) }
	round := func(ts hlc.Timestamp) (commands [][]byte) {
		for i := range keys {
			commands = append(commands, r.put(uint64(ts), ts, key(i), fmt.Sprint(ts)))
		}
		return commands
	}
	r.apply(round(1)...)
	r.must(Header{}, protect(1, 1))
	end := make(chan struct{})
	var work sync.WaitGroup
	until := func(fn func()) {
		work.Go(func() {
			for {
				select {
				case <-end:
					return
				default:
					fn()
				}
			}
		})
	}
	at := func(ts hlc.Timestamp) {
		rd, err := r.s.Reader()
		require.NoError(t, err)
		seen := map[string]int{}
		_, err = rd.Scan("", "", ts, 0, func(_ string, v *Version) bool {
			seen[string(v.Value)]++
			return true
		})
		require.NoError(t, err)
		require.NoError(t, rd.Close())
		require.Len(t, seen, 1, "at %d", ts)
		for value, n := range seen {
			require.Equal(t, keys, n, "of %s at %d", value, ts)
			require.True(t, ts != 1 || value == fmt.Sprint(ts), "what is protected has gone")
		}
	}
	until(func() { at(hlc.Max) })
	until(func() { at(1) })
	until(func() {
		_, _, err := r.s.Sweep(7, all)
		require.NoError(t, err)
	})
	until(func() {
		_, err := r.s.IntentPrevented(txn(3), "k")
		require.NoError(t, err)
		r.s.CountIntents()
	})
	for ts := hlc.Timestamp(2); ts < batches; ts++ {
		r.apply(round(ts)...)
		r.must(Header{Closed: ts})
		require.Equal(t, Protected, r.do(Header{}, threshold(ts)).Verdict)
		r.must(Header{}, threshold(1), abort(uint64(ts)))
	}
	close(end)
	work.Wait()
	r.must(Header{}, unprotect(1))
	r.must(Header{}, threshold(batches-1))
	require.Equal(t, keys*(batches-2)+2*(batches-2), r.sweep()+r.sweep(), "the first of which goes on somewhere")
	at(hlc.Max)
}

// A snapshot contains everything that a command can write, even a record with more keys than fit
// into a value. Options.MaxCommandBytes of consensus may permit such records.
func TestSnapshotOfLargeRows(t *testing.T) {
	from, to := newRig(t), newRig(t)
	long := func(s string) string { return strings.Repeat(s, MaxKeyBytes-1) }
	rec := Record{Txn: id.Txn{Key: txn(5), Anchor: long("a")}, Status: Staging, TS: 10}
	for range 2 + MaxValueBytes/MaxKeyBytes {
		rec.Promised = append(rec.Promised, long("k"))
	}
	from.must(from.header(5, 10), record(rec))
	w := putOf(long("k"), strings.Repeat("v", MaxValueBytes))
	from.must(from.header(6, 10), func(b []byte) []byte { return AppendIntent(b, long("a"), &w) })
	install(t, to.s, snapshot(t, from.s))
	got, err := to.s.Record(rec.Txn)
	require.NoError(t, err)
	require.Len(t, got.Promised, len(rec.Promised))
	require.Len(t, to.s.IntentsOf(txn(6)), 1)
}

// A view with an unreadable row is not written without it: the receiver would forget which commands
// it has applied.
func TestViewThatCannotBeRead(t *testing.T) {
	var broken atomic.Bool
	inject := errorfs.InjectorFunc(func(op errorfs.Op) error {
		if broken.Load() && (op.Kind == errorfs.OpFileRead || op.Kind == errorfs.OpFileReadAt) {
			return syscall.EIO
		}
		return nil
	})
	r := &rig{t: t, fs: vfs.NewCrashableMem()}
	var err error
	r.e, err = Open(Options{FS: errorfs.Wrap(r.fs, inject), Dir: "data", CacheBytes: 1})
	require.NoError(t, err)
	r.s = r.shard(7)
	b := &consensus.Batch{Index: 1, Term: 1}
	for i := range 100 {
		b.Rows = append(b.Rows, consensus.Row{Key: fmt.Appendf(nil, "session %02d", i), Value: bytes.Repeat([]byte{byte(i)}, 1000)})
	}
	require.NoError(t, r.s.Apply(b, nil))
	require.NoError(t, r.s.Flush(t.Context(), 1))
	for name, ask := range map[string]func(consensus.View){
		"state": func(v consensus.View) { require.Less(t, len(v.State().Rows), 100) },
		"row":   func(v consensus.View) { require.Nil(t, v.Row([]byte("session 50"))) },
	} {
		v, err := r.s.View()
		require.NoError(t, err)
		require.Nil(t, v.Row([]byte("none")))
		_, err = v.WriteTo(io.Discard)
		require.NoError(t, err, name)
		broken.Store(true)
		ask(v)
		broken.Store(false)
		_, err = v.WriteTo(io.Discard)
		require.ErrorIs(t, err, syscall.EIO, name)
		_, err = v.(*snapshotView).Held()
		require.ErrorIs(t, err, syscall.EIO, name)
		require.NoError(t, v.Close())
	}
	require.NoError(t, r.e.Close())
}
