package query

import (
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// maybeBeginLoad switches the COPY to a bulk load if it has written nothing yet and the table allows one, or continues the
// transaction's load of the table.
func (c *Copy) maybeBeginLoad(ctx context.Context) error {
	if c.wrote || c.st.command != nil {
		return nil
	}
	ctx = c.writing(ctx)
	if c.s.block.isImplicit() && c.followed {
		return c.maybeBeginFrozenLoad(ctx)
	}
	if l := c.s.block.loads.Find(c.table); l != nil { // of an earlier COPY in the transaction
		c.load = l
		l.BeginRows(ctx, "COPY "+c.table.Name)
		return nil
	}
	if err := c.maybeBeginFrozenLoad(ctx); err != nil || c.load != nil {
		return err
	}
	eligible, err := c.s.canBulkLoad(ctx, c.table)
	if eligible && err == nil {
		c.load, err = bulk.Begin(c.s.watched(ctx), c.s.engine.runner, c.s.db.Database, c.table, "COPY "+c.table.Name)
	}
	return err
}

// maybeBeginFrozenLoad begins a load for COPY WITH (FREEZE) into an empty table whose writers the transaction has locked out, as TRUNCATE
// does. That load becomes a part of the transaction, which may so have other writes.
func (c *Copy) maybeBeginFrozenLoad(ctx context.Context) error {
	s, tx, r := c.s, c.s.block.tx, c.s.engine.runner
	isExclusive := c.frozen && !catalog.IsTemporary(c.table.Namespace) && tx.ObjectMode(c.table.LockKey()).Conflicts(lock.Add)
	// The snapshot must move past the load, and the rows have no command number.
	isPinned := (s.block.has(readTables) && s.block.mode.isolation == "repeatable read") || slices.ContainsFunc(s.suspended, (*suspendedQuery).reads)
	mayAttach := !isPinned && s.block.loads.IsEmpty() && len(s.block.savepoints) == 0
	if !isExclusive || !mayAttach || !bulk.IsLoadable(c.table) {
		return nil
	}
	hasRows, err := rowwriter.MayHaveRows(ctx, r, tx, c.table)
	if hasRows || err != nil {
		return err
	}
	ids, err := s.db.ReserveIDs(s.watched(ctx), 1)
	if err == nil {
		c.load, err = bulk.BeginNew(ctx, r, "COPY "+c.table.Name, c.table, ids.ID)
	}
	c.attaches = err == nil
	return err
}

// publish makes the rows of a load visible: at once, or with the COMMIT of the transaction.
func (c *Copy) publish(ctx context.Context) error {
	b := &c.s.block
	switch {
	case c.attaches:
		l, err := c.load.Attach(ctx, b.tx, func() (*catalog.Schema, error) { return c.replaceTable(c.s.watched(ctx)) })
		if err != nil {
			return err
		}
		c.s.undo.endRetries()
		b.loads.KeepNew(l)
	case b.isImplicit() && c.last:
		return c.load.Publish(c.s.holding(ctx, b.tx), b.readingTx())
	default:
		if err := b.loads.Keep(c.load); err != nil {
			return err
		}
	}
	c.load = nil
	return nil
}

// replaceTable truncates the table in the transaction's schema, and returns that.
func (c *Copy) replaceTable(ctx context.Context) (*catalog.Schema, error) {
	s, tx := c.s, c.s.block.tx
	for {
		before := s.overlay.Mark()
		schema, err := s.overlay.Edit(ctx, s.db.Database, tx)
		if err != nil {
			return nil, err
		}
		t := schema.Table(c.table.QualifiedName())
		if t == nil || !catalog.SameDefinition(t, c.table) {
			return nil, sqlstate.New(sqlstate.ObjectInUse, "table %q was changed while rows were copied into it", c.table.Name)
		}
		if schema, err = schema.Truncate(tx, t); err == nil {
			err = s.overlay.Lock(ctx, s.db.Database, s.tableLocks(tx))
		}
		if !errors.Is(err, txn.ErrStatementStale) {
			return schema, err
		}
		s.overlay.Restore(before) // other DDL has committed meanwhile
		if err := tx.AdvanceSnapshot(ctx); err != nil {
			return nil, err
		}
	}
}

// abortLoad discards the bulk load, unless it has finished.
func (c *Copy) abortLoad(ctx context.Context) error {
	if c.load == nil {
		return nil
	}
	return c.load.Abandon(ctx)
}
