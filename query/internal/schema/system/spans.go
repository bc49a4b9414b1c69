package system

import (
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// TableOID returns the OID of a table.
func TableOID(t *catalog.Table) uint32 { return tableOID(t) }

// SpansOf returns the key spans that the function named size, such as pg_relation_size, measures for a relation. It
// returns false if there is no relation with the OID. System relations have no spans, and neither have primary keys,
// whose rows are the table's.
func SpansOf(s *catalog.Schema, oid int64, size string) (spans []meta.Span, ok bool) {
	w := pgCatalogOf(s)
	o := w.relationByOID(uint32(oid))
	if o == nil {
		return nil, false
	}
	add := func(t *catalog.Table, index uint16) { spans = append(spans, t.IndexSpans(index)...) }
	if o.index != nil && !o.index.primary && size != function.IndexesSize {
		add(o.table.Table, o.index.number)
	}
	if t := o.asTable(); t != nil {
		if size != function.IndexesSize {
			add(t.Table, 0)
		}
		for _, x := range t.indexes {
			if !x.primary && (size == function.IndexesSize || size == function.TotalRelationSize) {
				add(t.Table, x.number)
			}
		}
	}
	return spans, true
}

// IndexStatisticRows returns the rows of pg_stat_user_indexes. scans returns the scans of a table, by its OID, with an index, by its ID.
// That of a primary key is 0.
func IndexStatisticRows(s *catalog.Schema, scans func(table uint32, index uint16) int64) [][]value.Value {
	var list []map[string]any
	for _, t := range pgCatalogOf(s).withAll().tables {
		for _, x := range t.indexes {
			list = append(list, row{
				"relid": t.oid, "indexrelid": x.oid, "schemaname": t.schema, "relname": t.Name, "indexrelname": x.name, "idx_scan": scans(t.oid, x.number),
			})
		}
	}
	return RowsOf("pg_stat_user_indexes", list)
}
