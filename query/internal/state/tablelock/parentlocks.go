package tablelock

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// Before meta.FormatLockModes the check of a foreign key takes no lock on the referenced row, and the deletion of such a row must validate
// its search for referring ones instead. A transaction with such a check can outlast the raise of the format. So it marks itself by a local
// lock, and each node keeps validating until it has once found that no such transaction is left.

// unlockedChecks is the key of that mark.
const unlockedChecks = "unlocked checks"

// checksTopic answers whether all foreign key checks of a node lock, now and from now on.
const checksTopic runner.Topic[struct{}, bool] = "foreign key checks"

// ParentLocks knows whether foreign keys are enforced by locks. It is safe for concurrent use.
type ParentLocks struct {
	runner  *runner.Runner
	certain atomic.Bool
	failed  atomic.Pointer[time.Time] // when the nodes were last asked in vain
}

// NewParentLocks returns that of a node, and makes the node answer the others.
func NewParentLocks(r *runner.Runner) *ParentLocks {
	checksTopic.Handle(r, func(context.Context, struct{}) (bool, error) {
		return r.SupportsFormat(meta.FormatLockModes) && !slices.ContainsFunc(r.Client.OpenTransactions(), func(t txn.OpenTransaction) bool {
			return slices.ContainsFunc(t.Objects, func(l txn.ObjectLock) bool { return l.Key == unlockedChecks })
		}), nil
	})
	return &ParentLocks{runner: r}
}

// ChecksLock reports whether the next check of a transaction must lock the referenced rows. Otherwise it marks the transaction.
func (p *ParentLocks) ChecksLock(tx *txn.Tx) bool {
	raised := func(txn.ObjectLock) bool { return p.runner.SupportsFormat(meta.FormatLockModes) }
	mark := txn.ObjectLock{Key: unlockedChecks, Mode: lock.Read}
	return raised(mark) || tx.ObjectMode(mark.Key) == 0 && !tx.LockLocally(mark, raised)
}

// AllChecksLock reports whether all transactions of the cluster lock the rows that they refer to.
func (p *ParentLocks) AllChecksLock(ctx context.Context) bool {
	if failed := p.failed.Load(); p.certain.Load() || !p.runner.SupportsFormat(meta.FormatLockModes) || (failed != nil && time.Since(*failed) < time.Second) {
		return p.certain.Load()
	}
	view, _ := p.runner.Node.View()
	locks, silent, err := checksTopic.Ask(ctx, p.runner, p.runner.CommittingNodes(view), gatePatience, struct{}{})
	if err == nil && len(silent) == 0 && !slices.Contains(locks, false) {
		p.certain.Store(true)
	} else {
		p.failed.Store(new(time.Now()))
	}
	return p.certain.Load()
}
