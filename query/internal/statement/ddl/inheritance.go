package ddl

import (
	"cmp"
	"context"
	"errors"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A statement on a parent or a child runs in one transaction. It first changes its own table as if that stood alone. Each descendant then
// runs the commands that its parents pass down, and finally each must still agree with its parents.

// errInherited makes a statement that has begun outside a transaction block run again in one.
var errInherited = errors.New("the statement concerns a parent or a child")

// changedRelatives returns the parents and children whose definitions the statement changes, and whether it has ONLY.
func (ch *Change) changedRelatives(schema *catalog.Schema) (list []*catalog.Table, only bool) {
	n := ch.node
	add := func(t *catalog.Table) {
		if t != nil && t.Inheritance != nil && !slices.Contains(list, t) {
			list = append(list, t)
		}
	}
	r := cmp.Or(n.GetAlterTableStmt().GetRelation(), n.GetIndexStmt().GetRelation(), n.GetCreateTrigStmt().GetRelation(), n.GetRenameStmt().GetRelation())
	if r != nil && ownerToRole(n) == nil {
		add(schema.Table(syntax.RelationName(schema, r)))
	}
	for _, object := range n.GetDropStmt().GetObjects() {
		switch items := object.GetList().GetItems(); n.GetDropStmt().RemoveType {
		case pgquery.ObjectType_OBJECT_INDEX:
			add(schema.IndexedTable(schema.Lookup(parse.QualifiedName(items))))
		case pgquery.ObjectType_OBJECT_TRIGGER:
			add(schema.Table(schema.Lookup(parse.QualifiedName(items[:len(items)-1]))))
		}
	}
	return list, r != nil && !r.Inh
}

// requireBlockForRelatives returns errInherited unless the statement concerns a single table. Indexes and constraints are thus added to a
// partition without blocking its writers, as to any table.
func (ch *Change) requireBlockForRelatives(schema *catalog.Schema) error {
	n, commands := ch.node, ch.node.GetAlterTableStmt().GetCmds()
	if n.GetCreateStmt().GetInhRelations() != nil || slices.ContainsFunc(commands, changesParents) {
		return errInherited
	}
	list, _ := ch.changedRelatives(schema)
	for _, t := range list {
		onlyAdds := n.GetIndexStmt() != nil || ch.onlyMovesRows() || (commands != nil && !slices.ContainsFunc(commands, func(n *pgquery.Node) bool {
			return affectsWriters(n) && n.GetAlterTableCmd().Subtype != pgquery.AlterTableType_AT_AddConstraint
		}))
		switch {
		case t.IsPartitioned() && (n.GetIndexStmt().GetConcurrent() || n.GetDropStmt().GetConcurrent()):
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot create or drop an index on partitioned table %q concurrently", t.Name)
		case n.GetDropStmt().GetConcurrent():
			_, x := schema.Index(schema.Lookup(parse.QualifiedName(n.GetDropStmt().Objects[0].GetList().GetItems())))
			if parent, _ := inheritance.Original(schema, t, x.ID); parent != nil {
				return errInherited // which refuses it
			}
		case !onlyAdds || t.IsPartitioned() || (t.IsParent() && n.GetIndexStmt() == nil):
			return errInherited
		}
	}
	return nil
}

// currentSchema returns the schema with the changes of the open transaction, ready for more.
func (ch *Change) currentSchema(ctx context.Context, schema *catalog.Schema) (*catalog.Schema, error) {
	schema, err := ch.reloadSchema(ctx, ch.Host.Tx(), schema)
	if err != nil {
		return nil, err
	}
	return schema.Reserve(ctx, ch.Host.Tx(), 1)
}

// storeLinks stores the links that partitions of format 5 only imply, before the statement changes what they are derived from.
func (ch *Change) storeLinks(tx *txn.Tx, schema *catalog.Schema) (_ *catalog.Schema, err error) {
	list, _ := ch.changedRelatives(schema)
	for _, n := range ch.node.GetAlterTableStmt().GetCmds() {
		if r := n.GetAlterTableCmd().Def.GetPartitionCmd().GetName(); r != nil {
			name := syntax.RelationName(schema, r)
			list = append(list, cmp.Or(schema.Table(name), schema.IndexedTable(name)))
		}
	}
	for _, top := range list {
		if top == nil {
			continue
		}
		for _, t := range inheritance.Tree(schema, schema.Table(top.QualifiedName())) {
			if parent := schema.PartitionParent(t); parent != nil && !t.Inheritance.Linked {
				if schema, err = schema.AlterSparingWriters(tx, inheritance.Linked(parent, t)); err != nil {
					return nil, err
				}
			}
		}
	}
	return schema, nil
}

// changeRelatives completes a statement that has changed its own tables, and checks that they still fit their parents and children.
// before is the schema that it began with.
func (ch *Change) changeRelatives(ctx context.Context, before *catalog.Schema) error {
	list, only := ch.changedRelatives(before)
	for _, old := range list {
		schema, err := ch.currentSchema(ctx, before)
		if err != nil {
			return err
		}
		t := schema.Table(old.QualifiedName())
		if t == nil { // renamed
			continue
		}
		commands, err := ch.partitionCommands(before, schema, old)
		if err = cmp.Or(err, binder.CheckPartitioned(t), checkParents(schema, t)); err != nil {
			return err
		}
		if commands != nil && t.IsPartitioned() {
			err = ch.descend(ctx, descentBelow(before, old, commands...))
		} else if ch.node.GetRenameStmt() != nil {
			schema, err = ch.renameInDescendants(ctx, schema, old, only)
		}
		if err != nil {
			return err
		}
		for _, below := range schema.Descendants(t) {
			if err := checkParents(schema, below); err != nil {
				return err
			}
		}
	}
	return nil
}

// partitionCommands returns what the partitions of a table must do for a DROP INDEX, or for a statement about a trigger. It fails if the
// table has that index or trigger from its own parent. schema has the statement's changes, and before has old.
func (ch *Change) partitionCommands(before, schema *catalog.Schema, old *catalog.Table) (list []binder.ChildCommand, err error) {
	refuse := func(code sqlstate.Code, verb, name string) error {
		return sqlstate.New(code, "cannot %s %q, which partition %q has from its parent", verb, name, old.Name).
			With("", "Do that on table "+before.PartitionParent(old).Name+" instead.")
	}
	if s := ch.node.GetCreateTrigStmt(); s != nil {
		switch t := schema.Table(old.QualifiedName()); {
		case inheritance.InheritsTrigger(before, old, s.Trigname):
			return nil, refuse(sqlstate.DuplicateObject, "replace trigger", s.Trigname)
		case s.Row:
			return append(list, binder.InheritTrigger(t, t.Triggers[t.Trigger(s.Trigname)], s.Replace)), nil
		case s.Replace: // it may have been a row trigger
			return append(list, binder.DropInheritedTrigger(s.Trigname)), nil
		}
	}
	if s := ch.node.GetRenameStmt(); s.GetRenameType() == pgquery.ObjectType_OBJECT_TRIGGER {
		if inheritance.InheritsTrigger(before, old, s.Subname) {
			return nil, refuse(sqlstate.InvalidTableDefinition, "rename trigger", s.Subname)
		}
		return append(list, binder.RenameInheritedTrigger(s)), nil
	}
	s := ch.node.GetDropStmt()
	for _, object := range s.GetObjects() {
		items := object.GetList().GetItems()
		if s.RemoveType == pgquery.ObjectType_OBJECT_TRIGGER {
			name := items[len(items)-1].GetString_().GetSval()
			if inheritance.InheritsTrigger(before, old, name) {
				return nil, refuse(sqlstate.DependentObjects, "drop trigger", name)
			}
			list = append(list, binder.DropInheritedTrigger(name))
		} else if t, x := before.Index(before.Lookup(parse.QualifiedName(items))); t == old {
			parent, original := inheritance.Original(before, old, x.ID)
			if parent != nil && (original == 0 || schema.Table(parent.QualifiedName()).IndexByID(original) != nil) {
				return nil, refuse(sqlstate.DependentObjects, "drop index", x.Name)
			}
			list = append(list, binder.DropInheritedIndex(x, s.Behavior == pgquery.DropBehavior_DROP_CASCADE))
		}
	}
	return list, nil
}

func checkParents(schema *catalog.Schema, t *catalog.Table) (err error) {
	for _, parent := range schema.Parents(t) {
		err = cmp.Or(err, binder.CheckChild(schema, parent, t, sqlstate.InvalidTableDefinition))
	}
	return err
}

// renameInDescendants repeats the RENAME of a column or a check of the table old.
func (ch *Change) renameInDescendants(ctx context.Context, schema *catalog.Schema, old *catalog.Table, only bool) (_ *catalog.Schema, err error) {
	s := ch.node.GetRenameStmt()
	if s.RenameType != pgquery.ObjectType_OBJECT_COLUMN && (s.RenameType != pgquery.ObjectType_OBJECT_TABCONSTRAINT || inheritance.Check(old, s.Subname) == nil) {
		return schema, nil
	}
	for _, t := range schema.Descendants(old) {
		if only {
			return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "inherited column or constraint %q must be renamed in child tables too", s.Subname)
		}
		n := proto.CloneOf(ch.node)
		n.GetRenameStmt().Relation = &pgquery.RangeVar{Schemaname: t.SchemaName(), Relname: t.Name, Location: -1}
		if err := ch.requireTableOwner(ctx, t); err != nil {
			return nil, err
		}
		if err := ch.part(ch.sql, n).renameIn(ch.Host.Tx(), schema); err != nil {
			return nil, err
		}
		if schema, err = ch.currentSchema(ctx, schema); err != nil {
			return nil, err
		}
	}
	return schema, nil
}

// requireTableOwner returns an error unless the current role may alter a table.
func (ch *Change) requireTableOwner(ctx context.Context, t *catalog.Table) error {
	a, err := ch.Host.Authority(ctx)
	if err != nil || a.Super {
		return err
	}
	return a.RequireOwner(acl.TableObject(t))
}

// dropChildren drops the partitions of a table, or with CASCADE the tables that inherit from it.
func (ch *Change) dropChildren(tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, r *dropSet) (_ *catalog.Schema, err error) {
	var heirs []dependent
	for _, child := range schema.Children(t) {
		name := child.QualifiedName()
		drop := func(schema *catalog.Schema) (*catalog.Schema, error) {
			r.names[name] = true
			next, err := ch.dropTable(tx, schema, name, r)
			return cmp.Or(next, schema), err
		}
		if !t.IsPartitioned() && !r.names[name] {
			heirs = append(heirs, dependent{describeRelation(schema, child), drop})
		} else if schema, err = drop(schema); err != nil {
			return nil, err
		}
	}
	return dropDependents(schema, heirs, "table "+t.Name, r)
}
