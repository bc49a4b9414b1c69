package cursor

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/exec"
	"github.com/phantomdb/phantomdb/query/internal/rowsource"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// Many clients fetch a few rows and close the cursor. So a query that can find its first rows quickly runs with a LIMIT at first, and again
// at the same snapshot when the client wants more. Between fetches it then holds no goroutine, iterator or memory of the executor.

// An Extension runs a query again for at least n rows, and adds them to the empty Spool. all is true if these are all its rows.
type Extension func(ctx context.Context, n int64) (all bool, err error)

// Rows are the rows of a cursor or a portal, as far as they have been computed.
type Rows struct {
	// Spool has the rows of the last run of the query.
	Spool *exec.RowSpool
	// Extend is nil if these are all.
	Extend Extension

	// earlier are the rows of the runs before. Rows that tie in the order can come differently in each run, so the spool's rows are
	// compared with these by value. repeated counts those that the spool has yet to repeat, by their encoding.
	earlier  [][]value.Value
	repeated map[string]int
	taken    int // of earlier and then of the spool
	err      error
}

// Ensure computes rows until there are n after those that were taken, or all.
func (r *Rows) Ensure(ctx context.Context, n int64) error {
	if r.Extend == nil || r.err != nil || int64(r.taken)+n <= int64(r.Spool.Len()) {
		return r.err
	}
	taken := r.taken
	r.rewind()
	rows, err := r.Take(r.Spool.Len() + len(r.earlier))
	if err != nil {
		return err
	}
	r.Spool.Close()
	all, err := r.Extend(ctx, int64(taken)+n)
	if r.err = err; all || err != nil {
		r.Extend = nil
	}
	r.earlier = rows
	r.rewind()
	r.taken = taken
	return err
}

// Complete computes all rows. Ensure returns its error again.
func (r *Rows) Complete(ctx context.Context) error {
	if r.Extend == nil {
		return nil
	}
	return r.Ensure(ctx, allRows)
}

// rewind makes Take start again with the first row.
func (r *Rows) rewind() {
	r.Spool.Rewind()
	if r.taken = 0; len(r.earlier) == 0 {
		return
	}
	r.repeated = make(map[string]int, len(r.earlier))
	for _, values := range r.earlier {
		r.repeated[string(row.Append(nil, values))]++
	}
}

// Take returns the next n rows, or fewer at the end of those that are computed.
func (r *Rows) Take(n int) ([][]value.Value, error) {
	rows := slices.Clone(r.earlier[min(r.taken, len(r.earlier)):min(r.taken+n, len(r.earlier))])
	for len(rows) < n {
		more, err := r.Spool.Take(n - len(rows))
		if err != nil {
			return nil, err
		}
		if len(more) == 0 {
			break
		}
		if len(r.repeated) > 0 {
			more = slices.DeleteFunc(more, r.isRepeated)
		}
		rows = append(rows, more...)
	}
	r.taken += len(rows)
	return rows, nil
}

// isRepeated reports whether a row of the spool is an earlier one that has not been repeated yet, and notes that it now has.
func (r *Rows) isRepeated(values []value.Value) bool {
	key := string(row.Append(nil, values))
	left := r.repeated[key]
	if r.repeated[key] = left - 1; left <= 1 {
		delete(r.repeated, key)
	}
	return left > 0
}

// RowsWithin returns how many consecutive rows take at most about that many bytes in memory. It is at least one.
func (r *Rows) RowsWithin(bytes int) int { return r.Spool.RowsWithin(bytes) }

// MemoryBytes returns the memory that the rows take.
func (r *Rows) MemoryBytes() int64 {
	return r.Spool.MemoryBytes() + 2*rowsource.BoxedRowBytes(r.earlier)
}

// Close removes all rows.
func (r *Rows) Close() {
	r.Spool.Close()
	*r = Rows{Spool: r.Spool}
}
