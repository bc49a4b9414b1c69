package exec

import (
	"errors"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A keySet is a set of rows, in which two nulls are equal. It is a hash table while that fits in memory. Otherwise it is a static hash file:
// the rows are partitioned by their hashes until each partition is small, and a search reads only the partitions of its keys. So the cost of a
// search does not grow with the set.
type keySet struct {
	spiller
	layout  layout
	table   *hashTable // of all rows; if they are on disk, of one partition
	numbers []int32
	pending *hashPartitions // the rows on disk, until finish
	root    *keyPartition   // the rows on disk after finish; nil if they are in memory
}

// A keyPartition has either the distinct rows of a part of the hashes, or its partitions by the next bits of the hashes.
type keyPartition struct {
	rows  *spillStream
	parts []keyPartition
	shift int // see hashPartitions
}

const (
	// A keyPartition with more rows or bytes is divided, because a search for one key loads the whole partition.
	maxPartitionRows, maxPartitionBytes = 512, 16 << 10
	// maxPartitionDepth is how often the bits of a hash can divide rows.
	maxPartitionDepth = 15
	// keyPartitionBytes estimates the memory of a keyPartition and its stream.
	keyPartitionBytes = 160
)

// newKeySet returns an empty set whose memory and file belong to r.
func newKeySet(r *run, kinds []value.Kind) *keySet {
	return &keySet{spiller: spiller{reservation: reservation{r: r}}, layout: layout{kinds: kinds}, table: newHashTable(kinds)}
}

// lookup is hashTable.lookup. It returns the numbers.
func (s *keySet) lookup(columns []*batch.Vector, rows []int32, add bool) []int32 {
	if n := columns[0].Len(); len(s.numbers) < n {
		s.numbers = make([]int32, n)
	}
	s.table.lookup(columns, rows, s.numbers, add)
	return s.numbers
}

// add adds rows. The set can be searched after finish.
func (s *keySet) add(columns []*batch.Vector, rows []int32) error {
	if s.pending != nil {
		return partitionKeys(s.pending, columns, rows)
	}
	s.lookup(columns, rows, true)
	// A search on disk holds a partition too, so a table of that size stays, and counts like a batch in flight.
	if !s.exceedsPartition() || s.tryGrowTo(s.table.bytesAfterBatch()) {
		return nil
	}
	s.setReserved(0)
	s.pending = s.newPartitions(&s.layout, 0)
	err := s.eachInTable(func(columns []*batch.Vector, rows []int32) error { return partitionKeys(s.pending, columns, rows) })
	s.table = newHashTable(s.layout.kinds)
	return err
}

// exceedsPartition reports whether the hash table has too many rows for a keyPartition.
func (s *keySet) exceedsPartition() bool {
	return s.table.count > maxPartitionRows || (s.table.size > maxPartitionBytes && s.table.count > 1)
}

func partitionKeys(to *hashPartitions, columns []*batch.Vector, rows []int32) error {
	return to.add(&batch.Batch{Rows: columns[0].Len(), Columns: columns}, rows, hashRows(nil, columns, rows))
}

// finish ends the additions.
func (s *keySet) finish() (err error) {
	if s.pending != nil {
		s.root = new(keyPartition)
		err = s.divide(s.root, s.pending, 1)
		s.pending = nil
	}
	return err
}

// errLargePartition ends the loading of a partition that must be divided.
var errLargePartition = errors.New("exec: the partition is too large")

// divide makes p the parent of some partitions, which are the result of dividing rows depth times. It divides the large ones further.
func (s *keySet) divide(p *keyPartition, from *hashPartitions, depth int) error {
	if err := from.finish(); err != nil {
		return err
	}
	s.setReserved(s.used + int64(hashFanout*(keyPartitionBytes-s.blockBytes()))) // the blocks of from are written
	p.shift, p.parts = from.shift, make([]keyPartition, hashFanout)
	for i, rows := range from.partitions {
		s.table.clear()
		err := eachOfStream(rows, func(columns []*batch.Vector, rows []int32) error {
			s.lookup(columns, rows, true)
			if s.exceedsPartition() && depth < maxPartitionDepth {
				return errLargePartition
			}
			return nil
		})
		switch {
		case errors.Is(err, errLargePartition):
			smaller := s.newPartitions(&s.layout, depth)
			if err = eachOfStream(rows, func(columns []*batch.Vector, rows []int32) error { return partitionKeys(smaller, columns, rows) }); err == nil {
				err = s.divide(&p.parts[i], smaller, depth+1)
			}
		case err == nil && int64(s.table.count) < rows.rows: // each search would read the duplicates
			p.parts[i].rows, err = s.spillTable()
		default:
			p.parts[i].rows = rows
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// spillTable writes the keys of the hash table to disk.
func (s *keySet) spillTable() (*spillStream, error) {
	to := s.newStream(&s.layout)
	err := s.eachInTable(func(columns []*batch.Vector, rows []int32) error {
		return to.add(&batch.Batch{Rows: len(rows), Columns: columns})
	})
	if err != nil {
		return nil, err
	}
	return to, to.finish()
}

// A keyVisitor gets some rows of a keySet. They are valid during the call.
type keyVisitor func(columns []*batch.Vector, rows []int32) error

// each calls visit for all rows of a finished set.
func (s *keySet) each(visit keyVisitor) error {
	if s.root != nil {
		return s.root.each(visit)
	}
	return s.eachInTable(visit)
}

func (s *keySet) eachInTable(visit keyVisitor) error {
	columns := newVectors(&s.layout)
	for from := 0; from < s.table.count; from += batch.Size {
		to := min(from+batch.Size, s.table.count)
		for i, v := range columns {
			*v = s.table.keys[i].Slice(from, to)
		}
		if err := visit(columns, batch.All(to-from)); err != nil {
			return err
		}
	}
	return nil
}

func (p *keyPartition) each(visit keyVisitor) error {
	if p.rows != nil {
		return eachOfStream(p.rows, visit)
	}
	for i := range p.parts {
		if err := p.parts[i].each(visit); err != nil {
			return err
		}
	}
	return nil
}

func eachOfStream(rows *spillStream, visit keyVisitor) error {
	next := rows.read()
	for {
		b, err := next()
		if b == nil || err != nil {
			return err
		}
		if err := visit(b.Columns, b.SelectedRows()); err != nil {
			return err
		}
	}
}

// find sets found to true at the indexes of the rows that are in the set.
func (s *keySet) find(columns []*batch.Vector, rows []int32, found []bool) error {
	if s.root != nil {
		return s.findOnDisk(s.root, columns, rows, found)
	}
	s.findInTable(columns, rows, found)
	return nil
}

func (s *keySet) findInTable(columns []*batch.Vector, rows []int32, found []bool) {
	if s.table.count == 0 {
		return
	}
	numbers := s.lookup(columns, rows, false)
	for _, i := range rows {
		found[i] = found[i] || numbers[i] >= 0
	}
}

// findOnDisk is find for the rows whose hashes belong to p.
func (s *keySet) findOnDisk(p *keyPartition, columns []*batch.Vector, rows []int32, found []bool) error {
	if len(rows) == 0 {
		return nil
	}
	if p.rows != nil {
		s.table.clear()
		err := eachOfStream(p.rows, func(columns []*batch.Vector, rows []int32) error {
			s.lookup(columns, rows, true)
			return nil
		})
		s.findInTable(columns, rows, found)
		return err
	}
	var byPart [hashFanout][]int32
	for n, hash := range hashRows(nil, columns, rows) {
		i := hash >> p.shift % hashFanout
		byPart[i] = append(byPart[i], rows[n])
	}
	for i := range p.parts {
		if err := s.findOnDisk(&p.parts[i], columns, byPart[i], found); err != nil {
			return err
		}
	}
	return nil
}
