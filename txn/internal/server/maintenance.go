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
	// maxExpiredProtections is the number of expired protections that are kept until the GC threshold rises.
	maxExpiredProtections = 16
	// thresholdSteps is how often the GC threshold is raised within Config.Retention.
	thresholdSteps = 16
)

// maintain runs garbage collection and recovery for this node's replicas, and aborts abandoned lock holders. It
// repeats that every MaintenanceInterval until the participant closes.
func (p *Participant) maintain() {
	var orphans orphanSearch
	var receipts receiptSweep
	pauses := sweepPauses{}
	for p.ctx.Err() == nil {
		p.ForEachReplica(func(r *cluster.Replica, store *mvcc.Store) { p.maintainReplica(r, store, pauses) })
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
// maintainShard.
func (p *Participant) maintainReplica(r *cluster.Replica, store *mvcc.Store, pauses sweepPauses) {
	p.monitor.NoteStoredTime(store.State().Closed)
	if l, ok := r.Holds(); ok || l.Term != 0 && !isStalled(r) {
		p.maintainShard(r, store, l.Term)
	}
	p.collectGarbage(r, store, pauses)
}

// overdueWork is the maintenance that a shard needs.
type overdueWork struct {
	unfinished map[id.Txn]hlc.Timestamp // old transactions that are not resolved, with a timestamp of theirs
	dead       map[nodeEpoch]bool       // dead nodes with open transactions
	expired    []uint64                 // protections to remove
	ended      bool                     // there are versions of ended transactions to remove
	receipts   bool                     // there are old receipts, which only a leaseholder removes
	threshold  hlc.Timestamp            // the highest possible GC threshold
	raise      bool                     // the threshold is worth raising
	closes     bool                     // see isCloseDue
}

// overdueWorkIn returns the maintenance that the store needs at a time.
func (p *Participant) overdueWorkIn(store *mvcc.Store, span meta.Span, now hlc.Timestamp) (o overdueWork) {
	unfinished := map[id.Txn]hlc.Timestamp{}
	// Before the intents: later ones are above this closed timestamp, so no replica has to look for
	// intents below the GC threshold.
	st, oldest := store.State(), hlc.Max
	store.OpenTransactions(span.Start, span.End, func(txn id.Txn, ts hlc.Timestamp) bool {
		oldest = min(oldest, ts)
		if ts.Add(minAbandonedAge) < now {
			unfinished[txn] = ts
		}
		return true
	})
	// Including transactions whose keys a split has moved to another shard: their coordinators do
	// not send the outcome to this one.
	store.ProvisionalsIn("", "", func(q *mvcc.Provisional) bool {
		if q.First.Add(minAbandonedAge) < now {
			unfinished[q.Txn] = q.First
		}
		return true
	})
	receipts := false
	store.Records(func(rec *mvcc.Record) bool {
		if rec.Status == mvcc.Forwarded {
			receipts = receipts || rec.Txn.Start.Add(2*receiptSweepInterval) < now
		} else if rec.TS.Add(minAbandonedAge) < now {
			unfinished[rec.Txn] = rec.TS
		}
		return true
	})
	threshold := min(st.Closed, now.Add(-max(p.o.Retention, p.o.History)), oldest)
	expired, protected := []uint64(nil), hlc.Max
	st.Protected(func(name uint64, q mvcc.Protection) {
		if q.Until < now {
			expired = append(expired, name)
		} else {
			protected = min(protected, q.TS)
		}
	})
	threshold = min(threshold, protected)
	dead, ended := p.deadNodesIn(store, span), false
	store.Provisionals(func(q *mvcc.Provisional) bool {
		ended = !q.Open() && (q.Status == mvcc.Aborted || q.TS <= st.Threshold)
		return !ended
	})
	// Small steps are not worth a proposal, except the last one before a protection: Clear may wait
	// for it, and no larger step follows while the protection lasts.
	raise := threshold > st.Threshold.Add(p.o.Retention/thresholdSteps) || threshold == protected && threshold > st.Threshold
	if !raise && len(expired) < maxExpiredProtections {
		expired = nil
	}
	return overdueWork{unfinished, dead, expired, ended, receipts, threshold, raise, p.isCloseDue(st.Closed, store.LatestWrite(), now)}
}

// isCloseDue reports whether a shard that has fallen idle should close a timestamp. Only that proves to a lone survivor that it has the
// last writes. The pauses double, until the steps of the GC threshold take over. A protection can stop those for hours.
func (p *Participant) isCloseDue(closed, written, now hlc.Timestamp) bool {
	step, least := p.o.Retention/thresholdSteps, p.o.ClosedLag+MaintenanceInterval
	pause := max(least, closed.Sub(written))
	if written == 0 || pause >= step/2 {
		pause = least + step
	}
	return closed != 0 && now.Sub(closed) > p.o.ClosedLag+pause
}

// maintainShard does the overdueWork of a shard that this node leads: it resolves unfinished transactions, deletes
// records and expired protections, and raises the GC threshold. It needs no Raft lease, because all of it goes
// through the log.
func (p *Participant) maintainShard(r *cluster.Replica, store *mvcc.Store, term uint64) {
	now, h := p.monitor.Wall(), r.Header()
	o := p.overdueWorkIn(store, h.Span, now)
	if len(o.unfinished) == 0 && len(o.dead) == 0 && len(o.expired) == 0 && !o.raise && !o.ended && !o.receipts && !o.closes {
		return
	}
	ctx, cancel := context.WithTimeout(p.ctx, MaintenanceInterval)
	defer cancel()
	s, err := p.leaseholderInTerm(ctx, r, term, h.Generation)
	if err != nil {
		return // the next round tries again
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
	if len(o.expired) > 0 && !s.unprotect(o.expired) {
		return // the threshold depends on all protections
	}
	if o.raise {
		s.raiseThreshold(o.threshold)
	} else if o.closes {
		s.closeTimestamp(now.Add(-p.o.ClosedLag))
	}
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

// unprotect proposes to remove the named protections, which keep versions from garbage collection. It waits for the result, and
// reports whether the proposal succeeded.
func (s *Leaseholder) unprotect(names []uint64) bool {
	h := s.header()
	b := mvcc.AppendHeader(nil, &h)
	for _, name := range names {
		b = mvcc.AppendUnprotect(b, name)
	}
	_, err := s.propose(b)
	if err != nil {
		s.p.o.Logger.Debug("txn: cannot remove expired protections", "shard", uint64(s.r.Shard()), "err", err)
	}
	return err == nil
}

// raiseThreshold proposes a higher GC threshold, and waits for the result. It ignores a failure: the next round of
// maintenance tries again.
func (s *Leaseholder) raiseThreshold(threshold hlc.Timestamp) {
	h := s.header()
	b := mvcc.AppendHeader(nil, &h)
	// If it is rejected, the next round tries again.
	if _, err := s.propose(mvcc.AppendThreshold(b, threshold)); err != nil && !errors.Is(err, consensus.ErrRejected) {
		s.p.o.Logger.Debug("txn: cannot raise the GC threshold", "shard", uint64(s.r.Shard()), "err", err)
	}
}

// supervise periodically shuts down stale leaseholders and revokes forwarded work. It runs beside maintain, which may wait
// for a proposal: without a quorum, a proposal returns only when its leaseholder is shut down.
func (p *Participant) supervise() {
	var forwarded workSupervisor
	for p.ctx.Err() == nil {
		p.shutDownStaleLeaseholders()
		forwarded.run(p)
		tasks.Sleep(p.ctx, consensus.UntilPulse(MaintenanceInterval))
	}
}

// shutDownStaleLeaseholders shuts down the leaseholders of shards that have another leader or another span,
// and those of a stalled node. Otherwise their requests could wait forever. It removes those of
// deleted replicas, and keeps the others: a later leaseholder of the same term must not reuse the
// lease number.
func (p *Participant) shutDownStaleLeaseholders() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, s := range p.leaseholders {
		l, ok := s.r.Holds()
		_, err := p.node.Load().Replica(id)
		deposed := err != nil || !ok && (!s.r.Leads() || isStalled(s.r)) || l.Term != 0 && l.Term != s.term
		if deposed || s.r.Header().Generation != s.generation || rarely("end a lease") {
			s.shutDown(errLeaseEnded)
		}
		if !deposed {
			s.deposedAt = time.Time{}
		} else if s.deposedAt.IsZero() {
			s.deposedAt = time.Now()
		}
		// A leader that has just handed over its shard learns the results of its last proposals within moments.
		if deposed && (err != nil || isStalled(s.r) || time.Since(s.deposedAt) >= MaintenanceInterval/2) {
			s.endLeadership(errLeaseEnded)
		}
		if err != nil {
			delete(p.leaseholders, id)
		}
	}
}
