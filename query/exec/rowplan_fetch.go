package exec

import (
	"errors"
	"slices"
	"unsafe"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// rowAtKey reads the row of a table whose primary key, or key in a unique index, the condition determines.
func (c *rowCompiler) rowAtKey(s *plan.Scan, cond *plan.Expr, need needs) bool {
	t := s.Table
	if t.Index != 0 || s.Search != nil {
		return false
	}
	f := &rowFetch{table: t, first: c.addSlots(len(t.Columns))}
	switch {
	case s.Given > 0:
		f.key = c.givenKey(s, f.first)
	case cond != nil:
		f.key = c.keyValues(s, cond, t.Key, f.first)
		for i := range t.Indexes {
			if x := &t.Indexes[i]; f.key == nil && x.Unique && !x.Filling && !x.Computes() {
				f.key, f.index = c.keyValues(s, cond, x.Columns, f.first), x
			}
		}
	}
	if f.key == nil {
		c.plan.slots = f.first
		return false
	}
	c.place(f, s, need)
	c.addStep(f.fetch)
	return true
}

// place records the slots of the needed columns of a scan.
func (c *rowCompiler) place(f *rowFetch, s *plan.Scan, need needs) {
	f.carried = s.Carried
	for i, id := range s.Columns {
		if id != 0 && need[id] {
			c.slotOf[id], f.needed = f.first+i, append(f.needed, i)
		}
	}
}

// givenKey returns the assignments of the primary key's columns from the Lookup above, or nil unless that has them all.
func (c *rowCompiler) givenKey(s *plan.Scan, first int) (list []rowAssignment) {
	if c.lookup == nil || c.lookup.Scan() != s || len(c.lookup.Keys) != len(s.Table.Key) {
		return nil
	}
	for i, column := range s.Table.Key {
		x := c.lookup.Keys[i]
		e := c.expr(x)
		if e == nil || kindOf(x.Type) != s.Table.Columns[column].Type.Kind {
			return nil
		}
		list = append(list, rowAssignment{first + column, e})
	}
	return list
}

// keyValues returns the assignments of a key's columns, whose slots begin at first, from the equalities in a condition. It
// returns nil if one is missing.
func (c *rowCompiler) keyValues(s *plan.Scan, cond *plan.Expr, columns []int, first int) (list []rowAssignment) {
	for n, column := range columns {
		for _, x := range plan.Conjuncts(cond) {
			at, by := plan.RestrictionOf(s, x, plan.IsStatementConstant)
			with := by.EqualTo()
			if len(list) > n || at != column || with == nil {
				continue
			}
			if e := c.expr(with); e != nil {
				list = append(list, rowAssignment{first + column, e})
			}
		}
		if len(list) == n {
			return nil
		}
	}
	return list
}

// A rowFetch reads a row by its key into the slots from first on, one for each column of the table.
type rowFetch struct {
	table   *catalog.Table
	index   *catalog.Index // nil for the primary key
	key     []rowAssignment
	first   int
	needed  []int // columns
	carried []int // see plan.Scan
}

func (f *rowFetch) fetch(r *rowRun) (bool, error) {
	row := r.slots[f.first:][:len(f.table.Columns)]
	key, err := f.rowKey(r, row)
	if key == "" || err != nil {
		return false, err
	}
	data, found, err := r.row(key, f)
	if found && err == nil {
		err = f.decode(r, key, data)
	}
	return found && err == nil, err
}

// row reads a row. After a page it does so only on this node: a Program would fetch all rows in one round trip.
func (r *rowRun) row(key string, used Projection) (data []byte, found bool, err error) {
	if r.page != nil && r.page.source.IsRemote(key, key) {
		return nil, false, ErrNeedsProgram
	}
	return r.source.Row(r.ctx, key, used)
}

// decode decodes a row into its slots.
func (f *rowFetch) decode(r *rowRun, key string, data []byte) error {
	err := f.table.Decode(key, unsafe.String(unsafe.SliceData(data), len(data)), r.slots[f.first:][:len(f.table.Columns)])
	if large, ok := errors.AsType[*catalog.LargeError](err); ok {
		return f.readLargeValues(r, key, large.Places)
	}
	return err
}

// rowKey returns the key of the row, empty if there is none. It uses row for the key's values.
func (f *rowFetch) rowKey(r *rowRun, row []value.Value) (string, error) {
	if err := r.assign(f.key); err != nil || slices.ContainsFunc(f.key, func(a rowAssignment) bool { return r.slots[a.slot].IsNull() }) {
		return "", err
	}
	if f.index == nil {
		r.key = f.table.AppendRowKey(r.key[:0], row)
		return string(r.key), nil
	}
	entry, found, err := r.row(f.table.UniqueKey(f.index, row), nil)
	if !found || err != nil {
		return "", err
	}
	return f.table.Owner(string(entry))
}
