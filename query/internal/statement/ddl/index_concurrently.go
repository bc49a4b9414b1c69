package ddl

import (
	"context"
	"errors"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// With CONCURRENTLY, each step of creating or dropping an index lets the writers of the previous definition commit: see
// catalog.Schema.AlterInSteps. The next step begins when they have ended. Correctness does not depend on that wait, because those that
// remain are aborted.

// awaitSparedWriters waits for the open writers of the statement's table. Its first step aborts those that an earlier statement has spared
// before it failed.
func (ch *Change) awaitSparedWriters(ctx context.Context) error {
	schema := ch.Host.LatestSchema()
	if named := ch.namedLocks(schema); len(named) > 0 {
		return ch.DB.AwaitWriters(ctx, schema.Table(named[0].Table))
	}
	return nil
}

// endOldWriters completes an AlterInSteps of a table: it waits for the old writers, and aborts any that remain. also runs in the same
// transaction, and may be nil.
func (ch *Change) endOldWriters(ctx context.Context, table *catalog.Table, also func(tx *txn.Tx, t *catalog.Table) error) error {
	if err := ch.DB.AwaitWriters(ctx, table); err != nil {
		return err
	}
	return ch.DB.Change(ctx, func(tx *txn.Tx, schema *catalog.Schema) (err error) {
		for t := range schema.TablesWith(schemaindex.ID.Number(table.ID)) {
			if also != nil {
				err = also(tx, t)
			}
			err = errors.Join(err, schema.AbortOldWriters(tx, t))
		}
		return err // if no table has the ID, its change has aborted all writers
	})
}

// deleteStaleEntries deletes the entries of a new index that their rows do not have. An old writer leaves one behind if it changes a row
// after a new writer. F1 prevents that with a further step, in which all writers delete entries but none adds them.
func (ch *Change) deleteStaleEntries(ctx context.Context, namespace string, x catalog.Index) error {
	b := &backfill{change: ch, x: x, namespace: namespace}
	var spans []meta.Span
	for bucket, from := 0, ""; b.table == nil || bucket < len(spans); {
		var page, stale []txn.Row
		var t *catalog.Table
		err := ch.Runner.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) (err error) {
			if t, err = b.tableBeingFilled(ctx, tx); t == nil || err != nil {
				return err
			}
			if spans == nil {
				spans = t.IndexSpans(x.ID)
			}
			if page, err = tx.Scan(ctx, max(spans[bucket].Start, from), spans[bucket].End, maxRecheckRows); err == nil {
				stale, err = staleEntries(ctx, tx, t, x, page)
			}
			return err
		})
		if b.table = t; err == nil && len(stale) > 0 {
			err = ch.Runner.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) error { return b.deleteIfStale(ctx, tx, stale) })
		}
		switch {
		case errors.Is(err, errRestart): // the table has a new ID, which no old writer has used
			return nil
		case t == nil || err != nil:
			return err
		case len(page) == maxRecheckRows:
			from = page[len(page)-1].Key + "\x00"
		default:
			bucket, from = bucket+1, ""
		}
	}
	return nil
}

// deleteIfStale deletes those of some entries that are still stale.
func (b *backfill) deleteIfStale(ctx context.Context, tx *txn.Tx, entries []txn.Row) error {
	t, err := b.tableBeingFilled(ctx, tx)
	if t == nil || err != nil {
		return err
	}
	var current []txn.Row
	for _, e := range entries {
		data, found, err := tx.Get(ctx, e.Key)
		if err != nil {
			return err
		}
		if found {
			current = append(current, txn.Row{Key: e.Key, Value: data})
		}
	}
	stale, err := staleEntries(ctx, tx, t, b.x, current)
	for _, e := range stale {
		err = errors.Join(err, tx.Delete(e.Key))
	}
	return err
}

// staleEntries returns those entries of an index whose rows are missing or have other entries.
func staleEntries(ctx context.Context, tx *txn.Tx, t *catalog.Table, x catalog.Index, entries []txn.Row) (stale []txn.Row, err error) {
	for _, e := range entries {
		key, err := t.Owner(string(e.Value))
		if err != nil {
			return nil, err
		}
		data, found, err := tx.Get(ctx, key)
		var rows []rowwriter.IndexedRow
		if found && err == nil {
			rows, err = rowwriter.IndexEntriesOf(ctx, tx, t, x, []txn.Row{{Key: key, Value: data}})
		}
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(rows, func(r rowwriter.IndexedRow) bool { return hasEntry(&r, e.Key) }) {
			stale = append(stale, e)
		}
	}
	return stale, nil
}

func hasEntry(r *rowwriter.IndexedRow, key string) bool {
	for token := range r.TokenEntries() {
		if token == key {
			return true
		}
	}
	return r.Key == key
}

// dropIndexConcurrently runs DROP INDEX CONCURRENTLY. First queries stop reading the index, as if it were being built. Then writers stop
// maintaining it. If the session or its node fails in between, the index is dropped as an unfinished one is.
func (ch *Change) dropIndexConcurrently(ctx context.Context) error {
	s := ch.node.GetDropStmt()
	switch {
	case len(s.Objects) > 1:
		return sqlstate.New(sqlstate.FeatureNotSupported, "DROP INDEX CONCURRENTLY does not support dropping multiple objects")
	case s.Behavior == pgquery.DropBehavior_DROP_CASCADE:
		return sqlstate.New(sqlstate.FeatureNotSupported, "DROP INDEX CONCURRENTLY does not support CASCADE")
	}
	t, x, err := ch.stopReadingIndex(ctx)
	if t == nil || err != nil {
		return err
	}
	if err := ch.endOldWriters(ctx, t, nil); err != nil {
		return errors.Join(err, ch.abandonIndex(ctx, t.Namespace, x))
	}
	namespace := t.Namespace
	err = ch.DB.Change(ctx, func(tx *txn.Tx, schema *catalog.Schema) error {
		var current catalog.Index
		if t, current = schema.Index(catalog.QualifiedName(namespace, x.Name)); t == nil || current.ID != x.ID || current.Build != x.Build {
			return sqlstate.New(sqlstate.ObjectInUse, "index %q was changed while it was being dropped", x.Name)
		}
		c := t.Copy()
		binder.MoveIndexComment(c, x.Name, "")
		c.Indexes = slices.DeleteFunc(c.Indexes, func(o catalog.Index) bool { return o.ID == x.ID })
		_, err := schema.AlterInSteps(tx, c)
		return errors.Join(err, catalog.DropEntries(tx, t, x.ID), catalog.EndBuild(tx, x.Build))
	})
	if err != nil {
		return errors.Join(err, ch.abandonIndex(ctx, namespace, x))
	}
	return ch.endOldWriters(ctx, t, func(tx *txn.Tx, t *catalog.Table) error {
		return catalog.DropEntries(tx, t, x.ID) // again, as the old writers may have added some
	})
}

// stopReadingIndex marks the index of a DROP INDEX as one that this node builds. t is nil if IF EXISTS finds none.
func (ch *Change) stopReadingIndex(ctx context.Context) (t *catalog.Table, x catalog.Index, err error) {
	s := ch.node.GetDropStmt()
	if err := ch.DB.DryRun(ctx, ch.withPreparation(ctx, ch.catalogChange(ctx))); err != nil || len(ch.notices) > 0 {
		return nil, x, err
	}
	if err := ch.awaitSparedWriters(ctx); err != nil {
		return nil, x, err
	}
	err = ch.changeSchema(ctx, func(tx *txn.Tx, schema *catalog.Schema) error {
		name, err := ch.droppedName(schema, s.Objects[0].GetList().GetItems(), s.MissingOk)
		if t, x = schema.Index(name); t == nil || err != nil {
			return err
		}
		if _, err := dropIndexDependents(tx, schema, t, x, &dropSet{}); err != nil { // a foreign key can be newer than the dry run
			return err
		}
		c := t.Copy()
		c.IndexByID(x.ID).Filling = true
		if x, err = ch.beginIndexBuild(tx, schema, c, x); err == nil {
			_, err = schema.AlterInSteps(tx, c)
		}
		return err
	})
	return t, x, err
}
