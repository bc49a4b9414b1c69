package runner

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// Run runs fn in a transaction of its own and commits it. Like txn.Client.Run, it calls fn again after a transient abort.
// If there are no shards for the catalog yet, it first creates them.
func (r *Runner) Run(ctx context.Context, o txn.TxOptions, fn func(tx *txn.Tx) error) error {
	if !r.hasCatalogShard.Load() {
		if err := r.EnsureShards(ctx); err != nil {
			return err
		}
	}
	if o.Lease == nil && !o.ReadOnly {
		o.Lease, _ = ctx.Value(leaseKey{}).(txn.Lease)
	}
	if o.Session == 0 {
		o.Session = SessionOf(ctx)
	}
	return r.Client.Run(ctx, o, fn)
}

// Begin begins a transaction. If there are no shards for the catalog yet, it first creates them.
func (r *Runner) Begin(ctx context.Context, o txn.TxOptions) (*txn.Tx, error) {
	if !r.hasCatalogShard.Load() {
		if err := r.EnsureShards(ctx); err != nil {
			return nil, err
		}
	}
	return r.Client.Begin(ctx, o)
}

// sessionKey is the key of a session's ID in the context of a statement.
type sessionKey struct{}

// WithSession returns a context in which the transactions of Run belong to a session, so that the wait graph shows their waits as its.
func WithSession(ctx context.Context, id uint64) context.Context {
	return context.WithValue(ctx, sessionKey{}, id)
}

// SessionOf returns the argument of WithSession, 0 for none.
func SessionOf(ctx context.Context) uint64 {
	id, _ := ctx.Value(sessionKey{}).(uint64)
	return id
}

// Now returns a timestamp above all acknowledged commits, and above all that this node has seen.
func (r *Runner) Now(ctx context.Context) (hlc.Timestamp, error) {
	tx, err := r.Client.Begin(ctx, txn.TxOptions{ReadOnly: true})
	if err != nil {
		return 0, err
	}
	defer tx.Rollback(ctx)
	err = tx.SettleSnapshot(ctx)
	return tx.At(), err
}

// DryRun runs a transaction and rolls it back, to find its error. It returns nil if the transaction is aborted.
func (r *Runner) DryRun(ctx context.Context, fn func(tx *txn.Tx) error) error {
	if err := r.EnsureShards(ctx); err != nil {
		return err
	}
	tx, err := r.Client.Begin(ctx, txn.TxOptions{Level: txn.Serializable, Set: true})
	if err != nil {
		return err
	}
	defer tx.Rollback(ctx)
	err = fn(tx)
	var aborted *txn.AbortedError
	if errors.As(err, &aborted) {
		return nil // a conflict: the change itself is retried anyway
	}
	return err
}

// leaseKey is the key of a txn.Lease in the context of a statement, for the transactions that DDL and COPY run on their own.
type leaseKey struct{}

// undoTimeout bounds the cleanup after a failed or canceled statement, such as the removal of an index that could not
// be built.
const undoTimeout = 30 * time.Second

// Recovering wraps fn for a goroutine of a statement: a panic becomes an error of the statement.
func (r *Runner) Recovering(sql string, fn func() error) func() error {
	return func() (err error) {
		defer func() {
			if d := recover(); d != nil {
				err = r.Defects.FromPanic(d, "statement", sql)
			}
		}()
		return fn()
	}
}

// IsAmbiguous reports whether a transaction that ended with an error may have been committed.
func IsAmbiguous(err error) bool {
	_, unknown := errors.AsType[*txn.UnknownError](err)
	return unknown || errors.Is(err, txn.ErrOutcomeExpired)
}

// ErrOfPreparation converts the error of a transaction that only prepares a statement's work, such as one that reserves
// numbers. Whatever its outcome, the statement has had no effect, and the client can retry.
func ErrOfPreparation(ctx context.Context, err error) error {
	if !IsAmbiguous(err) {
		return err
	}
	return cmp.Or(context.Cause(ctx), txn.ErrUnanswered)
}
