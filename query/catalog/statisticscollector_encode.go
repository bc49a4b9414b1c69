package catalog

import (
	"bytes"
	"encoding/gob"
	"fmt"

	"github.com/phantomdb/phantomdb/query/row"
)

// An encodedCount is the wire format of a StatisticsCollector.
type encodedCount struct {
	Rows      int64
	Nulls     []int64
	Distinct  [][]byte
	Threshold uint64
	Tags      []uint64
	Sample    []string
	Blocks    *blockSample
}

// Encode encodes the collector for DecodeStatisticsCollector. It first flushes the collector, and shrinks its sample
// to sentSampleBytes.
func (c *StatisticsCollector) Encode() ([]byte, error) {
	if err := c.flush(); err != nil {
		return nil, err
	}
	c.sample.shrink(sentSampleBytes)
	out := encodedCount{Rows: c.rows, Nulls: c.nulls, Distinct: make([][]byte, len(c.distinct)), Threshold: c.sample.threshold, Blocks: c.blocks}
	for i := range c.distinct {
		if s := sketchOf(c, i); s != nil && c.rows > 0 {
			var err error
			if out.Distinct[i], err = s.MarshalBinary(); err != nil {
				return nil, fmt.Errorf("catalog: encode the count of table %q: %w", c.table.Name, err)
			}
		}
	}
	for _, r := range c.sample.rows {
		out.Tags, out.Sample = append(out.Tags, r.tag), append(out.Sample, r.data)
	}
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(&out); err != nil {
		return nil, fmt.Errorf("catalog: encode the count of table %q: %w", c.table.Name, err)
	}
	return b.Bytes(), nil
}

// DecodeStatisticsCollector decodes the collector of a part of a table.
func DecodeStatisticsCollector(t *Table, b []byte) (*StatisticsCollector, error) {
	var in encodedCount
	err := gob.NewDecoder(bytes.NewReader(b)).Decode(&in)
	n := len(t.Columns)
	if err == nil && (len(in.Nulls) != n || len(in.Distinct) != n || len(in.Tags) != len(in.Sample)) {
		err = row.ErrMalformed
	}
	if err == nil && in.Blocks != nil && len(in.Blocks.Columns) != n {
		err = row.ErrMalformed
	}
	c := NewStatisticsCollector(t)
	c.blocks = in.Blocks
	c.rows, c.nulls, c.sample.threshold = in.Rows, in.Nulls, in.Threshold
	for i := 0; i < n && err == nil; i++ {
		if len(in.Distinct[i]) > 0 && c.distinct[i] != nil {
			err = sketchOf(c, i).UnmarshalBinary(in.Distinct[i])
		}
	}
	if err != nil {
		return nil, fmt.Errorf("catalog: decode the count of table %q: %w", t.Name, err)
	}
	for i, tag := range in.Tags {
		c.sample.add(sampledRow{tag, in.Sample[i]})
	}
	return c, nil
}
