package bulk

import (
	"context"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/txn"
)

// CREATE TABLE AS, REFRESH MATERIALIZED VIEW and COPY WITH (FREEZE) fill a table that only their own transaction sees. They cannot load
// rows under its ID, because a rollback frees that for the next table. So they reserve another ID, load the rows there, and give the table
// this ID in their transaction. The load is renewed until that commits, and expires like any other if it does not.

// An Inserter loads the rows of an INSERT. If it returns false and no error, the statement must write them.
type Inserter func(ctx context.Context, t *catalog.Table, rows Source) (isLoaded bool, err error)

// A NewTableLoad is a load that is a part of a transaction: see Pending.KeepNew.
type NewTableLoad struct {
	load   *Load
	tx     *txn.Tx
	schema *catalog.Schema

	earlier *NewTableLoad // of the same transaction: see Pending
}

// BeginNew begins a load of t under a table ID from catalog.Schema.ReserveID. The caller must call Attach or Abandon.
func BeginNew(ctx context.Context, r *runner.Runner, sql string, t *catalog.Table, id uint32) (*Load, error) {
	target, err := t.WithID(id)
	if err == nil {
		err = r.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return catalog.ExtendLoad(tx, target, tx.At().Time().Add(loadAge)) })
	}
	if err != nil {
		return nil, runner.ErrOfPreparation(ctx, err)
	}
	l := &Load{runner: r, target: target}
	l.start(ctx, sql)
	return l, nil
}

// Attach waits for the writes of a load of BeginNew, and makes its rows those of the table. tx sees them from then on. edit returns a
// schema in which tx has created or truncated the table, and not written to it. The caller must pass the result to Pending.KeepNew, or
// call Abandon.
func (l *Load) Attach(ctx context.Context, tx *txn.Tx, edit func() (*catalog.Schema, error)) (*NewTableLoad, error) {
	if err := l.Rows.Finish(); err != nil {
		return nil, err
	}
	if err := advanceSnapshot(ctx, l.runner, tx); err != nil {
		return nil, err
	}
	schema, err := edit()
	if err == nil {
		err = schema.AttachLoad(tx, l.target)
	}
	if err != nil {
		return nil, err
	}
	return &NewTableLoad{load: l, tx: tx, schema: schema}, nil
}

// LoadNew is BeginNew and Attach for the rows of an INSERT.
func LoadNew(ctx context.Context, r *runner.Runner, sql string, tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, id uint32, rows Source) (attached *NewTableLoad, err error) {
	l, err := BeginNew(ctx, r, sql, t, id)
	if err != nil {
		return nil, err
	}
	defer func() {
		if attached == nil { // also after a panic, which ends only the statement
			_ = l.Abandon(ctx) // the statement has an error already
		}
	}()
	if err := rows(l.Rows); err != nil {
		return nil, err
	}
	return l.Attach(ctx, tx, func() (*catalog.Schema, error) { return schema, nil })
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
