package mirror

import (
	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

// Open is OpenKnown that first loads the rows, with the zone maps of all columns.
//
// Deprecated: Use Snapshot.
func (c *Cache) Open(rows *txn.Rows, t *catalog.Table, start, end string, columns []int, skip func([]batch.Zone) bool) func() (*batch.Batch, error) {
	return c.withAllZones(rows, t, start, end, columns, true).Open(skip, false)
}

// OpenBackward is Open with the last group of rows first.
//
// Deprecated: Use Snapshot.
func (c *Cache) OpenBackward(rows *txn.Rows, t *catalog.Table, start, end string, columns []int, skip func([]batch.Zone) bool) func() (*batch.Batch, error) {
	return c.withAllZones(rows, t, start, end, columns, true).Open(skip, true)
}

// Parts returns the rows of Open, or without build those of OpenKnown, in parts.
//
// Deprecated: Use Snapshot.
func (c *Cache) Parts(rows *txn.Rows, t *catalog.Table, start, end string, columns []int, build bool) []Part {
	return c.withAllZones(rows, t, start, end, columns, build).Parts()
}

func (c *Cache) withAllZones(rows *txn.Rows, t *catalog.Table, start, end string, columns []int, loads bool) Snapshot {
	s := c.completeSnapshot(rows, t, start, end, allColumns(t), loads)
	s.columns = columns
	return s
}
