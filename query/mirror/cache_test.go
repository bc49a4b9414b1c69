package mirror

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// Mirrors that grow by writes stay within their common limit, also while they are built, and their groups of wide rows are short.
func TestWritesStayWithinTheLimit(t *testing.T) {
	table := &catalog.Table{Key: []int{0}, Shard: []int{0}, Group: catalog.Group{Buckets: 1, Method: catalog.Hash}, Columns: []catalog.Column{
		{Name: "a", Type: value.Type{Kind: value.Int8}}, {Name: "b", Type: value.Type{Kind: value.Text}},
	}}
	const rowBytes = 100 << 10
	begin, end := table.Span(0)
	limit := &sharedLimit{limit: 8 << 20}
	ready, building := newMirror(table, begin, end, limit), newMirror(table, begin, end, limit)
	ready.finishBuild(nil)
	for i := range int64(200) {
		row := []value.Value{value.NewInt(value.Int8, i), value.NewText(strings.Repeat("x", rowBytes))}
		c := mvcc.Change{Key: table.RowKey(row)}
		c.TS, c.Value = hlc.Timestamp(i+1), table.AppendRow(nil, row)
		ready.Applied(0, []mvcc.Change{c})
		building.Applied(0, []mvcc.Change{c})
		require.Less(t, int64(ready.versions*min(len(ready.groups), 1)+len(building.pending))*rowBytes, limit.limit+groupBytes)
		for _, g := range ready.groups {
			require.Less(t, g.rows*rowBytes, 2*groupBytes)
		}
	}
	building.finishBuild(nil)
	ready.close()
	building.close()
	require.Zero(t, limit.used.Load())
}
