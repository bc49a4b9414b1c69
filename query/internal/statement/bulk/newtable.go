package bulk

import (
	"context"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/txn"
)

// CREATE TABLE AS and REFRESH MATERIALIZED VIEW fill a table that only their own transaction sees. They cannot load rows under its ID,
// because a rollback frees that for the next table. So they reserve another ID, load the rows there, and
// give the table this ID in their transaction. The load is renewed until that commits, and expires like any other if it does not.

// An Inserter loads the rows of an INSERT. If it returns false and no error, the statement must write them.
type Inserter func(ctx context.Context, t *catalog.Table, rows Source) (isLoaded bool, err error)

// A NewTableLoad is a load that is a part of a transaction: see Pending.KeepNew.
type NewTableLoad struct {
	load   *Load
	tx     *txn.Tx
	schema *catalog.Schema
}

// LoadNew writes rows under a table ID from catalog.Schema.ReserveID. It then makes them the rows of t, a table of schema that tx has
// created or truncated and not written to. tx sees them from then on. The caller must pass the load to
// Pending.KeepNew, or call Abandon.
func LoadNew(ctx context.Context, r *runner.Runner, sql string, tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, id uint32, rows Source) (_ *NewTableLoad, err error) {
	target, err := t.WithID(id)
	if err == nil {
		err = r.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return catalog.ExtendLoad(tx, target, tx.At().Time().Add(loadAge)) })
	}
	if err != nil {
		return nil, runner.ErrOfPreparation(ctx, err)
	}
	l, done := &Load{runner: r, target: target}, false
	l.start(ctx, sql)
	defer func() {
		if !done { // also after a panic, which ends only the statement
			_ = l.Abandon(ctx) // the statement has an error already
		}
	}()
	if err = rows(l.Rows); err == nil {
		err = l.Rows.Finish()
	}
	if err == nil {
		err = advanceSnapshot(ctx, r, tx)
	}
	if err == nil {
		err = schema.AttachLoad(tx, target)
	}
	if done = err == nil; !done {
		return nil, err
	}
	return &NewTableLoad{l, tx, schema}, nil
}

// advanceSnapshot makes a transaction see all that this node has committed. Above READ COMMITTED it fails if one of its reads has changed.
func advanceSnapshot(ctx context.Context, r *runner.Runner, tx *txn.Tx) error {
	if tx.PerStatement() {
		return tx.NextSnapshot(ctx)
	}
	now, err := r.Client.Begin(ctx, txn.TxOptions{ReadOnly: true})
	if err != nil {
		return err
	}
	defer now.Rollback(ctx)
	return tx.DependOn(ctx, now)
}

// prepareCommit makes the commit of the load's transaction end the load, and keep its rows.
func (n *NewTableLoad) prepareCommit(ctx context.Context) error {
	n.load.stopRenewal()
	return n.schema.CommitLoad(ctx, n.tx, n.load.target)
}

// Abandon removes the rows unless the load's transaction has committed. It does nothing if n is nil.
func (n *NewTableLoad) Abandon(ctx context.Context) {
	if n != nil {
		_ = n.load.Abandon(ctx) // all writes have succeeded
	}
}
