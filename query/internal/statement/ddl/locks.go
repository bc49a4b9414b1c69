package ddl

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// Package catalog records which locks a change needs, and a statement that lacks one runs again when it has it. That alone is correct. A
// statement also locks the tables that it names before it begins, in PostgreSQL's mode: so it runs once, and reports no error about a
// state that an open transaction is about to change.

// namedLocks returns the locks of the tables that the statement names.
func (ch *Change) namedLocks(schema *catalog.Schema) (list []tablelock.Request) {
	relatives, only := ch.changedRelatives(schema)
	commands := ch.node.GetAlterTableStmt().GetCmds()
	dropsConstraint := slices.ContainsFunc(commands, func(n *pgquery.Node) bool { // a key leaves the partitions in spite of ONLY
		return n.GetAlterTableCmd().Subtype == pgquery.AlterTableType_AT_DropConstraint
	})
	add := func(t *catalog.Table, mode lock.Mode) {
		if t != nil {
			list = append(list, tablelock.Of(t, mode))
		}
		// The statement cannot begin again once it has written the rows or entries of one child.
		if t != nil && t.IsParent() && slices.Contains(relatives, t) && (!only || dropsConstraint) && !slices.ContainsFunc(commands, changesParents) {
			for _, below := range schema.Descendants(t) {
				list = append(list, tablelock.Of(below, mode))
			}
		}
	}
	named := func(r *pgquery.RangeVar) *catalog.Table { return schema.Table(syntax.RelationName(schema, r)) }
	switch n := ch.node; {
	case n.GetAlterTableStmt() != nil:
		for _, c := range n.GetAlterTableStmt().Cmds {
			add(named(n.GetAlterTableStmt().Relation), alterMode(c))
			if other := otherRelative(c.GetAlterTableCmd()); other != nil {
				add(named(other), lock.Exclusive)
			}
			def := c.GetAlterTableCmd().Def
			for _, constraint := range append([]*pgquery.Node{def}, def.GetColumnDef().GetConstraints()...) {
				if parent := constraint.GetConstraint().GetPktable(); parent != nil {
					add(named(parent), lock.Exclusive)
				}
			}
		}
	case policyTable(n) != nil:
		add(named(policyTable(n)), lock.KeyExclusive)
	case n.GetCreateStmt() != nil:
		for _, parent := range n.GetCreateStmt().InhRelations {
			add(named(parent.GetRangeVar()), lock.Exclusive)
		}
	case n.GetIndexStmt().GetConcurrent():
		add(named(n.GetIndexStmt().Relation), lock.ShareUpdateExclusive)
	case n.GetIndexStmt() != nil: // SHARE that excludes itself: a second holder would wait for the table's name, and keep the first from writing
		add(named(n.GetIndexStmt().Relation), lock.Update)
	case n.GetCreateTrigStmt() != nil:
		add(named(n.GetCreateTrigStmt().Relation), lock.Exclusive)
	case n.GetRenameStmt().GetRelation() != nil:
		add(named(n.GetRenameStmt().Relation), lock.KeyExclusive)
	case n.GetAlterObjectSchemaStmt().GetRelation() != nil:
		add(named(n.GetAlterObjectSchemaStmt().Relation), lock.KeyExclusive)
	case n.GetAlterSeqStmt() != nil:
		if q := schema.Sequence(syntax.RelationName(schema, n.GetAlterSeqStmt().Sequence)); q != nil {
			list = append(list, tablelock.OfSequence(q, lock.Exclusive))
		}
	case n.GetRefreshMatViewStmt().GetConcurrent():
		add(named(n.GetRefreshMatViewStmt().Relation), lock.TableExclusive)
	case n.GetRefreshMatViewStmt() != nil:
		add(named(n.GetRefreshMatViewStmt().Relation), lock.KeyExclusive)
	case n.GetDropStmt().GetRemoveType() == pgquery.ObjectType_OBJECT_TABLE:
		for _, object := range n.GetDropStmt().Objects {
			if t := schema.Table(schema.Lookup(parse.QualifiedName(object.GetList().GetItems()))); t != nil {
				add(schema.PartitionParent(t), lock.KeyExclusive)
			}
		}
	case n.GetDropStmt().GetConcurrent():
		add(ch.tableOfDroppedIndex(schema), lock.ShareUpdateExclusive)
	case n.GetDropStmt().GetRemoveType() == pgquery.ObjectType_OBJECT_INDEX:
		add(ch.tableOfDroppedIndex(schema), lock.KeyExclusive)
	}
	return list
}

// tableOfDroppedIndex returns the table of the first index of a DROP INDEX, nil if there is none.
func (ch *Change) tableOfDroppedIndex(schema *catalog.Schema) *catalog.Table {
	name, _ := ch.droppedName(schema, ch.node.GetDropStmt().Objects[0].GetList().GetItems(), false) // the statement reports the error
	t, _ := schema.Index(name)
	return t
}

// alterMode returns the mode in which a subcommand of ALTER TABLE locks the table.
func alterMode(n *pgquery.Node) lock.Mode {
	c := n.GetAlterTableCmd()
	switch c.Subtype {
	case pgquery.AlterTableType_AT_EnableTrig, pgquery.AlterTableType_AT_EnableAlwaysTrig, pgquery.AlterTableType_AT_EnableReplicaTrig,
		pgquery.AlterTableType_AT_EnableTrigAll, pgquery.AlterTableType_AT_EnableTrigUser, pgquery.AlterTableType_AT_DisableTrig,
		pgquery.AlterTableType_AT_DisableTrigAll, pgquery.AlterTableType_AT_DisableTrigUser, pgquery.AlterTableType_AT_AttachPartition:
		return lock.Exclusive
	}
	switch {
	case c.Def.GetConstraint().GetContype() == pgquery.ConstrType_CONSTR_FOREIGN:
		return lock.Exclusive
	case !affectsWriters(n):
		return lock.ShareUpdateExclusive
	}
	return lock.KeyExclusive
}

// withNamedLocks calls run, which changes the catalog in transactions of its own, under the statement's namedLocks.
func (ch *Change) withNamedLocks(ctx context.Context, run func(ctx context.Context) error) error {
	return ch.DB.Locks.Holding(ctx, func(ctx context.Context, h *tablelock.Holder) (err error) {
		for acquired := true; acquired; { // a name can mean another table after the wait
			var list []tablelock.Request
			err = ch.Runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
				schema, err := ch.DB.SchemaFor(ctx, tx)
				if err != nil {
					return err
				}
				schema = ch.Host.UnderSearchPath(schema)
				list = ch.namedLocks(schema)
				return ch.permitChange(ctx, schema) // a role must not make others wait for a statement that it may not run
			})
			if err == nil {
				acquired, err = h.Lock(ctx, list, false)
			}
			if err != nil {
				return err
			}
		}
		return run(ctx)
	})
}

// lockTables locks tables in the open transaction, before the statement reads or replaces their rows.
func (ch *Change) lockTables(ctx context.Context, mode lock.Mode, tables ...*catalog.Table) error {
	var list []tablelock.Request
	for _, t := range tables {
		list = append(list, tablelock.Of(t, mode))
	}
	return ch.Overlay.LockTables(ctx, ch.DB, ch.Host.TableLocks(), list)
}

// lockEdits takes the locks of the open transaction's edits. A statement calls it before it writes many rows or runs a client's code,
// because it cannot run again afterwards.
func (ch *Change) lockEdits(ctx context.Context) error {
	return ch.Overlay.Lock(ctx, ch.DB, ch.Host.TableLocks())
}
