package ddl

import (
	"context"
	"errors"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// errRewrite reports that ALTER TABLE must rewrite all rows. It then runs in a transaction block of its own, since the
// catalog must not be locked for so long.
var errRewrite = errors.New("ALTER TABLE must rewrite the table")

// alterTable runs ALTER TABLE in transactions of its own. It changes the catalog, and then builds a new index or validates new
// constraints. If the rows must be rewritten, it runs the statement again in a transaction block of its own.
func (ch *Change) alterTable(ctx context.Context) error {
	var a *binder.Alteration
	err := ch.changeTables(ctx, func(tx *txn.Tx, schema *catalog.Schema) (err error) {
		a, err = ch.alterTableIn(ctx, tx, schema)
		return err
	})
	switch {
	case errors.Is(err, errRewrite):
		return ch.Host.InTransaction(ctx, func() error { return ch.changeSchemaInBlock(ctx) })
	case err != nil:
		return err
	case a.Build.Name != "":
		return ch.buildIndex(ctx, a.Table.Namespace, a.Build)
	case ch.validatesLater(a):
		return ch.validateLater(ctx, a)
	}
	return nil
}

// alterTableIn binds the ALTER TABLE and applies it in tx, in place or by rewriting the rows, also to the table's descendants. Outside a
// transaction block it can return errRewrite or errInherited. The caller must fill the new index a.Build, if there is one.
func (ch *Change) alterTableIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) (a *binder.Alteration, err error) {
	ch.notices = nil
	bind := binder.BindAlter
	if ch.isCascade {
		bind = binder.BindCascadedAlter
	}
	if a, err = bind(schema.WithLocale(ch.locale()), ch.sql, ch.node.GetAlterTableStmt()); err != nil {
		return a, err
	}
	if ch.noticeAllSkipped(a); a.Table == nil {
		return a, nil
	}
	descends := binder.ChildCommands(a) != nil || (a.Table.IsParent() && ch.reshardsDescendants())
	if descends && ch.Host.Tx() == nil {
		return a, errInherited
	}
	next, err := ch.applyAlteration(ctx, tx, schema, a)
	switch {
	case err != nil || ch.validatesLater(a):
		return a, err
	case descends:
		return a, ch.descend(ctx, descentBelow(schema, schema.Table(a.Table.QualifiedName()), binder.ChildCommands(a)...), a)
	}
	return a, ch.validateAltered(ctx, tx, next, a)
}

// applyAlteration changes the definition and the rows of one table, and returns the new schema. The caller validates the constraints.
func (ch *Change) applyAlteration(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, a *binder.Alteration) (*catalog.Schema, error) {
	old := schema.Table(a.Table.QualifiedName())
	moves, err := ch.reshard(old, a.Table)
	if err != nil {
		return nil, err
	}
	a.Rewrites = a.Rewrites || moves
	if (a.Rewrites || a.Build.Exclusion() != nil) && ch.Host.Tx() == nil { // writers could not search an index that is being filled
		return nil, errRewrite
	}
	if err := ch.permitAlteration(ctx, tx, schema, old, a); err != nil {
		return nil, err
	}
	if schema, err = ch.dropInheritedDefaults(schema, old, a.Table); err != nil {
		return nil, err
	}
	if schema, err = ch.dropViewsOfColumns(ctx, tx, schema, old, a.Table); err != nil {
		return nil, err
	}
	ch.noticeCascade(describeForeignKeys(schema, a.Cascaded))
	if schema, err = dropForeignKeys(tx, schema, a.Cascaded); err != nil {
		return nil, err
	}
	if schema, err = ch.alterSequencesOf(ctx, tx, schema, a); err != nil {
		return nil, err
	}
	old = schema.Table(old.QualifiedName())
	if a.Rewrites || !slices.Equal(a.Table.Key, old.Key) { // outside a transaction block, moveRows adds a key
		schema, err = ch.rewriteTable(ctx, tx, schema, old, a)
	} else {
		schema, err = ch.alterInPlace(ctx, tx, schema, old, a)
	}
	if err != nil || a.Retyped == nil {
		return schema, err
	}
	return schema.EnableKeysOn(tx, schema.Table(old.QualifiedName()), a.Retyped)
}

// permitAlteration returns an error if the role, the cluster's format or the transaction's pending checks forbid an alteration.
func (ch *Change) permitAlteration(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, old *catalog.Table, a *binder.Alteration) error {
	if err := ch.permitForeignKeysOff(ctx, old, a.Table); err != nil {
		return err
	}
	if err := ch.requireColumnFormat(a.Table.Columns); err != nil {
		return err
	}
	if err := ch.permitCheckCalls(ch.Host.LatestSchema(), a.Table); err != nil {
		return err
	}
	if err := ch.permitValidation(ctx, schema, a); err != nil {
		return err
	}
	return ch.refusePendingChecks(tx, old, a.Table)
}

// noticeAllSkipped adds the notices of an alteration's IF EXISTS and IF NOT EXISTS.
func (ch *Change) noticeAllSkipped(a *binder.Alteration) {
	for _, text := range a.Skipped {
		ch.noticeSkipped("%s", text)
	}
}

// alterInPlace applies an alteration that needs no rewrite of the table's rows. It checks new NOT NULL columns, sets the missing
// values of added ones, and drops indexes. Outside a transaction block it records the build of a new index.
func (ch *Change) alterInPlace(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, old *catalog.Table, a *binder.Alteration) (*catalog.Schema, error) {
	for _, i := range a.NotNull {
		if err := ch.refuseNulls(ctx, tx, schema, old, i); err != nil {
			return nil, err
		}
	}
	for _, i := range a.Added {
		if err := ch.setMissingValue(ctx, tx, schema, old, a, i); err != nil {
			return nil, err
		}
	}
	var err error
	for _, x := range a.Gone {
		if schema, err = schema.DropIndex(tx, old, x); err != nil {
			return nil, err
		}
		old = schema.Table(old.QualifiedName())
	}
	if ch.Host.Tx() != nil { // the transaction fills the new index before anything reads it
		a.Table.MarkFilled(a.Build.ID)
	}
	if a.Build.Name != "" && ch.Host.Tx() == nil {
		if a.Build, err = ch.beginIndexBuild(tx, schema, a.Table, a.Build); err != nil {
			return nil, err
		}
	}
	if err := ch.prepareValidation(ctx, tx, old, a); err != nil {
		return nil, err
	}
	if old.View == nil && ch.node.GetAlterTableStmt() != nil && !slices.ContainsFunc(ch.node.GetAlterTableStmt().GetCmds(), affectsWriters) {
		return schema.AlterSparingWriters(tx, a.Table)
	}
	return schema.Alter(tx, old, a.Table)
}

// affectsWriters reports whether a subcommand of ALTER TABLE can change how rows must be written.
func affectsWriters(n *pgquery.Node) bool {
	switch n.GetAlterTableCmd().Subtype {
	case pgquery.AlterTableType_AT_SetRelOptions, pgquery.AlterTableType_AT_ResetRelOptions, pgquery.AlterTableType_AT_SetOptions,
		pgquery.AlterTableType_AT_ResetOptions, pgquery.AlterTableType_AT_SetStatistics, pgquery.AlterTableType_AT_SetStorage,
		pgquery.AlterTableType_AT_SetCompression, pgquery.AlterTableType_AT_ClusterOn, pgquery.AlterTableType_AT_DropCluster,
		pgquery.AlterTableType_AT_ReplicaIdentity, pgquery.AlterTableType_AT_SetTableSpace, pgquery.AlterTableType_AT_SetLogged,
		pgquery.AlterTableType_AT_SetUnLogged, pgquery.AlterTableType_AT_ValidateConstraint: // writers enforce a constraint that is NOT VALID too
		return false
	}
	return true
}

// setMissingValue evaluates the fill of a new column once, and stores it in a.Table as the value of the existing rows. It
// fails if that is null, the column is NOT NULL and the table has rows.
func (ch *Change) setMissingValue(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, a *binder.Alteration, column int) error {
	c := &a.Table.Columns[column]
	q, err := binder.BindFill(schema, a, column)
	if err != nil {
		return err
	}
	if v, err := ch.evaluate(ctx, tx, schema, q); err != nil {
		return err
	} else if !v.IsNull() {
		text := v.String()
		c.Former = &text
		return nil
	}
	if !c.NotNull {
		return nil
	}
	if hasRows, err := holdHasRows(ctx, tx, t); err != nil || !hasRows {
		return err
	}
	return errNulls(t, c.Name)
}

// evaluate returns the value of a query of one expression, if the role may call its functions.
func (ch *Change) evaluate(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, q *plan.Query) (value.Value, error) {
	if err := ch.requirePrivileges(ctx, schema, q.Needs); err != nil {
		return value.Value{}, err
	}
	rows, err := ch.Host.Query(ctx, tx, q, nil)
	if err != nil {
		return value.Value{}, err
	}
	return rows[0][0], nil
}

// errNulls is the error of existing rows with nulls in a column that becomes NOT NULL.
func errNulls(t *catalog.Table, column string) error {
	return sqlstate.New(sqlstate.NotNullViolation, "column %q of relation %q contains null values", column, t.Name).On(t.QualifiedName(), column, "")
}

// refuseNulls returns an error if a column that becomes NOT NULL has nulls.
func (ch *Change) refuseNulls(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, column int) error {
	name := t.Columns[column].Name
	test := syntax.QuoteName(name) + " is null"
	if t.Columns[column].Type.Kind == value.Record { // on a record, IS NULL tests the fields
		test = "pg_catalog.num_nulls(" + syntax.QuoteName(name) + ") = 1"
	}
	found, err := ch.findsRow(ctx, tx, schema, "select 1 from only "+syntax.QuotedTable(t)+" where "+test+" limit 1", false)
	if found {
		return errNulls(t, name)
	}
	return err
}

// findsRow reports whether a query on a table returns a row. It checks no privileges. With formerTypes it has the rules of format 3.
func (ch *Change) findsRow(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, sql string, formerTypes bool) (found bool, err error) {
	n, err := syntax.ParseOne(sql)
	if err != nil {
		return false, err
	}
	binder.MarkStored(n)
	bind := binder.BindContext
	if formerTypes {
		bind = binder.BindFormer
	}
	q, err := bind(ctx, schema, sql, n.GetSelectStmt(), nil)
	if err != nil {
		return false, err
	}
	err = underLock(tx, func() error {
		rows, err := ch.Host.Query(ctx, tx, q, nil)
		found = len(rows) > 0
		return err
	})
	return found, err
}

// rewriteTable replaces old by a.Table, under new keys. It reads and converts all rows, and writes them to the new table in tx.
func (ch *Change) rewriteTable(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, old *catalog.Table, a *binder.Alteration) (*catalog.Schema, error) {
	q, err := a.BindRows(schema, ch.sql)
	if err == nil {
		err = ch.requirePrivileges(ctx, schema, q.Needs)
	}
	if err == nil {
		err = ch.lockTables(ctx, lock.KeyExclusive, old)
	}
	if err != nil {
		return nil, err
	}
	changed := rowwriter.NewChangedRows(ctx, ch.Runner, nil)
	defer changed.Close()
	err = underLock(tx, func() (err error) {
		changed.Rows, err = ch.Host.Query(ctx, tx, q, changed)
		return err
	})
	if err != nil {
		return nil, err
	}
	for i := range a.Table.Indexes {
		x := &a.Table.Indexes[i]
		x.Filling = false
		if x.Exclusion() != nil {
			a.Validate = append(a.Validate, x.ID)
		}
	}
	a.Table.MarkValid(a.Validate)
	target, schema, err := schema.Rekey(ctx, tx, old, a.Table)
	if err == nil {
		err = ch.lockEdits(ctx)
	}
	if err != nil {
		return nil, err
	}
	if err := ch.createShards(ctx, target, old); err != nil {
		return nil, err
	}
	unconstrained := rowwriter.WithoutConstraints(target)
	err = changed.EachChunk(func(rows [][]value.Value) error {
		for _, values := range rows {
			for i, c := range target.Columns {
				if c.NotNull && !c.Hidden && values[i].IsNull() {
					return errNulls(target, c.Name)
				}
			}
		}
		if a.NewKey {
			rowwriter.NumberRows(target, rows, ch.Runner.ReserveRowIDs(len(rows)))
		}
		return rowwriter.New(ch.Runner).PutRows(ctx, tx, unconstrained, rows)
	})
	if err != nil {
		return nil, sqlerror.AsDuplicateRows(err)
	}
	return schema, nil
}

// renameIn runs ALTER ... RENAME in tx. It also updates the foreign keys and views that use the old name.
func (ch *Change) renameIn(tx *txn.Tx, schema *catalog.Schema) error {
	s := ch.node.GetRenameStmt()
	if q := schema.Sequence(syntax.RelationName(schema, s.Relation)); q != nil && s.RenameType != pgquery.ObjectType_OBJECT_COLUMN {
		newName := catalog.QualifiedName(q.Namespace, s.Newname)
		if schema.IsNameTaken(newName) {
			return sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", s.Newname)
		}
		_, err := renameSequence(tx, schema, q, newName)
		return err
	}
	old, t, err := binder.BindRename(schema, ch.sql, s)
	if err != nil || old == nil {
		return err
	}
	err = ch.Host.RefuseInUse(old)
	if s.RenameType == pgquery.ObjectType_OBJECT_TRIGGER { // a deferred event knows its trigger only by name
		err = ch.Host.RefuseOwnPendingChecks(tx, "ALTER TABLE", old)
	}
	if err != nil {
		return err
	}
	next, err := schema.Alter(tx, old, t)
	if err == nil && old.Name != t.Name {
		next, err = renameReferences(tx, next, old.QualifiedName(), t.QualifiedName())
	}
	if err == nil {
		next, err = renameInFunctions(tx, next, old, t)
	}
	if err == nil {
		_, err = renameInViews(tx, schema, next, old, t)
	}
	return err
}
