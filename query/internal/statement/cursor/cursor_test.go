package cursor_test

import (
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/cursor"
	"github.com/phantomdb/phantomdb/query/value"
)

// declare opens a cursor in a transaction, over the rows 1 to count.
func declare(t *testing.T, set *cursor.Set, sql string, count int64) *cursor.Cursor {
	t.Helper()
	tree, err := syntax.ParseOne(sql)
	require.NoError(t, err)
	c, err := set.NewCursor(sql, tree.GetDeclareCursorStmt(), true, &exec.Disk{FS: vfs.NewMem(), Dir: "/"})
	require.NoError(t, err)
	rows := make([][]value.Value, count)
	for i := range rows {
		rows[i] = []value.Value{value.NewInt(value.Int8, int64(i+1))}
	}
	require.NoError(t, c.Rows.Spool.AddRows(rows, []value.Kind{value.Int8}))
	set.Add(tree.GetDeclareCursorStmt().Portalname, c, true)
	t.Cleanup(set.CloseAll)
	return c
}

func fetch(t *testing.T, c *cursor.Cursor, f *pgquery.FetchStmt) (numbers []int64) {
	t.Helper()
	next, err := c.Move(t.Context(), f)
	require.NoError(t, err)
	for {
		rows, err := next()
		require.NoError(t, err)
		if len(rows) == 0 {
			return numbers
		}
		for _, row := range rows {
			numbers = append(numbers, row[0].Int())
		}
	}
}

// A cursorModel is a position in the rows 1 to count: 0 is before the first one, and count+1 after the last.
type cursorModel struct{ position, count int64 }

// moveTo moves the model, and appends the row there if there is one.
func (m *cursorModel) moveTo(rows []int64, position int64) []int64 {
	if m.position = min(max(position, 0), m.count+1); m.position == 0 || m.position > m.count {
		return rows
	}
	return append(rows, m.position)
}

func (m *cursorModel) fetch(f *pgquery.FetchStmt) (rows []int64) {
	n, step := f.HowMany, int64(1)
	switch absolute := f.Direction == pgquery.FetchDirection_FETCH_ABSOLUTE; {
	case absolute && n < 0:
		return m.moveTo(nil, m.count+1+n)
	case absolute:
		return m.moveTo(nil, n)
	case n == 0 || f.Direction == pgquery.FetchDirection_FETCH_RELATIVE:
		return m.moveTo(nil, m.position+n)
	case (f.Direction == pgquery.FetchDirection_FETCH_BACKWARD) != (n < 0):
		step = -1
	}
	for range max(n, -n) {
		rows = m.moveTo(rows, m.position+step)
	}
	return rows
}

func TestScrollCursorEqualsPositionInList(t *testing.T) {
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	rng := rand.New(rand.NewPCG(seed, 1))
	directions := []pgquery.FetchDirection{
		pgquery.FetchDirection_FETCH_FORWARD, pgquery.FetchDirection_FETCH_BACKWARD,
		pgquery.FetchDirection_FETCH_ABSOLUTE, pgquery.FetchDirection_FETCH_RELATIVE,
	}
	for _, count := range []int64{0, 1, 4, 2*cursor.RowsPerFetch + 1} {
		c, m := declare(t, new(cursor.Set), "declare c scroll cursor for select", count), cursorModel{count: count}
		for range 200 {
			n := []int64{0, 1, count, count + 1, rng.Int64N(count + 3)}[rng.IntN(5)]
			f := &pgquery.FetchStmt{Direction: directions[rng.IntN(4)], HowMany: n * (1 - 2*rng.Int64N(2))}
			from := m.position
			require.Equal(t, m.fetch(f), fetch(t, c, f), "%v from row %d of %d", f, from, count)
		}
	}
}

func TestOnlyCommittedCursorWithHoldOutlivesTransaction(t *testing.T) {
	var set cursor.Set
	requireOpen := func(want ...string) {
		t.Helper()
		var names []string
		for _, row := range set.CatalogRows() {
			names = append(names, row[0].Text())
		}
		require.Equal(t, want, names)
	}
	declare(t, &set, "declare held cursor with hold for select", 1)
	declare(t, &set, "declare plain cursor for select", 1)
	mark := set.Mark()
	declare(t, &set, "declare undone cursor with hold for select", 1)
	set.RollbackTo(mark)
	requireOpen("held", "plain")
	set.Commit()
	set.EndTransaction()
	requireOpen("held")
	declare(t, &set, "declare aborted cursor with hold for select", 1)
	set.EndTransaction()
	requireOpen("held")
}
