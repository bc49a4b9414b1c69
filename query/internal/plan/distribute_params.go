package plan

import (
	"slices"
	"strings"
)

// WithParams runs its input with further parameters, which are numbered after those that it has itself. So a fragment or an index can use
// a value that only the session's node can compute, such as a column of an outer row.
type WithParams struct {
	Input  Rel
	Values []*Expr
}

// Outputs implements Rel.
func (r *WithParams) Outputs() []ID { return r.Input.Outputs() }

// Inputs implements Rel.
func (r *WithParams) Inputs() []Rel { return []Rel{r.Input} }

func (r *WithParams) explainLine() string {
	list := make([]string, len(r.Values))
	for i, e := range r.Values {
		list[i] = e.String()
	}
	return "with parameters " + strings.Join(list, ", ")
}

// minIndexedRows is the size of a table from which a search of an index for each outer row costs less than to filter all rows in memory.
const minIndexedRows = 5_000

// perOuterRow plans a correlated subquery as a query of its own that runs for each outer row, if an index or a key then finds the rows
// of a large table. Otherwise it returns nil.
func (d *distributor) perOuterRow(r Rel) Rel {
	if d.rows == nil || ReadsWorkingTable(r) {
		return nil
	}
	var own ColumnSet
	own.addAllOutputs(r)
	w := new(WithParams)
	in := Map(r, func(e *Expr) *Expr {
		return RewriteDeep(e, func(e *Expr) *Expr {
			if e.Op == Let {
				own.Add(e.ID)
			}
			if e.Op != Column || own.Has(e.ID) {
				return e
			}
			i := slices.IndexFunc(w.Values, func(v *Expr) bool { return v.ID == e.ID })
			if i < 0 {
				i, w.Values = len(w.Values), append(w.Values, e)
			}
			return &Expr{Op: Param, Type: e.Type, N: d.params + i + 1, At: e.At}
		})
	})
	if isCorrelated(in) || !d.searchesByParams(in) {
		return nil
	}
	defer func(params int) { d.params = params }(d.params)
	d.params += len(w.Values)
	w.Input = d.gatherRows(in)
	return w
}

// searchesByParams reports whether a condition with a parameter beyond d.params lets a large table be searched instead of scanned. A
// lookup by key needs no query of its own.
func (d *distributor) searchesByParams(r Rel) bool {
	f, _ := r.(*Filter)
	if f == nil {
		return d.seeksByParams(r) || slices.ContainsFunc(r.Inputs(), d.searchesByParams)
	}
	s, ok := f.Input.(*Scan)
	if !ok {
		return d.searchesByParams(f.Input)
	}
	conds := Conjuncts(f.Cond)
	others := slices.DeleteFunc(slices.Clone(conds), d.hasOuterParam)
	if isKeyLookup(f, nil) || d.rows(s) < minIndexedRows {
		return false
	}
	if m := d.tokenMatcher(s, conds, isKeyValue); m != nil && slices.ContainsFunc(m.conds, d.hasOuterParam) {
		return true
	}
	return d.accessCost(s, conds) < d.accessCost(s, others) || d.cheapestSearch(s, conds) != nil && d.cheapestSearch(s, others) == nil
}

// seeksByParams reports whether an operator needs only the first rows of a large table in the order of a key or an index, from where a
// parameter beyond d.params says. The previous row of an outer row is such a query.
func (d *distributor) seeksByParams(r Rel) bool {
	if a, ok := r.(*Aggregate); ok {
		extreme := d.withExtremeRows(a)
		return extreme != a && d.searchesByParams(extreme.Input)
	}
	limit, ok := r.(*Limit)
	return ok && d.seeks(limit, func(p *orderedPlan) bool {
		if p.path == nil || p.joins {
			return false
		}
		t := p.path.search
		return slices.ContainsFunc(p.path.conds, d.hasOuterParam) && !isKeyLookup(t.table, nil) && seeksPay(d.outer, t.scan, d.rows)
	})
}

// hasOuterParam reports whether a condition has a parameter beyond d.params.
func (d *distributor) hasOuterParam(c *Expr) (outer bool) {
	c.Walk(func(e *Expr) bool {
		outer = outer || e.Op == Param && e.N > d.params
		return !outer
	})
	return outer
}

// accessCost returns the cost of finding all rows of a table that satisfy some conditions, in the unit of costSeek.
func (d *distributor) accessCost(s *Scan, conds []*Expr) float64 {
	cost := d.rows(s)
	if ranges := s.rangesOf(s.Table.Key, conds); ranges.Conds != nil {
		cost = min(cost, costSeek+costEntry*d.rowsIn(ranges, s))
	}
	if w := d.cheapestSearch(s, conds); w != nil {
		cost = min(cost, w.cost)
	}
	return cost
}
