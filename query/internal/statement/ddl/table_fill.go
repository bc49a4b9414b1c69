package ddl

import (
	"context"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/txn"
)

// A tableFill writes the result of a query into a table that the open transaction has created or truncated: by a bulk load, if the
// rows are many. It serves one attempt of the statement.
type tableFill struct {
	ch      *Change
	mayLoad bool
	id      uint32 // the table ID for the load; 0 until it is reserved
	load    *bulk.NewTableLoad
}

// fillInTransaction calls fill in the open transaction block, or in one of its own, with the schema that it is about to change.
// hasRows is false for WITH NO DATA.
func (ch *Change) fillInTransaction(ctx context.Context, hasRows bool, fill func(*catalog.Schema, bulk.Inserter) error) error {
	mayLoad := hasRows && ch.Runner.SupportsFormat(meta.FormatFill) && ch.Host.HoldsNothing() // a retry has a new transaction
	return ch.Host.InTransaction(ctx, func() (err error) {
		f := tableFill{ch: ch, mayLoad: mayLoad}
		defer func() { f.load.Abandon(ctx) }()                          // also after a panic, which ends only the statement
		if mayLoad && !ch.Runner.SupportsFormat(meta.FormatLockModes) { // afterwards the transaction has the lock of the schema
			if f.id, err = ch.reserveLoadID(ctx); err != nil {
				return err
			}
		}
		schema, err := ch.beginSchemaChange(ctx)
		if err == nil {
			err = fill(schema, f.insert)
		}
		if err == nil {
			err = ch.requireDefinitionFormat(ctx, ch.Host.Tx(), schema)
		}
		if err == nil && f.load != nil {
			ch.Host.KeepLoad(f.load)
			f.load = nil
		}
		return err
	})
}

// reserveLoadID reserves a table ID in a transaction of its own.
func (ch *Change) reserveLoadID(ctx context.Context) (id uint32, err error) {
	err = ch.DB.Change(ctx, func(tx *txn.Tx, schema *catalog.Schema) error {
		err := ch.permitChange(ctx, ch.Host.UnderSearchPath(schema))
		if err == nil { // with the IDs of the open transaction, so that the table's group belongs to this database for good
			schema, err = schema.Reserve(ctx, tx, 1+ch.maxNewTables())
		}
		if err == nil {
			id, err = schema.ReserveID(tx)
		}
		return err
	})
	return id, err
}

// insert is a bulk.Inserter. It declines if functions of the query have changed the table or written to it.
func (f *tableFill) insert(ctx context.Context, planned *catalog.Table, rows bulk.Source) (isLoaded bool, err error) {
	ch, tx, mayLoad := f.ch, f.ch.Host.Tx(), f.mayLoad
	if f.mayLoad = false; !mayLoad || !bulk.IsLoadable(ch.Runner, planned) {
		return false, nil
	}
	schema, err := ch.Host.SchemaFor(ctx, tx)
	if err != nil {
		return false, err
	}
	t := schema.Table(planned.QualifiedName())
	if t == nil || t.ID != planned.ID || !catalog.SameDefinition(t, planned) || rowwriter.WroteRows(tx, t) {
		return false, nil
	}
	if f.id == 0 {
		ids, err := ch.DB.ReserveIDs(ctx, 1)
		if err != nil {
			return false, err
		}
		f.id = ids.ID
	}
	f.load, err = bulk.LoadNew(ctx, ch.Runner, ch.sql, tx, schema, t, f.id, rows)
	return err == nil, err
}
