package lockwait

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// lockTimeoutKey is the key of lock_timeout in the context of a statement. The code that locks has no session.
type lockTimeoutKey struct{}

// errLockTimeout is the cause when lock_timeout cancels a request.
var errLockTimeout = errors.New("lock timeout")

// WithTimeout returns a context in which a request waits at most d for a lock. 0 leaves ctx as it is.
func WithTimeout(ctx context.Context, d time.Duration) context.Context {
	if d > 0 {
		return context.WithValue(ctx, lockTimeoutKey{}, d)
	}
	return ctx
}

// HasTimeout reports whether lock_timeout applies. Then a statement locks the rows that it writes before the commit, whose
// waits it cannot limit.
func HasTimeout(ctx context.Context) bool { return ctx.Value(lockTimeoutKey{}) != nil }

// Await runs a request that may wait for a lock, for lock_timeout at most.
func Await(ctx context.Context, request func(ctx context.Context) error) error {
	if d, _ := ctx.Value(lockTimeoutKey{}).(time.Duration); d > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, d, errLockTimeout)
		defer cancel()
	}
	err := request(ctx)
	if err == nil || ctx.Err() == nil {
		return err
	}
	account.Of(ctx).ExplainAbandoned(account.Locks) // a leaseholder on another node has not said so
	if errors.Is(context.Cause(ctx), errLockTimeout) {
		return sqlstate.New(sqlstate.LockNotAvailable, "canceling statement due to lock timeout")
	}
	return err
}

// LockAll locks keys in a mode until the transaction ends.
func LockAll(ctx context.Context, tx *txn.Tx, keys []string, mode lock.Mode) error {
	return LockWith(ctx, tx, keys, txn.LockOptions{Mode: mode})
}

// LockWith is LockAll with options that skip no key.
func LockWith(ctx context.Context, tx *txn.Tx, keys []string, o txn.LockOptions) error {
	return Await(ctx, func(ctx context.Context) error {
		_, err := tx.Lock(ctx, keys, o)
		return err
	})
}

// GetAndLock is txn.Tx.GetAndLock under lock_timeout.
func GetAndLock(ctx context.Context, tx *txn.Tx, key string, o txn.LockOptions) (b []byte, found bool, err error) {
	err = Await(ctx, func(ctx context.Context) (err error) {
		b, found, err = tx.GetAndLock(ctx, key, o)
		return err
	})
	return b, found, err
}

// LockSchema waits for other transactions that change the schema, and excludes them until tx ends.
func LockSchema(ctx context.Context, root *catalog.Root, tx *txn.Tx) error {
	return Watch(ctx, func(ctx context.Context) error { return root.Lock(ctx, tx) })
}

// RowOptions returns the options with which a locking clause locks rows.
func RowOptions(l *plan.Lock) txn.LockOptions {
	// A new version of a row may have another unique key, which FOR KEY SHARE must not miss.
	hasKeys := l.Mode == lock.KeyShared && slices.ContainsFunc(l.Table.Indexes, func(x catalog.Index) bool { return x.Unique })
	return txn.LockOptions{Mode: l.Mode, AnyWrite: hasKeys, Existing: true, Values: true, NoWait: l.Wait != plan.Block, Same: l.Wait == plan.SkipLocked}
}

// LockRows locks rows by their keys in the mode of l. It waits for other holders, or with NOWAIT fails if there is
// one.
func LockRows(ctx context.Context, tx *txn.Tx, l *plan.Lock, keys []string) error {
	var left map[string]bool
	err := Await(ctx, func(ctx context.Context) (err error) {
		left, err = tx.Lock(ctx, keys, RowOptions(l))
		return err
	})
	if err == nil && len(left) > 0 {
		return ErrRowLocked(l.Table)
	}
	return err
}

// ErrRowLocked returns the error of NOWAIT for a row of a table.
func ErrRowLocked(t *catalog.Table) error {
	return sqlstate.New(sqlstate.LockNotAvailable, "could not obtain lock on row in relation %q", t.Name).On(t.QualifiedName(), "", "")
}
