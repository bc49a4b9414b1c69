package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// A Host runs one node's replicas of many Raft groups. It is safe for concurrent use.
type Host struct {
	opts        Options
	pool        *Pool
	log         *raftlog.Log
	net         transport.Transport
	logger      *slog.Logger
	peers       *peerTable
	workers     []*hostWorker // one per worker of the pool
	applier     applier
	snapshots   *snapshotter
	watchdog    *watchdog
	latency     latencyMeter
	readAhead   readAheadBudget
	configCache configCache
	logExpiry   logExpiry
	// bucketFilled holds a token after requestTicks.
	bucketFilled chan struct{}

	replicas     sync.Map     // GroupID -> *replica
	destroying   sync.Map     // GroupID -> struct{}: replica destroyed, machine not yet
	creating     sync.Map     // GroupID -> struct{}: Create is running
	dead         atomic.Bool  // no input is handled any more
	stopping     atomic.Bool  // no background work starts any more
	pendingBytes atomic.Int64 // commands of all groups, queued or in flight
	stats        hostStats

	mu      sync.Mutex
	closed  bool            // guarded by mu
	stopped chan struct{}   // closed when the host has stopped
	ctx     context.Context // cancelled when the host stops
	cancel  context.CancelFunc
	wg      sync.WaitGroup // background work; none starts once stopping is set
	// noVotesUntil ends the time after a restart in which the node neither votes nor campaigns: the
	// support that it gave before the restart may still hold. It is a time of Clock.Mono.
	noVotesUntil time.Duration
}

// New starts a host with the replicas recovered from its log.
func New(o Options) (*Host, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	h := &Host{
		opts: o, pool: o.Pool, log: o.Log, net: o.Net,
		logger: o.Logger.With("node", uint64(o.Node)),
	}
	h.stopped, h.bucketFilled = make(chan struct{}), make(chan struct{}, 1)
	h.ctx, h.cancel = context.WithCancel(context.Background())
	h.peers = newPeerTable(h)
	h.snapshots = newSnapshotter(h)
	h.watchdog = newWatchdog(h)
	h.readAhead.limit = readAheadBudgetBytes
	h.applier = inlineApplier{}
	if o.AsyncApply {
		h.pool.applyPool.start()
		h.applier = h.pool.applyPool
	}
	for _, w := range h.pool.workers {
		h.workers = append(h.workers, newHostWorker(h, w))
	}
	recovered := h.log.Groups()
	if err := h.beginIncarnation(recovered); err != nil {
		return nil, errors.Join(err, h.Close())
	}
	if err := h.recoverReplicas(recovered); err != nil {
		return nil, errors.Join(err, h.Close())
	}
	h.net.Receive(h)
	h.net.HandleStream(snapshotService, h.snapshots.receive)
	if !o.Manual {
		h.wg.Go(h.nodeTickLoop)
		h.wg.Go(h.groupTickLoop)
	}
	return h, nil
}

// Node returns the id of the host's node.
func (h *Host) Node() NodeID { return h.opts.Node }

// tryAddWork adds one to h.wg, which stop waits for. It returns false if the host is stopping.
func (h *Host) tryAddWork() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.closed {
		h.wg.Add(1)
	}
	return !h.closed
}

// runOn runs fn on w and waits for it. With a manual pool it runs fn on the caller's goroutine,
// which also calls Pool.Run. It returns false if the pool is closed and fn never runs.
func (h *Host) runOn(w *worker, fn func()) bool {
	if h.pool.opts.Manual {
		fn()
		return true
	}
	c := &call{fn: fn, done: make(chan struct{})}
	w.post(input{kind: inputCall, h: h, msg: c})
	select {
	case <-c.done:
		return true
	case <-h.pool.stopped:
	}
	select {
	case <-c.done: // ran in the worker's last pass
		return true
	default:
		return false
	}
}

// Close stops all replicas, closes their machines and the transport, and syncs and closes the log. Proposals in flight end
// in ErrUnknown. The pool keeps running.
func (h *Host) Close() error { return h.stop(false) }

// Crash stops the host as a killed process would: unflushed log writes are lost, and machines are
// closed without a flush. For tests.
func (h *Host) Crash() { _ = h.stop(true) }

// stop implements Close and, with crash, Crash. A second call waits for the first and returns nil.
func (h *Host) stop(crash bool) error {
	h.mu.Lock()
	again := h.closed
	h.closed = true
	h.mu.Unlock()
	if again {
		<-h.stopped
		return nil
	}
	defer close(h.stopped)
	if crash {
		h.dead.Store(true)
	}
	h.stopping.Store(true)
	for _, w := range h.pool.workers { // an input handled before stopping was set has started its background work by now
		h.runOn(w, func() {})
	}
	h.cancel()
	err := h.net.Close()
	h.wg.Wait()
	if crash {
		h.log.Crash()
	}
	var rest []func() error
	for i, w := range h.pool.workers {
		end := func() { rest = append(rest, h.workers[i].close()...) }
		if !h.runOn(w, end) {
			end() // the pool is closed, so no worker uses hw
		}
	}
	for _, finish := range rest {
		err = errors.Join(err, finish())
	}
	h.dead.Store(true)
	if !crash {
		err = errors.Join(err, h.log.Close())
	}
	return err
}

// fail stops the host after an error of its log, which cannot be retried: it handles no more input,
// and all pending calls fail. It runs on a worker. Close must still be called.
func (h *Host) fail(err error) {
	if h.dead.Swap(true) {
		return
	}
	h.stats.fatal.Store(&err)
	h.logger.Error("consensus: Raft log failed, host stopped; check its disk and restart the node", "err", err)
	h.replicas.Range(func(_, v any) bool {
		v.(*replica).failPending(fmt.Errorf("%w: %w", ErrClosed, err), false)
		return true
	})
}

// Err returns the error that stopped the host, or nil.
func (h *Host) Err() error {
	if p := h.stats.fatal.Load(); p != nil {
		return *p
	}
	return nil
}
