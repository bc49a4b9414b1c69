package txn

import (
	"context"
	"errors"
	"fmt"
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

// A Participant is a node's part in the transactions of all clients: it stores the rows of the
// node's shards, and evaluates requests to those that the node leads. It is safe for concurrent
// use.
type Participant struct {
	o            Options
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
	clients    sharedState

	ctx        context.Context // ends with Close
	cancel     context.CancelFunc
	background tasks
	parallel   callQueue

	census lockCensus

	mu           sync.Mutex
	leaseholders map[meta.ShardID]*leaseholder // guarded by mu; the latest of each shard
}

// NewParticipant returns a participant for a node that is not started yet. See Join.
func NewParticipant(o Options) (*Participant, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	p := &Participant{o: o, clock: o.Clock, leaseholders: map[meta.ShardID]*leaseholder{}}
	p.registry.init()
	p.recoveries.init()
	p.forwarding.init()
	p.clients.commits = make(chan struct{}, maxUnresolvedCommits)
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.clockMonitor.init(p.clock, clockHost{
		context: p.ctx, node: &p.node, logger: o.Logger, background: &p.background, parallel: &p.parallel,
		maxIdleTime: o.Retention / thresholdSteps, visitStoredTimes: p.visitStoredTimes, endLeases: p.endLeases,
	})
	return p, nil
}

// Join sets the options of a node so that it uses the participant's storage and services.
func (p *Participant) Join(o *cluster.Options) {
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

// Serve starts the participant's background work on a node that was started with the options of
// Join. That work is cancelled when the node stops; Close waits for it.
func (p *Participant) Serve(n *cluster.Node) {
	p.node.Store(n)
	p.background.Go(p.maintain)
	p.background.Go(p.supervise)
	p.background.Go(func() { p.clients.snapshots.protect(p) })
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
func (p *Participant) Clock() *hlc.Clock { return p.clock }

// Stats counts what a participant did.
type Stats struct {
	// Commits counts the transactions of several shards whose outcome clients on this node have received.
	Commits uint64
	// Rounds is the number of consecutive rounds of consensus that their clients waited for.
	// Concurrent rounds count once.
	Rounds uint64
	// Flushes and Compactions count the background work of the node's storage.
	Flushes, Compactions uint64
	// Sublevels is the present depth of L0 in that storage, and Throttled how long writes have waited because it was too deep.
	Sublevels int
	Throttled time.Duration
	// Forwards counts the calls of Client.Forward on this node. ForwardsWasted counts those without a reply, and ForwardLookups those that
	// had to look their outcome up.
	Forwards, ForwardsWasted, ForwardLookups uint64
}

// Stats returns the counts since the participant was created.
func (p *Participant) Stats() Stats {
	s := Stats{Commits: p.clients.commitCount.Load(), Rounds: p.clients.commitRounds.Load()}
	s.Forwards, s.ForwardsWasted, s.ForwardLookups = p.clients.forwards.Load(), p.clients.forwardsWasted.Load(), p.clients.forwardLookups.Load()
	if e := p.engine.Load(); e != nil {
		s.Flushes, s.Compactions = e.Background()
		s.Sublevels, s.Throttled = e.Backlog()
	}
	return s
}

// LockWaiters returns the number of requests that wait for a lock in the shards whose leases the node holds.
func (p *Participant) LockWaiters() (n int) {
	p.mu.Lock()
	all := slices.Collect(maps.Values(p.leaseholders))
	p.mu.Unlock()
	for _, s := range all {
		n += s.locks.Stats().Waiting
	}
	return n
}

// Close stops the participant, and returns when its background work has ended.
func (p *Participant) Close() {
	p.cancel()
	p.endLeases(errClosed)
	p.background.Wait()
}

var errClosed = fmt.Errorf("txn: participant: %w", consensus.ErrClosed)

// withLeaseholder returns a handler that finds the shard's leaseholder and calls h with it. If h fails after the lease
// has ended, the handler returns the lease's error. See also rejectIfTransient. ErrUnknown always stays.
func (p *Participant) withLeaseholder(h shardHandler) cluster.Handler {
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
func (p *Participant) rejectIfTransient(ctx context.Context, r *cluster.Request, err error) error {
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

// sharedState is what the clients of a node share.
type sharedState struct {
	snapshots openSnapshots
	barriers  barrierRounds
	deferrals deferralCredit
	commits   chan struct{} // a slot for each transaction of several shards that is being committed or resolved

	// See Stats.
	commitCount, commitRounds                atomic.Uint64
	forwards, forwardsWasted, forwardLookups atomic.Uint64
}

// endLeases shuts down all leaseholders. Waiting requests fail with why.
func (p *Participant) endLeases(why error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.leaseholders {
		s.shutDown(why)
	}
}

// lastWritten returns when a shard's last command was proposed, 0 if it had none.
func (p *Participant) lastWritten(st *mvcc.State) hlc.Timestamp {
	if st.Closed == 0 {
		return 0
	}
	return st.Closed.Add(p.o.ClosedLag)
}

// visitStoredTimes calls visit with the lastWritten of each replica.
func (p *Participant) visitStoredTimes(visit func(hlc.Timestamp)) {
	p.forEachReplica(func(_ *cluster.Replica, store *mvcc.Store) { visit(p.lastWritten(store.State())) })
}

// CheckClock returns a *SkewedError if the node's clock is wrong, so that it must serve nothing. It also does so from a step of
// the wall clock until a majority of the nodes agrees with that. Requests still succeed for a moment then.
func (p *Participant) CheckClock() error { return p.clockMonitor.check() }

// ClockOffsets returns the result of the latest comparison of wall clocks.
func (p *Participant) ClockOffsets() hlc.Verdict { return p.clockMonitor.lastVerdict() }
