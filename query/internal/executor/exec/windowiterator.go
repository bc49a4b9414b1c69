package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A windowIter is a run of a windowOp. It holds at least one partition: in memory, or in pages on disk
// if it does not fit.
type windowIter struct {
	spiller
	*windowOp
	next  cursor // the input; nil after its end
	funcs []windowFunction
	rows  *columnStore
	// starts are the first rows of partitions. Rows before ready belong to complete partitions. Rows
	// before sent have been returned.
	starts      []int
	ready, sent int
	current     partition // the current partition in memory
	// spilledPartition is the partition on disk. Once it is complete (spilledComplete), pages before page have been
	// returned.
	spilledPartition *partition
	spilledComplete  bool
	page             int
	last             *columnStore  // the last row of spilledPartition so far
	view             partitionView // the current page
	functionMemory   int64         // memory of the functions

	marks   []byte // by new row: 1 begins a peer group, 2 a partition
	row     []*batch.Vector
	spare   *columnStore // buffer of dropRows; may be nil
	kept    []int32      // likewise
	numbers batch.Vector // buffer for the numbers of the peer groups
	out     batch.Batch
	space   []batch.Vector
}

// begin starts the input, and returns a cursor of its rows with the results of the window functions.
func (o *windowOp) begin(r *run) cursor {
	w := &windowIter{spiller: spiller{reservation: reservation{r: r}, reportIndex: o.reportIndex}, windowOp: o, next: o.in(r), rows: newColumnStore(&o.layout)}
	w.space = make([]batch.Vector, len(o.layout.ids)-1+len(o.funcs))
	for i := range w.space {
		w.out.Columns = append(w.out.Columns, &w.space[i])
	}
	return w.releaseAtEnd(w.nextBatch)
}

// nextBatch returns the next rows with their results, nil at the end. It reads input until a partition is complete.
func (w *windowIter) nextBatch() (*batch.Batch, error) {
	for {
		switch {
		case w.spilledComplete:
			if w.page < len(w.spilledPartition.pages) {
				return w.fromPage()
			}
			w.spilledPartition, w.spilledComplete, w.page = nil, false, 0
			w.setReserved(w.rows.bytes)
			continue
		case w.sent < w.ready:
			return w.fromMemory()
		case w.next == nil:
			return nil, w.reserve(-w.functionMemory)
		}
		if w.ready > 0 {
			w.dropRows(w.ready)
		}
		if err := w.readPartitions(); err != nil {
			return nil, err
		}
		if w.funcs == nil && w.rows.rows > 0 || w.spilledComplete {
			if err := w.startFunctions(); err != nil {
				return nil, err
			}
		}
	}
}

// dropRows drops the first n rows in memory. Row n must begin a partition.
func (w *windowIter) dropRows(n int) {
	rest := w.spare
	if rest == nil {
		rest = newColumnStore(&w.layout)
	}
	rest.clear()
	w.kept = w.kept[:0]
	for i := n; i < w.rows.rows; i++ {
		w.kept = append(w.kept, int32(i))
	}
	rest.append(w.rows.columns, w.kept)
	if w.spare = nil; w.rows.bytes <= batchBytes {
		w.spare = w.rows
	}
	w.starts = slices.DeleteFunc(w.starts, func(i int) bool { return i < n })
	for i := range w.starts {
		w.starts[i] -= n
	}
	w.rows, w.ready, w.sent = rest, 0, 0
	w.setReserved(rest.bytes)
}

// readPartitions reads the input until a partition is complete. If partitions are short it reads several. It spills a
// partition that exceeds memory.
func (w *windowIter) readPartitions() error {
	for {
		b, err := w.next()
		if err != nil {
			return err
		}
		if b == nil {
			if w.next = nil; w.spilledPartition != nil {
				return w.finishSpilledPartition(w.rows.rows)
			}
			w.ready = w.rows.rows
			return nil
		}
		rows := b.SelectedRows()
		if len(rows) == 0 {
			continue
		}
		w.add(b, rows)
		if w.spilledPartition != nil && len(w.starts) > 0 {
			return w.finishSpilledPartition(w.starts[0])
		}
		if w.spilledPartition == nil {
			w.ready = w.starts[len(w.starts)-1]
		}
		full := !w.tryGrowTo(w.rows.bytes)
		if w.ready >= batch.Size || w.ready > 0 && full {
			return nil
		}
		if full {
			if err := w.spill(); err != nil {
				return err
			}
		}
	}
}

// add appends rows, and finds the starts of peer groups and partitions.
func (w *windowIter) add(b *batch.Batch, rows []int32) {
	w.row = w.row[:0]
	for _, at := range w.inputColumns {
		w.row = append(w.row, b.Columns[at])
	}
	old, width := w.rows.rows, len(w.inputColumns)
	w.marks = slices.Grow(w.marks[:0], len(rows))[:len(rows)]
	clear(w.marks)
	w.numbers.Reset(value.Int8, b.Rows)
	w.row = append(w.row, &w.numbers)
	w.rows.append(w.row, rows)
	before, last := w.rows.columns, old-1 // the row before the new ones
	if old == 0 && w.last != nil {
		before, last = w.last.columns, 0
	}
	if last < 0 {
		w.marks[0] = 2
	}
	for mark, columns := range [][]int{w.orderColumns, w.partitionColumns} {
		for _, at := range columns {
			v := w.rows.columns[at]
			if last >= 0 && !sameValue(before[at], last, v, old) {
				w.marks[0] = byte(mark + 1)
			}
			markChanges(v, old, w.marks, byte(mark+1))
		}
	}
	groups := w.rows.columns[width].Ints
	group := int64(-1)
	if last >= 0 {
		group = before[width].Ints[last]
	}
	for i, mark := range w.marks {
		switch mark {
		case 1:
			group++
		case 2:
			group, w.starts = 0, append(w.starts, old+i)
		}
		groups[old+i] = group
	}
}

// sameValue reports whether a[i] and b[j] are equal or both null.
func sameValue(a *batch.Vector, i int, b *batch.Vector, j int) bool {
	x, y := a.Null(i), b.Null(j)
	return x == y && (x || batch.Compare(a, i, b, j) == 0)
}

// markChanges marks the rows from index from+1 on whose value differs from that of the row before.
func markChanges(v *batch.Vector, from int, marks []byte, mark byte) {
	switch plain := len(v.Nulls) == 0 && v.Kind.Exact(); {
	case plain && v.Kind.Bytes():
		markUnequal(v.Texts[from:], marks, mark)
	case plain && integral(v.Kind):
		markUnequal(v.Ints[from:], marks, mark)
	default:
		for i := 1; i < len(marks); i++ {
			if !sameValue(v, from+i-1, v, from+i) {
				marks[i] = mark
			}
		}
	}
}

func markUnequal[T int64 | string](values []T, marks []byte, mark byte) {
	values = values[:len(marks)]
	for i := 1; i < len(values); i++ {
		if values[i] != values[i-1] {
			marks[i] = mark
		}
	}
}

// spill writes the rows in memory to disk. They belong to one incomplete partition.
func (w *windowIter) spill() error {
	if w.spilledPartition == nil {
		w.spilledPartition = &partition{spiller: &w.spiller, layout: &w.layout, step: firstBatchRows}
	}
	n := w.rows.rows
	if err := w.spilledPartition.write(w.rows.columns, n); err != nil {
		return err
	}
	w.last = newColumnStore(&w.layout)
	w.last.append(w.rows.columns, []int32{int32(n - 1)})
	w.rows, w.starts = newColumnStore(&w.layout), w.starts[:0]
	w.setReserved(0)
	return nil
}

// finishSpilledPartition ends the partition on disk with the first n rows in memory.
func (w *windowIter) finishSpilledPartition(n int) error {
	if err := w.spilledPartition.write(w.rows.columns, n); err != nil {
		return err
	}
	w.last = nil
	w.dropRows(n)
	w.spilledComplete = true
	return nil
}

// startFunctions creates the state of each window function at the first call. If the partition on disk is complete, it
// reserves memory for its pages and makes it the functions' current partition.
func (w *windowIter) startFunctions() error {
	for i := len(w.funcs); i < len(w.windowOp.funcs); i++ {
		f, err := w.windowOp.funcs[i].begin(w)
		if err != nil {
			return err
		}
		w.funcs = append(w.funcs, f)
	}
	if w.spilledComplete {
		w.setReserved(w.rows.bytes + int64(maxPages*len(w.funcs)*w.blockBytes()))
		w.view.begin(w.spilledPartition)
		for _, f := range w.funcs {
			f.begin(w.spilledPartition)
		}
	}
	return nil
}

// fromPage returns the next page of the partition on disk, with the results.
func (w *windowIter) fromPage() (*batch.Batch, error) {
	p := w.spilledPartition.pages[w.page]
	w.page++
	if _, err := w.view.row(p.first); err != nil {
		return nil, err
	}
	for i := range w.inputColumns {
		w.space[i] = *w.view.columns[i]
	}
	w.out.Rows = p.rows
	w.resizeResults(p.rows)
	return &w.out, w.fill(0, p.first, p.first+p.rows)
}

// fromMemory returns the next rows of the partitions in memory, with the results.
func (w *windowIter) fromMemory() (*batch.Batch, error) {
	from, to := w.sent, min(w.sent+batch.Size, w.ready)
	for i := range w.inputColumns {
		w.space[i] = w.rows.columns[i].Slice(from, to)
	}
	w.out.Rows, w.sent = to-from, to
	w.resizeResults(to - from)
	for i := from; i < to; {
		if len(w.starts) > 0 && i == w.starts[0] {
			end := w.ready
			if w.starts = w.starts[1:]; len(w.starts) > 0 {
				end = w.starts[0]
			}
			w.current = partition{columns: w.rows.columns, first: i, rows: end - i}
			for _, f := range w.funcs {
				f.begin(&w.current)
			}
		}
		end := min(to, w.current.first+w.current.rows)
		if err := w.fill(i-from, i-w.current.first, end-w.current.first); err != nil {
			return nil, err
		}
		i = end
	}
	return &w.out, nil
}

// resizeResults resets the output vector of each window function to a number of rows.
func (w *windowIter) resizeResults(rows int) {
	for i, f := range w.windowOp.funcs {
		w.space[len(w.inputColumns)+i].Reset(f.kind, rows)
	}
}

// fill computes the results for the rows [from, to) of the current partition, and writes them to the output from row
// at on.
func (w *windowIter) fill(at, from, to int) error {
	for i, f := range w.funcs {
		if err := f.fill(&w.space[len(w.inputColumns)+i], at, from, to); err != nil {
			return err
		}
	}
	return nil
}

// reserve reserves memory for the functions, which cannot spill, or releases it if more is negative. It
// returns an error if the limit does not allow that, or the statement was cancelled.
func (w *windowIter) reserve(more int64) error {
	if err := w.r.ctx.Err(); err != nil {
		return err
	}
	w.functionMemory += more
	return w.r.reserve(more)
}
