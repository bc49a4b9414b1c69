package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A batchSplitter returns the rows of a batch in parts.
type batchSplitter struct {
	from      *batch.Batch
	remaining []int32
	part      batch.Batch
}

// first returns the first n remaining rows. They are copied to the start of the part's vectors: at their old indexes, the
// buffers of expressions would keep the values of all earlier parts alive.
func (s *batchSplitter) first(n int) *batch.Batch {
	for len(s.part.Columns) < len(s.from.Columns) {
		s.part.Columns = append(s.part.Columns, new(batch.Vector))
	}
	s.part.Rows, s.part.Columns = n, s.part.Columns[:len(s.from.Columns)]
	for i, v := range s.from.Columns {
		if v != nil {
			s.part.Columns[i].Reset(v.Kind, 0)
			s.part.Columns[i].Append(v, s.remaining[:n])
		}
	}
	return &s.part
}

// textBytes returns the size of the texts in some rows.
func textBytes(columns []*batch.Vector, rows []int32) (n int) {
	for _, v := range columns {
		if v == nil || !v.Kind.Bytes() {
			continue
		}
		for _, i := range rows {
			if !v.Null(int(i)) {
				n += len(v.Texts[i])
			}
		}
	}
	return n
}

// rowsWithin returns the number of leading rows whose texts have at most limit bytes. That is at least one, if there are rows.
func rowsWithin(columns []*batch.Vector, rows []int32, limit int) int {
	const stride = 64 // rows that are summed at once
	n := 0
	for n < len(rows) {
		some := rows[n:min(n+stride, len(rows))]
		size := textBytes(columns, some)
		if size > limit {
			break
		}
		n, limit = n+len(some), limit-size
	}
	for ; n < len(rows); n++ {
		if limit -= textBytes(columns, rows[n:n+1]); limit < 0 {
			return max(n, 1)
		}
	}
	return n
}

// repeatsTexts reports whether an operator can put one text into many rows. That costs nothing until an operator above copies
// the rows.
func repeatsTexts(r plan.Rel, l *layout) bool {
	switch r := r.(type) {
	case *plan.Project:
		return slices.ContainsFunc(r.Columns, func(c plan.Computed) bool {
			return c.Expr.Op != plan.Column && l.index(c.ID) >= 0 && kindOf(c.Expr.Type).Bytes()
		})
	case *plan.Join, *plan.ProjectSet, *plan.Window:
		return slices.ContainsFunc(l.kinds, value.Kind.Bytes)
	case *plan.Values:
		return len(r.Rows) > 1 && slices.ContainsFunc(l.kinds, value.Kind.Bytes)
	}
	return false
}

// splitWideBatches returns an operator that splits the batches of in whose texts exceed batchBytes.
func (c *compiler) splitWideBatches(in operator) operator {
	spare := c.addReusable()
	return func(r *run) cursor {
		s := reuse[splitIter](r, spare)
		if s.nextFunc == nil {
			s.nextFunc = s.next
		}
		s.r, s.input, s.remaining = r, in(r), nil
		return s.nextFunc
	}
}

// A splitIter is a run of splitWideBatches.
type splitIter struct {
	batchSplitter
	r        *run
	input    cursor
	nextFunc cursor // the method value next, kept to allocate it once
}

// next returns the next batch of the input, or the next part of a wide one.
func (s *splitIter) next() (*batch.Batch, error) {
	if len(s.remaining) == 0 {
		b, err := s.input()
		if b == nil || err != nil || b.Len() <= 1 || textBytes(b.Columns, b.SelectedRows()) <= batchBytes {
			return b, err
		}
		s.from, s.remaining = b, b.SelectedRows()
	}
	if err := s.r.ctx.Err(); err != nil { // the input polls only once for all parts
		return nil, err
	}
	part := s.first(rowsWithin(s.from.Columns, s.remaining, batchBytes))
	s.remaining = s.remaining[part.Rows:]
	return part, nil
}
