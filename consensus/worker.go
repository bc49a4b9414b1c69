package consensus

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus/internal/linger"
)

// An input is one item of a worker's inbox. kind determines which fields are set.
type input struct {
	kind inputKind
	n    int      // a bucket, a node or a number of bytes
	h    *Host    // always set
	r    *replica // nil for inputs of the whole host
	msg  any      // by kind; always a pointer, so that the interface allocates nothing
}

type inputKind uint8

const (
	inputPropose      inputKind = iota // r has queued proposals or reads
	inputMessage                       // msg: *pb.Message for r from node n
	inputControl                       // msg: *controlMessage for r, or for a replica not on this node
	inputLogWritten                    // msg: *logWrite
	inputTick                          // n: bucket
	inputCall                          // msg: *call
	inputSupportEnded                  // n: node that this node no longer supports
	inputPeerReturned                  // n: node whose heartbeats arrive again
	inputUnreachable                   // n: node that messages could not be sent to
	inputTruncateLog                   // n: bytes of log that r should keep
	inputWake                          // a client called r while it was quiesced
	inputApplyDue                      // r has delayed entries for long enough
	inputExpedite                      // n: index that r should not delay
)

// A call is a function to run on a worker, which closes done afterwards.
type call struct {
	fn   func()
	done chan struct{}
}

// A worker runs the replicas of its groups. All calls into their RawNodes happen in its passes, which run on its goroutine unless a
// proposer takes a turn: see passFor.
type worker struct {
	pool *Pool
	id   int
	wake chan struct{} // holds a token while the inbox may be non-empty

	mu       sync.Mutex
	inbox    []input // guarded by mu
	turn     turn    // guarded by mu; the worker or proposer checks the inbox before it ends its turn
	deferred []input // guarded by mu; for the next Run of a manual pool

	// For the watchdogs of the hosts: serving is the host the worker works for, nil between passes,
	// and progress changes with each input, replica and flush.
	serving  atomic.Pointer[Host]
	progress atomic.Uint64

	// Owned by the goroutine that has the turn.
	drive           driveState
	servingHost     *Host // same as serving
	steps           uint64
	spareInbox      []input
	dirty           []*replica // replicas to drain in this pass
	nextPass        []*replica // replicas to drain in the next pass
	commitDeferrers []*replica // replicas with deferred commit messages, see broadcastCommit
	passes          uint64     // number of passes, including the present one
	lingering       linger.Policy
	lingeredIn      uint64 // the last pass that has used it
	toFlush         []*hostWorker
	applyScratch    applyBatch
}

// A turn says which goroutine may run the passes of a worker.
type turn uint8

const (
	nobodysTurn turn = iota
	workersTurn
	proposersTurn
)

// maxInboxMessages bounds the received messages that wait for a worker.
const maxInboxMessages = 1 << 17

// maxSpareInputs bounds the inbox that a worker keeps for reuse after a burst.
const maxSpareInputs = 1 << 14

// post adds an input to the inbox and wakes the worker. It never blocks; callers bound what they post.
func (w *worker) post(in input) {
	w.mu.Lock()
	w.inbox = append(w.inbox, in)
	first := len(w.inbox) == 1 && w.turn == nobodysTurn
	w.mu.Unlock()
	if first {
		w.signal()
	}
}

// postDeferred posts the result of background work. A manual pool handles it in the next Run.
// Within the present Run the pass that sees it would depend on timing, and a test could not be
// replayed.
func (w *worker) postDeferred(in input) {
	if !w.pool.opts.Manual {
		w.post(in)
		return
	}
	w.mu.Lock()
	w.deferred = append(w.deferred, in)
	w.mu.Unlock()
}

// signal wakes the worker's goroutine. It never blocks.
func (w *worker) signal() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// postMessage adds a received message. If the inbox is full it drops the message, which Raft
// resends, and returns false.
func (w *worker) postMessage(in input) bool {
	w.mu.Lock()
	n := len(w.inbox)
	if n < maxInboxMessages {
		w.inbox = append(w.inbox, in)
	}
	first := n == 0 && w.turn == nobodysTurn
	w.mu.Unlock()
	if first {
		w.signal()
	}
	return n < maxInboxMessages
}

// takeInbox begins a pass. It returns the inputs of the inbox and leaves it empty. The worker's goroutine keeps the turn until a pass finds no
// work: ok is false then, or if a proposer has the turn.
func (w *worker) takeInbox() (in []input, ok bool) {
	w.mu.Lock()
	if w.turn != proposersTurn {
		ok = len(w.inbox)+len(w.dirty)+len(w.toFlush) > 0 || w.hasLaterWork()
		w.turn = nobodysTurn
		w.passes++
	}
	if ok {
		w.turn, in = workersTurn, w.swapInbox()
	}
	w.mu.Unlock()
	return in, ok
}

// swapInbox returns the inputs of the inbox and leaves it empty. The caller holds mu and has the turn.
func (w *worker) swapInbox() (in []input) {
	spare := w.spareInbox[:0]
	if cap(spare) > maxSpareInputs {
		spare = nil
	}
	in, w.inbox, w.spareInbox = w.inbox, spare, nil
	return in
}

// loop is the worker's goroutine. Whenever it is woken, it runs passes until one finds no work. It returns when the
// pool quits.
func (w *worker) loop() {
	for {
		select {
		case <-w.wake:
		case <-w.pool.quit:
			return
		}
		for did := 1; ; {
			for i := 0; did > 0 && i < w.pool.opts.Yields; i++ {
				runtime.Gosched()
			}
			in, ok := w.takeInbox()
			if !ok {
				break
			}
			did = w.passOver(in)
		}
	}
}

// hasLaterWork reports whether the last pass has left work to the next.
func (w *worker) hasLaterWork() bool { return len(w.nextPass)+len(w.commitDeferrers) > 0 }

// beginStep records for the watchdogs that the next step works for h. A watchdog loads serving
// before progress.
func (w *worker) beginStep(h *Host) {
	w.steps++
	w.progress.Store(w.steps)
	if w.servingHost != h {
		w.servingHost = h
		w.serving.Store(h)
	}
}

// pass handles all present inputs, then drains each replica they marked dirty, then sends one
// message batch per destination and flushes each log once. It returns the amount of work, which is 0 if there was none except
// deferred commit messages. With a manual pool a call may mark replicas dirty without an input.
func (w *worker) pass() int {
	in, ok := w.takeInbox()
	if !ok {
		return 0
	}
	return w.passOver(in)
}

// passOver is pass for inputs that were taken from the inbox.
func (w *worker) passOver(in []input) int {
	for _, r := range w.nextPass {
		r.markDirty()
	}
	clear(w.nextPass)
	w.nextPass = w.nextPass[:0]
	for i := range in {
		w.handle(&in[i])
	}
	n := len(in)
	clear(in)
	w.spareInbox = in
	replicas := len(w.dirty)
	did := n + replicas + len(w.toFlush)
	timed := w.passes%timedPasses == 0
	for i := 0; i < len(w.dirty); i++ { // draining one replica may mark another dirty
		r := w.dirty[i]
		w.dirty[i] = nil
		r.dirty = false
		w.beginStep(r.host)
		if timed {
			r.drainTimed()
		} else {
			r.drain()
		}
	}
	w.dirty = w.dirty[:0]
	w.sendDeferredCommits()
	hosts := w.toFlush
	w.toFlush = w.toFlush[:0]
	for i, hw := range hosts {
		hosts[i] = nil
		w.beginStep(hw.host)
		hw.flush()
	}
	w.beginStep(nil)
	if charge := w.pool.opts.Charge; charge != nil && did > 0 {
		if d := charge(Work{Inputs: n, Replicas: replicas}); d > 0 {
			time.Sleep(d)
		}
	}
	return did
}

// handle runs a call, or passes an input to its host or replica, and marks that replica dirty. It releases a message's share
// of the inbox. It drops inputs for a dead host except calls, and those for a stopped replica except control messages.
func (w *worker) handle(in *input) {
	w.beginStep(in.h)
	if in.kind == inputCall {
		c := in.msg.(*call)
		c.fn()
		close(c.done)
		return
	}
	switch in.kind {
	case inputMessage:
		in.r.hostWorker.inboxBytes.Add(-dataBytes(in.msg.(*pb.Message)))
	case inputControl:
		in.h.workers[w.id].inboxBytes.Add(-in.msg.(*controlMessage).bytes())
	}
	if in.h.dead.Load() {
		return
	}
	switch in.kind {
	case inputTick:
		in.h.workers[w.id].tick(in.n)
		return
	case inputSupportEnded:
		in.h.workers[w.id].supportEnded(NodeID(in.n))
		return
	case inputPeerReturned:
		in.h.workers[w.id].peerReturned(NodeID(in.n))
		return
	case inputUnreachable:
		in.h.workers[w.id].reportUnreachable(NodeID(in.n))
		return
	case inputControl:
		in.h.workers[w.id].handleControl(in.r, in.msg.(*controlMessage))
		return
	}
	r := in.r
	if r.stopped {
		return
	}
	switch in.kind {
	case inputPropose:
	case inputTruncateLog:
		r.truncateLog(int64(in.n))
	case inputWake:
		r.wakeFor(r.id)
	case inputApplyDue:
		r.applyDelayed()
	case inputExpedite:
		r.expedite(uint64(in.n))
	case inputMessage:
		r.step(in)
	case inputLogWritten:
		r.logWritten(in.msg.(*logWrite))
	}
	r.markDirty()
}

// scheduleFlush makes the pass call hw.flush at its end.
func (w *worker) scheduleFlush(hw *hostWorker) {
	if !hw.flushScheduled {
		hw.flushScheduled = true
		w.toFlush = append(w.toFlush, hw)
	}
}
