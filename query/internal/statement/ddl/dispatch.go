package ddl

import (
	"cmp"
	"context"
	"errors"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// dispatch runs a schema change by the method for its kind. For CREATE TABLE AS it returns the number of rows.
func (ch *Change) dispatch(ctx context.Context, command string) (filled int, err error) {
	switch n := ch.node; {
	case CreateTableAsOf(n) != nil:
		filled, err = ch.runCreateTableAs(ctx)
	case n.GetRefreshMatViewStmt() != nil:
		err = ch.runRefresh(ctx)
	case n.GetTruncateStmt() != nil:
		err = ch.Host.InTransaction(ctx, func() error { return ch.truncate(ctx, n.GetTruncateStmt()) })
	case ch.inBlock && (n.GetAlterDatabaseSetStmt() != nil || n.GetCommentStmt().GetObjtype() == pgquery.ObjectType_OBJECT_DATABASE):
		err = ch.Host.InTransaction(ctx, func() error { return ch.runDatabaseCommand(ctx, command) })
	case ch.inBlock:
		if err = refuseInBlock(n, command); err == nil {
			err = ch.Host.InTransaction(ctx, func() error { return ch.changeSchemaInBlock(ctx) })
		}
	case DatabaseCommand(n) != "":
		err = ch.runDatabaseCommand(ctx, command)
	case len(n.GetCreateSchemaStmt().GetSchemaElts()) > 0, ch.mayUseTemporary(),
		isAboutExtension(n), routineCommand(n) != "",
		typeStatementOf(n).command != "", n.GetCreateStmt() != nil && n.GetCreateStmt().Oncommit == pgquery.OnCommitAction_ONCOMMIT_DROP:
		err = ch.Host.InTransaction(ctx, func() error { return ch.changeSchemaInBlock(ctx) })
	case n.GetCreateStmt() != nil:
		err = ch.createTable(ctx)
	case n.GetViewStmt() != nil:
		err = ch.createView(ctx)
	case n.GetIndexStmt().GetConcurrent():
		err = ch.withNamedLocks(ctx, ch.createIndex)
	case n.GetIndexStmt() != nil:
		err = ch.createIndex(ctx)
	case n.GetDropStmt().GetConcurrent():
		err = ch.withNamedLocks(ctx, ch.dropIndexConcurrently)
	case ownerToRole(n) != nil, n.GetCreateFunctionStmt() != nil:
		err = ch.changeTables(ctx, ch.catalogChange(ctx))
	case ch.onlyMovesRows():
		err = ch.withNamedLocks(ctx, ch.moveRows)
	case n.GetAlterTableStmt() != nil:
		err = ch.alterTable(ctx)
	case n.GetCreateSeqStmt() != nil, n.GetCreateSchemaStmt() != nil:
		err = ch.changeSchema(ctx, ch.catalogChange(ctx))
	default:
		if err = ch.changeTables(ctx, ch.catalogChange(ctx)); errors.Is(err, errRewrite) { // a type is dropped with a column of a key
			err = ch.Host.InTransaction(ctx, func() error { return ch.changeSchemaInBlock(ctx) })
		}
		if err == nil && (n.GetReassignOwnedStmt() != nil || n.GetDropOwnedStmt() != nil) {
			err = ch.changeOwnedDatabases(ctx)
		}
	}
	return filled, err
}

// catalogChange returns the function that runs the statement, for statements that only change the catalog.
func (ch *Change) catalogChange(ctx context.Context) func(tx *txn.Tx, schema *catalog.Schema) error {
	if _, ok := alteredSchemaName(ch.node); ok {
		return func(tx *txn.Tx, schema *catalog.Schema) error { return ch.alterSchemaIn(ctx, tx, schema) }
	}
	switch n := ch.node; {
	case policyTable(n) != nil:
		return func(tx *txn.Tx, schema *catalog.Schema) error { return ch.changePolicyIn(ctx, tx, schema) }
	case statisticsCommand(n) != "":
		return func(tx *txn.Tx, schema *catalog.Schema) error { return ch.changeStatisticsIn(ctx, tx, schema) }
	case isAboutExtension(n):
		return func(tx *txn.Tx, schema *catalog.Schema) error { return ch.changeExtensionIn(ctx, tx, schema) }
	case routineCommand(n) != "":
		return ch.changeRoutineIn
	case typeStatementOf(n).command != "":
		return func(tx *txn.Tx, schema *catalog.Schema) error { return ch.changeTypeIn(ctx, tx, schema) }
	case n.GetCreateFunctionStmt() != nil:
		return func(tx *txn.Tx, schema *catalog.Schema) error { return ch.createFunctionIn(ctx, tx, schema) }
	case n.GetAlterFunctionStmt() != nil:
		return ch.alterFunctionIn
	case n.GetAlterOwnerStmt() != nil:
		return func(tx *txn.Tx, schema *catalog.Schema) error { return ch.changeFunctionOwnerIn(ctx, tx, schema) }
	case n.GetCreateTrigStmt() != nil:
		return ch.createTriggerIn
	case n.GetViewStmt() != nil:
		return func(tx *txn.Tx, schema *catalog.Schema) error {
			_, err := ch.createViewIn(ctx, tx, schema)
			return err
		}
	case n.GetCreateSchemaStmt() != nil:
		return func(tx *txn.Tx, schema *catalog.Schema) error { return ch.createSchemaIn(ctx, tx, schema) }
	case n.GetAlterObjectSchemaStmt() != nil:
		return ch.setSchemaIn
	case n.GetRenameStmt() != nil:
		return ch.renameIn
	case n.GetCreateSeqStmt() != nil:
		return ch.createSequenceIn
	case n.GetCommentStmt() != nil:
		return ch.commentIn
	case ownerToRole(n) != nil:
		return func(tx *txn.Tx, schema *catalog.Schema) error { return ch.changeOwnerIn(ctx, tx, schema) }
	case n.GetGrantStmt() != nil:
		return func(tx *txn.Tx, schema *catalog.Schema) error { return ch.grantIn(ctx, tx, schema) }
	case n.GetAlterDefaultPrivilegesStmt() != nil:
		return func(tx *txn.Tx, schema *catalog.Schema) error { return ch.alterDefaultPrivilegesIn(ctx, tx, schema) }
	case n.GetReassignOwnedStmt() != nil, n.GetDropOwnedStmt() != nil:
		return func(tx *txn.Tx, schema *catalog.Schema) error { return ch.changeOwnedIn(ctx, tx, schema) }
	case n.GetAlterSeqStmt() != nil:
		return func(tx *txn.Tx, schema *catalog.Schema) error { return ch.alterSequenceIn(ctx, tx, schema) }
	case n.GetDropStmt() != nil:
		return func(tx *txn.Tx, schema *catalog.Schema) error { return ch.dropObjects(ctx, tx, schema) }
	}
	return func(*txn.Tx, *catalog.Schema) error {
		return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not supported", Command(ch.node))
	}
}

// sortedTables returns the tables and views of a schema in the order of their IDs.
func sortedTables(s *catalog.Schema) []*catalog.Table {
	return slices.SortedStableFunc(s.AllTables(), func(a, b *catalog.Table) int { return cmp.Compare(a.ID, b.ID) })
}
