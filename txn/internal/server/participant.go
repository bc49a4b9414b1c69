package server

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
	"github.com/phantomdb/phantomdb/txn/internal/clock"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A Config has the fields of txn.Options, with their defaults set. An alias there would hide their documentation from applications.
type Config struct {
	Clock                                         *hlc.Clock
	Policy                                        lock.Policy
	ClosedLag, Retention, History, MaxSnapshotAge time.Duration
	MaxLocks                                      int
	Store                                         mvcc.Options
	Programs                                      map[string]Program
	Logger                                        *slog.Logger
}

// storeOptions returns the options of the storage engine in dir.
func (o *Config) storeOptions(fs vfs.FS, dir string) mvcc.Options {
	m := o.Store
	m.FS, m.Dir = fs, dir
	if m.Logger == nil {
		m.Logger = o.Logger
	}
	return m
}

// A Participant serves the requests to a node, and runs its maintenance. It is safe for concurrent use.
type Participant struct {
	o          Config
	clock      *hlc.Clock
	node       atomic.Pointer[cluster.Node]
	registry   Registry
	monitor    clock.Monitor
	calls      callHandlers
	forwarding forwardingState
	tables     recordedTables
	closed     closedSpans
	used       usedLeaseholders

	leaseholderFunc atomic.Pointer[LeaseholderFunc]

	attachments receivedAttachments

	engine     atomic.Pointer[mvcc.Engine] // nil until the node opens it
	recoveries recoveryTable
	forgets    forgetQueue
	probeDebt  probeDebt

	ctx        context.Context // ends with Close
	cancel     context.CancelFunc
	background tasks.Group
	parallel   tasks.Queue

	census lockCensus

	mu           sync.Mutex
	leaseholders map[meta.ShardID]*Leaseholder // guarded by mu; the latest of each shard
}

// New returns a participant for a node that is not started yet. See Join.
func New(o Config) *Participant {
	p := &Participant{o: o, clock: o.Clock, leaseholders: map[meta.ShardID]*Leaseholder{}}
	p.closed.byShard = map[meta.ShardID]mvcc.ClosedSpan{}
	p.registry.init()
	p.recoveries.init()
	p.forwarding.init()
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.monitor.Init(p.clock, clock.Host{
		Context: p.ctx, Node: &p.node, Logger: o.Logger, Background: &p.background, Parallel: &p.parallel,
		MaxIdleTime: max(o.Retention/thresholdSteps, o.closeInterval()), VisitStoredTimes: p.visitStoredTimes, EndLeases: p.endLeases,
	})
	return p
}

// Join adds the participant's storage and services to the options of a node.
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
	o.Errors = append(o.Errors, protocol.ErrFuture, protocol.ErrSnapshotTooOld, protocol.ErrProtections, protocol.ErrOutcomeExpired)
	if o.NodeServices == nil {
		o.NodeServices = map[string]cluster.NodeHandler{}
	}
	for name, h := range map[string]shardHandler{
		protocol.ServiceGet:                p.serveGet,
		protocol.ServiceScan:               p.serveScan,
		protocol.ServiceLock:               p.serveLock,
		protocol.ServiceRefresh:            p.serveRefresh,
		protocol.ServiceExist:              p.serveExist,
		protocol.ServiceWrite:              throttled(replicating(p.serveWrite)),
		protocol.ServiceCommit:             replicating(p.serveCommit),
		protocol.ServiceUnlock:             p.serveUnlock,
		protocol.ServiceOutcomes:           p.serveOutcomes,
		protocol.ServiceUnresolved:         p.serveUnresolved,
		protocol.ServiceEdges:              p.serveEdges,
		protocol.ServiceGetClosing:         p.closeThen(p.serveGet),
		protocol.ServiceScanClosing:        p.closeThen(p.serveScan),
		protocol.ServiceProtect:            p.serveProtect,
		protocol.ServiceTimestamps:         p.serveTimestamps,
		protocol.ServiceLockMany:           p.serveLockMany,
		protocol.ServiceCompute:            p.serveCompute,
		protocol.ServiceComputeClosing:     p.closeThen(p.serveCompute),
		protocol.ServiceFill:               throttled(replicating(p.serveFill)),
		protocol.ServicePrewrite:           throttled(replicating(p.servePrewrite)),
		protocol.ServiceClear:              p.serveClear,
		protocol.ServiceResolveProvisional: p.serveResolveProvisional,
		protocol.ServiceLease:              p.serveLease,
		protocol.ServiceComputeLogged:      p.serveComputeLogged,
		protocol.ServiceComputeOverWrites:  p.serveComputeOverWrites,
		protocol.ServiceComputeBatch:       p.serveComputeBatch,
		protocol.ServiceGetMany:            p.serveGetMany,
		protocol.ServiceLockAndGetMany:     p.serveLockAndGetMany,
		protocol.ServiceReadBarrier:        p.serveReadBarrier,
		protocol.ServiceForward:            p.serveForward,
		protocol.ServiceCancelForward:      p.serveCancelForward,
		protocol.ServiceReceipt:            p.serveReceipt,
		protocol.ServiceFenceTicket:        p.serveFenceTicket,
		protocol.ServiceLeaseholderCall:    p.serveLeaseholderCall,
	} {
		o.Services[name] = p.withLeaseholder(h)
	}
	if o.AsyncServices == nil {
		o.AsyncServices = map[string]cluster.AsyncHandler{}
	}
	o.AsyncServices[protocol.ServiceRide] = p.serveRide
	o.Metered = append(o.Metered,
		protocol.ServiceLock, protocol.ServiceLockMany, protocol.ServiceLockAndGetMany,
		protocol.ServiceWrite, protocol.ServiceCommit, protocol.ServicePrewrite, protocol.ServiceFill)
	o.NodeServices[protocol.ServiceBarriers] = p.serveBarriers
	o.NodeServices[protocol.ServiceClose] = p.serveClose
	o.NodeServices[protocol.ServiceClosed] = p.serveClosed
	o.NodeServices[protocol.ServiceStatus] = p.serveStatus
	o.NodeServices[protocol.ServiceHandOver] = p.serveHandOver
	o.NodeServices[protocol.ServiceLastRead] = p.serveLastRead
	o.NodeServices[protocol.ServiceWaits] = p.serveWaits
	o.NodeServices[protocol.ServiceWaitsElsewhere] = p.serveWaitsElsewhere
	o.NodeServices[protocol.ServiceClock] = p.monitor.ServeClock
	o.NodeServices[protocol.ServiceCall] = p.serveCall
	o.NodeServices[protocol.ServiceOpenTickets] = p.serveOpenTickets
	o.NodeServices[protocol.ServiceRevoke] = p.serveRevoke
	o.NodeServices[protocol.ServiceAnnounce] = p.monitor.ServeAnnounce
	o.NodeServices[protocol.ServiceComputeOnNode] = p.serveComputeOnNode
}

// Serve starts the background work on the running node.
func (p *Participant) Serve(n *cluster.Node) {
	stored := p.loadClosedSpans()
	p.node.Store(n)
	p.background.Go(func() { p.closeIdleShards(stored) })
	p.background.Go(p.maintain)
	p.background.Go(p.supervise)
	p.background.Go(p.monitor.Run)
	p.background.Go(func() {
		select {
		case <-n.Done():
			p.cancel()
		case <-p.ctx.Done():
		}
		p.parallel.Close()
	})
}

// Clock returns the node's hybrid logical clock.
func (p *Participant) Clock() *hlc.Clock { return p.clock }

// Monitor returns the monitor of that clock.
func (p *Participant) Monitor() *clock.Monitor { return &p.monitor }

// Config returns the configuration, which must not be changed.
func (p *Participant) Config() *Config { return &p.o }

// Node returns the node, or nil before Serve.
func (p *Participant) Node() *cluster.Node { return p.node.Load() }

// Engine returns the storage engine, or nil until the node has opened it.
func (p *Participant) Engine() *mvcc.Engine { return p.engine.Load() }

// Registry returns where the node's clients record their transactions for status requests.
func (p *Participant) Registry() *Registry { return &p.registry }

// Context returns a context that ends when the participant or its node closes.
func (p *Participant) Context() context.Context { return p.ctx }

// Parallel returns the node's queue for concurrent requests.
func (p *Participant) Parallel() *tasks.Queue { return &p.parallel }

// Go calls fn in a goroutine for which Close waits.
func (p *Participant) Go(fn func()) { p.background.Go(fn) }

// LockWaiters returns the number of requests in the queues of all lock tables.
func (p *Participant) LockWaiters() (n int) {
	p.mu.Lock()
	all := slices.Collect(maps.Values(p.leaseholders))
	p.mu.Unlock()
	for _, s := range all {
		n += s.locks.Stats().Waiting
	}
	return n
}

// Close ends all leases, and waits for the background work.
func (p *Participant) Close() {
	p.cancel()
	p.endLeases(protocol.ErrClosed)
	p.background.Wait()
}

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
		case s.CheckActive() != nil:
			return nil, s.CheckActive() // the evaluation may be based on stale state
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
		return protocol.ErrClosed
	case closed, ctx.Err() != nil, errors.Is(err, consensus.ErrClosed), errors.Is(err, mvcc.ErrClosed),
		errors.As(err, new(*latch.OverloadError)), errors.As(err, new(*lock.OverloadError)):
		return fmt.Errorf("%w: %w", consensus.ErrRejected, err)
	}
	return err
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

// visitStoredTimes calls visit with the lastWritten of each replica, and with the time at which idle ones last closed a timestamp.
func (p *Participant) visitStoredTimes(visit func(hlc.Timestamp)) {
	visit(p.lastWritten(&mvcc.State{Closed: p.closed.highest()}))
	p.ForEachReplica(func(_ *cluster.Replica, store *mvcc.Store) { visit(p.lastWritten(store.State())) })
}
