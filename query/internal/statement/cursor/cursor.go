package cursor

import (
	"context"
	"slices"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Cursor holds the rows of a query, as they were at DECLARE. The client fetches them in parts.
type Cursor struct {
	sql       string // the DECLARE statement
	since     time.Time
	hold      bool // WITH HOLD: it survives the commit
	committed bool // its transaction has committed
	Columns   []plan.Output
	Rows      *Rows
	scrolls   bool  // it can move backward
	taken     int64 // rows taken so far; the last one is the current row
	beyond    bool  // it is after the last row
	mark      Mark  // tells which savepoints precede it
	locked    lockedRows
}

// The options of DECLARE, as the parser numbers them.
const (
	cursorBinary   = 1 << 0
	cursorScroll   = 1 << 1
	cursorNoScroll = 1 << 2
	cursorHold     = 1 << 5
)

const (
	// RowsPerFetch is the maximum number of rows that are read from a cursor at a time.
	RowsPerFetch = 1_000
	// AllRows stands for ALL. Sums with it do not overflow.
	AllRows = 1 << 61
)

// A Batches returns the next rows of a FETCH and moves the cursor over them. It returns none at the end.
type Batches func() ([][]value.Value, error)

// step returns how many rows are read at a time.
func (c *Cursor) step() int64 {
	return int64(min(RowsPerFetch, c.Rows.Spool.RowsWithin(rowsource.ResultBytes/4)))
}

// position returns the number of the current row: 0 before the first one, and one more than there are after the last.
func (c *Cursor) position() int64 {
	if c.beyond {
		return c.taken + 1
	}
	return c.taken
}

// rowsFor returns how many rows after the current one a FETCH or MOVE can reach.
func (c *Cursor) rowsFor(f *pgquery.FetchStmt) int64 {
	n := min(max(f.HowMany, -AllRows), AllRows)
	switch absolute := f.Direction == pgquery.FetchDirection_FETCH_ABSOLUTE; {
	case absolute && n < 0:
		return AllRows
	case absolute:
		return n - c.taken
	case f.Direction == pgquery.FetchDirection_FETCH_BACKWARD:
		return -n
	}
	return n
}

// Move begins a FETCH or MOVE, and returns a function that reads its rows in batches. The cursor reaches its new position only
// when all are read. Without SCROLL, a move backward is an error.
func (c *Cursor) Move(ctx context.Context, f *pgquery.FetchStmt) (Batches, error) {
	if err := c.Rows.Ensure(ctx, c.rowsFor(f)); err != nil {
		return nil, err
	}
	n := min(max(f.HowMany, -AllRows), AllRows)
	if f.Direction == pgquery.FetchDirection_FETCH_BACKWARD {
		n = -n
	}
	switch absolute := f.Direction == pgquery.FetchDirection_FETCH_ABSOLUTE; {
	case absolute && n < 0:
		if err := c.seek(AllRows); err != nil {
			return nil, err
		}
		return c.oneRow(c.position() + n)
	case absolute:
		return c.oneRow(n)
	case n == 0 && f.Ismove: // MOVE 0 counts the current row, also without SCROLL
		rows := make([][]value.Value, map[bool]int{true: 1}[c.taken > 0 && !c.beyond])
		return func() (chunk [][]value.Value, _ error) {
			chunk, rows = rows, nil
			return chunk, nil
		}, nil
	case n == 0 || f.Direction == pgquery.FetchDirection_FETCH_RELATIVE:
		return c.oneRow(c.position() + n)
	case n > 0:
		return c.forward(n), nil
	case !c.scrolls:
		return nil, errForwardOnly()
	}
	return c.backward(-n), nil
}

func errForwardOnly() error {
	return sqlstate.New(sqlstate.NotInPrerequisiteState, "cursor can only scan forward").With("", "Declare it with SCROLL option to enable backward scan.")
}

// oneRow moves to a position, and returns the row there if there is one.
func (c *Cursor) oneRow(position int64) (Batches, error) {
	return c.forward(min(max(position, 0), 1)), c.seek(max(position-1, 0))
}

// forward returns the next n rows.
func (c *Cursor) forward(n int64) Batches {
	return func() ([][]value.Value, error) {
		rows, err := c.take(min(n, c.step()))
		n -= int64(len(rows))
		return rows, err
	}
}

// backward returns the n rows before the current one, the nearest first.
func (c *Cursor) backward(n int64) Batches {
	return func() ([][]value.Value, error) {
		if n == 0 {
			return nil, nil
		}
		from := c.position()
		count := min(n, RowsPerFetch, int64(c.Rows.Spool.RowsWithin(rowsource.ResultBytes)), max(from-1, 0))
		if err := c.seek(max(from-count-1, 0)); err != nil || count == 0 {
			return nil, err
		}
		rows, err := c.take(count)
		if n -= count; err == nil {
			err = c.seek(from - count)
		}
		slices.Reverse(rows)
		return rows, err
	}
}

// take moves over the next n rows and returns them, or fewer at the end.
func (c *Cursor) take(n int64) ([][]value.Value, error) {
	if n == 0 {
		return nil, nil
	}
	rows, err := c.Rows.Take(int(n))
	c.taken, c.beyond = c.taken+int64(len(rows)), int64(len(rows)) < n
	return rows, err
}

// seek moves to a position, or beyond the last row if there are fewer. To move backward it reads the rows from the start.
func (c *Cursor) seek(position int64) error {
	if position < c.taken || position == c.taken && c.beyond && c.scrolls {
		if !c.scrolls {
			return errForwardOnly()
		}
		c.Rows.rewind()
		c.taken, c.beyond = 0, false
	}
	for c.taken < position && !c.beyond {
		if _, err := c.take(min(position-c.taken, c.step())); err != nil {
			return err
		}
	}
	return nil
}
