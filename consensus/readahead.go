package consensus

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// Raft asks its storage for entries on the worker and expects them at once, but the log keeps only
// the latest ones in memory. Reading the others would block all groups of the worker on the disk.
// The storage therefore returns no entries, reads them in the background, and makes Raft ask again:
//
//   - For a follower that lags, Raft then sends an empty append, which still finds the end of the
//     follower's log. When the entries are in memory, Raft gets a heartbeat response in the
//     follower's name.
//   - For entries to apply, Raft returns a Ready without them. When they are in memory, the replica
//     is drained.
//   - Before a campaign Raft searches the committed entries that are not yet applied for
//     configuration changes. An incomplete list would be wrong, so replicas campaign only once they
//     have caught up.

const (
	// maxReadAheadWindows bounds the windows of one replica: in a group of five, one per follower.
	maxReadAheadWindows = 4
	// readAheadBudgetBytes bounds the windows of a host, including reads in progress.
	readAheadBudgetBytes = 64 << 20
)

// readAheadBytes bounds one window, except for a single larger entry. It is four appends of the
// largest size, so that one is in flight while the next window is read.
func (o *Options) readAheadBytes() int64 { return 4 * o.appendBytes }

// A readAheadBudget limits the memory of a host's windows. Reads beyond it wait in a queue.
type readAheadBudget struct {
	mu    sync.Mutex
	limit int64               // guarded by mu
	used  int64               // guarded by mu. Invariant: used <= limit, except for a single read.
	queue []*readAheadRequest // guarded by mu
}

// A readAheadRequest is a read of a replica's log, in progress or queued.
type readAheadRequest struct {
	r     *replica
	lo    uint64
	bytes int64 // charged to the budget
}

// readAheadState holds the windows of a replica. It belongs to the worker.
type readAheadState struct {
	windows  []readAheadWindow
	pending  *readAheadRequest // at most one
	forApply bool              // Raft is asking for entries to apply
	resuming bool              // Raft is retrying followers, which may need the same window
	useClock uint64            // counts the uses of windows
}

// A readAheadWindow is a range of log entries in memory.
type readAheadWindow struct {
	*raftlog.Window
	bytes     int64
	lastUsed  uint64 // value of useClock at its last use
	idleTicks int    // ticks since its last use
	consumed  bool   // its last entry has been used
}

// Entries implements raft.Storage: it returns the entries in [lo, hi) from the cache or a read-ahead
// window. If they are not in memory, it starts a background read and returns none. It blocks on the
// disk only where Raft cannot do without them: on a non-leader, unless they are entries to apply.
func (s storage) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	r := s.r
	var space [maxReadAheadWindows]*raftlog.Window
	windows := space[:0]
	for i := range r.readAhead.windows {
		windows = append(windows, r.readAhead.windows[i].Window)
	}
	list, err := s.InMemory(lo, hi, maxSize, windows)
	if err != nil {
		return s.readFailed(lo, err)
	}
	if lo >= hi {
		return list, nil
	}
	if len(list) > 0 {
		if len(windows) > 0 {
			r.markConsumed(lo, lo+uint64(len(list)))
		}
		return list, nil
	}
	if r.rn != nil && (r.readAhead.forApply || r.rn.BasicStatus().RaftState == raft.StateLeader) {
		r.startReadAhead(lo)
		return nil, nil
	}
	r.host.stats.blockingReads.Add(1)
	if list, err = s.Group.Entries(lo, hi, maxSize); err != nil {
		return s.readFailed(lo, err)
	}
	return list, nil
}

// readFailed returns an answer for Raft when the log cannot return entries that it must have. On nearly
// every error Raft would panic and end the process, which may run other nodes with intact logs. So
// readFailed stops the host and gives an answer that makes Raft do nothing more: no entries to
// apply, an empty append or, in the search before a campaign, a configuration change, which forbids
// the campaign. A leader may ask for entries that were truncated; the follower then gets a
// snapshot.
func (s storage) readFailed(lo uint64, err error) ([]*pb.Entry, error) {
	r := s.r
	leads := r.rn != nil && r.rn.BasicStatus().RaftState == raft.StateLeader
	if leads && !r.readAhead.forApply && errors.Is(err, raft.ErrCompacted) {
		return nil, raft.ErrCompacted
	}
	r.host.fail(fmt.Errorf("consensus: group %d: read log at index %d: %w", r.group, lo, err))
	if leads || r.readAhead.forApply {
		return nil, nil
	}
	return []*pb.Entry{{Type: pb.EntryConfChangeV2.Enum(), Index: new(lo), Term: new(uint64(0))}}, nil
}

// markConsumed records the use of the entries in [lo, hi). It drops a window whose last entry was
// used, and starts to read the next one when half of a window was used.
func (r *replica) markConsumed(lo, hi uint64) {
	next := uint64(0)
	for i := range r.readAhead.windows {
		w := &r.readAhead.windows[i]
		if hi > w.First() && lo < w.End() {
			r.readAhead.useClock++
			w.lastUsed, w.idleTicks = r.readAhead.useClock, 0
			if hi > w.First()+(w.End()-w.First())/2 {
				next = max(next, w.End())
			}
			w.consumed = w.consumed || hi >= w.End()
		}
	}
	r.dropConsumed()
	if last, err := r.log.LastIndex(); next > 0 && err == nil && next <= last && !r.log.Cached(next) && !r.hasReadAhead(next) {
		r.startReadAhead(next)
	}
}

// dropConsumed drops consumed windows, but not while Raft retries several followers that wait for
// the same window. The second follower would have the window read again, after which Raft would
// retry the first one too, and so on for ever.
func (r *replica) dropConsumed() {
	if r.readAhead.resuming {
		return
	}
	r.readAhead.windows = slices.DeleteFunc(r.readAhead.windows, func(w readAheadWindow) bool {
		if w.consumed {
			r.host.readAhead.release(w.bytes)
		}
		return w.consumed
	})
}

// hasReadAhead reports whether a read-ahead window holds the entry at index i.
func (r *replica) hasReadAhead(i uint64) bool {
	return slices.ContainsFunc(r.readAhead.windows, func(w readAheadWindow) bool { return w.First() <= i && i < w.End() })
}

// startReadAhead starts to read a window from lo on. If another read is in progress it does
// nothing: Raft asks again after that read.
func (r *replica) startReadAhead(lo uint64) {
	if r.readAhead.pending != nil || r.stopped || r.host.stopping.Load() || r.host.dead.Load() {
		return
	}
	// a larger entry is read as a whole
	req := &readAheadRequest{r: r, lo: lo, bytes: max(r.host.opts.readAheadBytes(), r.log.SizeTo(lo)-r.log.SizeTo(lo-1))}
	r.readAhead.pending = req
	r.host.readAhead.request(req)
}

// request starts a read if the budget allows it, else queues it.
func (b *readAheadBudget) request(req *readAheadRequest) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue = append(b.queue, req)
	b.startQueued()
}

// release returns bytes to the budget, and starts the queued reads that then fit.
func (b *readAheadBudget) release(bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= bytes
	b.startQueued()
}

// usedBytes returns the bytes in use.
func (b *readAheadBudget) usedBytes() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// startQueued starts the queued reads that the budget allows. b.mu must be held. It runs on a
// worker of the host, so that no read starts after the host has stopped.
func (b *readAheadBudget) startQueued() {
	for len(b.queue) > 0 {
		req := b.queue[0]
		if req.r.host.stopping.Load() {
			return
		}
		if b.used > 0 && b.used+req.bytes > b.limit {
			return
		}
		b.queue[0] = nil
		b.queue = b.queue[1:]
		b.used += req.bytes
		req.r.host.stats.readAheads.Add(1)
		req.r.host.wg.Go(req.run)
	}
	b.queue = nil
}

// run reads the window and passes it to the worker.
func (req *readAheadRequest) run() {
	got, err := req.r.log.ReadAhead(req.lo, req.r.host.opts.readAheadBytes())
	req.r.runOnWorker(func() { req.r.readAheadDone(req, got, err) })
}

// readAheadDone stores a window and makes Raft ask for its entries. A failed read stops the host,
// unless the log was truncated meanwhile.
func (r *replica) readAheadDone(req *readAheadRequest, window *raftlog.Window, err error) {
	r.readAhead.pending = nil
	if r.stopped || r.host.dead.Load() || err != nil {
		r.host.readAhead.release(req.bytes)
	}
	switch {
	case r.stopped || r.host.dead.Load():
		return
	case errors.Is(err, raft.ErrCompacted), errors.Is(err, raft.ErrUnavailable):
		// The log was truncated or reset meanwhile. Raft will notice.
	case err != nil:
		r.host.fail(fmt.Errorf("consensus: group %d: read log at index %d: %w", r.group, req.lo, err))
		return
	default:
		if len(r.readAhead.windows) == maxReadAheadWindows {
			r.dropOldestWindow()
		}
		r.readAhead.useClock++
		// A window at the end of the log is smaller than was reserved.
		spare := max(0, req.bytes-window.Bytes())
		r.host.readAhead.release(spare)
		r.readAhead.windows = append(r.readAhead.windows, readAheadWindow{Window: window, bytes: req.bytes - spare, lastUsed: r.readAhead.useClock})
	}
	if r.role == raft.StateLeader {
		r.wake() // without ticks it would never drop a window that no follower uses
	}
	r.resumeFollowers()
	r.markDirty()
}

// resumeFollowers makes Raft retry the followers whose next entries are now in memory. Only a
// response of the follower has that effect, so it forges a heartbeat response. That is safe for a
// follower which was active recently anyway, as far as CheckQuorum is concerned, and without a
// context it confirms no read. The other followers answer the next heartbeat.
func (r *replica) resumeFollowers() {
	if r.role != raft.StateLeader {
		return
	}
	var waiting []uint64
	r.rn.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if ReplicaID(id) != r.id && p.RecentActive && p.State != tracker.StateSnapshot && r.hasReadAhead(p.Next) {
			waiting = append(waiting, id)
		}
	})
	r.readAhead.resuming = true
	for _, id := range waiting {
		_ = r.rn.Step(&pb.Message{Type: pb.MsgHeartbeatResp.Enum(), From: new(id), To: new(uint64(r.id)), Term: new(r.term)})
	}
	r.handleReady() // entries to apply may be in the same window, which else would be read again for them
	r.readAhead.resuming = false
	r.dropConsumed()
}

// dropOldestWindow drops the least recently used read-ahead window, and releases its memory.
func (r *replica) dropOldestWindow() {
	oldest := 0
	for i := range r.readAhead.windows {
		if r.readAhead.windows[i].lastUsed < r.readAhead.windows[oldest].lastUsed {
			oldest = i
		}
	}
	r.host.readAhead.release(r.readAhead.windows[oldest].bytes)
	r.readAhead.windows = slices.Delete(r.readAhead.windows, oldest, oldest+1)
}

// dropReadAhead drops all windows.
func (r *replica) dropReadAhead() {
	for len(r.readAhead.windows) > 0 {
		r.dropOldestWindow()
	}
}

// tickReadAhead drops unused windows, so that a follower which left again does not hold back the
// reads of others.
func (r *replica) tickReadAhead() {
	for i := len(r.readAhead.windows) - 1; i >= 0; i-- {
		w := &r.readAhead.windows[i]
		if w.idleTicks++; w.idleTicks > r.host.opts.ElectionTicks {
			r.host.readAhead.release(w.bytes)
			r.readAhead.windows = slices.Delete(r.readAhead.windows, i, i+1)
		}
	}
}

// replaying reports whether committed entries must be read from disk before they can be applied.
// Before a campaign Raft would read all of them.
func (r *replica) replaying() bool {
	applied := r.applied.Load()
	return applied < r.committed.Load() && !r.log.Cached(applied+1)
}
