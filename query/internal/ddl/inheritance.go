package ddl

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/acl"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/syntax"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A statement on a parent or a child runs in one transaction. It first changes its own table as if that stood alone. The descendants then
// follow, and finally each must still agree with its parents.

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

// changeRelatives completes a statement that has changed its own tables. before is the schema that it began with.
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
		if err := cmp.Or(binder.CheckPartitioned(t), checkParents(schema, t), ch.refuseLosses(schema, old, t)); err != nil {
			return err
		}
		switch rename := ch.node.GetRenameStmt(); {
		case only:
			schema, err = ch.leaveChildren(schema, old, t)
		case rename != nil && rename.RenameType != pgquery.ObjectType_OBJECT_TRIGGER:
			schema, err = ch.renameInDescendants(ctx, schema, old)
		default:
			schema, err = ch.propagate(ctx, schema, ch.parentChange(old, t), schema.Children(t), map[string]bool{})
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

func (ch *Change) parentChange(old, t *catalog.Table) binder.ParentChange {
	commands := ch.node.GetAlterTableStmt().GetCmds()
	cascades := func(n *pgquery.Node) bool { return n.GetAlterTableCmd().Behavior == pgquery.DropBehavior_DROP_CASCADE }
	return binder.ParentChange{
		Old: old, New: t, Commands: commands,
		Cascade: slices.ContainsFunc(commands, cascades) || ch.node.GetDropStmt().GetBehavior() == pgquery.DropBehavior_DROP_CASCADE,
	}
}

func checkParents(schema *catalog.Schema, t *catalog.Table) (err error) {
	for _, parent := range schema.Parents(t) {
		err = cmp.Or(err, binder.CheckChild(schema, parent, t, sqlstate.InvalidTableDefinition))
	}
	return err
}

// refuseLosses returns an error if a statement on a partition has taken an index, a foreign key or a trigger of its parent from it.
func (ch *Change) refuseLosses(schema *catalog.Schema, old, t *catalog.Table) error {
	parent := schema.PartitionParent(t)
	if parent == nil {
		return nil
	}
	count := func(t *catalog.Table) int {
		n := len(inheritance.MatchIndexes(parent, t)) + len(inheritance.MatchForeignKeys(parent, t))
		for _, g := range t.Triggers {
			if original := inheritance.Trigger(parent, g.Name); original != nil && original.Function == g.Function {
				n++
			}
		}
		return n
	}
	if count(t) >= count(old) {
		return nil
	}
	code := sqlstate.InvalidTableDefinition
	if ch.node.GetDropStmt() != nil {
		code = sqlstate.DependentObjects
	}
	return sqlstate.New(code, "cannot drop or change an inherited index, constraint or trigger of partition %q", t.Name).With("", "Do that on table "+parent.Name+" instead.")
}

// leaveChildren completes a statement with ONLY: what the parent has lost becomes the children's own.
func (ch *Change) leaveChildren(schema *catalog.Schema, old, t *catalog.Table) (_ *catalog.Schema, err error) {
	for _, child := range schema.Children(t) {
		switch {
		case t.IsPartitioned() && len(t.ForeignKeys) > len(old.ForeignKeys):
			return nil, sqlstate.New(sqlstate.WrongObjectType, "cannot use ONLY for foreign key on partitioned table %q", t.Name)
		case t.IsPartitioned() && len(t.Checks) < len(old.Checks):
			return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "cannot remove constraint from only the partitioned table when partitions exist")
		}
		next := child.Copy()
		inheritance.KeepOrphans(schema, next)
		if !slices.Equal(next.Columns, child.Columns) || !slices.Equal(next.Checks, child.Checks) {
			if schema, err = schema.Alter(ch.Host.Tx(), child, next); err != nil {
				return nil, err
			}
		}
	}
	return schema, nil
}

// renameInDescendants repeats the RENAME of a column or a check of the table old.
func (ch *Change) renameInDescendants(ctx context.Context, schema *catalog.Schema, old *catalog.Table) (_ *catalog.Schema, err error) {
	if s := ch.node.GetRenameStmt(); s.RenameType != pgquery.ObjectType_OBJECT_COLUMN && (s.RenameType != pgquery.ObjectType_OBJECT_TABCONSTRAINT || inheritance.Check(old, s.Subname) == nil) {
		return schema, nil
	}
	for _, t := range schema.Descendants(old) {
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

// propagate applies a change to some children and their descendants. visited has the tables that have repeated its commands, which one with
// several parents must do only once.
func (ch *Change) propagate(ctx context.Context, schema *catalog.Schema, change binder.ParentChange, children []*catalog.Table, visited map[string]bool) (_ *catalog.Schema, err error) {
	for _, child := range children {
		name, own := child.QualifiedName(), change
		if visited[name] {
			own.Commands = nil
		}
		visited[name] = true
		old := schema.Table(name)
		if schema, err = ch.followParent(ctx, schema, old, own); err != nil {
			return nil, err
		}
		own.Old, own.New = old, schema.Table(name)
		if schema, err = ch.propagate(ctx, schema, own, schema.Children(old), visited); err != nil {
			return nil, err
		}
	}
	return schema, nil
}

// followParent applies a change of a parent to one child.
func (ch *Change) followParent(ctx context.Context, schema *catalog.Schema, old *catalog.Table, change binder.ParentChange) (*catalog.Schema, error) {
	a, err := binder.BindInherited(schema.WithLocale(ch.locale()), ch.sql, old, change)
	if err != nil {
		return nil, err
	}
	if !a.Rewrites && a.Validate == nil && ch.shardBy.By == "" && reflect.DeepEqual(a.Table, old.Copy()) {
		return schema, nil
	}
	if err := cmp.Or(ch.requireTableOwner(ctx, old), binder.CheckPartitioned(a.Table)); err != nil {
		return nil, err
	}
	if err := ch.applyAlteration(ctx, ch.Host.Tx(), schema, a); err != nil {
		return nil, err
	}
	if schema, err = ch.currentSchema(ctx, schema); err != nil {
		return nil, err
	}
	t := schema.Table(old.QualifiedName())
	for _, x := range t.Indexes {
		if err == nil && x.ID > old.LastIndex && t.ID == old.ID { // a rewrite has filled them
			err = ch.fillIndexInBlock(ctx, catalog.QualifiedName(t.Namespace, x.Name))
		}
	}
	return schema, err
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
