package exec

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A columnStore keeps rows in memory, by column.
type columnStore struct {
	columns []*batch.Vector
	rows    int
	bytes   int64 // estimated memory of the rows
}

func newColumnStore(l *layout) *columnStore { return &columnStore{columns: newVectors(l)} }

// maxSpareBytes bounds the buffers that a run keeps for the next one.
const maxSpareBytes = 4 << 20

// clear removes all rows.
func (s *columnStore) clear() {
	for _, v := range s.columns {
		v.Truncate(0)
	}
	s.rows, s.bytes = 0, 0
}

// append appends some rows of vectors.
func (s *columnStore) append(from []*batch.Vector, rows []int32) {
	for i, v := range s.columns {
		v.Append(from[i], rows)
		s.bytes += int64(len(rows)) * valueBytes(v.Kind)
		switch {
		case v.Kind.Bytes() && from[i].Codes != nil: // the words of a dictionary keep no block alive
			s.bytes += int64(totalLength(v.Texts[s.rows:]))
		case v.Kind.Bytes():
			s.bytes += cloneTexts(v.Texts[s.rows:])
		case from[i].HasWide():
			added := v.Slice(s.rows, s.rows+len(rows))
			s.bytes += added.Bytes()
		}
	}
	s.rows += len(rows)
}

// valueBytes estimates the memory of a value in a vector that grows, without the bytes of a text.
func valueBytes(k value.Kind) int64 {
	switch k.Layout() {
	case value.LayoutDecimals:
		return 28
	case value.LayoutTexts, value.LayoutPeriods:
		return 20
	}
	return 10
}

func totalLength(texts []string) (total int) {
	for _, t := range texts {
		total += len(t)
	}
	return total
}

// cloneTexts replaces the texts by copies in one allocation, and returns its size. Otherwise each text would keep the
// whole block alive that it was read from.
func cloneTexts(texts []string) int64 {
	total := totalLength(texts)
	if total == 0 {
		return 0
	}
	var b strings.Builder
	b.Grow(total)
	for _, t := range texts {
		b.WriteString(t)
	}
	all := b.String()
	for i, t := range texts {
		texts[i], all = all[:len(t)], all[len(t):]
	}
	return int64(total)
}

// cursorOf returns a cursor of the given rows, in their order, with as many leading columns as columns says.
func (s *columnStore) cursorOf(l *layout, rows []int32, columns int) cursor {
	out := batch.Batch{Columns: newVectors(&layout{l.ids[:columns], l.kinds[:columns]})}
	return func() (*batch.Batch, error) {
		if len(rows) == 0 {
			return nil, nil
		}
		some := rows[:min(len(rows), batch.Size)]
		if s.bytes > maxSpareBytes && s.bytes/int64(s.rows) > batchBytes/batch.Size { // operators above copy a batch before they account for it
			some = some[:rowsWithin(s.columns[:columns], some, batchBytes)]
		}
		rows = rows[len(some):]
		out.Rows = len(some)
		for i, v := range out.Columns {
			v.Reset(l.kinds[i], 0)
			v.Append(s.columns[i], some)
		}
		return &out, nil
	}
}
