package mvcc

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/consensus/stream"
	"github.com/phantomdb/phantomdb/txn/internal/stats"
)

// magic identifies snapshot streams of this package.
const magic = "PHMVCC01"

// maxRowBytes bounds the value of an entry of a stream. A record or an intent can be as large as its command, for which
// consensus permits 32 MiB.
const maxRowBytes = 33 << 20

// A snapshotView is a consensus.View on a Pebble snapshot.
type snapshotView struct {
	s           *Store
	index, term uint64
	state       *State
	claim       *claim
	stats       []byte // see inheritedStats
	size        logicalSize
	// isBeforeSplit says that Hold has given it the size of both parts. A part of any other view is the shard's own span, with all of its size.
	isBeforeSplit bool
	// What the store has removed since its last recount, and since its last compaction.
	uncountedBytes, unreclaimedBytes int64

	rowErr atomic.Pointer[error] // the latest failure to read a row; it makes later writes of the view fail

	mu   sync.RWMutex
	snap *pebble.Snapshot // guarded by mu; nil once closed
}

// View implements consensus.StateMachine. It takes a Pebble snapshot at the applied index. The caller must close the view.
func (s *Store) View() (consensus.View, error) {
	if err := s.e.enter(); err != nil {
		return nil, err
	}
	defer s.e.leave()
	s.mu.Lock() // keeps batches from being applied
	defer s.mu.Unlock()
	if !s.open {
		return nil, fmt.Errorf("mvcc: shard %d: view: %w", s.id, ErrClosed)
	}
	if err := s.checkpoint(); err != nil {
		return nil, err
	}
	f := &snapshotView{s: s, index: s.applied.Load(), term: s.term, state: s.state.Load(), snap: dbOf(s.e).pebble.NewSnapshot()}
	f.claim = s.claim.Load() // after the snapshot: if a neighbour has absorbed the versions, it may have changed them
	f.stats = s.inheritedStats()
	f.size = s.size
	f.uncountedBytes, f.unreclaimedBytes = s.removals.uncounted(), s.stats.removedBytes
	s.e.mu.Lock()
	s.e.views[f] = true
	s.e.mu.Unlock()
	return f, nil
}

// withSnapshot calls fn with the Pebble snapshot, and keeps it open during the call.
func (f *snapshotView) withSnapshot(fn func(*pebble.Snapshot) error) error {
	if err := f.s.e.enter(); err != nil {
		return err
	}
	defer f.s.e.leave()
	f.mu.RLock()
	defer f.mu.RUnlock()
	if f.snap == nil {
		return fmt.Errorf("mvcc: view of shard %d at index %d: %w", f.s.id, f.index, ErrClosed)
	}
	return fn(f.snap)
}

// Position implements consensus.View.
func (f *snapshotView) Position() (index, term uint64) { return f.index, f.term }

// Row implements consensus.View. It returns the value of one of the Host's rows, nil if it is missing or unreadable.
func (f *snapshotView) Row(key []byte) (value []byte) {
	f.recordError(f.withSnapshot(func(snap *pebble.Snapshot) error {
		b, closer, err := snap.Get(appendKey(nil, f.s.shard, tableRows, string(rowHost)+string(key)))
		if errors.Is(err, pebble.ErrNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		value = append([]byte{}, b...)
		return closer.Close()
	}))
	return value
}

// recordError stores a read error. Row and State cannot return errors, so they report a missing row instead,
// and the view cannot be written any more.
func (f *snapshotView) recordError(err error) {
	if err != nil {
		f.rowErr.Store(&err)
	}
}

// readError returns the error of an earlier read.
func (f *snapshotView) readError() error {
	if err := f.rowErr.Load(); err != nil {
		return fmt.Errorf("mvcc: view of shard %d at index %d: %w", f.s.id, f.index, *err)
	}
	return nil
}

// State implements consensus.View. It returns the view's index and term, and reads all rows of the Host.
func (f *snapshotView) State() consensus.State {
	s := consensus.State{Index: f.index, Term: f.term}
	f.recordError(f.withSnapshot(func(snap *pebble.Snapshot) error {
		return f.eachEntry(snap, tableRows, string(rowHost), string(rowHost+1), func(key string, it *pebble.Iterator) error {
			s.Rows = append(s.Rows, consensus.Row{Key: []byte(key[1:]), Value: append([]byte{}, it.Value()...)})
			return nil
		})
	}))
	return s
}

// eachEntry calls visit for each entry of a table with a key in [start, end).
func (f *snapshotView) eachEntry(snap *pebble.Snapshot, t table, start, end string, visit func(key string, it *pebble.Iterator) error) error {
	lower, upper := bounds(f.s.shard, t, start, end)
	switch {
	case !t.hasVersions():
	case f.claim.keeps(meta.Span{Start: start, End: end}): // also a part that was split off
		lower, upper = bounds(f.claim.space, t, start, end)
	case f.claim.isAbsorbed():
		return errors.New("the shard was merged into its neighbour")
	default:
		lower, upper = f.claim.boundsIn(t, start, end)
	}
	it, err := snap.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return err
	}
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		err = visit(keyOf(it.Key()), it)
	}
	stats.AddReads(stats.Reads{Steps: int64(it.Stats().InternalStats.PointCount)})
	return errors.Join(err, it.Error(), it.Close())
}

// Close implements consensus.View.
func (f *snapshotView) Close() error {
	if f.s.e.enter() != nil {
		return nil // the engine has closed it
	}
	defer f.s.e.leave()
	f.s.e.mu.Lock()
	delete(f.s.e.views, f)
	f.s.e.mu.Unlock()
	return f.closeSnapshot()
}

// closeSnapshot releases the storage engine's snapshot. Further calls do nothing.
func (f *snapshotView) closeSnapshot() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	snap := f.snap
	if f.snap = nil; snap == nil {
		return nil
	}
	return snap.Close()
}

// WriteTo implements consensus.View.
func (f *snapshotView) WriteTo(w io.Writer) (int64, error) { return f.write(w, "", "", f.State()) }

// WritePart implements shard.Part. It writes a snapshot stream of the keys in [start, end), with the position and the
// Host's rows of at.
func (f *snapshotView) WritePart(w io.Writer, start, end string, at consensus.State) error {
	_, err := f.write(w, start, end, at)
	return err
}

// Held implements shard.Holder: it encodes the store's own state, such as its lease, timestamps, fences,
// protections and size.
func (f *snapshotView) Held() (held []byte, err error) {
	for _, r := range f.streamRows("", consensus.State{}) {
		held = codec.AppendText(codec.AppendText(held, string(r.Key)), string(r.Value))
	}
	return held, f.readError()
}

// Hold implements shard.Holder: it replaces the view's copy of the store's own state by one that Held has encoded.
func (f *snapshotView) Hold(held []byte) error {
	st, size := &State{}, logicalSize{}
	for r := read(held); len(r.Rest) > 0; {
		var err error
		switch row, value := string(r.Bytes(MaxKeyBytes)), r.Bytes(MaxValueBytes); row {
		case string([]byte{rowPosition}):
			var p position
			p, err = parsePosition(value)
			p.copyTo(st, &size)
		case rowSize:
			err = size.loadRow(value)
		default:
			err = st.loadRow(row, value)
		}
		if err != nil {
			return err
		}
	}
	f.state, f.size, f.isBeforeSplit = st, size, true
	return nil
}

// write writes a stream of the rows with keys in [start, end), and of the store's own state at the position
// at. Each entry of the stream is a length, the Pebble key without the shard, a length and the value. A zero
// length ends the stream.
func (f *snapshotView) write(w io.Writer, start, end string, at consensus.State) (n int64, err error) {
	c := stream.NewWriter(w, magic)
	entry := func(key, value []byte) error {
		c.Uvarint(uint64(len(key)))
		c.Bytes(key)
		c.Uvarint(uint64(len(value)))
		if !c.Bytes(value) {
			return io.ErrClosedPipe // c.Close returns the cause
		}
		return nil
	}
	for _, r := range f.streamRows(start, at) {
		_ = entry(appendKey(nil, 0, tableRows, string(r.Key))[8:], r.Value) // c.Close returns the error
	}
	err = f.withSnapshot(func(snap *pebble.Snapshot) error {
		if err := f.readError(); err != nil {
			return err
		}
		for t := tableIntents; t < tableEnd; t++ {
			if err := f.eachEntry(snap, t, start, end, func(_ string, it *pebble.Iterator) error { return entry(it.Key()[8:], it.Value()) }); err != nil {
				return err
			}
		}
		return nil
	})
	if !errors.Is(err, io.ErrClosedPipe) {
		c.Fail(err)
	}
	c.Uvarint(0)
	if n, err = c.Close(); err != nil {
		return n, fmt.Errorf("mvcc: snapshot of shard %d at index %d: byte %d: %w", f.s.id, f.index, n, err)
	}
	return n, nil
}

// streamRows returns the rows of the first table of a stream, sorted: the position, the Host's rows, and the
// view's state, with the size of the keys from start on.
func (f *snapshotView) streamRows(start string, at consensus.State) []consensus.Row {
	size := f.size
	if f.isBeforeSplit && start != "" {
		_, size = size.divide(start)
	}
	p := positionOf(f.state, &size, at.Index, at.Term)
	list := []consensus.Row{{Key: []byte{rowPosition}, Value: p.append(nil)}}
	if size.isReplicated {
		list = append(list, consensus.Row{Key: []byte(rowSize), Value: size.append(nil)})
	}
	for _, r := range at.Rows {
		list = append(list, consensus.Row{Key: append([]byte{rowHost}, r.Key...), Value: r.Value})
	}
	f.state.eachRow(func(row string, value []byte) {
		list = append(list, consensus.Row{Key: []byte(row), Value: value})
	})
	slices.SortFunc(list, func(a, b consensus.Row) int { return bytes.Compare(a.Key, b.Key) })
	return list
}
