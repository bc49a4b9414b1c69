package ddl

import (
	"context"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
)

// A tableFill writes the result of a query into a table that the open transaction has created or truncated: by a bulk load, if the
// rows are many. It serves one attempt of the statement.
type tableFill struct {
	ch      *Change
	mayLoad bool
	load    *bulk.NewTableLoad
}

// fillInTransaction calls fill in the open transaction block, or in one of its own, with the schema that it is about to change.
// hasRows is false for WITH NO DATA.
func (ch *Change) fillInTransaction(ctx context.Context, hasRows bool, fill func(*catalog.Schema, bulk.Inserter) error) error {
	mayLoad := hasRows && ch.Host.HoldsNothing() // a retry has a new transaction
	return ch.Host.InTransaction(ctx, func() (err error) {
		f := tableFill{ch: ch, mayLoad: mayLoad}
		defer func() { f.load.Abandon(ctx) }() // also after a panic, which ends only the statement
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

// insert is a bulk.Inserter. It declines if functions of the query have changed the table or written to it.
func (f *tableFill) insert(ctx context.Context, planned *catalog.Table, rows bulk.Source) (isLoaded bool, err error) {
	ch, tx, mayLoad := f.ch, f.ch.Host.Tx(), f.mayLoad
	f.mayLoad = false
	if !mayLoad || !bulk.IsLoadable(planned) {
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
	ids, err := ch.DB.ReserveIDs(ctx, 1)
	if err != nil {
		return false, err
	}
	f.load, err = bulk.LoadNew(ctx, ch.Runner, ch.sql, tx, schema, t, ids.ID, rows)
	return err == nil, err
}
