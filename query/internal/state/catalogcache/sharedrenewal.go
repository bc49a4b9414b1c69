package catalogcache

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A lease expires under load when the catalog's shard is slow. If each statement then read the catalog, that shard would get slower still.
// So the first statement renews the lease, and the others wait for it. After a change has ended the lease none waits: the catalog may still be
// closed, and each must then read it anyway.

// A Renewal is a statement's read of the catalog after the lease has expired.
type Renewal struct {
	until hlc.Timestamp // of the lease that it begins
	done  chan struct{}
}

// BeginRenewal makes AwaitRenewal wait for EndRenewal. It returns nil unless the lease has expired for tx, the node may begin another, and no
// other renewal runs.
func (d *Database) BeginRenewal(tx *txn.Tx) *Renewal {
	if !d.hasExpiredFor(tx) || d.runner.IsSingleNode() || !d.runner.HasRecentView() {
		return nil
	}
	r := &Renewal{tx.At().Add(d.cluster.leaseLengthAt(tx.At())), make(chan struct{})}
	if !d.renewal.CompareAndSwap(nil, r) {
		return nil
	}
	return r
}

// EndRenewal ends a renewal, whether it has succeeded or not. It does nothing for nil.
func (d *Database) EndRenewal(r *Renewal) {
	if r != nil {
		d.renewal.Store(nil)
		close(r.done)
	}
}

// AwaitRenewal waits for a running renewal that would cover tx, and reports whether one has ended. The wait is bounded, because the
// renewal may wait for a write of tx.
func (d *Database) AwaitRenewal(ctx context.Context, tx *txn.Tx) bool {
	r := d.renewal.Load()
	if r == nil || r.until < tx.Horizon() || !d.hasExpiredFor(tx) {
		return false
	}
	defer account.Begin(ctx).End(account.OtherNodes)
	select {
	case <-r.done:
		return true
	case <-time.After(d.cluster.leaseLength()):
	case <-ctx.Done():
	}
	return false
}

func (d *Database) hasExpiredFor(tx *txn.Tx) bool {
	l := d.leases.latest.Load()
	return l != nil && l.until < tx.Horizon()
}
