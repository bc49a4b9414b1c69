package catalog_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// Programs that count rows by their values still work.
func TestDeprecatedCount(t *testing.T) {
	table := &catalog.Table{Key: []int{0}, Columns: make([]catalog.Column, 2)}
	for i := range table.Columns {
		table.Columns[i].Type.Kind = value.Int8
	}
	c := catalog.NewCount(table, 1)
	for i := range int64(1_000) {
		c.Add([]value.Value{value.NewInt(value.Int8, i), value.NewInt(value.Int8, i%7)})
	}
	s := c.Statistics()
	require.Equal(t, int64(1_000), s.Rows)
	require.Equal(t, int64(7), s.Columns[1].Distinct)
}
