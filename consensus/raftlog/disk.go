package raftlog

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/consensus/folder"
)

// A Disk is a physical log. It is safe for concurrent use.
type Disk struct {
	// Set by OpenDisk.
	fs      vfs.FS
	dir     string
	opts    Options
	lock    io.Closer
	storeID uint64 // random id, part of each checksum

	flushWake   chan struct{} // wakes the flusher, capacity 1
	prepareWake chan struct{} // wakes the preparer, capacity 1
	stopFlusher chan struct{} // closed to stop the flusher
	wg          sync.WaitGroup
	// The preparer stops first, because it waits for the flusher.
	preparer     sync.WaitGroup
	stopPreparer chan struct{}

	// flushLock is held during a flush, gcLock while segments are scanned or collected. They are
	// channels because they are held during I/O. Lock order: gcLock, flushLock, Group.mu, mu.
	flushLock   chan struct{}
	gcLock      chan struct{}
	readBuffers chan []byte // buffers for reads that skip other groups' records

	buffered  atomic.Int64  // bytes appended and not yet written
	flushStep atomic.Uint64 // progress of flushes, odd during one; changed by the holder of flushLock
	// syncClock is twice the result of SyncTime. During a sync it is odd, and lacks the present time.
	syncClock atomic.Int64
	spareNum  atomic.Uint32
	stats     counters
	failure   atomic.Pointer[failure]

	// Owned by the holder of flushLock.
	unsynced       bool // data was written since the last sync
	flushedBuf     buffer
	currentSegment *segment // segment of the last write
	syncedTo       position // same as durable

	mu               sync.Mutex
	closed           bool              // guarded by mu
	buf              buffer            // guarded by mu
	spareBuf         []byte            // guarded by mu; memory for the next segmentWrite
	tail             position          // guarded by mu; position of the next frame
	tailLimit        int64             // guarded by mu; size of the segment at tail
	prevSegmentEnd   uint32            // guarded by mu; end of the previous segment
	nextSegmentBytes int64             // guarded by mu; size of the next segment
	shrunkAt         uint32            // guarded by mu; the segment that Shrink started last, 0 if none
	segments         []*segment        // guarded by mu; consecutively numbered, never empty
	spares           []spare           // guarded by mu
	written          position          // guarded by mu; written up to here
	durable          position          // guarded by mu. Invariant: durable <= written <= tail.
	syncing          position          // guarded by mu; the latest syncing flush makes everything before it durable
	flushesBegun     uint64            // guarded by mu
	flushesReported  uint64            // guarded by mu; those that have called their Completions
	owners           map[uint64]*owner // guarded by mu
	detaches         uint64            // guarded by mu; number of calls of Close and Crash of Logs
	cache            cache             // guarded by mu
	liveEntries      int64             // guarded by mu; in all groups
}

type failure struct{ err error }

// OpenDisk opens the physical log in dir and recovers it. It creates dir if necessary. It returns a
// *CorruptionError if durable data is damaged or missing, a *VersionError for an unknown format,
// and an error if another Disk has dir open.
func OpenDisk(fs vfs.FS, dir string, o Options) (*Disk, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	d := &Disk{
		fs: fs, dir: dir, opts: o,
		flushWake: make(chan struct{}, 1), prepareWake: make(chan struct{}, 1),
		stopFlusher: make(chan struct{}), stopPreparer: make(chan struct{}),
		flushLock: make(chan struct{}, 1), gcLock: make(chan struct{}, 1),
		readBuffers:      make(chan []byte, maxReadBuffers),
		nextSegmentBytes: o.MinSegmentBytes,
		owners:           make(map[uint64]*owner),
	}
	if err := d.makeDir(); err != nil {
		return nil, err
	}
	lock, err := folder.Lock(fs, dir, lockName)
	if err != nil {
		return nil, fmt.Errorf("raftlog: lock %s: %w", dir, err)
	}
	d.lock = lock
	if err := d.recoverLog(); err != nil {
		return nil, errors.Join(err, d.closeFiles(), lock.Close())
	}
	if !o.Inline {
		d.wg.Go(d.flushLoop)
		d.preparer.Go(d.gcAndPreallocateLoop)
		signal(d.prepareWake)
	}
	return d, nil
}

// Log opens the logical log of an owner, and returns an error that wraps ErrOwned if it is already
// open. If it was closed or crashed, it is read back from the segments; other owners continue
// meanwhile.
func (d *Disk) Log(id uint64) (*Log, error) {
	d.gcLock <- struct{}{}
	defer func() { <-d.gcLock }()
	d.mu.Lock()
	o := d.owners[id]
	if o == nil {
		o = d.newOwner(id)
	}
	closed, open := d.closed, o.openLog != nil
	d.mu.Unlock()
	switch {
	case closed:
		return nil, fmt.Errorf("raftlog: open owner %d: %w", id, ErrClosed)
	case open:
		return nil, fmt.Errorf("raftlog: open owner %d: %w", id, ErrOwned)
	}
	if err := d.Err(); err != nil {
		return nil, fmt.Errorf("raftlog: open owner %d: %w", id, err)
	}
	if err := d.reloadOwner(o); err != nil {
		return nil, fmt.Errorf("raftlog: open owner %d: %w", id, err)
	}
	l := &Log{disk: d, owner: id, ownerState: o}
	d.mu.Lock()
	o.openLog = l
	d.mu.Unlock()
	o.forEachGroup(func(g *Group) {
		g.mu.Lock()
		g.log = l
		g.mu.Unlock()
	})
	return l, nil
}

// Inline reports whether the caller must call Flush.
func (d *Disk) Inline() bool { return d.opts.Inline }

// A Mark is a position in the physical log with the id Log. Marks of one log are ordered.
type Mark struct {
	Log             uint64
	Segment, Offset uint32
}

// Before reports whether m is before o in the same log.
func (m Mark) Before(o Mark) bool {
	return m.Log == o.Log && position{m.Segment, m.Offset}.before(position{o.Segment, o.Offset})
}

// String returns the position without the log.
func (m Mark) String() string { return fmt.Sprintf("segment %d, offset %d", m.Segment, m.Offset) }

// Durable returns up to where the log is durable. It never decreases, not even when the log is
// opened again after a crash: a log that ends before an earlier Mark is an old copy.
func (d *Disk) Durable() Mark {
	d.mu.Lock()
	defer d.mu.Unlock()
	return Mark{d.storeID, d.durable.seg, d.durable.off}
}

// Buffered returns the number of bytes appended and not yet written.
func (d *Disk) Buffered() int64 { return d.buffered.Load() }

// Err returns the error that stopped the Disk, or nil.
func (d *Disk) Err() error {
	if f := d.failure.Load(); f != nil {
		return f.err
	}
	return nil
}

// fail stops the Disk with err, unless it has stopped already, and returns the error that stopped
// it.
func (d *Disk) fail(err error) error {
	if d.failure.CompareAndSwap(nil, &failure{err}) {
		d.opts.Logger.Error("raftlog: I/O error, log stopped; check the disk and restart the node", "dir", d.dir, "err", err)
	}
	return d.Err()
}

// Close writes and syncs the buffer, calls the waiting Completions and releases the directory.
// Writes to Logs that are still open then get ErrClosed. It returns the error that stopped the
// Disk, if any.
func (d *Disk) Close() error {
	d.mu.Lock()
	again := d.closed
	d.closed = true
	d.mu.Unlock()
	if again {
		return nil
	}
	close(d.stopPreparer)
	d.preparer.Wait()
	d.gcLock <- struct{}{} // wait for a running scan
	defer func() { <-d.gcLock }()
	close(d.stopFlusher)
	d.wg.Wait()
	d.flush(true)
	d.writeEndFrame()
	return errors.Join(d.Err(), d.closeFiles(), d.lock.Close())
}

// stopping reports whether the background work should stop.
func (d *Disk) stopping() bool {
	select {
	case <-d.stopPreparer:
		return true
	default:
		return false
	}
}

// closeFiles closes the open files of all segments, without a sync, and returns their joined errors.
func (d *Disk) closeFiles() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	var err error
	for _, s := range d.segments {
		if s.file != nil {
			err = errors.Join(err, s.file.Close())
			s.file = nil
		}
	}
	return err
}

// newStoreID returns a random id for a new store.
func newStoreID() (uint64, error) {
	var b [8]byte
	if _, err := rand.Read(b[:]); err != nil {
		return 0, fmt.Errorf("raftlog: draw the id of a new store: %w", err)
	}
	return le.Uint64(b[:]), nil
}

// GroupID identifies a Raft group.
type GroupID uint64

// ReplicaID identifies a replica within its group. It is never reused.
type ReplicaID uint64
