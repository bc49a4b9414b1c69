package query

import (
	"context"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// rowSteps says which steps of writeRows apply to the rows of a change. Its plan decides that once.
type rowSteps struct {
	triggers []*catalog.Trigger // BEFORE, for each row
	// These stages run for each row, and may be nil: see binder.Stages. viewCheck is binder.Conflict.Check.
	completion, viewCheck, returning *plannedQuery
	// COPY has no plan, and that of a family does not know the table of a row. Their writers check domains and compute generated columns.
	checksDomains bool
	completes     binder.CompletionParts
	checksBounds  bool // a new row may lie outside of the table, which is a partition
	// refusesMoves is for an INSERT into a parent whose BEFORE trigger can give the row the key of another partition.
	refusesMoves bool
	// checksKeysLast is for COPY without BEFORE triggers. PostgreSQL checks a whole buffer of its rows before it stores any.
	checksKeysLast bool
}

// A rowBatch has rows that take each step together. A step that refuses a row ends the batch before it, and the earlier rows go on. So the
// error is that of the first row that has one, at its first step, as if each row had been written alone.
type rowBatch struct {
	event catalog.Event
	rows  [][]value.Value // of the statement's plan; step 4 may replace the only one
	own   [][]value.Value // the same list, unless a member of a family stores them: then its versions
	// readAt is the command from which on a write has made the old versions outdated.
	readAt   txn.Command
	existing existingRow // only for DO UPDATE
	err      error       // of the row after rows
}

// endAt keeps the first n rows if there is an error.
func (b *rowBatch) endAt(n int, err error) {
	if err != nil {
		b.rows = b.rows[:n]
		b.own = b.own[:n]
		b.err = err
	}
}

// drop ends a batch of one row without it. err is nil if the row is only skipped.
func (b *rowBatch) drop(err error) {
	b.rows = b.rows[:0]
	b.own = b.own[:0]
	b.err = err
}

// writeRows takes rows through the steps of a change, in PostgreSQL's order. It does so for INSERT, UPDATE, DELETE, MERGE and COPY, and for
// both branches of ON CONFLICT. A batch has one row if triggers, functions or a router must see each. store is nil unless the writer
// stores its rows in the transaction at once.
func (w *writer) writeRows(ctx context.Context, b *rowBatch, store *rowwriter.Store) error {
	plan := w.planned()

	// 1. Check the domains. They are a part of the proposed values, so nothing else may see those before.
	b.endAt(binder.FirstViolation(plan.change, binder.DomainRule, b.rows))
	if w.checksDomains {
		b.endAt(w.completeRows(ctx, w.namedTable(), binder.DomainChecks, b.rows, 0))
	}

	// 2. Route the row. From here on w writes the table that stores it, which has its own triggers and constraints.
	if w.router != nil {
		w = w.router.route(ctx, b)
	}
	t, next := w.change.Table, w.newVersionAt()

	// 3. Fire the BEFORE triggers, which can change the row or skip it.
	if w.command != nil {
		w.fireBeforeTriggers(ctx, b)
	}

	// 4. Compute the generated columns from what the triggers have left. If the row now belongs to another partition, it moves: it is
	// deleted here, and begins again as an insert.
	if w.completes != 0 {
		b.endAt(w.completeRows(ctx, t, w.completes, b.own, next))
	}
	if w.member != nil {
		w.member.router.moveIfOutside(ctx, w, b)
	}
	if plan.completion != nil {
		plan.runCompletion(ctx, b)
	}

	// 5. Check the new row. Policies precede the constraints, whose errors show the row. The bounds come first if the row could have left
	// its partition, and otherwise last.
	if b.event != catalog.Delete {
		proposed := b.rows
		rowwriter.MarkReferences(w.change, b.own)
		boundsFirst := b.event == catalog.Update || w.refusesMoves
		if boundsFirst {
			b.endAt(w.checkBounds(ctx, b))
		}
		b.endAt(binder.FirstViolation(plan.change, binder.PolicyRule, b.rows))
		if !t.IsView() {
			b.endAt(rowwriter.CheckConstraints(ctx, w.tx, t, b.own, next))
		}
		if !boundsFirst {
			b.endAt(w.checkBounds(ctx, b))
		}
		if len(b.rows) < len(proposed) && b.event == catalog.Update {
			b.endAt(0, w.lockRefused(ctx, proposed[len(b.rows)]))
		}
	}
	if len(b.rows) == 0 || (b.err != nil && w.checksKeysLast) {
		return b.err
	}

	// The rows of an upsert take the remaining steps one by one, because each can conflict with those before it.
	together, proposes := len(b.rows), w.upsert != nil && b.event == catalog.Insert
	var conflicts conflictResolver
	if proposes {
		together, conflicts = 1, w.upsert.beginResolving(ctx, b)
	}
	for i := 0; i < len(b.rows); i += together {
		part := rowBatch{event: b.event, rows: b.rows[i : i+together], own: b.own[i : i+together], existing: b.existing}

		// 6. Resolve a conflict. DO UPDATE takes the existing row through all steps, in place of this one.
		if proposes {
			if inserts, err := conflicts.resolve(ctx, i); err != nil {
				return err
			} else if !inserts {
				continue
			}
		}

		// 7. Test the check options of views. A refused row is still stored, because PostgreSQL reports its duplicate key first.
		if n, err := plan.checkViews(ctx, part.rows); err != nil {
			part.endAt(n+1, err)
		}

		// 8. Store the rows, with their index entries and unique keys. The store later queues their foreign keys and AFTER triggers.
		part.endAt(w.storeRows(ctx, &part, store))
		if part.err != nil {
			return part.err
		}

		// 9. Count them, and return RETURNING.
		if err := w.report(ctx, plan, part.rows); err != nil {
			return err
		}
	}
	if b.err != nil {
		return b.err
	}
	return conflicts.awaitSkipped(ctx)
}

// writeRow is writeRows for a list of one row, which is not stored at once.
func (w *writer) writeRow(ctx context.Context, row [][]value.Value) error {
	b := rowBatch{event: versionsOf(w.change, row[0]).event(), rows: row, own: row}
	if w.command != nil {
		b.readAt = w.command.number
	}
	source := row[0]
	err := w.writeRows(ctx, &b, nil)
	row[0] = source // the list outlives the row, and must not keep its completed form in memory
	return err
}

// fireBeforeTriggers is step 3. The old version must be current before the triggers, and they must leave it so.
func (w *writer) fireBeforeTriggers(ctx context.Context, b *rowBatch) {
	if len(b.rows) == 0 {
		return
	}
	row := versionsOf(w.change, b.own[0])
	proceeds, err := w.isCurrent(ctx, row.before, b.readAt)
	if proceeds && len(w.triggers) > 0 {
		if proceeds, err = w.fireBefore(ctx, row); proceeds {
			proceeds, err = w.isCurrent(ctx, row.before, b.readAt)
		}
	}
	if !proceeds {
		b.drop(err)
	}
}

// isCurrent reports whether the version of a row that the statement has read is still the latest, or is nil. It is not if another part of
// the statement has changed the row, which then stays as that has left it. If a function or a trigger has, the statement fails: either
// change would silently undo the other.
func (w *writer) isCurrent(ctx context.Context, old []value.Value, readAt txn.Command) (bool, error) {
	if old == nil || w.change.Table.IsView() {
		return true, nil
	}
	t := w.change.Table
	key := t.RowKey(old)
	last, exact := w.tx.LastWrite(key)
	switch {
	case last < readAt:
		return true, nil
	case !exact:
		if same, err := rowwriter.HasRow(ctx, w.tx, t, key, old); same || err != nil {
			return same, err
		}
	case last == w.command.number && w.change.Merges != nil:
		return false, errMergedTwice()
	case last == w.command.number:
		return false, nil
	}
	return false, errChangedByTrigger(w.change.New)
}

func errChangedByTrigger(updates bool) error {
	verb := "deleted"
	if updates {
		verb = "updated"
	}
	return sqlstate.New(triggeredDataChange, "tuple to be %s was already modified by an operation triggered by the current command", verb).
		With("", "Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.")
}

const triggeredDataChange sqlstate.Code = "27000"

// checkBounds returns the number of rows before the first one that does not belong to the writer's partition, and its error.
func (w *writer) checkBounds(ctx context.Context, b *rowBatch) (int, error) {
	for i := 0; w.checksBounds && i < len(b.own); i++ {
		err := rowwriter.CheckBounds(ctx, w.schema, w.change.Table, b.own[i][w.newVersionAt():])
		switch {
		case err == nil:
			continue
		case sqlstate.Of(err) != sqlstate.CheckViolation:
		case b.event == catalog.Update && w.upsert != nil:
			err = sqlstate.New(sqlstate.FeatureNotSupported, "invalid ON UPDATE specification").
				With("The result tuple would appear in a different partition than the original tuple.", "")
		case b.event == catalog.Insert && w.refusesMoves:
			err = sqlstate.New(sqlstate.FeatureNotSupported, "moving row to another partition during a BEFORE FOR EACH ROW trigger is not supported")
		}
		return i, err
	}
	return len(b.own), nil
}

// lockRefused locks a row that a check has refused, if only pending rows get their locks. Its latest version may pass, so it returns
// txn.ErrStatementStale if there is one, as for the rows of a plain UPDATE. PostgreSQL would fail without waiting.
func (w *writer) lockRefused(ctx context.Context, row []value.Value) error {
	if !w.keepsPending() || w.hasRowLocks || w.upsert != nil || w.change.Table.IsView() || !locksRows(ctx, w.tx) {
		return nil
	}
	c := w.planned().change
	return lockwait.LockAll(ctx, w.tx, []string{binder.OldRowKey(c, row)}, rowwriter.RowMode(c))
}

// storeRows is step 8. After an error it returns the number of rows before the one that has caused it.
func (w *writer) storeRows(ctx context.Context, b *rowBatch, store *rowwriter.Store) (int, error) {
	switch {
	case store != nil:
		return store.Put(ctx, b.own)
	case w.load != nil:
		return 0, w.loadRows(b.own)
	case w.upsert != nil:
		return 0, w.upsert.store(ctx, b)
	case w.change.Table.IsView(): // its triggers have made the change
		return len(b.rows), nil
	case w.command == nil: // see checkMerged
		w.passed += len(b.rows)
		return len(b.rows), nil
	}
	return 0, w.addPending(ctx, b.own[0])
}

// report is step 9.
func (w *writer) report(ctx context.Context, plan *stageRunner, rows [][]value.Value) error {
	if w.result == nil {
		return nil
	}
	if w.member != nil { // the transition tables of the parent have rows of the family
		if err := w.member.router.root.events.keep(versionsOf(plan.change, rows[0])); err != nil {
			return err
		}
	}
	if plan.returning != nil {
		row, err := plan.runFor(ctx, plan.returning, rows[0])
		if err != nil {
			return err
		}
		return w.result.addWritten(plan.change, [][]value.Value{row})
	}
	return w.result.addWritten(plan.change, rows)
}
