package catalog_test

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

func TestDistinctValuesFromBlocks(t *testing.T) {
	const rows, blockRows, stride = 1_200_000, 30, 40
	random := rand.New(rand.NewPCG(1, 1))
	columns := []struct {
		name     string
		of       func(row int64) int64
		distinct int
	}{
		{"key", func(i int64) int64 { return i }, rows},
		{"unique", func(i int64) int64 { return -i }, rows},
		{"few", func(i int64) int64 { return i % 7 }, 7},
		{"scattered", func(int64) int64 { return random.Int64N(100_000) }, 100_000},
		{"short runs", func(i int64) int64 { return i / 4 }, rows / 4},
		{"long runs", func(i int64) int64 { return i / 199 }, rows / 199},
		{"skewed", func(i int64) int64 { return i * (i % 10 / 9) }, rows / 10},
	}
	table := &catalog.Table{Key: []int{0}}
	for _, c := range columns {
		table.Columns = append(table.Columns, catalog.Column{Name: c.name, Type: value.Type{Kind: value.Int8}})
	}
	total := catalog.NewStatisticsCollector(table)
	for half := range int64(2) {
		part := catalog.NewStatisticsCollector(table)
		for at := half * rows / 2; at < (half+1)*rows/2; at += stride * blockRows {
			first, b := at+blockRows*random.Int64N(stride), &batch.Batch{Rows: blockRows}
			for _, c := range columns {
				v := &batch.Vector{Kind: value.Int8}
				for i := range int64(blockRows) {
					v.Ints = append(v.Ints, c.of(first+i))
				}
				b.Columns = append(b.Columns, v)
			}
			require.NoError(t, part.BeginBlock(stride))
			part.AddBatch(b)
		}
		sent, err := part.Encode()
		require.NoError(t, err)
		part, err = catalog.DecodeStatisticsCollector(table, sent)
		require.NoError(t, err)
		require.NoError(t, total.Merge(part))
	}
	s, err := total.Statistics()
	require.NoError(t, err)
	require.EqualValues(t, rows, s.Rows)
	for i, c := range columns {
		require.InEpsilon(t, c.distinct, s.Columns[i].Distinct, 0.2, c.name)
	}
	require.Empty(t, s.Columns[5].Common, "a value that fills a block is not common")
	require.InDelta(t, 0.9, s.Columns[6].Equal(value.NewInt(value.Int8, 0)), 0.02)
}
