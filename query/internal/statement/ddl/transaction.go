package ddl

import (
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// In a transaction block, a schema change goes to the session's catalogcache.Overlay. The block sees it at once, and others see it with the
// COMMIT. New indexes and keys are filled by the same transaction, under the lock of their table, so that nothing is left to do after the
// COMMIT, and ROLLBACK undoes everything.

// changeSchemaInBlock runs a DDL statement in the open transaction.
func (ch *Change) changeSchemaInBlock(ctx context.Context) error {
	schema, err := ch.beginSchemaChange(ctx)
	if err == nil {
		schema, err = ch.storeLinks(ch.Host.Tx(), schema)
	}
	if err != nil {
		return err
	}
	switch n := ch.node; {
	case n.GetCreateStmt() != nil:
		var t *catalog.Table
		if t, err = ch.createTableIn(ctx, ch.Host.Tx(), schema); err == nil {
			err = ch.createShards(ctx, t, nil) // the transaction may write rows next
		}
	case n.GetAlterTableStmt().GetObjtype() == pgquery.ObjectType_OBJECT_TABLE && n.GetAlterTableStmt().Cmds[0].GetAlterTableCmd().Def.GetPartitionCmd() != nil:
		_, err = binder.BindAlter(schema, ch.sql, n.GetAlterTableStmt())
		if err == nil {
			return ch.changeParents(ctx, schema)
		}
	case n.GetIndexStmt() != nil:
		err = ch.createIndexInBlock(ctx, schema)
	case n.GetAlterTableStmt() != nil && ownerToRole(n) == nil && typeStatementOf(n).command == "":
		var a *binder.Alteration
		if a, err = ch.alterTableIn(ctx, ch.Host.Tx(), schema); err == nil && a.Build.Name != "" {
			err = ch.fillIndexInBlock(ctx, catalog.QualifiedName(a.Table.Namespace, a.Build.Name))
		}
	default:
		err = ch.catalogChange(ctx)(ch.Host.Tx(), schema)
	}
	if err == nil {
		err = ch.requireDefinitionFormat(ctx, ch.Host.Tx(), schema)
	}
	if err == nil {
		err = ch.changeRelatives(ctx, schema)
	}
	if err != nil {
		return err
	}
	return ch.changeParents(ctx, schema)
}

// beginSchemaChange returns the schema that a statement of the transaction block is about to change. It locks the tables that
// the statement names.
func (ch *Change) beginSchemaChange(ctx context.Context) (*catalog.Schema, error) {
	schema, err := ch.Overlay.Edit(ctx, ch.DB, ch.Host.Tx())
	if err == nil {
		schema, err = ch.prepareSchemaChange(ctx, ch.Host.Tx(), schema)
	}
	if err != nil {
		return nil, err
	}
	return schema, ch.Overlay.LockTables(ctx, ch.DB, ch.Host.TableLocks(), ch.namedLocks(schema))
}

// createIndexInBlock runs CREATE INDEX in the open transaction, which also writes the entries of all rows.
func (ch *Change) createIndexInBlock(ctx context.Context, schema *catalog.Schema) error {
	s := ch.node.GetIndexStmt()
	if s.Concurrent && ch.inBlock {
		return sqlstate.New(sqlstate.ActiveTransaction, "CREATE INDEX CONCURRENTLY cannot run inside a transaction block")
	}
	ch.notices = nil
	if s.IfNotExists && schema.IsNameTaken(newIndexName(schema, s)) {
		ch.noticeSkipped("relation %q already exists", s.Idxname)
		return nil
	}
	t, x, err := binder.BindIndex(schema.WithLocale(ch.locale()), ch.sql, s)
	if err == nil {
		err = ch.permitIndexBuild(ctx, ch.Host.Tx(), schema, t, x)
	}
	if err != nil {
		return err
	}
	if x.ID > 0 {
		return errUnfinishedIndex(x)
	}
	c := t.Copy()
	x = c.AddIndex(x)
	if err := ch.permitCheckCalls(ch.Host.LatestSchema(), c); err != nil {
		return err
	}
	if _, err = schema.Alter(ch.Host.Tx(), t, c); err != nil {
		return err
	}
	if t.IsPartitioned() && s.Relation.Inh {
		return ch.descend(ctx, descentBelow(schema, t, binder.InheritIndex(c, x)))
	}
	return ch.fillIndexInBlock(ctx, catalog.QualifiedName(t.Namespace, x.Name))
}

// errUnfinishedIndex is the error of a transaction that would have to finish an index that another session has begun.
func errUnfinishedIndex(x catalog.Index) error {
	return sqlstate.New(sqlstate.ObjectInUse, "index %q is being built by another session, or was left unfinished", x.Name).
		With("", "Repeat the statement outside a transaction block to finish the index.")
}

// fillIndexInBlock writes the entries of a new index, by its qualified name, for all rows that the transaction sees.
func (ch *Change) fillIndexInBlock(ctx context.Context, name string) error {
	if err := ch.lockEdits(ctx); err != nil {
		return err
	}
	tx := ch.Host.Tx()
	schema, err := ch.Host.SchemaFor(ctx, tx)
	if err != nil {
		return err
	}
	t, x := schema.Index(name)
	if err := underLock(tx, func() error { return bulk.FillIndex(ctx, ch.Runner, tx, t, x) }); err != nil || x.Exclusion() == nil {
		return err
	}
	return ch.validateRows(ctx, tx, schema, t, []uint16{x.ID})
}

// refuseInBlock returns an error for statements about whole databases, which cannot be rolled back.
func refuseInBlock(n *pgquery.Node, command string) error {
	if DatabaseCommand(n) == "" {
		return nil
	}
	return sqlstate.New(sqlstate.ActiveTransaction, "%s cannot run inside a transaction block", command)
}
