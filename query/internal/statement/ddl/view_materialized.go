package ddl

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A materialized view is a table whose rows come from its query alone. So while a statement fills it, it is an ordinary table in the
// transaction, which other transactions never see as such.

// setView makes a filled table of the transaction a materialized view.
func (ch *Change) setView(ctx context.Context, name string, v *catalog.View) error {
	schema, err := ch.Host.SchemaFor(ctx, ch.Host.Tx())
	if err != nil {
		return err
	}
	t := schema.Table(name)
	next := t.Copy()
	next.View = v
	_, err = schema.Alter(ch.Host.Tx(), t, next)
	return err
}

// lockForFill is lockEdits for a new table that the statement fills, and afterwards gives a view unless that is nil.
func (ch *Change) lockForFill(ctx context.Context, name string, v *catalog.View) error {
	if v == nil {
		return ch.lockEdits(ctx)
	}
	err := ch.setView(ctx, name, v)
	if err == nil {
		err = ch.lockEdits(ctx)
	}
	if err != nil {
		return err
	}
	return ch.setView(ctx, name, nil)
}

// refreshView truncates a materialized view and fills it from its query, as its owner, in the open transaction. Other transactions
// read the old rows until that commits, with CONCURRENTLY and without.
func (ch *Change) refreshView(ctx context.Context, schema *catalog.Schema, s *pgquery.RefreshMatViewStmt, load bulk.Inserter) error {
	ch.notices = nil
	t, err := binder.Relation(schema, ch.sql, s.Relation)
	switch {
	case err != nil:
		return err
	case !t.IsMaterialized():
		return sqlstate.New(sqlstate.FeatureNotSupported, "%q is not a materialized view", t.Name)
	case s.Concurrent && s.SkipData:
		return sqlstate.New(sqlstate.SyntaxError, "REFRESH options CONCURRENTLY and WITH NO DATA cannot be used together")
	case s.Concurrent && t.View.Unfilled:
		return sqlstate.New(sqlstate.FeatureNotSupported, "CONCURRENTLY cannot be used when the materialized view is not populated")
	case s.Concurrent && !slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return x.Unique && !x.Computes() }):
		return sqlstate.New(sqlstate.NotInPrerequisiteState, "cannot refresh materialized view %q concurrently", t.SchemaName()+"."+t.Name).
			With("", "Create a unique index with no WHERE clause on one or more columns of the materialized view.")
	}
	if err := ch.Host.RefusePendingChecks(ch.Host.Tx(), "REFRESH MATERIALIZED VIEW", t); err != nil {
		return err
	}
	view, plain := *t.View, t.Copy()
	plain.View = nil
	if schema, err = schema.Alter(ch.Host.Tx(), t, plain); err == nil {
		_, err = schema.Truncate(ch.Host.Tx(), plain)
	}
	if err == nil {
		err = ch.lockEdits(ctx)
	}
	if err != nil {
		return err
	}
	if view.Unfilled = s.SkipData; !s.SkipData {
		if err := ch.runRestricted(t.Access.OwnerID(), func() error { return ch.Host.FillView(ctx, t, view.Query, load) }); err != nil {
			return err
		}
	}
	return ch.setView(ctx, t.QualifiedName(), &view)
}

// runRefresh runs REFRESH MATERIALIZED VIEW in the open transaction block, or in one of its own.
func (ch *Change) runRefresh(ctx context.Context) error {
	s := ch.node.GetRefreshMatViewStmt()
	return ch.fillInTransaction(ctx, !s.SkipData, func(schema *catalog.Schema, load bulk.Inserter) error {
		return ch.refreshView(ctx, schema, s, load)
	})
}
