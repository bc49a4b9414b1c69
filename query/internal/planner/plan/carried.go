package plan

import "slices"

// AllowReferences lets the result columns of a bound query at some positions have references in place of attached values. MarkCarried
// then spares the scans those values that the query only passes on.
func AllowReferences(q *Query, positions []int) { q.carried = positions }

// AllowedReferences returns the positions of AllowReferences.
func AllowedReferences(q *Query) []int { return q.carried }

// MarkCarried sets Scan.Carried in the final plan of a bound query.
func MarkCarried(bound, final *Query) {
	if len(bound.carried) == 0 {
		return
	}
	// Only the bound plan shows all expressions to EachExpr, and only the final one has the operators that the optimizer has added.
	var f columnFlow
	for _, q := range [...]*Query{bound, final} {
		f.scans = f.scans[:0]
		for i := range q.Columns {
			if slices.Contains(bound.carried, i) {
				f.carried.Add(q.Columns[i].ID)
			} else {
				f.used.Add(q.Columns[i].ID)
			}
		}
		f.follow(q.Rel)
	}
	for _, s := range f.scans {
		s.Carried = nil
		for i, id := range s.Columns {
			if f.carried.Has(id) && !f.used.Has(id) {
				s.Carried = append(s.Carried, i)
			}
		}
	}
}

// A columnFlow traces columns from the result of a plan to its scans.
type columnFlow struct {
	carried ColumnSet // are copied to a result column that allows references
	used    ColumnSet // an operator or the caller looks at their values
	scans   []*Scan
}

// follow visits an operator before those that produce its columns.
func (f *columnFlow) follow(r Rel) {
	switch r := r.(type) {
	case *Scan:
		f.scans = append(f.scans, r)
	case *Project:
		for _, c := range r.Columns {
			if c.Expr.Op != Column || f.used.Has(c.ID) {
				f.used.addReferences(c.Expr)
			} else if f.carried.Has(c.ID) {
				f.carried.Add(c.Expr.ID)
			}
		}
	case *Filter, *Join, *Lookup, *Probe, *Sort, *Limit, *Gather, *Pages, *WithParams, *BloomBuild, *BloomProbe:
		EachExpr(r, f.used.addReferences)
	default: // it may compare whole rows
		f.used.addRelReferences(r)
		f.used.addDefined(r)
		return
	}
	for _, in := range slices.Backward(r.Inputs()) { // the right side of a lateral join refers to the left
		f.follow(in)
	}
}
