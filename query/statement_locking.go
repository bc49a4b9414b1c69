package query

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// The plan locks the rows of FOR UPDATE and FOR SHARE: see plan.LockRows and rowsource.Locks. If such a row has changed since it was read,
// a statement at READ COMMITTED starts again with its locks. At other levels the transaction is aborted. Its first statement is then
// retried, and first locks the rows that the last attempt has found.

// planLocks sets c.lockPlan and what else c knows of its locks, from the optimized query.
func (st *statement) planLocks(c *compiled) {
	q, change := c.query.optimized, c.change
	changesRows := change != nil && change.Old && change.Merges == nil && !change.Table.IsView()
	if !changesRows && len(q.Locks) == 0 {
		return
	}
	c.lockPlan = &rowsource.LockPlan{Schema: c.schema}
	if len(q.Locks) > 0 {
		c.lockPlan.Scans = plan.ScanLocks(q.Rel)
	}
	if changesRows && binder.RoutedFamily(change) == nil {
		c.lockPlan.Changed, c.lockPlan.ChangedColumns = change.Table, plan.ColumnsOfSource(q.Rel, q.Columns[change.Table.Key[0]].ID)
		c.rejectsRows = plan.MayRejectRows(q.Rel)
		c.joinsByKey = plan.JoinsOnlyByKey(q.Rel, c.lockPlan.ChangedColumns)
		c.changesRange = c.rejectsRows && !st.session.engine.runner.IsSingleNode() && plan.ReturnsKeyRange(q.Rel)
	}
}

// beginLocks decides which rows the scans of a plan lock, and locks those of the last attempt.
func (st *statement) beginLocks(ctx context.Context, tx *txn.Tx, p *compiled) error {
	st.locks.Plan = p.lockPlan
	if len(p.query.Locks) > 0 {
		if err := st.locks.LockFirst(ctx, tx, st.session.running.lockedKeys); err != nil {
			return err
		}
		st.session.running.lockedKeys = nil
	}
	c := p.change
	if c == nil || !c.Old || c.Merges != nil || c.Table.IsView() {
		return nil
	}
	// Outside a transaction block a conflict is rare, and a retry costs less than locks.
	isOptimistic := st.session.block.tx == nil && !st.hasFailed() && !lockwait.HasTimeout(ctx)
	change := &st.locks.Change
	*change = rowsource.Change{Mode: rowwriter.RowMode(c), OnlyContended: isOptimistic}
	if p.lockPlan.Changed == nil { // the rows of a family are locked when all are known
		change.Mode = 0
	} else if !isOptimistic && p.rejectsRows {
		change.OnlyFree = tx.PerStatement() // at other levels a row that is read without its lock ends in a conflict
		change.MayReject = change.OnlyFree || !p.joinsByKey
		change.IsRange = change.OnlyFree && p.changesRange
	}
	return st.lockChanged(ctx, tx, p)
}

// lockChanged locks the rows that the previous try of an UPDATE or DELETE matched, in key order.
// Otherwise a statement that changes many rows would fail for as long as others write any of them.
func (st *statement) lockChanged(ctx context.Context, tx *txn.Tx, p *compiled) error {
	previous := st.session.running.matched
	if previous == nil {
		return nil
	}
	st.session.running.matched = nil
	defer previous.Close()
	if c := &st.locks.Change; c.OnlyContended || (p.query.rowPlan != nil && !c.OnlyFree) {
		return nil // a row that is locked as it is read can be taken over before the commit of its last writer is durable
	}
	return previous.Lock(ctx, tx, st.session.running.matchedBy, nil)
}

// queryRows returns the rows of a query, without their hidden columns unless they are for a cursor.
func (st *statement) queryRows(ctx context.Context, tx *txn.Tx, now value.Value, into *outlet) ([][]value.Value, error) {
	q := st.planned.query
	rows, err := st.runQuery(ctx, tx, q, now, into)
	if err == nil {
		err = st.releaseUnused(ctx, tx, nil)
	}
	if err != nil || q.Hidden == 0 || into.cursor != nil {
		return rows, err
	}
	for i, r := range rows {
		rows[i] = r[:len(r)-q.Hidden]
	}
	return rows, nil
}

// releaseUnused releases the locks that the statement has taken on rows which it has read, and neither returns nor changes.
func (st *statement) releaseUnused(ctx context.Context, tx *txn.Tx, changed [][]value.Value) error {
	if st.planned.query.calls&plan.CallsWriter != 0 { // its functions may have locked the same rows
		return nil
	}
	return st.locks.ReleaseTentative(ctx, tx, changed)
}
