package plan

// A ColumnSet is a set of columns, as a bitmap of their IDs.
type ColumnSet []uint64

func newColumnSet(list []ID) (s ColumnSet) {
	for _, id := range list {
		s.Add(id)
	}
	return s
}

// OutputSet returns the output columns of an operator.
func OutputSet(r Rel) (s ColumnSet) {
	s.addOutputs(r)
	return s
}

// addOutputs adds the output columns of an operator.
func (s *ColumnSet) addOutputs(r Rel) {
	switch r := r.(type) {
	case *Filter:
		s.addOutputs(r.Input)
	case *Sort:
		s.addOutputs(r.Input)
	case *Limit:
		s.addOutputs(r.Input)
	case *Join:
		if s.addOutputs(r.Left); r.Kind != Semi && r.Kind != Anti {
			s.addOutputs(r.Right)
		}
	default:
		for _, id := range r.Outputs() {
			s.Add(id)
		}
	}
}

// Has reports whether the set contains a column.
func (s ColumnSet) Has(id ID) bool {
	w := int(id >> 6)
	return w < len(s) && s[w]&(1<<(id&63)) != 0
}

// Add adds a column. Copies of a set can share its memory: clone a set that others use before adding to it.
func (s *ColumnSet) Add(id ID) {
	s.grow(int(id>>6) + 1)
	(*s)[id>>6] |= 1 << (id & 63)
}

func (s ColumnSet) remove(id ID) {
	if s.Has(id) {
		s[id>>6] &^= 1 << (id & 63)
	}
}

// grow extends the bitmap to at least n words.
func (s *ColumnSet) grow(n int) {
	if n > len(*s) {
		next := make(ColumnSet, n)
		copy(next, *s)
		*s = next
	}
}

// addAll adds the columns of another set.
func (s *ColumnSet) addAll(o ColumnSet) {
	s.grow(len(o))
	for i, w := range o {
		(*s)[i] |= w
	}
}

// intersect returns the columns that are in both sets.
func (s ColumnSet) intersect(o ColumnSet) ColumnSet {
	n := make(ColumnSet, min(len(s), len(o)))
	for i := range n {
		n[i] = s[i] & o[i]
	}
	return n
}

// Intersects reports whether two sets have a column in common.
func (s ColumnSet) Intersects(o ColumnSet) bool {
	for i := range min(len(s), len(o)) {
		if s[i]&o[i] != 0 {
			return true
		}
	}
	return false
}

// isSubsetOf reports whether all columns are in another set.
func (s ColumnSet) isSubsetOf(o ColumnSet) bool {
	for i, w := range s {
		if i >= len(o) && w != 0 || i < len(o) && w&^o[i] != 0 {
			return false
		}
	}
	return true
}

// ExprColumns returns the columns that an expression refers to. For subqueries it includes references to their
// own columns.
func ExprColumns(e *Expr) (s ColumnSet) {
	s.addReferences(e)
	return s
}

// addReferences adds the columns that an expression refers to.
func (s *ColumnSet) addReferences(e *Expr) {
	if e.Op == Column {
		s.Add(e.ID)
	}
	if e.Op == Let {
		s.addReferences(e.Args[0])
		body := ExprColumns(e.Args[1])
		body.remove(e.ID)
		s.addAll(body)
		return
	}
	for _, a := range e.Args {
		s.addReferences(a)
	}
	if e.Sub != nil {
		s.addRelReferences(e.Sub)
	}
}

// addRelReferences adds the columns that an operator and all operators below it refer to.
func (s *ColumnSet) addRelReferences(r Rel) {
	EachExpr(r, s.addReferences)
	if a, ok := r.(*Aggregate); ok {
		for _, id := range a.Group {
			s.Add(id)
		}
	}
	for _, in := range r.Inputs() {
		s.addRelReferences(in)
	}
}

// OuterColumns returns the columns of outer queries that an operator tree refers to.
func OuterColumns(r Rel) ColumnSet {
	var referenced, defined ColumnSet
	referenced.addRelReferences(r)
	defined.addDefined(r)
	for i := range min(len(referenced), len(defined)) {
		referenced[i] &^= defined[i]
	}
	return referenced
}

// addDefined adds the columns that an operator tree and its subqueries define.
func (s *ColumnSet) addDefined(r Rel) {
	switch r.(type) {
	case *Scan, *SystemScan, *Project, *Set, *Values, *Aggregate, *Expand, *Window, *ProjectSet, *Recursive, *WorkingTable, *Shared, *Merge, *Chunk:
		for _, id := range r.Outputs() {
			s.Add(id)
		}
	}
	for _, in := range r.Inputs() {
		s.addDefined(in)
	}
	EachExpr(r, func(e *Expr) {
		e.Walk(func(e *Expr) bool {
			if e.Sub != nil {
				s.addDefined(e.Sub)
			}
			return true
		})
	})
}

// nullRejecting returns the columns that, if they are null, prevent the condition from being true.
//
// A filter with this condition discards the null-extended rows of an outer join, so the join can become an inner one. The
// result errs on the side of too few columns.
func nullRejecting(e *Expr) (s ColumnSet) {
	switch e.Op {
	case And:
		for _, a := range e.Args {
			s.addAll(nullRejecting(a))
		}
		return s
	case Or:
		return intersectAll(e.Args, nullRejecting)
	case AnyOf:
		return rowNullRejecting(e)
	case Not:
		switch a := e.Args[0]; {
		case a.Op == IsNull:
			return nullPropagating(a.Args[0])
		case a.Op == Distinct && a.Args[1].Op == Constant && !a.Args[1].Value.IsNull(): // IS TRUE
			return nullPropagating(a.Args[0])
		}
	}
	return nullPropagating(e)
}

// nullPropagating returns the columns that, if they are null, make the expression null.
func nullPropagating(e *Expr) (s ColumnSet) {
	switch e.Op {
	case Column:
		s.Add(e.ID)
	case Compare, Calculate, Negate, Not, Cast, Assign:
	case Call:
		if e.Func.Nulls {
			return nil
		}
	case And, Or, Coalesce, Greatest, Least:
		return intersectAll(e.Args, nullPropagating)
	case Case:
		if cond, _ := SplitConditional(e); cond != nil && cond.Op == Column {
			s.Add(cond.ID)
		}
		return s
	default:
		return nil
	}
	for _, a := range e.Args {
		s.addAll(nullPropagating(a))
	}
	return s
}

// intersectAll returns the columns that fn returns for every expression of the list.
func intersectAll(list []*Expr, fn func(*Expr) ColumnSet) ColumnSet {
	s := fn(list[0])
	for _, e := range list[1:] {
		s = s.intersect(fn(e))
	}
	return s
}
