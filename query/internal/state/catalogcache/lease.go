package catalogcache

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// Schema leases let statements skip the read of the catalog: the schema does not change while
// a lease lasts. A schema change closes the catalog of its database with a lease barrier, so that no new lease begins, and
// makes all nodes give up theirs. It then commits at a timestamp above all reads under a lease. If a
// node does not answer, the change waits until all leases have expired. Safety depends on timestamps
// alone, not on clocks: a lease begins at a timestamp at which the catalog was open, and the change
// commits further above its barrier than any lease lasts. (The leases of Gray and Cheriton, 1989,
// expire by the clock.)
//
// New tables need no barrier. A session that does not know them yet reads the catalog before it reports an error. A
// lease vouches for all existing definitions, and a transaction that one lease covers sends no request to the catalog's shard.
//
// Each database has leases of its own, and so does the database list.

// A lease is a part of the catalog that is valid for a range of timestamps.
type lease[T any] struct {
	value       T
	from, until hlc.Timestamp
	read        hlc.Timestamp // when it was last read from the catalog
}

// leases holds the latest lease of a part of the catalog. Functions change it, since each importer would compile methods again.
type leases[T comparable] struct {
	latest atomic.Pointer[lease[T]]
	usage
	mu     sync.Mutex
	closed hlc.Timestamp // guarded by mu; a transaction that read the catalog at this timestamp or before begins no lease
}

// A usage says when a part of the catalog was used.
type usage struct {
	// horizon is the latest timestamp that a transaction can read under a lease, and needed the latest at which one has found none.
	horizon, needed atomic.Uint64
}

// maxBarrierAge is the age at which a lease barrier is ignored, because its session has failed.
const maxBarrierAge = time.Minute

// covering returns the lease if it is valid for all timestamps that a transaction can see, and nil
// otherwise. It raises s.horizon to the transaction's horizon, so that a schema change commits above its reads.
func (s *leases[T]) covering(tx *txn.Tx) *lease[T] {
	return s.coveringRange(tx.At(), tx.Horizon())
}

// coveringRange is covering for the timestamps in [from, to].
func (s *leases[T]) coveringRange(from, to hlc.Timestamp) *lease[T] {
	if !shortcut.CatalogLease.Take(s.latest.Load().covers(from, to)) {
		return nil
	}
	for {
		if latest := s.horizon.Load(); latest >= uint64(to) || s.horizon.CompareAndSwap(latest, uint64(to)) {
			break
		}
	}
	// From here on, the horizon that giveUpLease returns covers the caller.
	if l := s.latest.Load(); l.covers(from, to) {
		return l
	}
	return nil
}

func (l *lease[T]) covers(from, to hlc.Timestamp) bool {
	return l != nil && from >= l.from && to <= l.until
}

// Vouches implements txn.Voucher for the keys that change with a definition.
func (s *leases[T]) Vouches(from, to hlc.Timestamp) bool {
	l := s.coveringRange(from, to)
	return l != nil && from >= l.read // before, the version of a table may have changed without the schema
}

// giveUpLease ends the current lease, and prevents new ones of the catalog as of timestamp at or before. It
// returns up to which timestamp transactions may still read under a lease.
func giveUpLease[T comparable](s *leases[T], at hlc.Timestamp) (until hlc.Timestamp) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = max(s.closed, at)
	s.latest.Store(nil)
	return hlc.Timestamp(s.horizon.Load())
}

// beginLease begins a lease on content, which the catalog had at a timestamp without a lease barrier. It does nothing if the catalog may
// have been closed since, if the current lease is as recent, or if the node may have been removed.
func beginLease[T comparable](s *leases[T], c *Cluster, content T, at hlc.Timestamp) {
	if !c.runner.HasRecentView() {
		return
	}
	next := &lease[T]{content, at, at.Add(c.leaseLengthAt(at)), at}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch l := s.latest.Load(); {
	case at <= s.closed, l != nil && l.until >= next.until:
		return
	case l != nil && l.value == content:
		next.from = l.from // nothing has changed since, so the lease also covers earlier reads
	}
	s.latest.Store(next)
}

// renewLease is extendLease, unless the current lease is good enough for tx.
func renewLease[T comparable](ctx context.Context, s *leases[T], c *Cluster, tx *txn.Tx, root *catalog.Root, content T, gates *tablelock.Gates) error {
	if l := s.latest.Load(); l != nil && l.value == content && l.until >= tx.Horizon().Add(leaseSlack/2) {
		return nil
	}
	return extendLease(ctx, s, c, tx, root, content, gates)
}

// extendLease begins a lease on content, the catalog below a root as tx has read it, unless a change is under way. It removes the lease
// barriers that failed sessions have left. gates receives the gates of table locks, unless it is nil.
func extendLease[T comparable](ctx context.Context, s *leases[T], c *Cluster, tx *txn.Tx, root *catalog.Root, content T, gates *tablelock.Gates) error {
	if l := s.latest.Load(); l != nil && l.until >= tx.At().Add(c.leaseLengthAt(tx.At())) {
		return nil
	}
	read := tx.At()
	list, stored, err := root.BarriersAndGates(ctx, tx)
	if err == nil && gates != nil {
		err = gates.Observe(stored, tx.At())
	}
	if err != nil || tx.At() != read { // it may have moved past a change, and past the removal of its barrier
		return err
	}
	if len(list) == 0 {
		beginLease(s, c, content, read)
		return nil
	}
	for _, barrier := range list {
		if tx.At().Sub(barrier.At) < maxBarrierAge {
			continue
		}
		short, cancel := context.WithTimeout(ctx, time.Second)
		_ = c.runner.Run(short, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) error {
			_, err := barrier.Remove(short, tx)
			return err
		}) // the next statement tries again; this one works without a lease
		cancel()
	}
	return nil
}
