package exec

import (
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/virtualtable"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// systemScan compiles the read of a system relation.
func (c *compiler) systemScan(s *plan.SystemScan, need needs) (operator, layout, error) {
	if c.system == nil {
		c.system = &systemReads{plan.SystemLookups(c.ctx, c.root), map[*plan.SystemScan]*systemRead{}}
	}
	l, columns := layout{}, []int{}
	for i, id := range s.Columns {
		if id != 0 && need[id] {
			l.add(id, kindOf(s.Types[i]))
			columns = append(columns, i)
		}
	}
	read, err := c.systemRead(s)
	spare := c.addReusable()
	return func(r *run) cursor {
		it := reuse[systemScanIter](r, spare)
		if it.nextFunc == nil {
			*it = systemScanIter{read: read, columns: columns, copies: newVectors(&l), nextFunc: it.next}
		}
		it.r, it.started = r, false
		return it.nextFunc
	}, l, err
}

// A systemScanIter returns some columns of the rows of a systemRead.
type systemScanIter struct {
	r        *run
	read     *systemRead
	columns  []int // their positions in the relation
	started  bool
	found    []virtualtable.Row // what remains of a lookup
	scanned  []batch.Batch      // or of a scan
	copies   []*batch.Vector
	out      batch.Batch
	nextFunc cursor // the method value next, kept to allocate it once
}

// next returns the cached vectors of a scan, which are read-only, or copies of the rows of a lookup.
func (it *systemScanIter) next() (_ *batch.Batch, err error) {
	if !it.started {
		it.started = true
		if it.found, it.scanned, err = it.read.rows(it.r); err != nil {
			return nil, err
		}
	}
	it.out = batch.Batch{Columns: it.out.Columns[:0]}
	switch {
	case len(it.scanned) > 0:
		it.out.Rows = it.scanned[0].Rows
		for _, column := range it.columns {
			it.out.Columns = append(it.out.Columns, it.scanned[0].Columns[column])
		}
		it.scanned = it.scanned[1:]
	case len(it.found) > 0:
		it.out.Rows = min(len(it.found), batch.Size)
		for j, v := range it.copies {
			v.Reset(v.Kind, it.out.Rows)
			for i, row := range it.found[:it.out.Rows] {
				v.Set(i, row.Value(it.columns[j]))
			}
		}
		it.out.Columns = append(it.out.Columns, it.copies...)
		it.found = it.found[it.out.Rows:]
	default:
		return nil, nil
	}
	return &it.out, nil
}
