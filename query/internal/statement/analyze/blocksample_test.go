package analyze_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/statement/analyze"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/testdata/reads"
)

// The keys have growing gaps, the rows grow with them, and the last ones are not flushed.
func TestAnalyzeReadsSampleOfBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not parallel: it counts the reads of the process
		const count = 16_000
		analyze.SetSampleSize(t, 64, count/8)
		nodes, _ := start(t)
		table := nodes[0].CreateTable(t, "create table large (k text primary key, few int, pad text)")
		rows := make([][]value.Value, count)
		for i := range rows {
			rows[i] = []value.Value{value.NewText(fmt.Sprintf("%014d", i*i*i)), value.NewInt(value.Int4, int64(i%7)), value.NewText(strings.Repeat("x", 600+i/16))}
		}
		for part := range slices.Chunk(rows, 200) {
			nodes[0].Commit(t, func(tx *txn.Tx) error {
				return rowwriter.New(nodes[0].Runner).PutRows(t.Context(), tx, table, part)
			})
		}
		statistics := func(node int) *catalog.Statistics {
			require.NoError(t, analyze.Run(t.Context(), nodes[node].Runner, nodes[node].Database, []*catalog.Table{table}))
			db := nodes[node].Database
			return db.StatisticsFor(t.Context(), db.LastStatistics(), []*catalog.Table{table}).Tables[table.ID]
		}
		for node := range nodes { // one of them is not the leaseholder
			before := reads.Total().Keys
			got := statistics(node)
			require.Less(t, reads.Total().Keys-before, int64(count/3))
			require.InEpsilon(t, count, got.Rows, 0.25)
			require.Equal(t, got.Rows, got.Columns[0].Distinct)
			require.InDelta(t, 0.5, got.Columns[0].Below(rows[count/2][0], false, false), 0.15)
			require.EqualValues(t, 7, got.Columns[1].Distinct)
		}
		for part := range slices.Chunk(rows[20:], 2000) {
			nodes[0].Commit(t, func(tx *txn.Tx) error {
				for _, row := range part {
					require.NoError(t, tx.Delete(table.RowKey(row)))
				}
				return nil
			})
		}
		require.EqualValues(t, 20, statistics(0).Rows, "a sample with too few rows grows")
	})
}
