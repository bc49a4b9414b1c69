package txn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A config has the fields of txn.Options, with their defaults set. An alias there would hide their documentation from applications.
type config struct {
	Clock                                         *hlc.Clock
	Policy                                        lock.Policy
	ClosedLag, Retention, History, MaxSnapshotAge time.Duration
	MaxLocks                                      int
	Store                                         mvcc.Options
	Programs                                      map[string]Program
	Logger                                        *slog.Logger
}

// storeOptions returns the options of the storage engine in dir.
func (o *config) storeOptions(fs vfs.FS, dir string) mvcc.Options {
	m := o.Store
	m.FS, m.Dir = fs, dir
	if m.Logger == nil {
		m.Logger = o.Logger
	}
	return m
}

// A participant serves the requests to a node, and runs its maintenance. It is safe for concurrent use.
type participant struct {
	o            config
	clock        *hlc.Clock
	node         atomic.Pointer[cluster.Node]
	registry     coordinatorRegistry
	clockMonitor clockMonitor
	calls        callHandlers
	forwarding   forwardingState
	tables       recordedTables

	engine     atomic.Pointer[mvcc.Engine] // nil until the node opens it
	recoveries recoveryTable
	forgets    forgetQueue
	probeDebt  probeDebt

	ctx        context.Context // ends with Close
	cancel     context.CancelFunc
	background tasks
	parallel   callQueue

	census lockCensus

	mu           sync.Mutex
	leaseholders map[meta.ShardID]*leaseholder // guarded by mu; the latest of each shard
}

// newParticipant returns a participant for a node that is not started yet. See Join.
func newParticipant(o config) *participant {
	p := &participant{o: o, clock: o.Clock, leaseholders: map[meta.ShardID]*leaseholder{}}
	p.registry.init()
	p.recoveries.init()
	p.forwarding.init()
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.clockMonitor.init(p.clock, clockHost{
		context: p.ctx, node: &p.node, logger: o.Logger, background: &p.background, parallel: &p.parallel,
		maxIdleTime: o.Retention / thresholdSteps, visitStoredTimes: p.visitStoredTimes, endLeases: p.endLeases,
	})
	return p
}

// Join adds the participant's storage and services to the options of a node.
func (p *participant) Join(o *cluster.Options) {
	o.Stores = func(fs vfs.FS, dir string) (shard.Stores, error) {
		e, err := mvcc.Open(p.o.storeOptions(fs, dir))
		if err != nil {
			return nil, err
		}
		p.engine.Store(e)
		return e, nil
	}
	if o.Services == nil {
		o.Services = map[string]cluster.Handler{}
	}
	o.Errors = append(o.Errors, ErrFuture, ErrSnapshotTooOld, ErrProtections, ErrOutcomeExpired)
	if o.NodeServices == nil {
		o.NodeServices = map[string]cluster.NodeHandler{}
	}
	for name, h := range map[string]shardHandler{
		serviceGet: p.serveGet, serviceScan: p.serveScan, serviceLock: p.serveLock, serviceRefresh: p.serveRefresh, serviceExist: p.serveExist,
		serviceWrite: throttled(replicating(p.serveWrite)), serviceCommit: replicating(p.serveCommit),
		serviceUnlock: p.serveUnlock, serviceOutcomes: p.serveOutcomes, serviceUnresolved: p.serveUnresolved, serviceEdges: p.serveEdges,
		serviceGetClosing: p.closeThen(p.serveGet), serviceScanClosing: p.closeThen(p.serveScan), serviceProtect: p.serveProtect,
		serviceTimestamps: p.serveTimestamps, serviceLockMany: p.serveLockMany, serviceCompute: p.serveCompute, serviceComputeClosing: p.closeThen(p.serveCompute),
		serviceFill: throttled(replicating(p.serveFill)), servicePrewrite: throttled(replicating(p.servePrewrite)),
		serviceClear: p.serveClear, serviceResolveProvisional: p.serveResolveProvisional,
		serviceLease: p.serveLease, serviceComputeLogged: p.serveComputeLogged, serviceComputeOverWrites: p.serveComputeOverWrites,
		serviceComputeBatch: p.serveComputeBatch, serviceGetMany: p.serveGetMany, serviceLockAndGetMany: p.serveLockAndGetMany,
		serviceReadBarrier: p.serveReadBarrier,
		serviceForward:     p.serveForward, serviceCancelForward: p.serveCancelForward, serviceReceipt: p.serveReceipt, serviceFenceTicket: p.serveFenceTicket,
	} {
		o.Services[name] = p.withLeaseholder(h)
	}
	if o.AsyncServices == nil {
		o.AsyncServices = map[string]cluster.AsyncHandler{}
	}
	o.AsyncServices[serviceRide] = p.serveRide
	o.Metered = append(o.Metered, serviceLock, serviceLockMany, serviceLockAndGetMany, serviceWrite, serviceCommit, servicePrewrite, serviceFill)
	o.NodeServices[serviceBarriers] = p.serveBarriers
	o.NodeServices[serviceStatus] = p.serveStatus
	o.NodeServices[serviceHandOver] = p.serveHandOver
	o.NodeServices[serviceLastRead] = p.serveLastRead
	o.NodeServices[serviceWaits] = p.serveWaits
	o.NodeServices[serviceWaitsElsewhere] = p.serveWaitsElsewhere
	o.NodeServices[serviceClock] = p.clockMonitor.serveClock
	o.NodeServices[serviceCall] = p.serveCall
	o.NodeServices[serviceOpenTickets] = p.serveOpenTickets
	o.NodeServices[serviceRevoke] = p.serveRevoke
	o.NodeServices[serviceAnnounce] = p.clockMonitor.serveAnnounce
	o.NodeServices[serviceComputeOnNode] = p.serveComputeOnNode
}

// Serve starts the background work on the running node.
func (p *participant) Serve(n *cluster.Node) {
	p.node.Store(n)
	p.background.Go(p.maintain)
	p.background.Go(p.supervise)
	p.background.Go(p.clockMonitor.watchClock)
	p.background.Go(func() {
		select {
		case <-n.Done():
			p.cancel()
		case <-p.ctx.Done():
		}
		p.parallel.close()
	})
}

// Clock returns the node's hybrid logical clock.
func (p *participant) Clock() *hlc.Clock { return p.clock }

// Monitor returns the monitor of that clock.
func (p *participant) Monitor() *clockMonitor { return &p.clockMonitor }

// Config returns the configuration, which must not be changed.
func (p *participant) Config() *config { return &p.o }

// Node returns the node, or nil before Serve.
func (p *participant) Node() *cluster.Node { return p.node.Load() }

// Engine returns the storage engine, or nil until the node has opened it.
func (p *participant) Engine() *mvcc.Engine { return p.engine.Load() }

// Registry returns where the node's clients record their transactions for status requests.
func (p *participant) Registry() *coordinatorRegistry { return &p.registry }

// Context returns a context that ends when the participant or its node closes.
func (p *participant) Context() context.Context { return p.ctx }

// Parallel returns the node's queue for concurrent requests.
func (p *participant) Parallel() *callQueue { return &p.parallel }

// Go calls fn in a goroutine for which Close waits.
func (p *participant) Go(fn func()) { p.background.Go(fn) }

// LockWaiters returns the number of requests in the queues of all lock tables.
func (p *participant) LockWaiters() (n int) {
	p.mu.Lock()
	all := slices.Collect(maps.Values(p.leaseholders))
	p.mu.Unlock()
	for _, s := range all {
		n += s.locks.Stats().Waiting
	}
	return n
}

// Close ends all leases, and waits for the background work.
func (p *participant) Close() {
	p.cancel()
	p.endLeases(errClosed)
	p.background.Wait()
}

var errClosed = fmt.Errorf("txn: participant: %w", consensus.ErrClosed)

// withLeaseholder returns a handler that finds the shard's leaseholder and calls h with it. If h fails after the lease
// has ended, the handler returns the lease's error. See also rejectIfTransient. ErrUnknown always stays.
func (p *participant) withLeaseholder(h shardHandler) cluster.Handler {
	return func(ctx context.Context, r *cluster.Request) ([]byte, error) {
		s, err := p.leaseholder(ctx, r.Replica, r.Generation)
		if err != nil {
			return nil, p.rejectIfTransient(ctx, r, err)
		}
		b, err := h(ctx, s, r)
		switch {
		case err == nil || errors.Is(err, consensus.ErrUnknown):
			return b, err
		case s.checkActive() != nil:
			return nil, s.checkActive() // the evaluation may be based on stale state
		}
		return nil, p.rejectIfTransient(ctx, r, err)
	}
}

// rejectIfTransient adds ErrRejected to the error of a request that had no effect, if its cause is the state of this node and
// not the request: the node is stopping or overloaded, or the replica was closed. The client then tries again, at
// the next leaseholder if there is one. Only a client of the closed participant itself has to give up.
func (p *participant) rejectIfTransient(ctx context.Context, r *cluster.Request, err error) error {
	closed := p.ctx.Err() != nil
	switch {
	case errors.Is(err, consensus.ErrUnknown), errors.Is(err, consensus.ErrRejected):
		return err
	case closed && r.From == r.Replica.Node().ID():
		return errClosed
	case closed, ctx.Err() != nil, errors.Is(err, consensus.ErrClosed), errors.Is(err, mvcc.ErrClosed),
		errors.As(err, new(*latch.OverloadError)), errors.As(err, new(*lock.OverloadError)):
		return fmt.Errorf("%w: %w", consensus.ErrRejected, err)
	}
	return err
}

// endLeases shuts down all leaseholders. Waiting requests fail with why.
func (p *participant) endLeases(why error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.leaseholders {
		s.shutDown(why)
	}
}

// lastWritten returns when a shard's last command was proposed, 0 if it had none.
func (p *participant) lastWritten(st *mvcc.State) hlc.Timestamp {
	if st.Closed == 0 {
		return 0
	}
	return st.Closed.Add(p.o.ClosedLag)
}

// visitStoredTimes calls visit with the lastWritten of each replica.
func (p *participant) visitStoredTimes(visit func(hlc.Timestamp)) {
	p.forEachReplica(func(_ *cluster.Replica, store *mvcc.Store) { visit(p.lastWritten(store.State())) })
}
