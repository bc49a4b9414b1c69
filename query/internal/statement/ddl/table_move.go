package ddl

import (
	"context"
	"errors"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// Rows are stored by their primary key, so adding one, like another sharding, moves all rows. First the catalog notes the destination and makes the table
// read-only; each commit checks its schema, so no write is missed. Then the rows are copied in batches, and the copies become the
// table. If the session's node dies, the table stays read-only until query.Engine.Maintain undoes the build, or until the same
// statement runs again.

// onlyMovesRows reports whether the statement does nothing but change a table's sharding, or give it a primary key without USING INDEX.
func (ch *Change) onlyMovesRows() bool {
	return len(ch.node.GetAlterTableStmt().GetCmds()) == 1 && slices.ContainsFunc(ch.node.GetAlterTableStmt().GetCmds(), func(n *pgquery.Node) bool {
		c := n.GetAlterTableCmd()
		key := c.Def.GetConstraint()
		return ch.shardBy.By != "" || c.Subtype == pgquery.AlterTableType_AT_AddConstraint && key.Contype == pgquery.ConstrType_CONSTR_PRIMARY && key.Indexname == ""
	})
}

// moveRows runs an ALTER TABLE that onlyMovesRows. It makes the table read-only, copies
// the rows under their new keys, and switches to the copies. After an error it undoes the move, even if ctx has ended.
func (ch *Change) moveRows(ctx context.Context) error {
	var old, target *catalog.Table
	var build uint64
	s := ch.node.GetAlterTableStmt()
	err := ch.changeSchema(ctx, func(tx *txn.Tx, schema *catalog.Schema) error {
		a, err := binder.BindAlter(schema.WithLocale(ch.locale()), ch.sql, s)
		if target, ch.notices = nil, nil; err != nil {
			return err
		}
		if ch.noticeAllSkipped(a); a.Table == nil {
			return nil
		}
		old = schema.Table(a.Table.QualifiedName())
		moves, err := ch.reshard(old, a.Table)
		if err != nil {
			return err
		}
		if !moves && ch.shardBy.By != "" { // only whether it is AutoSharded can differ
			_, err = schema.Alter(tx, old, a.Table)
			return err
		}
		if build, err = ch.beginBuild(tx, schema); err == nil {
			target, err = schema.BeginMove(tx, old, a.Table, build)
		}
		return err
	})
	if target == nil || err != nil && !runner.IsAmbiguous(err) {
		return err
	}
	// Also after the change was undone: the catalog still refers to the copies there.
	err = errors.Join(err, ch.createShards(ctx, target, old))
	if err == nil {
		err = ch.copyRows(ctx, old, target)
	}
	if err == nil {
		err = ch.changeTables(ctx, func(tx *txn.Tx, schema *catalog.Schema) error {
			old, err := tableBeingMoved(schema, target)
			if err == nil {
				_, err = schema.FinishMove(ctx, tx, old, target)
			}
			return errors.Join(err, catalog.EndBuild(tx, build))
		})
	}
	if err == nil {
		return nil
	}
	undo, cancel := runner.WithUndoTimeout(ctx)
	defer cancel()
	err = errors.Join(err, ch.changeSchema(undo, func(tx *txn.Tx, schema *catalog.Schema) error {
		old, errGone := tableBeingMoved(schema, target)
		if errGone == nil {
			if _, err := schema.AbortMove(tx, old); err != nil {
				return err
			}
		}
		return catalog.EndBuild(tx, build)
	}))
	ch.Runner.RemoveDropped(undo)
	return err
}

// tableBeingMoved returns the table whose rows are being copied to target. It fails if that move is no longer under way.
func tableBeingMoved(schema *catalog.Schema, target *catalog.Table) (*catalog.Table, error) {
	old := schema.Table(target.QualifiedName())
	if old == nil || old.Moving == nil || old.Moving.ID != target.ID {
		return nil, sqlstate.New(sqlstate.ObjectInUse, "table %q was changed while its rows were being moved", target.Name)
	}
	return old, nil
}
