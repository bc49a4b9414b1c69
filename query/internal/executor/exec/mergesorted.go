package exec

import (
	"container/heap"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A mergeIter merges sorted cursors.
type mergeIter struct {
	heads      []*mergeInput // inputs that have rows; a heap after begin
	keys       []plan.Key
	keyColumns []int // the columns of the keys
	size       int   // rows in the next batch; 0 before begin
	out        batch.Batch
	onDemand   bool // see mergeOnDemand
}

// firstMergeRows is how many rows the first batch has.
const firstMergeRows = 16

// A mergeInput is one of the cursors, with its next rows.
type mergeInput struct {
	index int // index of the cursor, which breaks ties
	next  cursor
	batch *batch.Batch
	rows  []int32
}

// mergeSorted merges sorted cursors with the same layout. by has the column of each key. Rows with equal keys keep the
// order of the cursors.
func mergeSorted(parts []cursor, keys []plan.Key, by []int, l *layout) cursor {
	return newMergeIter(parts, keys, by, l).next
}

// mergeOnDemand is mergeSorted for cursors whose next batch may cost a request. It ends its own batch instead of asking for one early.
func mergeOnDemand(parts []cursor, keys []plan.Key, by []int, l *layout) cursor {
	m := newMergeIter(parts, keys, by, l)
	m.onDemand = true
	return m.next
}

func newMergeIter(parts []cursor, keys []plan.Key, by []int, l *layout) *mergeIter {
	m := &mergeIter{keys: keys, keyColumns: by, out: batch.Batch{Columns: newVectors(l)}}
	for i, next := range parts {
		m.heads = append(m.heads, &mergeInput{index: i, next: next})
	}
	return m
}

// An answerDecoder decodes rows from other nodes. It keeps its buffers for the next run.
type answerDecoder struct {
	receiver
	all    batch.Batch // the rows of all answers
	ends   []int       // of each answer in all
	heads  []mergeInput
	merger mergeIter
	merged cursor // the method value merger.next, kept to allocate it once
}

// merge merges answers, each a sorted run of encoded rows from a fragment. It decodes all of them at once.
func (d *answerDecoder) merge(answers [][]byte, keys []plan.Key, by []int, l *layout) (cursor, error) {
	m := &d.merger
	if d.merged == nil {
		d.merged, d.all.Columns, m.out.Columns = m.next, newVectors(l), newVectors(l)
	}
	for _, v := range d.all.Columns {
		v.Truncate(0)
	}
	d.all.Rows, d.ends, d.heads = 0, d.ends[:0], batch.Resize(d.heads[:0], len(answers))
	m.heads, m.keys, m.keyColumns, m.size = m.heads[:0], keys, by, 0
	for i := range answers {
		if err := d.appendAll(d.begin(answers[i:i+1], l)); err != nil {
			return nil, err
		}
		d.ends = append(d.ends, d.all.Rows)
	}
	rows, start := batch.All(d.all.Rows), 0
	for i, end := range d.ends {
		d.heads[i] = mergeInput{index: i, next: emptyCursor, batch: &d.all, rows: rows[start:end]}
		m.heads, start = append(m.heads, &d.heads[i]), end
	}
	return d.merged, nil
}

// appendAll appends the rows of a cursor to all.
func (d *answerDecoder) appendAll(next cursor) error {
	for {
		b, err := next()
		if b == nil || err != nil {
			return err
		}
		for j, v := range d.all.Columns {
			v.Append(b.Columns[j], b.SelectedRows())
		}
		d.all.Rows += b.Rows
	}
}

// load reads the next batch if there are no rows left, and reports whether there are any.
func (h *mergeInput) load() (bool, error) {
	for len(h.rows) == 0 {
		b, err := h.next()
		if b == nil || err != nil {
			return false, err
		}
		h.batch, h.rows = b, b.SelectedRows()
	}
	return true, nil
}

// begin loads the first rows of all inputs into the heap.
func (m *mergeIter) begin() error {
	m.size = firstMergeRows // for a consumer that only wants a few rows
	some := m.heads[:0]
	for _, h := range m.heads {
		ok, err := h.load()
		if err != nil {
			return err
		}
		if ok {
			some = append(some, h)
		}
	}
	m.heads = some
	heap.Init(m)
	return nil
}

// next returns the next rows in the order of all inputs. Batches begin small and grow.
func (m *mergeIter) next() (*batch.Batch, error) {
	if m.size == 0 {
		if err := m.begin(); err != nil {
			return nil, err
		}
	}
	if len(m.heads) > 0 && len(m.heads[0].rows) == 0 {
		if err := m.advance(); err != nil {
			return nil, err
		}
	}
	if len(m.heads) == 0 {
		return nil, nil
	}
	m.out.Rows = 0
	for _, v := range m.out.Columns {
		v.Reset(v.Kind, 0)
	}
	for size := 0; m.out.Rows < m.size && size < batchBytes && len(m.heads) > 0; {
		h := m.heads[0]
		for i, v := range m.out.Columns {
			if from := h.batch.Columns[i]; from.Kind == value.Null {
				v.Append(from, h.rows[:1])
			} else {
				v.AppendValue(from, int(h.rows[0]))
			}
			if len(v.Texts) > 0 {
				size += len(v.Texts[len(v.Texts)-1])
			}
		}
		m.out.Rows++
		if h.rows = h.rows[1:]; len(h.rows) > 0 {
			heap.Fix(m, 0)
		} else if m.onDemand {
			break
		} else if err := m.advance(); err != nil {
			return nil, err
		}
	}
	m.size = min(4*m.size, batch.Size)
	return &m.out, nil
}

// advance reads the next batch of the first input, which has no rows left, and restores the heap.
func (m *mergeIter) advance() error {
	switch ok, err := m.heads[0].load(); {
	case err != nil:
		return err
	case ok:
		heap.Fix(m, 0)
	default:
		heap.Pop(m)
	}
	return nil
}

func (m *mergeIter) Len() int { return len(m.heads) }

func (m *mergeIter) Less(i, j int) bool {
	a, b := m.heads[i], m.heads[j]
	return m.precedes(a, a.rows[0], b, b.rows[0])
}

// precedes reports whether row i of one input comes before row j of another.
func (m *mergeIter) precedes(a *mergeInput, i int32, b *mergeInput, j int32) bool {
	for k, at := range m.keyColumns {
		if c := compareByKey(&m.keys[k], a.batch.Columns[at], int(i), b.batch.Columns[at], int(j)); c != 0 {
			return c < 0
		}
	}
	return a.index < b.index
}

func (m *mergeIter) Swap(i, j int) { m.heads[i], m.heads[j] = m.heads[j], m.heads[i] }
func (m *mergeIter) Push(x any)    { m.heads = append(m.heads, x.(*mergeInput)) }

func (m *mergeIter) Pop() any {
	last := m.heads[len(m.heads)-1]
	m.heads = m.heads[:len(m.heads)-1]
	return last
}
