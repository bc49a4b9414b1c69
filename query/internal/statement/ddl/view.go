package ddl

import (
	"context"
	"errors"

	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// createView runs CREATE VIEW outside a transaction block. If the view replaces or hides another relation, it first waits for the
// statements that use the old definition.
func (ch *Change) createView(ctx context.Context) error {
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
	t, err := binder.BindCreateViewContext(ctx, schema.WithLocale(ch.locale()), ch.sql, proto.CloneOf(s)) // binding changes the tree
	if err != nil {
		return nil, err
	}
	if old := schema.Table(t.QualifiedName()); old != nil {
		if schema, err = keepMeaningOfReaders(tx, schema, old, t); err == nil {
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
