package server

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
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
// none.
func (s *Leaseholder) beginLease(old *Leaseholder) error {
	if old != nil {
		<-old.ready // the old lease has ended; its reads do not change after this
	}
	if !s.p.monitor.HasClockWitness(s.ctx, s.r) {
		return errLeaseEnded
	}
	if _, applied := s.r.Node().Host().Lease(consensus.GroupID(s.r.Shard())); !applied && s.p.CanFence() {
		// The entry that names the last lock table may not be applied here yet.
		if s.r.Node().Host().ReadIndex(s.ctx, consensus.GroupID(s.r.Shard())) != nil {
			return errLeaseEnded
		}
	}
	st := s.store.State()
	lastRead := s.askLastRead(st, old)
	data, err := s.r.Propose(s.ctx, s.generation, s.leaseCommand(st))
	if errors.Is(err, consensus.ErrUnknown) {
		return errLeaseEnded // the lease number is not used
	}
	if s.neverBegan = err != nil; err != nil {
		return err
	}
	if a, err := mvcc.ParseAnswer(data); err != nil || a.Verdict != mvcc.Done {
		s.neverBegan = err == nil
		return errors.Join(errLeaseEnded, err)
	}
	if invariant.Enabled {
		s.assertSoleLease(old, st)
	}
	if err := s.p.monitor.AwaitStoredTime(s.ctx, max(s.p.lastWritten(s.store.State()), s.p.closed.highest())); err != nil { // all earlier commands are applied by now
		return err
	}
	if err := s.inheritReads(old, lastRead()); err != nil {
		return err
	}
	s.holdWrites()
	if err := s.trackWrites(); err != nil {
		return err
	}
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
	if mustReplicateSize(s.r, s.store) { // before its first lease a shard is empty, and needs no recount
		c.Data, c.Format = mvcc.AppendReplicateSize(c.Data, s.span.End), meta.FormatLogicalSizes
	}
	c.Data = mvcc.AppendLease(c.Data, s.lease)
	if hasLocks {
		s.isTableRecorded.Store(true)
		c.Data, c.Format = s.appendLockTable(c.Data), max(c.Format, protocol.FormatLockFence)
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
