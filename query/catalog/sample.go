package catalog

import (
	"cmp"
	"math"
	"slices"
)

const (
	// maxSample is the number of rows from which the distribution of values is taken.
	maxSample = 10_000
	// maxSampleBytes bounds the size of a sample in memory, sentSampleBytes that of a sample in a message.
	maxSampleBytes  = 64 << 20
	sentSampleBytes = 4 << 20
)

// A sample is a uniform sample of rows: each row has a tag, which is a hash of its key, and the rows with the lowest
// tags are kept (bottom-k sampling; Cohen and Kaplan, "Summarizing data using bottom-k sketches", 2007). Unlike
// reservoirs, samples of parts of a table merge without weights, and the order of the rows does not matter.
type sample struct {
	// The sample has all rows whose tag is below threshold, and no others.
	threshold uint64
	rows      []sampledRow
	bytes     int
}

// A sampledRow is a row of a sample, encoded by package row.
type sampledRow struct {
	tag  uint64
	data string
}

func newSample() sample { return sample{threshold: math.MaxUint64} }

// add adds a row whose tag is below the threshold. It shrinks the sample when that reaches twice its limit.
func (s *sample) add(r sampledRow) {
	s.rows = append(s.rows, r)
	s.bytes += len(r.data)
	if len(s.rows) >= 2*maxSample || s.bytes >= 2*maxSampleBytes {
		s.shrink(maxSampleBytes)
	}
}

// shrink drops the rows with the highest tags, and lowers the threshold, until at most maxSample rows and most bytes
// remain. It keeps at least one row.
func (s *sample) shrink(most int) {
	if len(s.rows) <= maxSample && s.bytes <= most {
		return
	}
	s.sort()
	bytes := 0
	for i, r := range s.rows {
		if i == maxSample || i > 0 && bytes+len(r.data) > most {
			s.threshold = r.tag
			clear(s.rows[i:])
			s.rows = s.rows[:i]
			break
		}
		bytes += len(r.data)
	}
	s.bytes = bytes
}

// sort sorts the rows by tag, so that the result does not depend on the order of reading and merging.
func (s *sample) sort() {
	slices.SortFunc(s.rows, func(a, b sampledRow) int { return cmp.Compare(a.tag, b.tag) })
}

// merge adds the sample of other rows. It takes the lower of the two thresholds, and drops the rows that are not below it.
func (s *sample) merge(other *sample) {
	if other.threshold < s.threshold {
		s.threshold = other.threshold
		s.rows = slices.DeleteFunc(s.rows, func(r sampledRow) bool {
			if r.tag < s.threshold {
				return false
			}
			s.bytes -= len(r.data)
			return true
		})
	}
	for _, r := range other.rows {
		if r.tag < s.threshold {
			s.add(r)
		}
	}
}
