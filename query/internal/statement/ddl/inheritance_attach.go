package ddl

import (
	"cmp"
	"context"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/partition"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// changesParents reports whether a command of ALTER TABLE is ATTACH or DETACH PARTITION, INHERIT or NO INHERIT.
func changesParents(n *pgquery.Node) bool { return otherRelative(n.GetAlterTableCmd()) != nil }

// otherRelative returns the partition or the parent that such a command names, nil for other commands.
func otherRelative(c *pgquery.AlterTableCmd) *pgquery.RangeVar {
	return cmp.Or(c.GetDef().GetPartitionCmd().GetName(), c.GetDef().GetRangeVar())
}

// changeParents runs the commands of an ALTER TABLE for which changesParents is true.
func (ch *Change) changeParents(ctx context.Context, schema *catalog.Schema) (err error) {
	s := ch.node.GetAlterTableStmt()
	for _, n := range s.GetCmds() {
		if !changesParents(n) || schema.Table(syntax.RelationName(schema, s.Relation)) == nil { // IF EXISTS, or an index
			continue
		}
		if schema, err = ch.currentSchema(ctx, schema); err != nil {
			return err
		}
		c, t := n.GetAlterTableCmd(), schema.Table(syntax.RelationName(schema, s.Relation))
		other, err := binder.Table(schema, ch.sql, otherRelative(c))
		switch {
		case err != nil:
		case c.Subtype == pgquery.AlterTableType_AT_AttachPartition:
			err = ch.attach(ctx, schema, t, other, c.Def.GetPartitionCmd().Bound)
		case c.Subtype == pgquery.AlterTableType_AT_AddInherit:
			err = ch.attach(ctx, schema, other, t, nil)
		case c.Subtype == pgquery.AlterTableType_AT_DropInherit && t.IsPartition():
			err = sqlstate.New(sqlstate.WrongObjectType, "cannot change inheritance of a partition")
		case c.Subtype == pgquery.AlterTableType_AT_DropInherit:
			err = ch.detach(ctx, schema, other, t)
		case !t.IsPartitioned():
			err = sqlstate.New(sqlstate.InvalidObjectDefinition, "table %q is not partitioned", t.Name)
		default:
			err = ch.detach(ctx, schema, t, other)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// attach makes an existing table a child. spec is nil unless it becomes a partition.
func (ch *Change) attach(ctx context.Context, schema *catalog.Schema, parent, old *catalog.Table, spec *pgquery.PartitionBoundSpec) error {
	before, t := schema, old.Copy()
	if err := binder.AddParent(t, parent, spec != nil); err != nil {
		return err
	}
	switch tree := inheritance.Tree(schema, old); {
	case slices.Contains(tree, parent):
		return sqlstate.New(sqlstate.DuplicateTable, "circular inheritance not allowed")
	case spec != nil && len(tree) > 1 && !t.IsPartitioned():
		return sqlstate.New(sqlstate.WrongObjectType, "cannot attach inheritance parent as partition")
	case slices.ContainsFunc(t.Triggers, func(g catalog.Trigger) bool { return g.EachRow && g.OldTable+g.NewTable != "" }):
		return sqlstate.New(sqlstate.FeatureNotSupported, "a ROW trigger with transition tables prevents table %q from becoming a child", t.Name)
	}
	if err := binder.CheckChild(schema, parent, t, sqlstate.DatatypeMismatch); err != nil {
		return err
	}
	for i := 0; spec != nil && i < len(t.Columns); i++ {
		t.Columns[i].Inherited = !t.Columns[i].Hidden
	}
	schema, err := ch.admitChild(ctx, schema, parent, t, spec)
	if err == nil {
		schema, err = schema.Alter(ch.Host.Tx(), old, t)
	}
	if err != nil || spec == nil {
		return err
	}
	if schema, err = ch.validateBounds(ctx, schema, t); err == nil {
		schema, err = ch.validateDefault(ctx, schema, t)
	}
	if err == nil {
		err = ch.descend(ctx, descent{before, parent, append([]*catalog.Table{t}, inheritance.ParentsFirst(schema, t)...), binder.Adoption(parent)})
	}
	return err
}

// admitChild gives t its bound, unless spec is nil, and changes the parent. That aborts the parent's writers, which do not know t.
func (ch *Change) admitChild(ctx context.Context, schema *catalog.Schema, parent, t *catalog.Table, spec *pgquery.PartitionBoundSpec) (*catalog.Schema, error) {
	var err error
	if spec != nil {
		t.Inheritance.Bound, err = binder.BindBound(schema.WithLocale(ch.locale()), ch.sql, parent, t.Name, spec, func(q *plan.Query) (value.Value, error) {
			return ch.evaluate(ctx, ch.Host.Tx(), schema, q)
		})
	}
	if err != nil {
		return nil, err
	}
	next := parent.Copy()
	next.EditInheritance().HasChildren = true
	return schema.Alter(ch.Host.Tx(), parent, next)
}

// validateDefault is validateBounds for the default partition beside t, a new partition that takes some of its keys.
func (ch *Change) validateDefault(ctx context.Context, schema *catalog.Schema, t *catalog.Table) (*catalog.Schema, error) {
	p, err := inheritance.PartitionsOf(schema, schema.PartitionParent(t))
	if err != nil || p.Default == partition.None || t.Inheritance.Bound.IsDefault() {
		return schema, err
	}
	return ch.validateBounds(ctx, schema, p.Tables[p.Default])
}

// validateBounds returns an error if a partition has a row outside its new bounds. It aborts the writers that do not know these.
func (ch *Change) validateBounds(ctx context.Context, schema *catalog.Schema, top *catalog.Table) (_ *catalog.Schema, err error) {
	tx, tables := ch.Host.Tx(), inheritance.Storing(schema, top)
	for _, t := range tables {
		if schema, err = schema.Alter(tx, t, t.Copy()); err != nil {
			return nil, err
		}
	}
	err = ch.lockEdits(ctx)
	for _, t := range tables {
		check := func(rows [][]value.Value) error {
			for _, row := range rows {
				if ok, err := inheritance.IsInBounds(schema, t, rowwriter.PartitionKeys(ctx, t, row)); err != nil {
					return err
				} else if !ok {
					return sqlstate.New(sqlstate.CheckViolation, "partition constraint of relation %q is violated by some row", t.Name).On(t.QualifiedName(), "", "")
				}
			}
			return nil
		}
		if err == nil {
			err = underLock(tx, func() error {
				return rowwriter.ScanColumns(ctx, ch.Runner, tx, t, inheritance.BoundColumns(schema, t), 0, t.Group.Buckets, check)
			})
		}
	}
	return schema, err
}

// detach takes a parent from a table, which keeps its rows, columns, indexes and constraints.
func (ch *Change) detach(ctx context.Context, schema *catalog.Schema, parent, old *catalog.Table) error {
	if !slices.Contains(schema.Parents(old), parent) {
		return sqlstate.New(sqlstate.UndefinedTable, "relation %q is not a partition or a child of relation %q", old.Name, parent.Name)
	}
	tx, t := ch.Host.Tx(), old.Copy()
	if err := cmp.Or(ch.Host.RefuseInUse(old), ch.lockTables(ctx, lock.KeyExclusive, inheritance.Tree(schema, old)...)); err != nil {
		return err
	}
	var commands []binder.ChildCommand
	t.Triggers = slices.DeleteFunc(t.Triggers, func(g catalog.Trigger) bool {
		isInherited := inheritance.InheritsTrigger(schema, old, g.Name)
		if isInherited {
			commands = append(commands, binder.DropInheritedTrigger(g.Name))
		}
		return isInherited
	})
	inheritance.Leave(schema, t, parent)
	if _, err := schema.Alter(tx, old, t); err != nil || !parent.IsPartitioned() {
		return err
	}
	if err := ch.descend(ctx, descentBelow(schema, old, commands...)); err != nil {
		return err
	}
	return ch.refuseReferencedRows(ctx, schema, parent, old)
}

// refuseReferencedRows returns an error if a row refers, by a foreign key to parent, to a row of a partition that has left it. Other
// references do not count: they may be deferred, or older than a key that is NOT VALID.
func (ch *Change) refuseReferencedRows(ctx context.Context, before *catalog.Schema, parent, left *catalog.Table) error {
	schema, err := ch.currentSchema(ctx, before)
	if err != nil {
		return err
	}
	for _, r := range schema.ReferencesTo(parent.QualifiedName()) {
		from := schema.Table(r.From.QualifiedName())
		if schema, err = schema.Alter(ch.Host.Tx(), from, from.Copy()); err != nil { // a writer with an earlier snapshot would still find the row
			return err
		}
		if from.IsPartitioned() {
			continue
		}
		var equal []string
		for i, column := range r.Columns {
			key, reference := parent.Columns[r.Referenced[i]], "r."+syntax.QuoteName(from.Columns[column].Name)
			if plan.IsChar(key.Type) { // the two compare in the type of the key
				reference += "::pg_catalog.bpchar"
			}
			equal = append(equal, "k."+syntax.QuoteName(key.Name)+" = "+reference)
		}
		for _, t := range inheritance.Storing(before, left) {
			sql := "select 1 from only " + syntax.QuotedTable(from) + " r, only " + syntax.QuotedTable(t) + " k where " + strings.Join(equal, " and ") + " limit 1"
			if found, err := ch.findsRow(ctx, ch.Host.Tx(), schema, sql, false); err != nil {
				return err
			} else if found {
				return sqlstate.New(sqlstate.ForeignKeyViolation, "removing partition %q violates foreign key constraint %q", left.Name, r.Name)
			}
		}
	}
	return nil
}
