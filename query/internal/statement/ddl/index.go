package ddl

import (
	"context"
	"errors"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// An index on a non-empty table is created in steps, each of which all nodes see before the next (as in F1: Rae and others, "Online,
// Asynchronous Schema Change in F1", 2013). First all transactions write the index; older ones cannot commit any more, since a commit
// checks its schema. Then the existing rows are backfilled in batches, where the second of two duplicates is found. Finally queries
// start to read the index.

// createIndex runs CREATE INDEX: it commits the index as one that is written but not read, and then calls buildIndex. It
// continues an unfinished index with the same definition.
func (ch *Change) createIndex(ctx context.Context) error {
	s := ch.node.GetIndexStmt()
	var x catalog.Index
	var namespace string
	var table *catalog.Table
	if s.Concurrent {
		if err := ch.awaitSparedWriters(ctx); err != nil {
			return err
		}
	}
	err := ch.changeSchema(ctx, func(tx *txn.Tx, schema *catalog.Schema) error {
		x, ch.notices = catalog.Index{}, nil
		name := newIndexName(schema, s)
		if _, existing := schema.Index(name); s.IfNotExists && schema.IsNameTaken(name) && !existing.Filling {
			ch.noticeSkipped("relation %q already exists", s.Idxname)
			return nil
		}
		t, next, err := binder.BindIndex(schema.WithLocale(ch.locale()), ch.sql, s)
		if err == nil {
			err = ch.permitIndexBuild(ctx, tx, schema, t, next)
		}
		if err != nil {
			return err
		}
		c := t.Copy()
		namespace, table = t.Namespace, t
		if next.ID == 0 { // otherwise the session that created it has failed, or is still building it
			next.Filling = true
			next = c.AddIndex(next)
		}
		if err := ch.permitCheckCalls(ch.Host.LatestSchema(), c); err != nil {
			return err
		}
		if x, err = ch.beginIndexBuild(tx, schema, c, next); err != nil {
			return err
		}
		if s.Concurrent {
			_, err = schema.AlterInSteps(tx, c)
		} else {
			_, err = schema.Alter(tx, t, c)
		}
		return err
	})
	if err != nil || x.ID == 0 {
		return err
	}
	if s.Concurrent {
		if err := ch.endOldWriters(ctx, table, nil); err != nil {
			return errors.Join(err, ch.abandonIndex(ctx, namespace, x))
		}
	}
	return ch.buildIndex(ctx, namespace, x)
}

// newIndexName returns the qualified name of an index that is about to be created, which is in the namespace of its table.
func newIndexName(schema *catalog.Schema, s *pgquery.IndexStmt) string {
	if t := schema.Table(syntax.RelationName(schema, s.Relation)); t != nil {
		return catalog.QualifiedName(t.Namespace, s.Idxname)
	}
	return s.Idxname
}

// buildIndex backfills an index, and then makes it readable. On failure it removes the index. Two sessions
// can build the same one.
func (ch *Change) buildIndex(ctx context.Context, namespace string, x catalog.Index) error {
	err := ch.deleteStaleEntries(ctx, namespace, x)
	if err == nil {
		err = ch.backfillIndex(ctx, namespace, x)
	}
	if err == nil {
		err = ch.changeSchema(ctx, func(tx *txn.Tx, schema *catalog.Schema) error {
			t, err := indexBeingBuilt(schema, namespace, x)
			if err != nil {
				return err
			}
			if t != nil {
				c := t.Copy()
				c.MarkFilled(x.ID)
				if _, err = schema.AlterSparingWriters(tx, c); err != nil { // they maintain the index already
					return err
				}
			}
			return catalog.EndBuild(tx, x.Build)
		})
	}
	if err == nil {
		return nil
	}
	return errors.Join(err, ch.abandonIndex(ctx, namespace, x))
}

// abandonIndex drops an index that is not filled yet, even if ctx has ended.
func (ch *Change) abandonIndex(ctx context.Context, namespace string, x catalog.Index) error {
	undo, cancel := runner.WithUndoTimeout(ctx)
	defer cancel()
	err := ch.changeSchema(undo, func(tx *txn.Tx, schema *catalog.Schema) error {
		t, errGone := indexBeingBuilt(schema, namespace, x)
		if errGone == nil && t != nil {
			if _, err := schema.AbandonIndex(tx, t, x); err != nil {
				return err
			}
		}
		return catalog.EndBuild(tx, x.Build)
	})
	ch.Runner.RemoveDropped(undo)
	return err
}

// indexBeingBuilt returns the table of an index that is being built, nil if another session has finished it, and an
// error if the index was dropped.
func indexBeingBuilt(schema *catalog.Schema, namespace string, x catalog.Index) (*catalog.Table, error) {
	t, current := schema.Index(catalog.QualifiedName(namespace, x.Name))
	switch {
	case t == nil || current.ID != x.ID:
		return nil, sqlstate.New(sqlstate.ObjectInUse, "index %q was dropped while it was being built", x.Name)
	case !current.Filling:
		return nil, nil
	}
	return t, nil
}
