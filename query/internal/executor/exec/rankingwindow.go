package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A rankingWindow is a window with only the ranking functions row_number, rank and dense_rank.
// It streams, and keeps only the previous row.
type rankingWindow struct {
	*windowOp
	next     cursor
	previous *columnStore // the previous row; nil: none yet
	marks    []byte       // by row of the batch: 1 begins a peer group, 2 a partition
	out      batch.Batch
	results  []batch.Vector

	// row_number, rank and dense_rank of the previous row.
	ranks     [3]int64
	rankIndex []int // by function: its index in ranks
}

// streamedFunctions are the functions in the order of rankingWindow.ranks.
var streamedFunctions = []string{"row_number", "rank", "dense_rank"}

// canStream reports whether a rankingWindow can compute all functions.
func (o *windowOp) canStream() bool {
	return !slices.ContainsFunc(o.funcs, func(f compiledWindowFunction) bool {
		return f.Agg != nil || !slices.Contains(streamedFunctions, f.Name)
	})
}

// stream returns a cursor over the input rows with their ranks appended, computed without buffering rows.
func (o *windowOp) stream(r *run) cursor {
	n := &rankingWindow{windowOp: o, next: o.in(r), results: make([]batch.Vector, len(o.funcs))}
	n.out.Columns = make([]*batch.Vector, len(o.inputColumns), len(o.inputColumns)+len(o.funcs))
	for i := range n.results {
		n.out.Columns = append(n.out.Columns, &n.results[i])
		n.rankIndex = append(n.rankIndex, slices.Index(streamedFunctions, o.funcs[i].Name))
	}
	return n.nextBatch
}

// nextBatch returns the next batch of the input with a column for each ranking function, nil at the end.
func (n *rankingWindow) nextBatch() (*batch.Batch, error) {
	b, err := n.next()
	if b == nil || err != nil {
		return nil, err
	}
	n.out.Rows, n.out.Some, n.out.Pick = b.Rows, b.Some, b.Pick
	for i, at := range n.inputColumns {
		n.out.Columns[i] = b.Columns[at]
	}
	for i := range n.results {
		n.results[i].Reset(value.Int8, b.Rows)
	}
	if rows := b.SelectedRows(); len(rows) > 0 {
		n.markBoundaries(rows)
		n.writeRanks(rows)
	}
	return &n.out, nil
}

// markBoundaries sets marks for the rows of a batch, and saves the last row to compare the next batch with.
func (n *rankingWindow) markBoundaries(rows []int32) {
	n.marks = slices.Grow(n.marks[:0], len(rows))[:len(rows)]
	clear(n.marks)
	if n.previous == nil {
		n.marks[0], n.previous = 2, newColumnStore(&n.layout)
	}
	for mark, columns := range [][]int{n.orderColumns, n.partitionColumns} {
		for _, at := range columns {
			v := n.out.Columns[at]
			if n.previous.rows > 0 && !sameValue(n.previous.columns[at], 0, v, int(rows[0])) {
				n.marks[0] = byte(mark + 1)
			}
			if len(rows) == n.out.Rows {
				markChanges(v, 0, n.marks, byte(mark+1))
				continue
			}
			for i := 1; i < len(rows); i++ {
				if !sameValue(v, int(rows[i-1]), v, int(rows[i])) {
					n.marks[i] = byte(mark + 1)
				}
			}
		}
	}
	n.previous.clear()
	n.previous.append(n.out.Columns[:len(n.inputColumns)], rows[len(rows)-1:])
}

// writeRanks writes the results of all functions.
func (n *rankingWindow) writeRanks(rows []int32) {
	last := &n.ranks
	for i, mark := range n.marks {
		if mark == 2 {
			*last = [3]int64{}
		}
		last[0]++
		if mark > 0 {
			last[1], last[2] = last[0], last[2]+1
		}
		for j, which := range n.rankIndex {
			n.results[j].Ints[rows[i]] = last[which]
		}
	}
}
