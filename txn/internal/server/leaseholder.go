package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
	"github.com/phantomdb/phantomdb/txn/tscache"
)

// A Leaseholder is the state of a shard's leader under one lease. The lease begins when commands
// that another leaseholder has evaluated are no longer applied, and ends when the node loses the
// leadership or the shard's span changes. Commands of the leaseholder are applied under its lease
// and generation, or not at all.
type Leaseholder struct {
	p          *Participant
	r          *cluster.Replica
	store      *mvcc.Store
	term       uint64 // Raft term of the shard's group
	generation uint64
	lease      uint64 // unique among leaseholders, see mvcc.Header
	span       meta.Span

	ready      chan struct{} // closed when the lease has begun or failure is set
	failure    error         // why the lease did not begin; set before ready is closed
	began      atomic.Bool   // the lease has begun
	use        atomic.Int32  // see noteUse
	neverBegan bool          // the log certainly lacks the lease; set before ready is closed

	latches *latch.Manager
	locks   *lock.Table
	reads   *tscache.Cache // timestamp cache of reads; the next leaseholder of the same term inherits it
	writes  *tscache.Cache // upper bounds of the timestamps of versions

	gapPause atomic.Int64 // small commits until the next one looks for gaps
	recent   recentWrites
	riders   riderQueue
	pushed   pushedRequests

	writable    chan struct{} // see holdWrites; nil if writes need not wait
	beforeSplit endedLease    // the previous lease of this term, if the span has changed since; see lastRead

	tableID         uint64        // of locks, see appendLockTable; guarded by recording once the lease has begun
	isTableRecorded atomic.Bool   // the log names the lock table
	lastGrant       atomic.Uint64 // see newGrant
	lastBarrier     atomic.Uint64 // the index of the last barrier of serveBarriers

	// leadership ends shortly after the node has ceased to lead the shard in this term, or when it is stalled. Proposals wait for
	// their results until then, also after the lease: a transfer or a change of the span must not leave their outcome unknown.
	leadership    context.Context
	endLeadership context.CancelCauseFunc
	deposedAt     time.Time // since when the node is known not to lead; guarded by the Participant's mu

	ctx            context.Context // ends with the lease, and with the leadership
	cancel         context.CancelCauseFunc
	closed         atomic.Uint64       // highest closed timestamp sent with a command
	recording      chan struct{}       // has a token while recordRead or recordTable proposes a command
	lastRecording  account.Parts       // guarded by recording; where the last command of its holder has waited
	prewriting     *semaphore.Weighted // see maxPrewritingBytes
	closer         closeLimiter
	cleared        atomic.Value                // the clearedSpan of the last call of clear
	lastMaintained hlc.Timestamp               // when unresolved transactions were last looked for; only used by the maintenance loop
	oracle         func() (*hlc.Oracle, error) // created for the first request for timestamps

	mu              sync.Mutex
	pushing         map[id.Key]*push         // guarded by mu
	pendingVersions map[string]*mvcc.Version // guarded by mu; uncommitted versions of keys whose locks were released early
	resolved        []id.Txn                 // guarded by mu; resolved transactions whose records are queued for deletion
	keylessRecords  []id.Txn                 // guarded by mu; abandoned transactions whose records do not list their keys

	discarded map[id.Key]string // versions of aborted transactions are removed up to this key; only used by the maintenance loop
}

// errLeaseEnded reports that the leaseholder has changed and that the request had no effect. The client
// sends it again.
var errLeaseEnded = fmt.Errorf("txn: the shard's leaseholder has changed: %w", consensus.ErrRejected)

// leaseBits is the width of the number of a lease within its term.
const leaseBits = 20

// leaseholder returns the state of a shard that this node leads, and begins a lease if necessary. If the node's Raft lease
// has expired, the group confirms the leadership: see confirmLease. It fails with ErrRejected if the node does not lead,
// or has no Raft lease and is stalled.
func (p *Participant) leaseholder(ctx context.Context, r *cluster.Replica, generation uint64) (*Leaseholder, error) {
	l, ok := r.Holds()
	if l.Term == 0 || !ok && isStalled(r) {
		return nil, fmt.Errorf("txn: shard %d: no lease: %w", r.Shard(), consensus.ErrRejected)
	}
	s, err := p.leaseholderInTerm(ctx, r, l.Term, generation)
	if err == nil && !ok {
		err = s.confirmLease(ctx)
	}
	return s, err
}

// isStalled reports whether the replica's node is stalled, for example by a hanging disk. Such a node
// cannot confirm its leadership, and may not learn of another leader.
func isStalled(r *cluster.Replica) bool { return r.Node().Host().Stalled() }

// leaseholderInTerm returns the shard's leaseholder for a Raft term and a generation, once its lease has begun. If
// there is none it creates one, and acquires the lease in the background. An outdated term or generation is
// errLeaseEnded.
func (p *Participant) leaseholderInTerm(ctx context.Context, r *cluster.Replica, term, generation uint64) (*Leaseholder, error) {
	if err := p.monitor.AwaitClockCheck(ctx); err != nil {
		return nil, err
	}
	p.mu.Lock()
	s := p.leaseholders[r.Shard()]
	if s == nil || s.term != term || s.generation != generation || s.CheckActive() != nil {
		if s != nil && (s.term > term || s.generation > generation) {
			p.mu.Unlock()
			return nil, errLeaseEnded // the request comes from a node with older information
		}
		h, old := r.Header(), s
		if h.Generation != generation {
			p.mu.Unlock()
			return nil, errLeaseEnded
		}
		if s = p.newLeaseholder(r, term, h, old); s.failure != nil {
			p.mu.Unlock()
			return nil, s.failure
		}
		p.leaseholders[r.Shard()] = s
		p.background.Go(func() { s.acquireLease(old) })
	}
	p.mu.Unlock()
	s.noteUse()
	select {
	case <-s.ready:
		return s, s.failure
	default: // fast path without select on ctx
	}
	defer account.Begin(ctx).End(account.OtherNodes) // the lease begins with a round of replication
	select {
	case <-s.ready:
		return s, s.failure
	case <-ctx.Done():
		return nil, fmt.Errorf("txn: shard %d: %w: %w", r.Shard(), consensus.ErrRejected, context.Cause(ctx))
	}
}

// newLeaseholder creates a leaseholder whose lease has not begun, and shuts down old, its predecessor, if there is
// one. The caller holds mu.
func (p *Participant) newLeaseholder(r *cluster.Replica, term uint64, h *shard.Header, old *Leaseholder) *Leaseholder {
	s := &Leaseholder{
		p: p, r: r.ForRequests(), store: r.Store().(*mvcc.Store), term: term, generation: h.Generation, lease: term<<leaseBits | 1, span: h.Span,
		ready: make(chan struct{}), recording: make(chan struct{}, 1), pushing: map[id.Key]*push{}, pendingVersions: map[string]*mvcc.Version{},
		discarded: map[id.Key]string{}, prewriting: semaphore.NewWeighted(maxPrewritingBytes),
	}
	if old != nil {
		old.shutDown(errLeaseEnded)
		if old.term == term {
			s.lease = old.lease + 1
			s.leadership, s.endLeadership = old.leadership, old.endLeadership
			if old.generation != h.Generation && old.began.Load() {
				s.beforeSplit = endedLease{old.lease, old.generation, old.reads}
			}
		} else {
			old.endLeadership(errLeaseEnded)
		}
	}
	if s.leadership == nil || s.leadership.Err() != nil {
		s.leadership, s.endLeadership = context.WithCancelCause(p.ctx)
	}
	s.ctx, s.cancel = context.WithCancelCause(s.leadership)
	s.oracle = sync.OnceValues(s.newOracle)
	if s.latches, s.failure = latch.New(latch.Options{}); s.failure != nil {
		return s
	}
	s.locks, s.failure = lock.New(lock.Options{
		Policy: p.o.Policy, SpareVictims: true, MaxLocks: 2 * protocol.MaxKeys, // one transaction can hold as many as that
		Push: func(holder id.Key, _ string, by id.Key) { s.push(holder, by) },
	})
	return s
}

// shutDown ends the lease. Waiting requests fail with err.
func (s *Leaseholder) shutDown(err error) {
	s.cancel(err)
	s.latches.Close(err)
	s.locks.Close(err)
}

// CheckActive returns an error if the lease has ended.
func (s *Leaseholder) CheckActive() error {
	if s.ctx.Err() == nil {
		return nil
	}
	return errLeaseEnded
}

// Span returns the keys of the shard. The lease ends if they change.
func (s *Leaseholder) Span() meta.Span { return s.span }

// readToRecord returns at if a command must record a read at that timestamp, because it is ahead of the wall clock
// and of the recorded reads; otherwise 0. See recordRead.
func (s *Leaseholder) readToRecord(at hlc.Timestamp) hlc.Timestamp {
	if at <= s.store.State().Reads || at <= s.p.monitor.Wall() {
		return 0
	}
	return at
}

// recordRead records in the log that keys were read at a timestamp ahead of the node's clock. The
// next leaseholder assumes reads only up to its own clock. Reads ahead of the clock come from nodes
// whose clocks are ahead, or follow the first writes of a new lease.
func (s *Leaseholder) recordRead(ctx context.Context, at hlc.Timestamp) error {
	if s.readToRecord(at) == 0 {
		return nil
	}
	ctx, end, err := s.beginRecording(ctx)
	if err != nil {
		return err
	}
	defer end()
	if s.readToRecord(at) == 0 {
		return nil
	}
	h := s.header()
	h.Reads = max(at, s.p.monitor.Wall().Add(s.p.clock.Bound())) // covers later reads too
	a, err := s.propose(ctx, mvcc.AppendHeader(nil, &h))
	if errors.Is(err, consensus.ErrUnknown) {
		return errLeaseEnded // recording reads twice does no harm
	}
	if err == nil {
		err = verdictError(a, nil)
	}
	return err
}

// beginRecording waits for the turn to record something in the log that concurrent requests need too. Until end, the caller's waits must be
// in the returned context: those who have waited for its turn then have the same causes in their accounts.
func (s *Leaseholder) beginRecording(ctx context.Context) (_ context.Context, end func(), err error) {
	wait := account.Begin(ctx)
	select {
	case s.recording <- struct{}{}:
	case <-s.ctx.Done():
		return nil, nil, errLeaseEnded
	}
	wait.EndLike(s.lastRecording)
	ctx, stop := account.Share(ctx, account.NewMeter(ctx, uint64(s.r.Node().ID())))
	return ctx, func() {
		if parts := stop(); slices.ContainsFunc(parts, func(p account.Part) bool { return p.State != account.Running }) { // otherwise nothing was left to record
			s.lastRecording = parts
		}
		<-s.recording
	}, nil
}

// PrepareRead advances the node's clock to a read timestamp, and makes sure that the next
// leaseholder will respect the read.
func (s *Leaseholder) PrepareRead(ctx context.Context, at hlc.Timestamp) error {
	if err := s.p.monitor.Observe(at); err != nil {
		return err
	}
	return s.recordRead(ctx, at)
}

// PrepareSnapshotRead is PrepareRead for a read without a lock, which may miss later versions. It may return a *Refusal.
func (s *Leaseholder) PrepareSnapshotRead(ctx context.Context, v *protocol.ReadView) error {
	if err := s.p.monitor.CheckBegunInTime(v); err != nil {
		return err
	}
	return s.PrepareRead(ctx, v.At)
}

// lockMode returns the lock that a kind of write needs. A deletion also excludes lock.KeyShared.
func (s *Leaseholder) lockMode(k mvcc.Kind) lock.Mode {
	switch k {
	case mvcc.Add:
		return lock.Add
	case mvcc.Delete:
		return lock.KeyExclusive
	}
	return lock.Exclusive
}

// latchMode returns the latch that a kind of write needs: latch.Add for an addition to a counter, otherwise a write.
func latchMode(k mvcc.Kind) latch.Mode {
	if k == mvcc.Add {
		return latch.Add
	}
	return latch.Write
}

// admits makes the checks of a routed request for a span, and counts it as load. It is for the parts of a request to a node.
func (s *Leaseholder) admits(ctx context.Context, from consensus.NodeID, span meta.Span) bool {
	current, err := s.p.leaseholder(ctx, s.r, s.generation)
	return err == nil && current == s && s.r.Header().Covers(span) && s.r.AdmitFor(from, s.generation, span.Start, span.Start)
}

// checkGeneration returns an error if the shard's span has changed or the lease has ended.
func (s *Leaseholder) checkGeneration() error {
	if s.r.Header().Generation != s.generation {
		return errLeaseEnded
	}
	return s.CheckActive()
}

// confirmLease returns an error if reads of the leaseholder may have been stale. On an overloaded
// machine the Raft lease may expire for some time, because heartbeats are late. Then a ReadIndex
// round, which all waiting requests share, confirms that the node has been the leader all the time.
// Rejecting the requests instead would make clients retry at once, and increase the load.
func (s *Leaseholder) confirmLease(ctx context.Context) error {
	l, ok := s.r.Holds()
	if l.Term != s.term {
		return errLeaseEnded
	}
	if ok && !rarely("confirm a valid lease") {
		return s.checkGeneration()
	}
	// The wait ends with the lease: a leader without a quorum steps down.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	if s.r.Node().Host().ReadIndex(ctx, consensus.GroupID(s.r.Shard())) != nil {
		return errLeaseEnded
	}
	// Neither a quorum nor this replica has seen a later term.
	if l, _ := s.r.Holds(); l.Term != s.term {
		return errLeaseEnded
	}
	return s.checkGeneration()
}

// header returns the header of a new command, with the lease number. It advances the closed timestamp to ClosedLag
// ago.
func (s *Leaseholder) header() mvcc.Header {
	closed := s.p.monitor.Wall().Add(-s.p.o.ClosedLag)
	for {
		old := s.closed.Load()
		if uint64(closed) <= old {
			closed = hlc.Timestamp(old)
			break
		}
		if s.closed.CompareAndSwap(old, uint64(closed)) {
			break
		}
	}
	return mvcc.Header{Lease: s.lease, Closed: closed}
}

// writeHeader is header for a command that commits, prepares or resolves a transaction. The others are checkpoints of the store, such as
// the one that closes a timestamp when the shard falls idle.
func (s *Leaseholder) writeHeader() mvcc.Header {
	h := s.header()
	h.Lazy = true
	return h
}

// propose proposes a command. It waits for the result even if the request has ended, because the
// latches must be held until the command is applied. If the outcome is unknown, the lease ends, so
// that the command cannot be applied later. ctx only has the account that gets the wait.
func (s *Leaseholder) propose(ctx context.Context, b []byte) (mvcc.Answer, error) {
	return s.decodeProposalResult(s.r.Propose(account.With(s.leadership, ctx), s.generation, consensus.Command{Data: b}))
}

// proposeFor is propose for a request that waits at most until ctx ends. Its locks and latches are
// then held in the background until the outcome is known or the lease ends.
func (s *Leaseholder) proposeFor(ctx context.Context, c consensus.Command, h *requestLocks) (mvcc.Answer, error) {
	c.Quit = s.leadership.Done()
	data, err := s.r.Propose(ctx, s.generation, c)
	pending, isPending := errors.AsType[*consensus.PendingError](err)
	if !isPending || s.ctx.Err() != nil {
		return s.decodeProposalResult(data, err)
	}
	kept := *h
	h.detached = true
	s.p.background.Go(func() {
		if _, err := pending.Wait(s.ctx); errors.Is(err, consensus.ErrUnknown) {
			s.shutDown(errLeaseEnded)
		}
		kept.release()
	})
	return mvcc.Answer{}, err
}

// decodeProposalResult decodes the result of a proposal. It ends the lease if the outcome is unknown or the shard has a later
// lease.
func (s *Leaseholder) decodeProposalResult(data []byte, err error) (mvcc.Answer, error) {
	if err != nil {
		switch {
		case errors.Is(err, consensus.ErrUnknown):
			s.shutDown(errLeaseEnded)
		case errors.Is(err, consensus.ErrTooLarge):
			text := err.Error()
			err = &protocol.Refusal{Reason: protocol.TooLarge, Text: text[:min(len(text), protocol.MaxText)]} // repeated requests get the same error
		}
		return mvcc.Answer{}, err
	}
	a, err := mvcc.ParseAnswer(data)
	switch {
	case err != nil: // the command may have been applied
		s.shutDown(errLeaseEnded)
		return a, fmt.Errorf("txn: shard %d: %w: %w", s.r.Shard(), consensus.ErrUnknown, err)
	case a.Verdict == mvcc.Unleased:
		s.shutDown(errLeaseEnded)
		return a, errLeaseEnded
	}
	return a, nil
}
