package server

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
	"github.com/phantomdb/phantomdb/txn/tscache"
)

// acquireLease runs beginLease, shuts the leaseholder down if that fails, and wakes the requests that wait for it.
func (s *Leaseholder) acquireLease(old *Leaseholder) {
	defer close(s.ready)
	if s.failure = s.beginLease(old); s.failure != nil {
		s.shutDown(s.failure)
	}
	s.began.Store(s.failure == nil)
}

// beginLease writes the lease to the shard's log, and restores the state that reads and writes need: the
// caches of read and write timestamps, and locks. old is this node's previous lease of the shard, nil if it has
// none. No request runs under the lease before beginLease returns.
func (s *Leaseholder) beginLease(old *Leaseholder) error {
	// 1. Wait until this node can take over.
	if old != nil {
		// The old lease has ended, but its beginLease may still be running, and set the cache of reads that step 4 inherits.
		<-old.ready
	}
	if !s.p.monitor.HasClockWitness(s.ctx, s.r) {
		// A clock that is far ahead would close timestamps in the future, and a closed timestamp never falls.
		return errLeaseEnded
	}
	if _, applied := s.r.Node().Host().Lease(consensus.GroupID(s.r.Shard())); !applied {
		// The entry that names the last lock table may not be applied here yet. Without it the locks would be lost, and
		// their holders aborted.
		if s.r.Node().Host().ReadIndex(s.ctx, consensus.GroupID(s.r.Shard())) != nil {
			return errLeaseEnded
		}
	}

	// 2. Fetch the locks and the last read of the previous lease, and write this lease to the log. Each command of an earlier
	// lease is then applied here already, or will be refused. So no write that this leaseholder has not latched can appear.
	st := s.store.State()
	lastRead := s.askLastRead(st, old)
	data, err := s.r.Propose(s.ctx, s.generation, s.leaseCommand(st))
	if errors.Is(err, consensus.ErrUnknown) {
		// The command may still be applied. That does no harm: nothing is evaluated under this number, and the next attempt
		// has a higher one. So the waiting requests certainly had no effect. neverBegan stays false, because the log may come
		// to name this lock table, and its locks then need a new leaseholder.
		return errLeaseEnded
	}
	if err != nil {
		s.neverBegan = true
		return err
	}
	a, err := mvcc.ParseAnswer(data)
	if err != nil {
		// The command may have taken effect, as above.
		return errors.Join(errLeaseEnded, err)
	}
	if a.Verdict != mvcc.Done {
		// Another lease has begun since st, or has a higher number. It may have granted the fetched locks to others, or served
		// reads above lastRead.
		s.neverBegan = true
		return errLeaseEnded
	}
	if invariant.Enabled {
		s.assertSoleLease(old, st)
	}

	// 3. Let the clock catch up with the shard. Steps 4 and 5 bound earlier reads and writes by this clock, and after a restart it may
	// be behind them. The state is read again, because only now does it have all earlier commands.
	stored := max(s.p.lastWritten(s.store.State()), s.p.closed.highest())
	if err := s.p.monitor.AwaitStoredTime(s.ctx, stored); err != nil {
		return err
	}

	// 4. Stay above the reads of earlier leases. A write below one of them would change a snapshot that a transaction has read.
	if err := s.inheritReads(old, lastRead()); err != nil {
		return err
	}
	s.holdWrites()

	// 5. Track versions before the first request can write one. Validation trusts these caches, and would miss the conflict.
	if err := s.trackWrites(); err != nil {
		return err
	}

	// 6. Intents are replicated, but their locks may have been lost with the previous leaseholder. Without them another
	// transaction could lock a key whose intent may still commit.
	return s.restoreLocks()
}

// leaseCommand takes over the locks of the last lease in st, and returns the command that begins this one. If this lease relies
// on that one, the command is refused if yet another has begun in between: it may have granted the locks again, or served
// later reads.
func (s *Leaseholder) leaseCommand(st *mvcc.State) consensus.Command {
	var h mvcc.Header
	hasLocks := s.inheritLocks(st)
	if hasLocks || s.followsEarlierTerm(st) {
		h.Lease = st.Lease
	}
	c := consensus.Command{Data: mvcc.AppendHeader(nil, &h)}
	if !s.store.IsSizeReplicated() { // before its first lease a shard is empty, and needs no recount
		c.Data = mvcc.AppendReplicateSize(c.Data, s.span.End)
	}
	c.Data = mvcc.AppendLease(c.Data, s.lease)
	if hasLocks {
		s.isTableRecorded.Store(true)
		c.Data = s.appendLockTable(c.Data)
	}
	return c
}

// trackWrites starts a cache of write timestamps, with which conflict checks need not read rows. It
// assumes that all keys were written three clock bounds ahead: a version may be ahead of its writer's clock by
// the clock bound, which may itself be ahead of this clock by the bound; if that clock was set, the
// version may be ahead of the closed timestamp of its command.
func (s *Leaseholder) trackWrites() error {
	now, err := s.p.monitor.CheckedTime(s.ctx)
	if err != nil {
		return err
	}
	st := s.store.State()
	low := max(now, st.Closed.Add(s.p.o.ClosedLag), st.Reads).Add(3 * s.p.clock.Bound())
	writes, err := tscache.New(tscache.Options{}, low)
	if err != nil {
		return err
	}
	s.recent.addUnknown(low)
	stop := s.store.OnVersion(func(key string, v *mvcc.Version) {
		by := v.Writer
		if len(v.Others) > 0 {
			by = id.Key{}
		}
		writes.Read(key, v.TS, by)
		s.recent.add(key, v.TS)
	})
	context.AfterFunc(s.ctx, stop)
	context.AfterFunc(s.ctx, s.store.OnBulkWrite(func(start, end string, ts hlc.Timestamp, by id.Key) {
		writes.ReadSpan(start, end, ts, by)
		s.recent.addSpan(meta.Span{Start: start, End: end}, ts)
	}))
	s.writes = writes
	return nil
}

// inheritReads takes over the timestamp cache of the previous lease. If that is not available, it assumes that all keys were
// read at lastRead, or at the latest possible timestamp if that is 0.
func (s *Leaseholder) inheritReads(old *Leaseholder, lastRead hlc.Timestamp) error {
	now, err := s.p.monitor.CheckedTime(s.ctx)
	if err != nil {
		return err
	}
	low := max(now.Add(s.p.clock.Bound()), s.p.clock.Last(), s.store.State().Reads)
	if old == nil || old.term != s.term || old.reads == nil {
		if lastRead != 0 {
			sometimes("leaseholder takes over the last read")
			low = lastRead
		}
		s.reads, err = tscache.New(tscache.Options{}, low)
		return err
	}
	// Late reads under the old lease are recorded here too; they then find that the lease has
	// ended.
	s.reads = old.reads
	was, is := old.span, s.span
	grown := is.Start < was.Start || was.End != "" && (is.End == "" || is.End > was.End)
	// After several changes the span may be the same, and have belonged to another shard in
	// between.
	if grown || s.generation > old.generation+1 {
		s.reads.Raise(low) // another shard has served reads in a part of the span
	}
	return nil
}

// restoreLocks locks the keys of all intents, and the transaction locks of open provisional
// versions.
func (s *Leaseholder) restoreLocks() (err error) {
	s.store.ProvisionalsIn("", "", func(p *mvcc.Provisional) bool {
		err = s.locks.Restore(p.Txn.Key, lock.Exclusive, txnLockKey(p.Txn.Key))
		return err == nil
	})
	if err != nil {
		return err
	}
	s.store.IntentsIn(s.span.Start, s.span.End, func(i *mvcc.Intent) bool {
		err = s.locks.Restore(i.Txn.Key, s.lockMode(i.Write.Kind), i.Write.Key)
		return err == nil
	})
	return err
}
