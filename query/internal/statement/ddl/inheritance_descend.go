package ddl

import (
	"context"
	"reflect"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
)

// A descent carries the commands of a statement from a table to those below it. Each runs those of all its parents at once, so it is
// rewritten at most once.
type descent struct {
	// before is the schema with which the statement began.
	before *catalog.Schema
	// top is the table whose children run commands. tables are those to visit, each after its parents.
	top      *catalog.Table
	tables   []*catalog.Table
	commands []binder.ChildCommand
}

// descentBelow returns the descent to all descendants of a table.
func descentBelow(before *catalog.Schema, top *catalog.Table, commands ...binder.ChildCommand) descent {
	return descent{before, top, inheritance.ParentsFirst(before, top), commands}
}

// descend runs a descent in the open transaction. Then it validates the new constraints of these tables, and of some that the statement has
// altered before. That comes last, because a foreign key can refer to any of them.
func (ch *Change) descend(ctx context.Context, d descent, altered ...*binder.Alteration) error {
	schema, err := ch.currentSchema(ctx, d.before)
	if err == nil {
		err = binder.CheckPartitioned(schema.Table(d.top.QualifiedName()))
	}
	if err != nil {
		return err
	}
	pending := map[string][]binder.ChildCommand{d.top.QualifiedName(): d.commands}
	for _, t := range d.tables {
		change := binder.ParentChange{Before: d.before}
		for _, parent := range t.Inheritance.Parents {
			if commands, isReached := pending[parent]; isReached {
				change.Commands = append(change.Commands, commands...)
			} else {
				change.Untouched = append(change.Untouched, schema.Table(parent))
			}
		}
		if change.Commands == nil && !ch.reshardsDescendants() {
			continue
		}
		a, err := ch.alterChild(ctx, schema, schema.Table(t.QualifiedName()), change)
		if err == nil {
			schema, err = ch.currentSchema(ctx, schema)
		}
		if err != nil {
			return err
		}
		pending[t.QualifiedName()], altered = binder.ChildCommands(a), append(altered, a)
	}
	for i := 0; err == nil && i < len(altered); i++ {
		err = ch.validateAltered(ctx, ch.Host.Tx(), schema, altered[i])
	}
	return err
}

// reshardsDescendants reports whether the statement is an ALTER TABLE with SHARD BY and without ONLY.
func (ch *Change) reshardsDescendants() bool {
	return ch.shardBy.By != "" && ch.node.GetAlterTableStmt().GetRelation().GetInh()
}

// alterChild applies the commands of its parents to one table, and fills its new indexes.
func (ch *Change) alterChild(ctx context.Context, schema *catalog.Schema, old *catalog.Table, change binder.ParentChange) (*binder.Alteration, error) {
	role, err := ch.Host.Authority(ctx)
	if err != nil {
		return nil, err
	}
	if !role.Super && !ch.isCascade {
		change.NotOwner, change.NoTriggers = role.RequireOwner(acl.TableObject(old)), role.Require(acl.TableObject(old), catalog.MayTrigger)
	}
	if ch.reshardsDescendants() && change.NotOwner != nil {
		return nil, change.NotOwner
	}
	a, err := binder.BindInherited(schema.WithLocale(ch.locale()), ch.sql, old, change)
	if err != nil {
		return nil, err
	}
	if !a.Rewrites && a.Validate == nil && !ch.reshardsDescendants() && reflect.DeepEqual(a.Table, old.Copy()) { // spare its writers
		return a, nil
	}
	tx := ch.Host.Tx()
	if schema, err = ch.applyAlteration(ctx, tx, schema, a); err != nil {
		return nil, err
	}
	t := schema.Table(old.QualifiedName())
	err = binder.CheckPartitioned(t)
	for _, x := range t.Indexes {
		if err == nil && x.ID > old.LastIndex && t.ID == old.ID { // a rewrite has filled them
			if err = ch.permitIndexBuild(ctx, tx, schema, t, x); err == nil {
				err = ch.fillIndexInBlock(ctx, catalog.QualifiedName(t.Namespace, x.Name))
			}
		}
	}
	return a, err
}

// dropInheritedDefaults drops the defaults of the columns that descendants are about to lose with a serial column of old. They would
// otherwise count as dependents of its sequence.
func (ch *Change) dropInheritedDefaults(schema *catalog.Schema, old, next *catalog.Table) (_ *catalog.Schema, err error) {
	if r := ch.node.GetAlterTableStmt().GetRelation(); !old.IsParent() || !r.GetInh() {
		return schema, nil
	}
	for _, o := range old.Sequences {
		if !next.Columns[o.Column].Dropped() {
			continue
		}
		name := old.Columns[o.Column].Name
		for _, t := range inheritance.LosingColumn(schema, old, name) {
			c := t.Copy()
			inheritance.Column(c, name).Default = ""
			if schema, err = schema.Alter(ch.Host.Tx(), t, c); err != nil {
				return nil, err
			}
		}
	}
	return schema, nil
}
