package bulk

import (
	"math"
	"slices"
	"unsafe"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

const (
	// sampleRows is how many rows the sample of a catalog.StatisticsCollector has at most, and maxSampledTextBytes its longest string.
	sampleRows          = 20_000
	maxSampledTextBytes = 256
	// sampledValueBytes is the memory of a sampled value without its string. Half of the sample is decoded at the end.
	sampledValueBytes = int(unsafe.Sizeof(value.Value{})) / 2
	// keptSampleBytes bounds a sample that is kept after its load, until ANALYZE needs it.
	keptSampleBytes = 4 << 20
)

// fitsSample reports whether a sample of rows like this one takes at most that much memory.
func fitsSample(row []value.Value, memoryBytes int) bool {
	bytes := len(row) * sampledValueBytes
	for i := range row {
		if n := len(row[i].Text()); n <= maxSampledTextBytes {
			bytes += n
		}
	}
	return bytes <= memoryBytes/sampleRows
}

// A rowStatistics collects the statistics of a load from the rows before they are encoded.
type rowStatistics struct {
	table     *catalog.Table
	collector *catalog.StatisticsCollector
	batch     batch.Batch
}

func newRowStatistics(t *catalog.Table) *rowStatistics {
	s := &rowStatistics{table: t, collector: catalog.NewStatisticsCollector(t)}
	for range t.Columns {
		s.batch.Columns = append(s.batch.Columns, new(batch.Vector))
	}
	return s
}

// expect says that at least that many rows follow. The collector then skips most of those that it would drop from its sample later.
func (s *rowStatistics) expect(rows int) {
	const wanted = sampleRows / 2 * 11 / 10 // the sample keeps half of sampleRows; the rest is a margin of ten standard deviations
	if s != nil && rows > wanted {
		s.collector.Limit(math.MaxUint64 / uint64(rows) * wanted)
	}
}

// add counts rows. It does not keep them, nor read their dropped columns, which another goroutine may be clearing.
func (s *rowStatistics) add(rows [][]value.Value) {
	for chunk := range slices.Chunk(rows, batch.Size) {
		s.batch.Rows = len(chunk)
		for c, v := range s.batch.Columns {
			v.Reset(s.table.Columns[c].Type.Kind, len(chunk))
		}
		for i, values := range chunk {
			for c, v := range s.batch.Columns {
				if s.table.Columns[c].Dropped() {
					v.Set(i, value.Value{})
				} else {
					v.Set(i, values[c])
				}
			}
		}
		s.collector.AddBatch(&s.batch)
	}
}
