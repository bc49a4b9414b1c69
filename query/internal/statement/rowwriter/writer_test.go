package rowwriter_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

type rows = [][]value.Value

// A writerFixture is a table on a single node.
type writerFixture struct {
	testnodes.Node
	table *catalog.Table
}

func newWriterFixture(t *testing.T, sql string, indexes ...string) writerFixture {
	_, nodes := testnodes.StartRunners(t, 1, nil)
	return writerFixture{nodes[0], nodes[0].CreateTable(t, sql, indexes...)}
}

// apply commits a change of rows. before is nil for an INSERT, and after for a DELETE.
func (f writerFixture) apply(t *testing.T, before, after rows) error {
	change := &binder.Change{Table: f.table, Old: before != nil, New: after != nil}
	return f.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
		changed := make(rows, max(len(before), len(after)))
		for _, versions := range []rows{before, after} {
			for i, row := range versions {
				changed[i] = append(changed[i], row...)
			}
		}
		list := rowwriter.NewChangedRows(t.Context(), f.Runner, changed)
		store, err := rowwriter.New(f.Runner).OpenStore(t.Context(), tx, change, list)
		if err != nil {
			return err
		}
		return list.EachDistinctChunk(change, func(chunk rows) error {
			_, err := store.Put(t.Context(), chunk)
			return err
		})
	})
}

// pairsOf encodes rows and their index entries from scratch.
func (f writerFixture) pairsOf(t *testing.T, list rows) map[string]string {
	t.Helper()
	f.Commit(t, func(tx *txn.Tx) (err error) {
		list, err = rowwriter.WithComputed(t.Context(), tx, f.table, list)
		return err
	})
	pairs := map[string]string{}
	for _, row := range list {
		for _, e := range f.table.Computed().Entries(row) {
			if e.Key != "" {
				pairs[e.Key] = string(e.Value)
			}
		}
		for key, data := range rowwriter.ChangedTokens(f.table.Computed(), row, nil) {
			pairs[key] = string(data)
		}
	}
	return pairs
}

func integer(n int) value.Value { return value.NewInt(value.Int4, int64(n)) }

// randomRow returns a row of the table of TestStoredPairsEqualThoseOfRows. Few values make collisions likely.
func randomRow(rng *rand.Rand) []value.Value {
	tags := value.NewArray([]value.Value{integer(rng.IntN(3)), integer(rng.IntN(3))})
	row := []value.Value{integer(rng.IntN(12)), integer(rng.IntN(5)), tags}
	for i := 1; i < len(row); i++ {
		if rng.IntN(4) == 0 {
			row[i] = value.Value{}
		}
	}
	return row
}

// randomChange returns the versions of the rows in an INSERT, UPDATE or DELETE, and the table afterwards.
func randomChange(rng *rand.Rand, table rows) (before, after, next rows) {
	kind := rng.IntN(5)
	if kind < 2 || len(table) == 0 {
		after = rows{randomRow(rng)}
		return nil, after, slices.Concat(table, after)
	}
	rng.Shuffle(len(table), func(i, j int) { table[i], table[j] = table[j], table[i] })
	before = table[:1+rng.IntN(min(len(table), 3))]
	if kind == 2 {
		return before[:1], nil, table[1:]
	}
	for i, old := range before {
		row := randomRow(rng)
		for c := range row { // each column stays, comes from another row, or is new
			row[c] = []value.Value{old[c], before[(i+1)%len(before)][c], row[c]}[rng.IntN(3)]
		}
		after = append(after, row)
	}
	return before, after, slices.Concat(table[len(before):], after)
}

func hasDuplicate(table rows) bool {
	for i, a := range table {
		if slices.ContainsFunc(table[:i], func(b []value.Value) bool { return a[0] == b[0] }) {
			return true
		}
	}
	return false
}

func TestStoredPairsEqualThoseOfRows(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		rng := rand.New(rand.NewPCG(seed, 1))
		f := newWriterFixture(t, "create table t (k int primary key, v int, tags int[])",
			"create index plain on t (v)", "create unique index pair on t (v, k)", "create index partial on t (k) where v > 2",
			"create index computed on t ((k + v))", "create index inverted on t using gin (tags)")
		var table rows
		for range 200 {
			before, after, next := randomChange(rng, table)
			if err := f.apply(t, before, after); hasDuplicate(next) {
				require.Equal(t, sqlstate.UniqueViolation, sqlstate.Of(err), "%v to %v", before, after)
			} else {
				require.NoError(t, err, "%v to %v", before, after)
				table = next
			}
			require.Equal(t, f.pairsOf(t, table), f.Stored(t), "%v to %v", before, after)
		}
	})
}

func TestRowsSwapKeysAcrossChunks(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		f := newWriterFixture(t, "create table t (k int primary key, v int)")
		var before, after rows
		for i := range rowwriter.RowsPerWrite + 1 {
			before = append(before, []value.Value{integer(i), integer(i)})
			after = append(after, []value.Value{integer(rowwriter.RowsPerWrite - i), integer(i)})
		}
		require.NoError(t, f.apply(t, nil, before))
		require.NoError(t, f.apply(t, before, after))
		require.Equal(t, f.pairsOf(t, after), f.Stored(t))
	})
}

func TestFirstMatchOfRowWins(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		f := newWriterFixture(t, "create table t (k int primary key, v int)", "create index plain on t (v)")
		old, first, second := []value.Value{integer(1), integer(0)}, []value.Value{integer(1), integer(1)}, []value.Value{integer(1), integer(2)}
		require.NoError(t, f.apply(t, nil, rows{old}))
		require.NoError(t, f.apply(t, rows{old, old}, rows{first, second}))
		require.Equal(t, f.pairsOf(t, rows{first}), f.Stored(t))
	})
}

// The writer checks each kind of constraint for all rows at once. PostgreSQL checks row by row.
func TestErrorIsThatOfFirstBadRow(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		f := newWriterFixture(t, "create table t (k int primary key, v int not null check (10 / v > 0))")
		bad := map[sqlstate.Code][]value.Value{
			sqlstate.UniqueViolation:  {integer(1), integer(1)},
			sqlstate.NotNullViolation: {integer(2), {}},
			sqlstate.CheckViolation:   {integer(3), integer(-1)},
			sqlstate.DivisionByZero:   {integer(4), integer(0)},
		}
		for code, first := range bad {
			for _, second := range bad {
				err := f.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
					return rowwriter.New(f.Runner).PutRows(t.Context(), tx, f.table, rows{{integer(1), integer(5)}, first, second})
				})
				require.Equal(t, code, sqlstate.Of(err), "%v before %v", first, second)
			}
		}
	})
}

func TestPiecesOfLargeValueLiveAsLongAsIt(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		f := newWriterFixture(t, "create table t (k int primary key, v text)")
		large := func(letter string) value.Value { return value.NewText(strings.Repeat(letter, catalog.MaxRowBytes+1)) }
		var current rows
		// change replaces the row, checks that it reads back, and returns the keys of its pieces.
		change := func(k int, v value.Value) []string {
			next := rows{{integer(k), v}}
			require.NoError(t, f.apply(t, current, next))
			current = next
			pairs, key := f.Stored(t), f.table.RowKey(next[0])
			f.Commit(t, func(tx *txn.Tx) error {
				row, err := rowwriter.DecodeRow(t.Context(), tx, f.table, key, pairs[key])
				require.True(t, slices.Equal(next[0], row), "row %d: %v", k, err)
				return err
			})
			delete(pairs, key)
			return slices.Collect(maps.Keys(pairs))
		}
		pieces := change(0, large("a"))
		require.Len(t, pieces, 1)
		require.Equal(t, pieces, change(0, large("a")), "an unchanged value is not written again")
		for k := range 5 { // within a bucket, and to the other one
			require.Len(t, change(k, large("b")), 1)
		}
		require.Empty(t, change(0, value.NewText("short")))
		require.Len(t, change(0, large("c")), 1)
		require.NoError(t, f.apply(t, current, nil))
		require.Empty(t, f.Stored(t))
	})
}
