package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A setIter is INTERSECT or EXCEPT, of which each row of the right side cancels or keeps one equal
// row of the left. It counts the rows of the right side in a hash table, partitioned if that does
// not fit in memory.
type setIter struct {
	spiller
	layout      *layout
	keepMatches bool
	left, right cursor
	// partitionings is how many times the rows have been partitioned. From the first time on, the right side
	// has one more column: the count of each row.
	partitionings    int
	partitionResults cursor // the results of the partitions, nil if the right side fits in memory

	table      *hashTable
	remaining  []int64 // by key number: how many rows of the right side remain
	keyNumbers []int32 // by row of the batch: its key number
	out        batch.Batch
}

// next returns the next rows of the left side that are in the result of INTERSECT or EXCEPT. It builds a hash
// table with the rows of the right side first.
func (m *setIter) next() (*batch.Batch, error) {
	if m.table == nil {
		if err := m.build(); err != nil {
			return nil, err
		}
	}
	if m.partitionResults != nil {
		return m.partitionResults()
	}
	b, err := m.left()
	if b == nil || err != nil {
		if err == nil {
			m.setReserved(0)
			m.table, m.partitionResults = newHashTable(nil), emptyCursor
		}
		return nil, err
	}
	m.out = batch.Batch{Rows: b.Rows, Some: true, Columns: b.Columns, Pick: m.out.Pick[:0]}
	m.lookup(b, false)
	for _, i := range b.SelectedRows() {
		g := m.keyNumbers[i]
		there := g >= 0 && m.remaining[g] > 0
		if there {
			m.remaining[g]--
		}
		if there == m.keepMatches {
			m.out.Pick = append(m.out.Pick, i)
		}
	}
	return &m.out, nil
}

// lookup writes the key numbers of a batch's rows to m.keyNumbers. With add, it adds new rows to the table.
func (m *setIter) lookup(b *batch.Batch, add bool) {
	if len(m.keyNumbers) < b.Rows {
		m.keyNumbers = make([]int32, max(b.Rows, batch.Size))
	}
	m.table.lookup(b.Columns[:len(m.layout.ids)], b.SelectedRows(), m.keyNumbers, add)
}

// build counts the rows of the right side. If they exceed memory, it partitions both sides.
func (m *setIter) build() error {
	m.table = newHashTable(m.layout.kinds)
	for {
		b, err := m.right()
		if b == nil || err != nil {
			return err
		}
		m.lookup(b, true)
		m.remaining = append(m.remaining, make([]int64, m.table.count-len(m.remaining))...)
		for _, i := range b.SelectedRows() {
			if m.partitionings > 0 {
				m.remaining[m.keyNumbers[i]] += b.Columns[len(m.layout.ids)].Ints[i]
			} else {
				m.remaining[m.keyNumbers[i]]++
			}
		}
		if m.tryGrowTo(m.table.bytesAfterBatch()+int64(10*len(m.remaining))) || m.table.count == 1 {
			continue
		}
		if m.r.input.Disk == nil {
			return m.r.input.budget.outOfMemoryError()
		}
		return m.partitionSides()
	}
}

// partitionSides writes both sides to partitions by the hashes of their rows, and sets m.partitionResults to a cursor
// that processes each pair.
func (m *setIter) partitionSides() error {
	kept := batch.Batch{Rows: m.table.count}
	for i := range m.table.keys {
		kept.Columns = append(kept.Columns, &m.table.keys[i])
	}
	kept.Columns = append(kept.Columns, &batch.Vector{Kind: value.Int8, Ints: m.remaining})
	l := layout{slices.Clone(m.layout.ids), slices.Clone(m.layout.kinds)}
	l.add(0, value.Int8)
	right, left := m.newPartitions(&l, m.partitionings), m.newPartitions(m.layout, m.partitionings)
	if err := right.add(&kept, rowIndexes(kept.Rows), m.table.keyHashes()); err != nil {
		return err
	}
	m.table, m.remaining = newHashTable(nil), nil
	m.setReserved(0)
	once := &batch.Vector{Kind: value.Int8}
	for _, side := range []struct {
		from cursor
		to   *hashPartitions
	}{{m.right, right}, {m.left, left}} {
		for {
			b, err := side.from()
			if err != nil {
				return err
			}
			if b == nil {
				break
			}
			out := batch.Batch{Rows: b.Rows, Columns: b.Columns}
			m.table.hash = hashRows(m.table.hash, b.Columns[:len(m.layout.ids)], b.SelectedRows())
			if side.to == right && m.partitionings == 0 {
				once.Ints = slices.Repeat([]int64{1}, b.Rows)
				out.Columns = append(slices.Clip(b.Columns), once)
			}
			if err := side.to.add(&out, b.SelectedRows(), m.table.hash); err != nil {
				return err
			}
		}
		if err := side.to.finish(); err != nil {
			return err
		}
	}
	var parts []cursor
	for i, l := range left.partitions {
		if l.rows > 0 {
			part := &setIter{
				spiller: spiller{reservation: reservation{r: m.r}, reportIndex: m.spiller.reportIndex}, layout: m.layout, keepMatches: m.keepMatches,
				left: l.read(), right: right.partitions[i].read(), partitionings: m.partitionings + 1,
			}
			parts = append(parts, part.next)
		}
	}
	m.partitionResults = chain(parts)
	return nil
}
