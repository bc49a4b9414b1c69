package simulation

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/phantomdb/phantomdb"
	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn"
)

// errDead replaces the answer of a dead process: it would not have reached the client.
var errDead = errors.New("the process is dead")

// A process is a node from its start until it stops. It is also the node's file system, by which phantomdb.Start finds
// the simulated network.
type process struct {
	vfs.FS
	*phantomdb.Node // nil while it starts
	m               *machine
	owner           int32 // of its goroutines
	disk            *vfs.MemFS
	endpoint        *endpoint
	stores          []shard.Store // all that it has opened
	cancelStart     func()

	// dead says that it was killed, or has lost power. It runs on for a moment, but nothing that it does counts.
	dead      bool
	died      chan struct{}  // closed with dead
	discarded sync.WaitGroup // done when it has no goroutines and open files

	lockHistories map[uint64]lockHistory // by goroutine

	paused  bool
	resumed chan struct{} // closed at the end of the pause
	backlog []func()      // delivers the messages that have arrived meanwhile

	// beforeWrite, unless nil, is called before each change of the disk, which fails with its error.
	beforeWrite func(errorfs.Op) error
}

func (m *machine) newProcess() *process {
	p := &process{m: m, disk: m.disk, owner: int32(len(m.w.processes) + 1), died: make(chan struct{}), lockHistories: map[uint64]lockHistory{}}
	p.FS = errorfs.Wrap(m.disk, errorfs.InjectorFunc(p.beforeDiskOperation))
	m.w.processes = append(m.w.processes, p)
	return p
}

// SimulatedWire is called by phantomdb.Start.
func (p *process) SimulatedWire() cluster.Wire { return wire{p} }

// SimulatedShardBytes is called by phantomdb.Start.
func (p *process) SimulatedShardBytes() int64 { return p.m.w.ShardBytes }

// TuneSimulated is called by phantomdb.Start. Files are small, because each sync of a vfs.MemFS copies the whole file.
func (p *process) TuneSimulated(c *cluster.Options) {
	w, open, tune := p.m.w, c.Stores, c.Consensus
	c.Format = w.Format
	c.LoadWindow = cmp.Or(time.Duration(w.LoadWindow), c.LoadWindow)
	if w.LoadWindow != 0 && w.ShardBytes == 0 {
		c.SplitRate = 1
	}
	c.Log.Unprepared, c.Log.MinSegmentBytes, c.Log.MaxSegmentBytes = true, w.SegmentBytes, w.SegmentBytes
	c.Consensus = func(o *consensus.Options) {
		tune(o)
		o.LogTailBytes = w.LogTailBytes
	}
	c.Stores = func(fs vfs.FS, dir string) (shard.Stores, error) {
		stores, err := open(fs, dir)
		return recordedStores{stores, p}, err
	}
}

// TuneSimulatedTransactions is called by phantomdb.Start.
func (p *process) TuneSimulatedTransactions(o *txn.Options) {
	o.Store.MemTableBytes, o.Retention = 256<<10, time.Duration(p.m.w.Retention)
	o.Store.RowCacheBytes = cmp.Or(p.m.w.RowCacheBytes, o.Store.RowCacheBytes)
}

// recordedStores adds each store to those of the process.
type recordedStores struct {
	shard.Stores
	p *process
}

func (r recordedStores) Store(id meta.ShardID) (shard.Store, error) {
	s, err := r.Stores.Store(id)
	if err == nil {
		r.p.stores = append(r.p.stores, s)
	}
	return s, err
}

// run calls fn as a part of the process.
func (p *process) run(fn func()) {
	defer setOwner(setOwner(p.owner))
	p.awaitResume()
	fn()
	p.awaitResume()
}

// stallEvery says that a slow processor stalls a goroutine before one in so many locks.
const stallEvery = 50

// beforeLock is where the goroutines of a process stop for a pause or a slow processor.
func (p *process) beforeLock(goroutine uint64) {
	// Always the same ones, so that a background task falls behind whole operations of the others.
	if w := p.m.w; (goroutine+w.Seed)%7 == 0 && !p.dead && w.rarely("stall a few goroutines") {
		time.Sleep(time.Duration(rand.N(60*w.SyncDelay + 10*w.LinkDelay)))
	}
	p.stallAfterIdling(goroutine)
	if p.m.maxStall > 0 && !p.dead && rand.N(stallEvery) == 0 {
		p.m.stalls++
		time.Sleep(rand.N(p.m.maxStall))
	}
	p.awaitResume()
}

// A goroutine counts as a background task when it wakes after idleTime without a lock. In one of four such wake-ups it stalls
// before one of its next wakeupLocks locks, for up to maxWakeupStall.
const (
	idleTime       = 250 * time.Millisecond
	wakeupLocks    = 16
	maxWakeupStall = time.Second
)

// A lockHistory says when a goroutine last took a lock, and before which of its next locks it stalls: none unless positive.
type lockHistory struct {
	last       time.Time
	untilStall int
}

// stallAfterIdling makes background tasks act on what they have read long ago. They take too few locks for the other stalls to
// hit them, and those are shorter than the operations that they race with.
func (p *process) stallAfterIdling(goroutine uint64) {
	w := p.m.w
	if p.dead || !w.hasPoint("stall a few goroutines") {
		return
	}
	h, known := p.lockHistories[goroutine]
	if known && time.Since(h.last) > idleTime && rand.N(4) == 0 {
		h.untilStall = 1 + rand.N(wakeupLocks)
	}
	if h.untilStall--; h.untilStall == 0 {
		w.result.RarePaths++
		w.explain(outageCodes)
		time.Sleep(rand.N(maxWakeupStall)) // the injected stall, in virtual time
	}
	h.last = time.Now()
	p.lockHistories[goroutine] = h
}

func (p *process) awaitResume() {
	for p.paused {
		p.m.stalls++
		<-p.resumed
	}
}

// resume ends a pause, if there is one.
func (p *process) resume() {
	if !p.paused {
		return
	}
	backlog := p.backlog
	p.paused, p.backlog = false, nil
	close(p.resumed)
	for _, deliver := range backlog {
		deliver()
	}
}

// beforeDiskOperation gives reads and syncs their latency, and lets changes fail.
func (p *process) beforeDiskOperation(op errorfs.Op) error {
	switch op.Kind {
	case errorfs.OpFileSync, errorfs.OpFileSyncData:
		p.m.syncs++
		time.Sleep(time.Duration(p.m.w.SyncDelay+rand.N(3*p.m.w.SyncDelay)) + p.m.diskDelay)
		for p.m.diskStall != nil && !p.dead {
			select {
			case <-p.m.diskStall:
			case <-p.died:
			}
		}
	case errorfs.OpFileReadAt:
		time.Sleep(rand.N(1 + p.m.diskDelay/10))
	}
	if op.Kind.ReadOrWrite() != errorfs.OpIsWrite {
		return nil
	}
	if p.beforeWrite != nil {
		if err := p.beforeWrite(op); err != nil {
			return err
		}
	}
	if p.dead && p.disk == p.m.disk { // after a loss of power it has a disk of its own
		return errDead
	}
	return nil
}

// die ends the process at once. The caller may be one of its disk operations.
func (p *process) die() {
	p.dead, p.beforeWrite = true, nil
	close(p.died)
	p.resume()
	p.cancelStart()
	if p.m.process == p {
		p.m.process = nil
		p.discard()
	}
	if e := p.endpoint; e != nil {
		e.disconnect()
	}
}

// discard frees the goroutines and the files of a dead process, in the background.
func (p *process) discard() {
	p.discarded.Add(1)
	p.m.w.closing.Go(func() {
		defer p.discarded.Done()
		setOwner(0)
		p.Cluster().Crash()
		_ = p.Close() // its disk fails
	})
}
