package ddl

import (
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A constraint on a non-empty table is added in steps, like an index. First all writers enforce it. Then the rows are read at a later
// timestamp, without blocking writers: those that violate it are older than the constraint. Then it is marked as valid. In a
// transaction block, and if the statement changes more, all happens in one transaction.

// validatesLater reports whether the existing rows are checked by validateLater, and not in the transaction of the alteration.
func (ch *Change) validatesLater(a *binder.Alteration) bool {
	return a.OnlyConstraints && ch.Host.Tx() == nil
}

// prepareValidation marks the constraints a.Validate as valid in a.Table, unless validateLater has rows to check first. If the table is
// empty, it leaves nothing to validate.
func (ch *Change) prepareValidation(ctx context.Context, tx *txn.Tx, old *catalog.Table, a *binder.Alteration) error {
	if len(a.Validate) == 0 {
		return nil
	}
	hasRows, err := holdHasRows(ctx, tx, old)
	if err != nil || (hasRows && ch.validatesLater(a)) {
		return err
	}
	a.Table.MarkValid(a.Validate)
	if !hasRows {
		a.Validate = nil
	}
	return nil
}

// validateAltered checks the rows against the constraints a.Validate and a.Revalidate. The schema has the altered table.
func (ch *Change) validateAltered(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, a *binder.Alteration) (err error) {
	if len(a.Validate) > 0 {
		err = ch.validateRows(ctx, tx, schema, schema.Table(a.Table.QualifiedName()), a.Validate)
	}
	for i := 0; err == nil && i < len(a.Revalidate); i++ {
		r := a.Revalidate[i]
		err = ch.validateRows(ctx, tx, schema, schema.Table(r.From.QualifiedName()), []uint16{r.ID})
	}
	return err
}

// holdHasRows reports whether a table has rows. If it has none, others cannot add some that the statement must see.
func holdHasRows(ctx context.Context, tx *txn.Tx, t *catalog.Table) (found bool, err error) {
	if found, err = rowwriter.HasRows(ctx, tx, t); found || err != nil {
		return found, err
	}
	err = underLock(tx, func() (err error) {
		found, err = rowwriter.HasRows(ctx, tx, t)
		return err
	})
	return found, err
}

// underLock calls scan, which reads a table whose writers the statement has locked out, or whose writers enforce what scan checks. If
// the snapshot may be older than the table locks, the commit fails if the rows have changed.
func underLock(tx *txn.Tx, scan func() error) error {
	if tx.PerStatement() {
		return scan()
	}
	return tx.HoldReads(scan)
}

// validateLater checks the existing rows against the constraints a.Validate, and marks these as valid. If the check fails for
// any reason, it drops those that the statement has added, even if ctx has ended.
func (ch *Change) validateLater(ctx context.Context, a *binder.Alteration) error {
	if len(a.Validate) == 0 {
		return nil
	}
	err := ch.Runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		schema, t, err := ch.tableWithConstraints(ctx, tx, a)
		if err != nil {
			return err
		}
		return ch.validateRows(ctx, tx, schema, t, a.Validate)
	})
	if err == nil {
		return ch.ChangeConstraints(ctx, a, func(t *catalog.Table) { t.MarkValid(a.Validate) })
	}
	added := slices.DeleteFunc(slices.Clone(a.Validate), func(id uint16) bool { return slices.Contains(a.Existing, id) })
	if len(added) == 0 {
		return err
	}
	undo, cancel := runner.WithUndoTimeout(ctx)
	defer cancel()
	return errors.Join(err, ch.ChangeConstraints(undo, a, func(t *catalog.Table) {
		t.Checks = slices.DeleteFunc(t.Checks, func(c catalog.Check) bool { return slices.Contains(added, c.ID) })
		t.ForeignKeys = slices.DeleteFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return slices.Contains(added, k.ID) })
	}))
}

// tableWithConstraints returns the schema that tx sees, and in it the table whose constraints are being validated. It fails
// if the table was dropped, renamed or rewritten.
func (ch *Change) tableWithConstraints(ctx context.Context, tx *txn.Tx, a *binder.Alteration) (*catalog.Schema, *catalog.Table, error) {
	schema, err := ch.DB.SchemaFor(ctx, tx)
	if err != nil {
		return nil, nil, err
	}
	t := schema.Table(a.Table.QualifiedName())
	if t == nil || t.ID != a.Table.ID {
		return nil, nil, sqlstate.New(sqlstate.ObjectInUse, "table %q was changed while its constraints were validated", a.Table.Name)
	}
	return schema, t, catalog.HoldTableVersion(tx, t)
}

// ChangeConstraints drops constraints of a table or marks them as valid, in a transaction of its own, also if the table was renamed
// since a. It does nothing if the table was dropped or rewritten.
func (ch *Change) ChangeConstraints(ctx context.Context, a *binder.Alteration, change func(t *catalog.Table)) error {
	return ch.changeSchema(ctx, func(tx *txn.Tx, schema *catalog.Schema) error {
		var err error
		// There is none if its constraints were dropped with it, or its rows were.
		for t := range schema.TablesWith(schemaindex.ID.Number(a.Table.ID)) {
			c := t.Copy()
			change(c)
			_, err = schema.AlterSparingWriters(tx, c)
		}
		return err
	})
}

// validateRows returns an error if a row that a transaction sees violates one of the constraints with the given IDs.
func (ch *Change) validateRows(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, ids []uint16) error {
	return underLock(tx, func() error { return ch.scanForViolations(ctx, tx, schema, t, ids) })
}

func (ch *Change) scanForViolations(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, ids []uint16) error {
	checks := slices.DeleteFunc(slices.Clone(t.Checks), func(c catalog.Check) bool { return !slices.Contains(ids, c.ID) })
	compiled := rowwriter.CompileChecks(t, checks, plexec.WritingSessionOf(ctx).TextStyle())
	added := t.Copy()
	added.Indexes = slices.DeleteFunc(added.Indexes, func(x catalog.Index) bool { return !slices.Contains(ids, x.ID) })
	added.ForeignKeys = slices.DeleteFunc(added.ForeignKeys, func(k catalog.ForeignKey) bool { return !slices.Contains(ids, k.ID) })
	foreign := ch.Host.ForeignKeyChecker(tx, schema)
	columns := compiled.Columns()
	for _, k := range added.ForeignKeys {
		columns = append(columns, k.Columns...)
	}
	for _, x := range added.Indexes {
		columns = slices.Concat(columns, x.Inputs(), t.Key)
	}
	err := rowwriter.ScanColumns(ctx, ch.Runner, tx, t, columns, 0, t.Group.Buckets, func(list [][]value.Value) error {
		_, check, err := compiled.FirstViolation(ctx, tx, list)
		if err != nil {
			return err
		}
		if check != nil {
			return sqlstate.New(sqlstate.CheckViolation, "check constraint %q of relation %q is violated by some row", check.Name, t.Name).On(t.QualifiedName(), "", check.Name)
		}
		for _, values := range list {
			if err := foreign.AddRow(ctx, added, nil, values); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return foreign.Finish(ctx)
}
