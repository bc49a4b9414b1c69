package cursor

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Query is a suspended execution.
type Query interface {
	// Fetch adds at least n rows to a spool, or reports that the rows have ended.
	Fetch(ctx context.Context, n int64, to *exec.RowSpool) (ended bool, err error)
	Close()
}

// Rows are the rows of a cursor or a portal: those that its query has computed, and the query for the others.
type Rows struct {
	Spool *exec.RowSpool
	// Query is nil if it has ended.
	Query Query
	// Hidden is the number of columns at the end of each row that Take leaves out: the keys of the rows that the query locks.
	Hidden int

	keys     []value.Value // the hidden columns of the last row that was taken
	keeps    bool          // the spool keeps the rows that were taken, for rewind
	taken    int           // of the spool
	err      error         // that follows the last row of the spool
	failed   bool          // a fetch has returned err
	fetching bool
}

var errCannotRun = sqlstate.New(sqlstate.NotInPrerequisiteState, "portal cannot be run")

// Ensure computes rows until there are n after those that were taken, or all. As in PostgreSQL, a cursor that has failed stays so.
func (r *Rows) Ensure(ctx context.Context, n int64) error {
	if r.failed || r.fetching {
		return errCannotRun
	}
	missing := func() int64 { return n - int64(r.Spool.Len()-r.taken) }
	if missing() > 0 {
		r.fetch(ctx, missing())
	}
	if r.failed = r.err != nil && missing() > 0; r.failed {
		return r.err
	}
	return nil
}

// Complete computes all rows, unless the query is the caller. Ensure returns its error again, for the row that has caused it.
func (r *Rows) Complete(ctx context.Context) error {
	if r.Query == nil || r.fetching {
		return nil
	}
	r.fetch(ctx, AllRows)
	return r.err
}

// fetch runs the query for n more rows, and closes it at its end.
func (r *Rows) fetch(ctx context.Context, n int64) {
	q := r.Query
	if q == nil {
		return
	}
	if !r.keeps && r.taken > 0 && r.taken == r.Spool.Len() {
		r.Spool.Close()
		r.taken = 0
	}
	ended, err := true, error(errCannotRun) // the outcome of a panic
	r.fetching = true
	defer func() {
		r.fetching = false
		if closed := r.Query == nil; closed { // by one of its own functions
			r.Spool.Close()
			q.Close()
		} else if ended || err != nil {
			r.Stop(err)
		}
	}()
	ended, err = q.Fetch(ctx, n, r.Spool)
}

// Stop closes the query, unless it has ended. A fetch of the rows that it has not computed returns err.
func (r *Rows) Stop(err error) {
	q := r.Query
	if q == nil {
		return
	}
	if r.Query, r.err = nil, err; !r.fetching {
		q.Close()
	}
}

// rewind makes Take start again with the first row.
func (r *Rows) rewind() {
	r.Spool.Rewind()
	r.taken = 0
}

// Take returns the next n rows, or fewer at the end of those that are computed.
func (r *Rows) Take(n int) ([][]value.Value, error) {
	rows, err := r.Spool.Take(n)
	r.taken += len(rows)
	for i := 0; r.Hidden > 0 && i < len(rows); i++ {
		visible := len(rows[i]) - r.Hidden
		rows[i], r.keys = rows[i][:visible:visible], rows[i][visible:]
	}
	return rows, err
}

// Close ends the query, and removes all rows.
func (r *Rows) Close() {
	r.Stop(errCannotRun)
	r.Spool.Close()
	r.taken = 0
}

// Reset is Close for rows whose query will run again. It does nothing on nil.
func (r *Rows) Reset() {
	if r != nil {
		r.Close()
		r.err, r.failed = nil, false
	}
}
