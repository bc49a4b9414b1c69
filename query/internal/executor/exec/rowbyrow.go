package exec

import (
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// beginRowByRow prepares the compiler for a plan whose functions must be called one row at a time: see plan.RunsRowByRow.
func (c *compiler) beginRowByRow(r plan.Rel) {
	if !plan.RunsRowByRow(r) {
		return
	}
	c.readAhead, _ = plan.ReadAhead(r)
	c.markSingleRows(r)
}

// markSingleRows fills c.singleRows with the inputs of the operators that call functions of the session.
func (c *compiler) markSingleRows(r plan.Rel) {
	c.singleRows = map[plan.Rel]bool{}
	var mark func(r plan.Rel)
	mark = func(r plan.Rel) {
		if _, isGather := r.(*plan.Gather); !isGather && len(r.Inputs()) > 0 && plan.OwnCalls(r) != 0 {
			c.singleRows[r.Inputs()[0]] = true
		}
		for _, in := range r.Inputs() {
			mark(in)
		}
	}
	mark(r)
}

// paced returns the operator of r as its consumer needs it: with all rows read ahead, and one row at a time.
func (c *compiler) paced(r plan.Rel, op operator, l *layout, reportIndex int) operator {
	if r == c.readAhead {
		op = readAhead(op, *l, reportIndex)
	}
	if c.stream != nil {
		op = c.stream.wrap(r, op, l)
	}
	if c.singleRows[r] {
		op = singleRows(op)
	}
	return op
}

// singleRows returns the rows of an operator in batches of one. Unlike inSmallBatches it copies them, because expressions reset vectors as
// long as the batch.
func singleRows(in operator) operator {
	return func(r *run) cursor {
		next, s := in(r), new(batchSplitter)
		return func() (*batch.Batch, error) {
			for len(s.remaining) == 0 {
				b, err := next()
				if b == nil || err != nil || b.Rows == 1 {
					return b, err
				}
				s.from, s.remaining = b, b.SelectedRows()
			}
			part := s.first(1)
			s.remaining = s.remaining[1:]
			return part, r.ctx.Err()
		}
	}
}

// readAhead returns an operator that reads all rows of another before it returns the first.
func readAhead(in operator, l layout, reportIndex int) operator {
	return func(r *run) cursor {
		return lazyCursor(func() (cursor, error) {
			rows, err := keepRows(r, in(r), &l, reportIndex)
			if err != nil {
				return nil, err
			}
			return rows.releaseAtEnd(rows.cursor()), nil
		})
	}
}

// keepRows returns all rows of a cursor, in memory or in the temporary file.
func keepRows(r *run, next cursor, l *layout, reportIndex int) (*workingRows, error) {
	rows := newWorkingRows(r, l, reportIndex)
	return rows, rows.addAll(next)
}

func newWorkingRows(r *run, l *layout, reportIndex int) *workingRows {
	return &workingRows{spiller: spiller{reservation: reservation{r: r}, reportIndex: reportIndex}, layout: l, store: newColumnStore(l)}
}

// addAll adds all rows of a cursor, and finishes them.
func (w *workingRows) addAll(next cursor) error {
	for {
		b, err := next()
		if b == nil && err == nil {
			return w.finish()
		}
		if err == nil {
			err = w.add(b)
		}
		if err != nil {
			return err
		}
	}
}
