package analyze_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/analyze"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

const rowCount = 600

// start returns two nodes, and a table of rowCount rows whose first bucket spans two shards. Column v is null in a quarter of the
// rows, and has three other values.
func start(t *testing.T) ([]testnodes.Node, *catalog.Table) { return startNodes(t, 2) }

func startNodes(t *testing.T, count int) ([]testnodes.Node, *catalog.Table) {
	_, nodes := testnodes.StartRunners(t, count, map[string]txn.Program{
		analyze.ProgramName: analyze.Program(nil, new(sqlstate.Defects)), analyze.MeasureProgramName: analyze.MeasureProgram(),
	})
	table := nodes[0].CreateTable(t, "create table t (k int primary key, v int)", "create index on_v on t (v)")
	rows := make([][]value.Value, rowCount)
	for i := range rows {
		if rows[i] = []value.Value{value.NewInt(value.Int4, int64(i)), {}}; i%4 > 0 {
			rows[i][1] = value.NewInt(value.Int4, int64(i%4))
		}
	}
	nodes[0].Commit(t, func(tx *txn.Tx) error {
		return rowwriter.New(nodes[0].Runner).PutRows(t.Context(), tx, table, rows)
	})
	_, err := nodes[0].Node.Split(t.Context(), table.RowKey(rows[rowCount/2]))
	require.NoError(t, err)
	return nodes, table
}

func stored(t *testing.T, n testnodes.Node) (all *catalog.AllStatistics) {
	t.Helper()
	n.Commit(t, func(tx *txn.Tx) (err error) {
		all, err = catalog.First.LoadStatistics(t.Context(), tx, nil)
		return err
	})
	return all
}

func TestEachRowCountsOnceAcrossBucketsAndShards(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, table := start(t)
		empty := nodes[0].CreateTable(t, "create table empty (k int primary key)")
		require.NoError(t, analyze.Run(t.Context(), nodes[0].Runner, nodes[0].Database, []*catalog.Table{table, empty}))
		db := nodes[0].Database
		for _, all := range []*catalog.AllStatistics{db.StatisticsFor(t.Context(), db.RowCounts(t.Context()), []*catalog.Table{table}), stored(t, nodes[1])} {
			require.NotNil(t, all)
			require.Len(t, all.Tables, 2)
			require.Zero(t, all.Tables[empty.ID].Rows)
			got := all.Tables[table.ID]
			require.EqualValues(t, rowCount, got.Rows)
			require.EqualValues(t, 3, got.Columns[1].Distinct)
			require.InDelta(t, 0.25, got.Columns[1].Nulls, 1e-9)
		}
	})
}

func TestFailureOfOneTableStoresNoStatistics(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, table := start(t)
		corrupt := nodes[0].CreateTable(t, "create table corrupt (k int primary key, v text)")
		nodes[0].Commit(t, func(tx *txn.Tx) error {
			return tx.Put(corrupt.RowKey([]value.Value{value.NewInt(value.Int4, 1), {}}), []byte("\xff\xff\xff"))
		})
		for _, n := range nodes { // one of them is not the leaseholder
			err := analyze.Run(t.Context(), n.Runner, n.Database, []*catalog.Table{table, corrupt})
			require.Equal(t, sqlstate.DataCorrupted, sqlstate.Of(err), "%v", err)
			require.Empty(t, stored(t, n).Tables)
		}
	})
}

func TestTablesLeavesOutViews(t *testing.T) {
	a, b := &catalog.Table{Name: "a"}, &catalog.Table{Name: "b"}
	schema := &catalog.Schema{Tables: map[string]*catalog.Table{"a": a, "b": b, "v": {Name: "v", View: &catalog.View{}}}}
	for sql, want := range map[string]struct {
		tables []*catalog.Table
		code   sqlstate.Code
	}{
		"analyze":             {tables: []*catalog.Table{a, b}},
		"analyze v, public.b": {tables: []*catalog.Table{b}},
		"analyze v":           {},
		"analyze a, other.b":  {code: sqlstate.UndefinedTable},
	} {
		tree, err := syntax.ParseOne(sql)
		require.NoError(t, err)
		tables, err := analyze.Tables(schema, tree.GetVacuumStmt())
		require.Equal(t, want.code, sqlstate.Of(err), sql)
		require.Equal(t, want.tables, tables, sql)
	}
}
