package exec

import (
	"cmp"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// A recursiveOp runs a recursive query. Each step runs the second term as a program of its own, so that nothing that
// it computes once is kept for the next step.
type recursiveOp struct {
	*plan.Recursive
	reportIndex         int // its index in Report
	layout              layout
	nonRecursive        operator
	nonRecursiveColumns []int // the columns of nonRecursive
	recursiveTerm       *subquery
}

// recursive compiles a recursive query.
func (c *compiler) recursive(s *plan.Recursive) (operator, layout, error) {
	o := &recursiveOp{Recursive: s, reportIndex: len(c.rels) - 1}
	ids := s.First.Outputs()
	var in layout
	var err error
	if o.nonRecursive, in, err = c.rel(s.First, newNeeds(ids)); err != nil {
		return nil, in, err
	}
	for i, id := range ids {
		at, err := in.find(id)
		if err != nil {
			return nil, in, err
		}
		o.nonRecursiveColumns = append(o.nonRecursiveColumns, at)
		o.layout.add(s.Columns[i], in.kinds[at])
	}
	o.recursiveTerm, err = c.compileSubquery(s.Next, s.Next.Outputs(), &layout{})
	return o.begin, o.layout, err
}

// newNeeds returns the set of the columns in list.
func newNeeds(list []plan.ID) needs {
	n := needs{}
	for _, id := range list {
		n[id] = true
	}
	return n
}

// begin starts a run of the recursive query, and returns the cursor of its rows.
func (o *recursiveOp) begin(r *run) cursor {
	s := &recursion{recursiveOp: o, r: r}
	if o.Distinct {
		s.seen, s.seenMemory.r = newHashTable(o.layout.kinds), r
	}
	return s.next
}

// A recursion is a run of a recursiveOp.
type recursion struct {
	*recursiveOp
	r     *run
	last  *workingRows // the rows of the last step; nil in the first
	added *workingRows // the rows that the running step has returned so far
	step  cursor       // of the running step; nil between steps
	term  nestedRun    // the run of the recursive term
	// seen has all rows if duplicates are left out, and seenMemory is its memory. It cannot be partitioned, because the
	// rows of each step depend on it.
	seen       *hashTable
	seenMemory reservation
	numbers    []int32
	pick       []int32
}

// next returns the rows of each iteration of WITH RECURSIVE, until one adds no rows. It returns them while the iteration runs,
// because that can be endless itself.
func (s *recursion) next() (*batch.Batch, error) {
	for {
		if err := s.r.ctx.Err(); err != nil {
			return nil, err
		}
		if s.step == nil {
			if s.last != nil && s.last.rows == 0 {
				s.last.setReserved(0)
				if s.seen != nil {
					s.seenMemory.setReserved(0)
				}
				return nil, nil
			}
			if err := s.beginStep(); err != nil {
				return nil, err
			}
		}
		if b, err := s.stepRows(); b != nil || err != nil {
			return b, err
		}
		if err := s.added.finish(); err != nil {
			return nil, err
		}
		if s.last != nil {
			s.last.setReserved(0)
		}
		s.last, s.step = s.added, nil
	}
}

// beginStep starts an iteration: the non-recursive term first, later the recursive term on the rows of the last one.
func (s *recursion) beginStep() error {
	s.added = newWorkingRows(s.r, &s.layout, s.reportIndex)
	if s.last == nil {
		s.step = selectColumns(s.nonRecursive(s.r), s.nonRecursiveColumns)
		return nil
	}
	of, err := s.recursiveTerm.outerValues(s.r, &oneRow, batch.All(1))
	if err != nil {
		return err
	}
	s.publishWorkingTable()
	p := s.recursiveTerm.Program
	n := p.begin(s.r.ctx, s.r.input, rowValues(of, 0))
	n.caller = s.r
	n.outermost, n.parent = s.r.outermostRun(), s.r // the parent releases its memory if a LIMIT ends the query
	s.term = nestedRun{program: p, run: n, rows: p.root(n)}
	s.step = s.term.next
	return nil
}

// outermostRun returns the run of the outermost query, which keeps the working tables.
func (r *run) outermostRun() *run { return cmp.Or(r.outermost, r) }

// publishWorkingTable makes the rows of the last step those that the recursive term reads.
func (s *recursion) publishWorkingTable() {
	home := s.r.outermostRun()
	if home.workingTables == nil {
		home.workingTables = map[plan.ID]*workingRows{}
	}
	home.workingTables[s.Table] = s.last
}

// stepRows returns the next new rows of the running step, and adds them to s.added. It returns nil at the end of the step.
func (s *recursion) stepRows() (*batch.Batch, error) {
	for {
		s.publishWorkingTable() // a copy of this operator may have run since the last call
		b, err := s.step()
		if b != nil && err == nil && s.seen != nil {
			b, err = s.unseen(b)
		}
		if b == nil || err != nil {
			return nil, err
		}
		if b.Len() > 0 {
			return b, s.added.add(b)
		}
		if err := s.r.ctx.Err(); err != nil {
			return nil, err
		}
	}
}

// unseen returns the rows of a batch that no step had before, each once, and adds them to s.seen.
func (s *recursion) unseen(b *batch.Batch) (*batch.Batch, error) {
	if len(s.numbers) < b.Rows {
		s.numbers = make([]int32, max(b.Rows, batch.Size))
	}
	had, rows := s.seen.count, b.SelectedRows()
	s.seen.lookup(b.Columns, rows, s.numbers, true)
	if !s.seenMemory.tryGrowTo(s.seen.bytesAfterBatch()) {
		return nil, s.r.input.budget.outOfMemoryError()
	}
	s.pick = s.pick[:0]
	first := make([]bool, s.seen.count-had)
	for _, i := range rows {
		if n := int(s.numbers[i]) - had; n >= 0 && !first[n] {
			first[n] = true
			s.pick = append(s.pick, i)
		}
	}
	return &batch.Batch{Rows: b.Rows, Some: true, Pick: s.pick, Columns: b.Columns}, nil
}

// workingRows are the rows of one step, in memory or in the temporary file.
type workingRows struct {
	spiller
	layout  *layout
	store   *columnStore
	spilled *spillStream // nil: all rows are in store
	rows    int64
}

// add appends the selected rows of a batch. Once they exceed memory, it moves all rows to the temporary file.
func (w *workingRows) add(b *batch.Batch) error {
	w.rows += int64(b.Len())
	if w.spilled != nil {
		return w.spilled.add(b)
	}
	w.store.append(b.Columns, b.SelectedRows())
	if w.tryGrowTo(w.store.bytes) {
		return nil
	}
	w.spilled = w.newStream(w.layout)
	kept := w.store
	w.store = nil
	w.setReserved(int64(w.blockBytes()))
	return w.spilled.add(&batch.Batch{Rows: kept.rows, Columns: kept.columns})
}

// finish writes the last block of the spilled rows, if there are any. No rows are added afterwards.
func (w *workingRows) finish() error {
	if w.spilled != nil {
		return w.spilled.finish()
	}
	return nil
}

// cursor returns the rows. There can be several cursors.
func (w *workingRows) cursor() cursor {
	if w.spilled != nil {
		return w.spilled.read()
	}
	return w.store.cursorOf(w.layout, rowIndexes(w.store.rows), len(w.layout.ids))
}

// workingTable compiles a reference of a recursive query to itself.
func (c *compiler) workingTable(w *plan.WorkingTable) (operator, layout, error) {
	var l layout
	for i, id := range w.Columns {
		l.add(id, kindOf(w.Types[i]))
	}
	return func(r *run) cursor { return r.outermostRun().workingTables[w.Table].cursor() }, l, nil
}
