package catalog

import (
	"cmp"
	"maps"
	"math"
)

// Neighbouring rows often have equal values, so a sample of blocks is no sample of rows. A value therefore counts once for each block that
// has it (COLLAPSE: Chaudhuri, Das and Srivastava, "Effective use of block-level sampling in statistics estimation", 2004).

const (
	// maxCountedValues bounds the counted values of a column, and maxCountedTableValues those of all columns.
	maxCountedValues, maxCountedTableValues = 16 << 10, 128 << 10
	// frequentBlocks is the number of sampled blocks above which a value says nothing about the values that the sample has missed.
	frequentBlocks = 8
	// minCommonBlocks is about how many sampled blocks must have a value for it to be common. Any value can fill one.
	minCommonBlocks = 4
)

// A blockSample counts values in a random choice of a table's blocks. Its exported fields are its wire format.
type blockSample struct {
	// Stride is the inverse of the probability with which a block was chosen.
	Stride  int
	Columns []blockValues

	block uint32 // the number of the current block, from 1
}

// blockValues are the values of a column in a blockSample.
type blockValues struct {
	// Counts has the values whose hash begins with Level zero bits, by that hash.
	Counts map[uint64]valueCount
	Level  int
	// Pairs counts the neighbouring values within a block, and Changes those that differ.
	Pairs, Changes int64

	last      uint64
	lastBlock uint32
}

type valueCount struct {
	Rows, Blocks uint32

	lastBlock uint32
}

// BeginBlock says that the next rows are all rows of a key span that was chosen with the probability 1/stride. Statistics then estimates
// those of the whole table. All rows, also those of merged collectors, must be of such spans with the same stride.
func (c *StatisticsCollector) BeginBlock(stride int) error {
	err := c.flush()
	if c.blocks == nil {
		c.blocks = &blockSample{Stride: stride, Columns: make([]blockValues, len(c.table.Columns))}
	}
	c.blocks.block++
	return err
}

// add counts a value of the current block by its hash.
func (s *blockSample) add(column int, hash uint64) {
	v := &s.Columns[column]
	if v.lastBlock == s.block {
		v.Pairs++
		if hash != v.last {
			v.Changes++
		}
	}
	v.last, v.lastBlock = hash, s.block
	if !v.isCounted(hash) {
		return
	}
	n := v.Counts[hash]
	n.Rows++
	if n.lastBlock != s.block {
		n.Blocks++
		n.lastBlock = s.block
	}
	s.setCount(v, hash, n)
}

func (v *blockValues) isCounted(hash uint64) bool { return hash <= math.MaxUint64>>v.Level }

// setCount stores the count of a value. If there are too many, it keeps a random half of the values from now on.
func (s *blockSample) setCount(v *blockValues, hash uint64, n valueCount) {
	if v.Counts == nil {
		v.Counts = map[uint64]valueCount{}
	}
	v.Counts[hash] = n
	if len(v.Counts) > min(maxCountedValues, maxCountedTableValues/len(s.Columns)) {
		v.raiseLevel(v.Level + 1)
	}
}

func (v *blockValues) raiseLevel(level int) {
	if level > v.Level {
		v.Level = level
		maps.DeleteFunc(v.Counts, func(hash uint64, _ valueCount) bool { return !v.isCounted(hash) })
	}
}

// merge returns the sample of the blocks of s and of other. Both may be nil, and must not be used afterwards.
func (s *blockSample) merge(other *blockSample) *blockSample {
	if s == nil || other == nil {
		return cmp.Or(s, other)
	}
	for i, from := range other.Columns {
		v := &s.Columns[i]
		v.Pairs += from.Pairs
		v.Changes += from.Changes
		v.raiseLevel(from.Level)
		for hash, n := range from.Counts {
			if old := v.Counts[hash]; v.isCounted(hash) {
				s.setCount(v, hash, valueCount{Rows: old.Rows + n.Rows, Blocks: old.Blocks + n.Blocks})
			}
		}
	}
	return s
}

// estimate returns the number of distinct values of a column in the table, from that in the sample and the number of its non-null values.
// clump is the mean number of sampled rows of a value that only one block has, 0 if there is none.
func (s *blockSample) estimate(column int, sampled, values int64) (distinct int64, clump float64) {
	v, stride := &s.Columns[column], float64(s.Stride)
	var rare, rareBlocks, once, onceRows float64
	for _, n := range v.Counts {
		if n.Blocks <= frequentBlocks {
			rare++
			rareBlocks += float64(n.Blocks)
		}
		if n.Blocks == 1 {
			once++
			onceRows += float64(n.Rows)
		}
	}
	if once == 0 {
		return sampled, 0
	}
	// The first-order jackknife of Haas and Stokes (1998), which PostgreSQL uses too. It assumes equal frequencies, so it gets only the rare
	// values.
	missed := rare/(1-(1-1/stride)*once/rareBlocks) - rare
	all := float64(sampled) * (1 + missed/float64(len(v.Counts)))
	// There are no more values than runs of equal ones. That corrects sorted columns, whose values continue in blocks that were not chosen.
	runs := float64(values) * stride * float64(v.Changes+1) / float64(v.Pairs+1)
	return max(sampled, int64(min(all, runs))), onceRows / once
}
