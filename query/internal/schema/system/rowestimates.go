package system

import (
	"encoding/binary"
	"maps"
	"slices"
	"sort"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// Statistics change without the schema, so the plan computes pg_class.reltuples from the fact RowEstimates.

// RowEstimate is the function that returns reltuples for the OID of a relation.
const RowEstimate = "reltuples of"

// estimateBytes is the size of an entry of the fact RowEstimates: the ID of a table, and its number of rows.
const estimateBytes = 4 + 8

// EncodeRowEstimates returns the fact RowEstimates, whose entries are sorted by ID. all may be nil.
func EncodeRowEstimates(all *catalog.AllStatistics) value.Value {
	var b []byte
	if all != nil {
		for _, id := range slices.Sorted(maps.Keys(all.Tables)) {
			if s := all.Tables[id]; s != nil {
				b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(b, id), uint64(s.Rows))
			}
		}
	}
	return value.NewText(string(b))
}

// rowEstimate returns pg_class.reltuples for the OID of a relation, from the fact RowEstimates. The result is -1, which means
// unknown, for a table without statistics and a partial index.
func rowEstimate(w *pgCatalog, a values) (value.Value, error) {
	rows := -1.0
	o, fact := w.relationByOID(uint32(a[0].Int())), a[1].Text()
	switch {
	case o == nil:
	case o.sequence != nil:
		rows = 1
	case o.table != nil && o.index == nil && o.table.IsPartitioned():
		for _, child := range w.schema.Children(o.table.Table) {
			if own, _ := rowEstimate(w, values{value.NewInt(value.Int8, int64(TableOID(child))), a[1]}); own.Float() >= 0 {
				rows = max(rows, 0) + own.Float()
			}
		}
	case o.table != nil && (o.index == nil || o.index.stored == nil || o.index.stored.Condition == ""):
		id, n := string(binary.BigEndian.AppendUint32(nil, o.table.ID)), len(fact)/estimateBytes
		entry := func(i int) string { return fact[i*estimateBytes:][:estimateBytes] }
		if i := sort.Search(n, func(i int) bool { return entry(i) >= id }); i < n && entry(i)[:len(id)] == id {
			rows = float64(binary.BigEndian.Uint64([]byte(entry(i)[len(id):])))
		}
	}
	return value.NewFloatOf(value.Float4, float64(float32(rows))), nil
}
