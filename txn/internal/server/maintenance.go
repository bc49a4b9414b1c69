package server

import (
	"context"
	"errors"
	"math/bits"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// MaintenanceInterval is the interval of maintenance. Intents and records older than minAbandonedAge are
// checked even if no request waits for them.
const (
	MaintenanceInterval = 200 * time.Millisecond
	minAbandonedAge     = time.Second
	// abandonedRoundTrips replaces minAbandonedAge where round trips are slow. A commit resolves its intents in about half of them.
	abandonedRoundTrips = 16
)

// maintain runs garbage collection and recovery for this node's replicas, and aborts abandoned lock holders. It
// repeats that every MaintenanceInterval until the participant closes.
func (p *Participant) maintain() {
	var orphans orphanSearch
	var receipts receiptSweep
	var schedule replicaSchedule
	pauses := sweepPauses{}
	recounts := make(chan struct{}, 1)
	p.background.Go(func() { p.recountSizes(recounts) })
	for p.ctx.Err() == nil {
		p.monitor.NoteStoredTime(p.closed.highest())
		schedule.forEachDue(p, func(r *cluster.Replica, store *mvcc.Store) bool {
			hasWork := p.maintainReplica(r, store, pauses)
			if len(recounts) == 0 && isRecountDue(r, store) {
				recounts <- struct{}{} // there is no other sender
			}
			return hasWork
		})
		pauses.countDown()
		p.abortAbandonedBlockers()
		orphans.run(p)
		receipts.run(p)
		p.sendOverdueForgets()
		tasks.Sleep(p.ctx, consensus.UntilPulse(MaintenanceInterval))
	}
}

// ForEachReplica calls visit for each replica of a shard on this node.
func (p *Participant) ForEachReplica(visit func(r *cluster.Replica, store *mvcc.Store)) {
	n := p.node.Load()
	for _, g := range n.Host().Groups() {
		r, err := n.Replica(meta.ShardID(g))
		if err != nil || p.ctx.Err() != nil {
			continue // the shard of the cluster's metadata, or a replica that was removed
		}
		if store, ok := r.Store().(*mvcc.Store); ok {
			visit(r, store)
		}
	}
}

// maintainReplica garbage collects some of a replica's old versions. If the node leads the shard, it first runs
// maintainShard. It reports whether the next round may have work even if the replica applies nothing.
func (p *Participant) maintainReplica(r *cluster.Replica, store *mvcc.Store, pauses sweepPauses) (hasWork bool) {
	p.monitor.NoteStoredTime(store.State().Closed)
	if l, ok := r.Holds(); ok || l.Term != 0 && !isStalled(r) {
		hasWork = p.maintainShard(r, store, l.Term)
	}
	return !p.collectGarbage(r, store, pauses) || hasWork
}

// overdueWork is the maintenance that a shard needs.
type overdueWork struct {
	unfinished map[id.Txn]hlc.Timestamp // old transactions that are not resolved, with a timestamp of theirs
	dead       map[nodeEpoch]bool       // dead nodes with open transactions
	unprotects bool                     // expired protections are worth removing
	ended      bool                     // there are versions of ended transactions to remove
	receipts   bool                     // there are old receipts, which only a leaseholder removes
	raise      bool                     // the GC threshold is worth raising
	closes     bool                     // see closePause
	soon       bool                     // more may be due within seconds
}

// overdueWorkIn returns the maintenance that the store needs at a time.
func (p *Participant) overdueWorkIn(store *mvcc.Store, span meta.Span, now hlc.Timestamp) (o overdueWork) {
	st, limit := store.State(), p.thresholdLimitOf(store, span, now)
	needsThreshold := false
	awaitThreshold := func(ts hlc.Timestamp) { needsThreshold = needsThreshold || (st.Threshold < ts && ts <= limit.at) }
	slowness, forgetDelay := max(0, abandonedRoundTrips*p.monitor.RoundTrip()-minAbandonedAge), p.forgetDelay()
	noteOpen := func(txn id.Txn, ts hlc.Timestamp) bool {
		o.soon = true
		ts = ts.Add(slowness)
		if ts.Add(minAbandonedAge) < now {
			if o.unfinished == nil {
				o.unfinished = map[id.Txn]hlc.Timestamp{}
			}
			o.unfinished[txn] = ts
		}
		return true
	}
	store.OpenTransactions(span.Start, span.End, noteOpen)
	if o.soon {
		o.dead = p.deadNodesIn(store, span)
	}
	// Including transactions whose keys a split has moved to another shard: their coordinators do
	// not send the outcome to this one.
	store.ProvisionalsIn("", "", func(q *mvcc.Provisional) bool { return noteOpen(q.Txn, q.First) })
	store.Records(func(rec *mvcc.Record) bool {
		awaitThreshold(rec.Txn.Start)
		if rec.Status == mvcc.Committed { // usually it only waits for its deletion, which the next closing of a timestamp takes along
			return noteOpen(rec.Txn, rec.TS.Add(minAbandonedAge+forgetDelay))
		}
		if rec.Status != mvcc.Forwarded {
			return noteOpen(rec.Txn, rec.TS)
		}
		o.soon = true
		o.receipts = o.receipts || rec.Txn.Start.Add(2*receiptSweepInterval) < now
		return true
	})
	store.Provisionals(func(q *mvcc.Provisional) bool {
		if !q.Open() {
			awaitThreshold(max(q.TS, q.Txn.Start))
			o.ended = o.ended || q.Status == mvcc.Aborted || q.TS <= st.Threshold
		}
		return true
	})
	// Small steps are not worth a proposal, except the last one before a protection: no larger step follows while that lasts.
	isStep := limit.at > st.Threshold.Add(p.o.Retention/thresholdSteps) || (limit.isProtected && limit.at > st.Threshold)
	o.raise = st.Closed != 0 && isStep && (needsThreshold || store.HasGarbageUpTo(limit.at))
	o.unprotects = len(limit.expired) >= maxExpiredProtections || (isStep && len(limit.expired) > 0)
	if pause, ok := p.closePause(st.Closed, store.LatestWrite()); ok {
		o.soon = true
		o.closes = now.Sub(st.Closed) > p.o.ClosedLag+pause
	}
	return o
}

// closePause returns after which pause a shard without further writes closes a timestamp by a command, if it does. Only a closed timestamp
// proves to a lone survivor that it has the last writes. The pauses double, until closeIdleShards takes over.
func (p *Participant) closePause(closed, written hlc.Timestamp) (pause time.Duration, ok bool) {
	step, least := p.o.Retention/thresholdSteps, p.o.ClosedLag+MaintenanceInterval
	pause = max(least, closed.Sub(written))
	if written > closed || (written != 0 && pause < min(step, maxCloseInterval)/2) {
		return pause, closed != 0
	}
	return 0, false
}

// maintainShard does the overdueWork of a shard that this node leads: it resolves unfinished transactions, deletes
// records and expired protections, and raises the GC threshold. It needs no Raft lease, because all of it goes
// through the log. It reports whether the next round may have work.
func (p *Participant) maintainShard(r *cluster.Replica, store *mvcc.Store, term uint64) (hasWork bool) {
	now, h := p.monitor.Wall(), r.Header()
	o := p.overdueWorkIn(store, h.Span, now)
	if len(o.unfinished) == 0 && len(o.dead) == 0 && !o.unprotects && !o.raise && !o.ended && !o.receipts && !o.closes && !p.needsEarlyLease(r, term) {
		return o.soon
	}
	ctx, cancel := context.WithTimeout(p.ctx, MaintenanceInterval)
	defer cancel()
	s, err := p.leaseholderInTerm(ctx, r, term, h.Generation)
	if err != nil {
		return true // the next round tries again
	}
	if len(o.dead) > 0 {
		if err := s.resolveDeadNodes(o.dead); err != nil {
			p.o.Logger.Debug("txn: cannot resolve the intents of dead nodes", "shard", uint64(r.Shard()), "err", err)
		}
	}
	if o.ended {
		if err := s.discardProvisionals(); err != nil {
			p.o.Logger.Debug("txn: cannot remove the versions of aborted transactions", "shard", uint64(s.r.Shard()), "err", err)
		}
	}
	if err := s.proposeRecordDeletions(); err != nil {
		p.o.Logger.Debug("txn: cannot remove transaction records", "shard", uint64(r.Shard()), "err", err)
	}
	s.deleteResolvedKeylessRecords()
	for txn, at := range o.unfinished {
		if s.isAbandonedCheckDue(at, now) {
			s.recoverIfAbandoned(txn, now.Sub(at))
		}
	}
	s.lastMaintained = now
	switch {
	case o.raise:
		err = s.raiseThreshold(now)
	case o.unprotects:
		err = s.unprotect(p.thresholdLimitOf(store, h.Span, now).expired)
	case o.closes:
		s.closeTimestamp(now.Add(-p.o.ClosedLag), (*Leaseholder).proposeClosed)
	}
	if err != nil && !errors.Is(err, consensus.ErrRejected) {
		p.o.Logger.Debug("txn: cannot raise the GC threshold", "shard", uint64(r.Shard()), "err", err)
	}
	return true
}

// maxAbandonedCheckInterval bounds the time between the checks of a transaction. Its cleanup can take several, and after an outage of a day
// its age would double only a day later.
const maxAbandonedCheckInterval = 16 * time.Second

// isAbandonedCheckDue reports whether a write from the given timestamp must be checked now: when it is
// minAbandonedAge old, and each time its age has doubled or grown by maxAbandonedCheckInterval. So there are few checks where all
// transactions take long.
func (s *Leaseholder) isAbandonedCheckDue(at, now hlc.Timestamp) bool {
	checks := func(now hlc.Timestamp) int {
		age := max(0, now.Sub(at))
		return bits.Len64(uint64(age/minAbandonedAge)) + int(age/maxAbandonedCheckInterval)
	}
	return checks(now) > checks(s.lastMaintained)
}

// recoverIfAbandoned recovers a transaction with old intents or an old record, unless its coordinator still works on it.
// No request waits for it, so the coordinator gets up to maxGrace. ago is the age of the transaction's write. The work
// runs in the background. It queues a commit record without keys for deletion instead: see queueKeylessRecord.
func (s *Leaseholder) recoverIfAbandoned(txn id.Txn, ago time.Duration) {
	if rec, err := s.store.Record(txn); err == nil && rec == nil && !s.hasWrites(txn.Key) {
		return // its queued deletion has just been applied
	}
	s.p.background.Go(func() {
		st, err := s.p.askStatus(s.ctx, txn.Key, 0)
		switch {
		case err == nil && st.State != protocol.TxnUnknown && ago < maxGrace:
		case s.hasWrites(txn.Key):
			s.pushTxn(txn, id.Key{})
		case err != nil || st.State == protocol.TxnUnknown:
			if rec, err := s.store.Record(txn); isKeylessCommit(rec) {
				s.queueKeylessRecord(txn)
			} else if err != nil || rec != nil {
				s.p.recover(txn, s.recoveryHint(txn))
			}
		}
	})
}
