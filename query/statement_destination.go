package query

import (
	"context"
	"math"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
	"github.com/phantomdb/phantomdb/query/internal/statement/cursor"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A destination takes the rows that a statement returns, without their hidden columns.
type destination interface {
	// receive runs or suspends the statement's query, and leaves in r what the caller is to read.
	receive(ctx context.Context, st *statement, tx *txn.Tx, now value.Value, r *Result) error
	// returning returns what bounds the memory of many RETURNING rows, or nil.
	returning(s *Session) *rowsource.Collector
	// discard drops the rows of a failed attempt.
	discard()
}

// An outlet says where one run of a query puts the rows that it does not return. With the zero value it returns all.
type outlet struct {
	streams bool                          // those of a long result go to the session's file, if the caller reads that
	changed *rowwriter.ChangedRows        // those of a large change go to its file
	cursor  *cursor.Cursor                // it gets all rows, unless the query locks them
	each    func(row []value.Value) error // it gets each row before the next is computed
}

// toMemory puts all rows into Result.Rows, for the statement around.
type toMemory struct{}

func (toMemory) receive(ctx context.Context, st *statement, tx *txn.Tx, now value.Value, r *Result) (err error) {
	r.Rows, err = st.queryRows(ctx, tx, now, &outlet{})
	return err
}

func (toMemory) returning(s *Session) *rowsource.Collector {
	if !s.Streams { // the caller has asked for all rows in memory
		return nil
	}
	return &rowsource.Collector{Runner: s.engine.runner, Held: &s.running.held, Overflow: new(*exec.RowSpool), MaxBytes: math.MaxInt64}
}

func (toMemory) discard() {}

// toNewTable is for the INSERT that fills a table of the open transaction. It offers many rows to a bulk load.
type toNewTable struct {
	toMemory
	load bulk.Inserter
}

// toCaller gives a client or a procedure all rows. Those of a long result wait in a file for Result.More.
type toCaller struct{}

func (toCaller) receive(ctx context.Context, st *statement, tx *txn.Tx, now value.Value, r *Result) (err error) {
	r.Rows, err = st.queryRows(ctx, tx, now, &outlet{streams: true})
	return err
}

func (toCaller) returning(s *Session) *rowsource.Collector {
	if !s.Streams || s.running.nested {
		return nil
	}
	return &rowsource.Collector{Runner: s.engine.runner, Held: &s.running.held, Overflow: &s.running.unread, IsResult: true}
}

func (toCaller) discard() {} // the session's file is a part of its checkpoint

// toPortal computes only the rows that a client fetches at first, and suspends the query.
type toPortal struct{ toCaller }

func (to toPortal) receive(ctx context.Context, st *statement, tx *txn.Tx, now value.Value, r *Result) error {
	sp, err := st.lazyPlan(ctx, tx)
	if err != nil {
		return err
	}
	if sp == nil {
		return to.toCaller.receive(ctx, st, tx, now, r)
	}
	if err := st.suspendFor(ctx, tx, now, r); err != nil {
		return err
	}
	r.More = r.takeComputed
	if err = r.portalRows().Ensure(ctx, int64(st.session.running.firstRows)); err == nil { // within the statement, which is retried after a conflict
		r.Rows, err = r.More()
	}
	if err != nil {
		r.Close()
	} else if st.session.block.tx == nil {
		r.portalRows().Stop(errPortalEnded)
	}
	return err
}

// toLoop suspends the query of a procedure's loop or cursor before its first row.
type toLoop struct{ toCaller }

func (to toLoop) receive(ctx context.Context, st *statement, tx *txn.Tx, now value.Value, r *Result) error {
	sp, err := st.lazyPlan(ctx, tx)
	if err != nil {
		return err
	}
	// A query that writes cannot be suspended in the middle of a statement: see finishWriters. And a stream has no report for EXPLAIN.
	if sp == nil || sp.stream.Writes() || st.session.nestedPlans != nil {
		return to.toCaller.receive(ctx, st, tx, now, r)
	}
	return st.suspendFor(ctx, tx, now, r)
}

// toCursor gives the rows to the cursor of DECLARE.
type toCursor struct {
	toMemory
	cursor *cursor.Cursor
	// suspends is false for a cursor that a function declares, or that commits at once. Its query runs to its end.
	suspends bool
}

func (to toCursor) receive(ctx context.Context, st *statement, tx *txn.Tx, now value.Value, _ *Result) error {
	q := st.planned.query
	to.cursor.SetLocks(q.Query)
	if to.suspends && st.maySuspend(tx) {
		if _, err := st.streamPlan(ctx, st.planned); err != nil {
			return err
		}
		return st.suspend(ctx, tx, now, to.cursor.Rows)
	}
	rows, err := st.queryRows(ctx, tx, now, &outlet{cursor: to.cursor})
	if err != nil {
		return err
	}
	return to.cursor.Rows.Spool.AddRows(rows, (&Result{Columns: q.Columns}).kinds()) // a query that locks rows, or is verified, has them in memory
}

func (to toCursor) discard() { to.cursor.Rows.Reset() }
