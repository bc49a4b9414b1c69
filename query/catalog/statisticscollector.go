package catalog

import (
	"errors"
	"fmt"
	"runtime"
	"slices"

	"github.com/axiomhq/hyperloglog"
	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/errgroup"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

const (
	// maxSampledTextBytes is the length in bytes above which a text is not kept. Few queries compare with one.
	maxSampledTextBytes = 256
	// sketchBits is the precision of HyperLogLog: 1<<14 registers, with a standard error of 0.8%.
	sketchBits = 14
	// maxSketchBytes bounds the sketches of all columns together.
	maxSketchBytes = 4 << 20
	// sparseSketchRows is the number of rows above which sketches are dense: until then they are small and exact.
	sparseSketchRows = 4 * batch.Size
)

// A StatisticsCollector computes the statistics of a table from its rows. Collectors for parts of the table can be
// merged in any order, with the same result as for all rows. It is for one goroutine.
type StatisticsCollector struct {
	table    *Table
	rows     int64
	nulls    []int64 // by column, like distinct
	distinct []any   // see sketchOf; nil for a column that is the primary key by itself
	dense    bool
	sample   sample
	blocks   *blockSample // nil before BeginBlock

	decoder *BatchDecoder // nil before the first Add
	hashes  []uint64
	tags    []uint64
	values  []value.Value
	buffer  []byte
}

// NewStatisticsCollector returns a collector without rows.
func NewStatisticsCollector(t *Table) *StatisticsCollector {
	n := len(t.Columns)
	c := &StatisticsCollector{table: t, nulls: make([]int64, n), distinct: make([]any, n), sample: newSample(), values: make([]value.Value, n)}
	for i := range c.distinct {
		if !t.isSoleKeyColumn(i) {
			c.distinct[i] = newSketch(n, true)
		}
	}
	return c
}

// sketchOf returns the sketch of a column, nil if it has none. The field hides its type from importers: see docs/contributing.md#build-time.
func sketchOf(c *StatisticsCollector, column int) *hyperloglog.Sketch {
	s, _ := c.distinct[column].(*hyperloglog.Sketch)
	return s
}

// isSoleKeyColumn reports whether a column is the primary key by itself.
func (t *Table) isSoleKeyColumn(column int) bool { return len(t.Key) == 1 && t.Key[0] == column }

// newSketch returns a HyperLogLog sketch. Its precision is lower for tables with many columns, to bound the
// memory.
func newSketch(columns int, sparse bool) *hyperloglog.Sketch {
	bits := uint8(sketchBits)
	for columns<<bits > maxSketchBytes {
		bits--
	}
	s, err := hyperloglog.NewSketch(bits, sparse)
	if err != nil {
		panic(err) // the precision would have to be below 4
	}
	return s
}

// Add buffers a stored row, and adds the buffer to the statistics when it is a full batch. So it can return errors
// of earlier rows.
func (c *StatisticsCollector) Add(key string, data []byte) error {
	if c.decoder == nil {
		c.decoder = c.table.BatchDecoder()
	}
	if c.decoder.Add(key, data) < batch.Size {
		return nil
	}
	return c.flush()
}

// flush decodes and counts the rows that Add has collected.
func (c *StatisticsCollector) flush() error {
	if c.decoder == nil {
		return nil
	}
	b, _, err := c.decoder.Decode(func(e *LargeError, columns []*batch.Vector, row int) error {
		return e.Resolve(columns, row, largeValueHash)
	})
	if err == nil && b.Rows > 0 {
		c.AddBatch(b)
	}
	return err
}

// largeValueHash returns a text that represents a large value without reading it. Equal values usually have the
// same one. It is too wide to be kept in the sample.
func largeValueHash(l row.Large) (string, error) {
	return fmt.Sprintf("%*d %08x", maxSampledTextBytes, l.Bytes, l.Sum), nil
}

// AddBatch adds the selected rows of a batch to the row and null counts, the sketches and the sample. The batch must
// have all columns of the table.
func (c *StatisticsCollector) AddBatch(b *batch.Batch) {
	rows := b.SelectedRows()
	c.rows += int64(len(rows))
	if !c.dense && c.rows > sparseSketchRows {
		c.densify()
	}
	c.tags = slices.Grow(c.tags[:0], len(rows))[:len(rows)]
	clear(c.tags)
	for i, v := range b.Columns {
		c.hashColumn(v, rows)
		if slices.Contains(c.table.Key, i) {
			for n, h := range c.hashes {
				c.tags[n] = splitMix64(c.tags[n] + h)
			}
		}
		if c.blocks != nil && c.distinct[i] != nil {
			for n, h := range c.hashes {
				if !v.Null(int(rows[n])) {
					c.blocks.add(i, h)
				}
			}
		}
		switch s := sketchOf(c, i); {
		case s == nil:
		case len(v.Nulls) == 0:
			for _, h := range c.hashes {
				s.InsertHash(h)
			}
		default:
			for n, h := range c.hashes {
				if v.Nulls[rows[n]] {
					c.nulls[i]++
				} else {
					s.InsertHash(h)
				}
			}
		}
	}
	for n, i := range rows {
		if c.tags[n] < c.sample.threshold {
			c.addToSample(c.tags[n], b, int(i))
		}
	}
}

// densify converts the HyperLogLog sketches to the dense form, which is faster.
func (c *StatisticsCollector) densify() {
	c.dense = true
	for i := range c.distinct {
		if s := sketchOf(c, i); s != nil {
			c.distinct[i] = newSketch(len(c.distinct), false)
			_ = sketchOf(c, i).Merge(s) // which fails only if their precisions differ
		}
	}
}

// addToSample adds a row to the sample, with null for its wide values.
func (c *StatisticsCollector) addToSample(tag uint64, b *batch.Batch, at int) {
	for i, v := range b.Columns {
		if c.values[i] = v.Value(at); len(c.values[i].Text()) > maxSampledTextBytes {
			c.values[i] = value.Value{}
		}
	}
	c.buffer = row.Append(c.buffer[:0], c.values)
	c.sample.add(sampledRow{tag, string(c.buffer)})
}

// hashColumn sets c.hashes to the hashes of a column for some rows. Equal values have equal hashes, on all nodes.
func (c *StatisticsCollector) hashColumn(v *batch.Vector, rows []int32) {
	c.hashes = slices.Grow(c.hashes[:0], len(rows))[:len(rows)]
	switch {
	case v.Kind == value.Numeric && !v.HasWide():
		for n, i := range rows {
			c.hashes[n] = 0
			if !v.Null(int(i)) {
				c.hashes[n] = c.hashDecimal(v.Decimals[i])
			}
		}
	case !v.Kind.Exact(): // equal values may differ in bits
		for n, i := range rows {
			x := v.Value(int(i))
			if len(x.Text()) > maxSampledTextBytes { // it may be a largeValueHash, which is no value of this kind
				c.hashes[n] = xxhash.Sum64String(x.Text())
				continue
			}
			c.buffer = row.AppendKey(c.buffer[:0], x)
			c.hashes[n] = xxhash.Sum64(c.buffer)
		}
	case v.Kind.Bytes():
		for n, i := range rows {
			c.hashes[n] = 0
			if !v.Null(int(i)) {
				c.hashes[n] = xxhash.Sum64String(v.Texts[i])
			}
		}
	default:
		for n, i := range rows {
			c.hashes[n] = splitMix64(uint64(v.Ints[i]))
		}
	}
}

// hashDecimal hashes a numeric. If it has at most 64 bits it avoids the encoding as a key, which is slow. So 1
// and a 1 with 20 decimal zeros have different hashes, but they can only be in the same column if that has no
// scale.
func (c *StatisticsCollector) hashDecimal(d value.Decimal) uint64 {
	hi, lo := d.Bits()
	n, scale := int64(lo), d.Scale()
	if hi != n>>63 {
		c.buffer = row.AppendKey(c.buffer[:0], value.NewDecimal(d))
		return xxhash.Sum64(c.buffer)
	}
	for scale > 0 && n%10 == 0 {
		n, scale = n/10, scale-1
	}
	return splitMix64(splitMix64(uint64(n)) + uint64(scale))
}

// splitMix64 is the finalizer of SplitMix64 (Steele, Lea and Flood, 2014).
func splitMix64(h uint64) uint64 {
	h += 0x9e3779b97f4a7c15
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}

// Threshold returns the sample's threshold. A row is sampled if its tag, the hash of its primary key, is below it.
// Collectors for other parts of the table need not sample rows beyond it: see Limit.
func (c *StatisticsCollector) Threshold() uint64 { return c.sample.threshold }

// SampleBytes returns the size of the sampled rows.
func (c *StatisticsCollector) SampleBytes() int { return c.sample.bytes }

// Limit sets the sample's threshold. The collector must have no rows yet.
func (c *StatisticsCollector) Limit(threshold uint64) { c.sample.threshold = threshold }

// Merge adds the collector of another part of the table. That collector must not be used afterwards.
func (c *StatisticsCollector) Merge(other *StatisticsCollector) error {
	if err := errors.Join(c.flush(), other.flush()); err != nil {
		return err
	}
	c.rows += other.rows
	for i := range other.distinct {
		c.nulls[i] += other.nulls[i]
		if s := sketchOf(other, i); s != nil {
			if err := sketchOf(c, i).Merge(s); err != nil {
				return fmt.Errorf("catalog: column %d of a part of table %q: %w", i, c.table.Name, err)
			}
		}
	}
	c.sample.merge(&other.sample)
	c.blocks = c.blocks.merge(other.blocks)
	return nil
}

// Statistics returns the statistics of the rows.
func (c *StatisticsCollector) Statistics() (*Statistics, error) {
	if err := c.flush(); err != nil {
		return nil, err
	}
	c.sample.shrink(maxSampleBytes)
	c.sample.sort()
	kinds, sample := make([]value.Kind, len(c.table.Columns)), make([][]value.Value, len(c.sample.rows))
	for i := range kinds {
		kinds[i] = c.table.Columns[i].Type.Kind
	}
	for i, r := range c.sample.rows {
		sample[i] = make([]value.Value, len(kinds))
		if err := row.Decode(r.data, kinds, sample[i]); err != nil {
			return nil, fmt.Errorf("catalog: the sample of table %q: %w", c.table.Name, err)
		}
	}
	s := &Statistics{Rows: c.rows, Columns: make([]Distribution, len(kinds))}
	if c.rows == 0 {
		return s, nil
	}
	if c.blocks != nil {
		s.Rows *= int64(c.blocks.Stride)
	}
	var group errgroup.Group // as sorting takes a few milliseconds for a column
	group.SetLimit(runtime.GOMAXPROCS(0))
	for i := range s.Columns {
		group.Go(func() error {
			d := &s.Columns[i]
			d.Distinct = s.Rows
			if c.distinct[i] != nil {
				d.Distinct = min(int64(sketchOf(c, i).Estimate()), c.rows-c.nulls[i])
			}
			d.Nulls = float64(c.nulls[i]) / float64(c.rows)
			clump := 0.0
			if c.blocks != nil && c.distinct[i] != nil {
				d.Distinct, clump = c.blocks.estimate(i, d.Distinct, c.rows-c.nulls[i])
			}
			d.fillFromSample(sample, i, int(minCommonBlocks*clump*float64(len(sample))/float64(c.rows)))
			return nil
		})
	}
	return s, group.Wait()
}
