package ddl

import (
	"cmp"
	"context"
	"errors"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/runner"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// createView runs CREATE VIEW outside a transaction block. If the view replaces or hides another relation, it first waits for the
// statements that use the old definition.
func (ch *Change) createView(ctx context.Context) error {
	if err := ch.ensureSessionDatabase(ctx); err != nil {
		return err
	}
	err := ch.changeSchema(ctx, func(tx *txn.Tx, schema *catalog.Schema) error {
		old := schema.Table(binder.NewRelationName(schema, ch.node.GetViewStmt().View))
		t, err := ch.createViewIn(ctx, tx, schema)
		if err == nil && (old != nil || schema.HidesOthers(t)) {
			return errShadows
		}
		return err
	})
	if errors.Is(err, errShadows) {
		err = ch.changeTables(ctx, func(tx *txn.Tx, schema *catalog.Schema) error {
			_, err := ch.createViewIn(ctx, tx, schema)
			return err
		})
	}
	return err
}

// createViewIn creates a view, or gives one another query.
func (ch *Change) createViewIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) (*catalog.Table, error) {
	s := ch.node.GetViewStmt()
	ch.notices = nil
	if !ch.Runner.SupportsFormat(meta.FormatViews) {
		return nil, runner.ErrBeforeUpgrade("views are", "")
	}
	t, err := binder.BindCreateViewContext(ctx, schema.WithLocale(ch.locale()), ch.sql, proto.CloneOf(s)) // binding changes the tree
	if err == nil {
		err = ch.requireViewFormat(schema, t)
	}
	if err != nil {
		return nil, err
	}
	if old := schema.Table(t.QualifiedName()); old != nil {
		if schema, err = keepMeaningOfViews(tx, schema, old, t); err == nil {
			_, err = schema.Alter(tx, schema.Table(t.QualifiedName()), t)
		}
		return t, err
	}
	if catalog.IsTemporary(t.Namespace) && !binder.IsTemporary(schema, s.View) {
		ch.notices = append(ch.notices, sqlstate.New(sqlstate.Success, "view %q will be a temporary view", t.Name))
	}
	t.Access = ch.newAccess(schema, catalog.TableObject, t.SchemaName())
	t, _, err = schema.CreateView(tx, t)
	return t, err
}

// dropViewsOfColumns drops the views that read a column which ALTER TABLE drops, or fails without CASCADE. It also
// fails if a view reads a column whose type changes. It rewrites the other views if they need that to keep their meaning.
func (ch *Change) dropViewsOfColumns(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, old, next *catalog.Table) (*catalog.Schema, error) {
	var dropped, retyped []int
	for i := range min(len(old.Columns), len(next.Columns)) {
		switch oldColumn, newColumn := &old.Columns[i], &next.Columns[i]; {
		case oldColumn.Hidden:
		case newColumn.Dropped():
			dropped = append(dropped, i)
		case oldColumn.Type != newColumn.Type:
			retyped = append(retyped, i)
		}
	}
	// As in PostgreSQL, the drops run in the order of their subcommands, and before the changes of types.
	cmds := ch.node.GetAlterTableStmt().GetCmds()
	cmdOf := func(column int) int { return dropColumnCommand(cmds, old.Columns[column].Name) }
	slices.SortStableFunc(dropped, func(a, b int) int { return cmdOf(a) - cmdOf(b) })
	r := newDropSet(ctx, false)
	for _, i := range dropped {
		at := cmdOf(i)
		r.cascade = at >= 0 && cmds[at].GetAlterTableCmd().Behavior == pgquery.DropBehavior_DROP_CASCADE
		description := "column " + old.Columns[i].Name + " of table " + old.Name
		owned := slices.DeleteFunc(slices.Clone(old.Sequences), func(o catalog.OwnedSequence) bool { return o.Column != i })
		var err error
		if schema, err = ch.dropDependentViews(tx, schema, old.QualifiedName(), i, description, r); err == nil {
			schema, err = ch.dropReferencesToSequences(tx, schema, old, owned, description, r)
		}
		if err != nil {
			return nil, err
		}
	}
	if next.Security != nil {
		next.EditSecurity().Policies = schema.Table(old.QualifiedName()).Policies()
	}
	for _, i := range retyped {
		if list := policiesReading(schema, old.QualifiedName(), i); list != nil {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used in a policy definition").
				With(describeSQL(schema, list[0])+" depends on column \""+old.Columns[i].Name+"\"", "")
		}
		if list := viewsOf(schema, old, i, nil); len(list) > 0 {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used by a view or rule").
				With("rule _RETURN on "+describeRelation(schema, list[0])+" depends on column \""+old.Columns[i].Name+"\"", "")
		}
	}
	if len(next.Columns) > len(old.Columns) {
		if list := viewsOf(schema, old, len(old.Columns), nil); len(list) > 0 {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "adding a column is not supported while a view names the columns of a function by position").
				With(describeRelation(schema, list[0])+" calls a function that returns rows of table "+old.Name, "Drop the view, and create it again.")
		}
	}
	schema, err := ch.dropViewsOfKey(tx, schema, old, next, r)
	if err != nil {
		return nil, err
	}
	ch.noticeCascade(r.cascaded)
	return keepMeaningOfViews(tx, schema, old, next)
}

// dropViewsOfKey drops the views that rely on a primary key which ALTER TABLE drops, or fails without CASCADE.
func (ch *Change) dropViewsOfKey(tx *txn.Tx, schema *catalog.Schema, old, next *catalog.Table, r *dropSet) (_ *catalog.Schema, err error) {
	if !old.HasPrimaryKey() || slices.Equal(old.Key, next.Key) {
		return schema, nil
	}
	r.cascade = slices.ContainsFunc(ch.node.GetAlterTableStmt().GetCmds(), func(n *pgquery.Node) bool {
		return n.GetAlterTableCmd().Name == old.KeyName() && n.GetAlterTableCmd().Behavior == pgquery.DropBehavior_DROP_CASCADE
	})
	for _, v := range viewsOf(schema, old, -1, r.names) {
		if v = schema.Table(v.QualifiedName()); v == nil || !binder.ViewNeedsKey(schema, v, schema.Table(old.QualifiedName())) {
			continue
		}
		if description := "constraint " + old.KeyName() + " on " + describeRelation(schema, old); !r.cascade {
			return nil, sqlstate.New(sqlstate.DependentObjects, "cannot drop %s because other objects depend on it", description).
				With(describeRelation(schema, v)+" depends on "+description, "Use DROP ... CASCADE to drop the dependent objects too.")
		}
		r.cascaded = append(r.cascaded, describeRelation(schema, v))
		if schema, err = ch.dropRelation(tx, schema, v, r); err != nil {
			return nil, err
		}
	}
	return schema, nil
}

// keepMeaningOfViews rewrites the views that would read other columns after the columns of a table change from those of old to those of next.
func keepMeaningOfViews(tx *txn.Tx, schema *catalog.Schema, old, next *catalog.Table) (*catalog.Schema, error) {
	for _, v := range viewsOf(schema, old, -1, nil) {
		v = schema.Table(v.QualifiedName())
		kept, err := binder.KeepViewMeaning(schema, v, old, next)
		if kept != nil {
			schema, err = schema.Alter(tx, v, kept)
		}
		if err != nil {
			return nil, err
		}
	}
	return schema, nil
}

// dropColumnCommand returns the index of the DROP COLUMN subcommand that names a column. A generated column can go
// without being named: the result is then the first DROP COLUMN with CASCADE, or -1.
func dropColumnCommand(cmds []*pgquery.Node, column string) int {
	cascading := -1
	for i, n := range cmds {
		switch c := n.GetAlterTableCmd(); {
		case c.Subtype != pgquery.AlterTableType_AT_DropColumn:
		case c.Name == column:
			return i
		case cascading < 0 && c.Behavior == pgquery.DropBehavior_DROP_CASCADE:
			cascading = i
		}
	}
	return cascading
}

// renameInViews changes the queries of the views that read a table which was renamed, or whose columns were. before is the
// schema in which it had the old ones. It fails if a view cannot be bound with the new ones.
func renameInViews(tx *txn.Tx, before, schema *catalog.Schema, old, t *catalog.Table) (*catalog.Schema, error) {
	renamed := func(o *catalog.Table) *catalog.Table {
		if o.QualifiedName() == old.QualifiedName() {
			return t
		}
		return o
	}
	for _, v := range viewsOf(before, old, -1, nil) {
		kept, err := binder.KeepViewMeaning(before, v, old, t)
		if err != nil {
			return nil, err
		}
		v = cmp.Or(kept, v)
		text, err := binder.RenameInView(before, v, renamed)
		if err != nil {
			return nil, err
		}
		oldView := schema.Table(v.QualifiedName())
		next, view := oldView.Copy(), *oldView.View
		view.Query, view.Simple = text, v.View.Simple
		next.View = &view
		if schema, err = schema.Alter(tx, oldView, next); err != nil {
			return nil, err
		}
		if len(binder.ViewReads(schema, next)) == 0 {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "this new name is not supported while view %q uses the old one", v.Name).
				With("", "Drop the view, and create it again.")
		}
	}
	schema, err := renameInPolicies(tx, before, schema, old, renamed)
	if err != nil {
		return nil, err
	}
	return renameInLiterals(tx, schema, old, t)
}

// renameInLiterals gives a table, its primary key and its indexes their new names in the strings of stored SQL.
func renameInLiterals(tx *txn.Tx, schema *catalog.Schema, old, t *catalog.Table) (_ *catalog.Schema, err error) {
	names := [][2]string{{old.Name, t.Name}}
	if old.HasPrimaryKey() {
		names = append(names, [2]string{old.KeyName(), t.KeyName()})
	}
	for i, x := range old.Indexes {
		names = append(names, [2]string{x.Name, t.Indexes[i].Name})
	}
	for _, name := range names {
		if from, to := catalog.QualifiedName(old.Namespace, name[0]), catalog.QualifiedName(t.Namespace, name[1]); from != to && err == nil {
			schema, err = schema.RenameInLiterals(tx, from, to)
		}
	}
	return schema, err
}
