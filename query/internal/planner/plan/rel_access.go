package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// EachAccess calls visit for each read of a table in a distributed plan, with the ID of its index, which is 0 for the primary key. The
// lookup of the rows of index entries belongs to the read of the index.
func EachAccess(r Rel, visit func(t *catalog.Table, index uint16, sequential bool)) {
	EachExpr(r, func(e *Expr) {
		for _, sub := range subqueries(e) {
			EachAccess(sub, visit)
		}
	})
	inputs := r.Inputs()
	switch r := r.(type) {
	case *Fallback:
		inputs = []Rel{r.Try}
	case *Lookup:
		if r.Keys != nil && r.Scan().Table.Index == 0 && readsEntriesOf(r.Left, r.Scan().Table) {
			inputs = []Rel{r.Left}
		}
	case *Probe:
		if r.Search == nil {
			visit(r.Scan.Table, r.Scan.Table.Index, false)
			return
		}
	case *Scan:
		r.visitAccess(nil, visit)
	case *Filter:
		if s, ok := r.Input.(*Scan); ok {
			s.visitAccess(Conjuncts(r.Cond), visit)
			return
		}
	}
	for _, in := range inputs {
		EachAccess(in, visit)
	}
}

// readsEntriesOf reports whether the rows of an operator are the entries of an index of a table.
func readsEntriesOf(r Rel, t *catalog.Table) bool {
	switch r := r.(type) {
	case *Scan:
		return r.Table.ID == t.ID && r.Table.Index != 0
	case *Lookup:
		return readsEntriesOf(r.Right, t)
	case *Set:
		return readsEntriesOf(r.Left, t) || readsEntriesOf(r.Right, t)
	case *Chunk:
		return r.entries != nil && r.entries.ID == t.ID
	}
	return len(r.Inputs()) == 1 && readsEntriesOf(r.Inputs()[0], t)
}

// visitAccess is EachAccess for a scan with conditions.
func (r *Scan) visitAccess(conds []*Expr, visit func(t *catalog.Table, index uint16, sequential bool)) {
	if r.Table.Index != 0 || r.Given > 0 || r.findsByKey(conds) {
		visit(r.Table, r.Table.Index, false)
		return
	}
	if r.Search != nil {
		for _, id := range r.Search.Indexes() {
			visit(r.Table, id, false)
		}
		return
	}
	if x, _ := UniqueKeysOf(r, conds, IsKeyValue); x != nil {
		visit(r.Table, x.ID, false)
		return
	}
	visit(r.Table, 0, true)
}

// MayRejectRows reports whether a query can leave out a row that it has read by one of its unique keys.
func MayRejectRows(r Rel) bool {
	switch r := r.(type) {
	case *Project, *Sort, *WithParams:
		return MayRejectRows(r.Inputs()[0])
	case *Filter:
		s, ok := r.Input.(*Scan)
		if !ok {
			return true
		}
		conds := Conjuncts(r.Cond)
		areAll := func(columns []int) bool {
			k := s.rangesOf(columns, conds)
			return k.Exact && k.Fixed >= len(conds)
		}
		return !areAll(s.Table.Key) && !slices.ContainsFunc(s.Table.Indexes, func(x catalog.Index) bool { return !x.Computes() && areAll(x.Columns) })
	}
	return true
}

// JoinsOnlyByKey reports whether a query joins the scan that has some columns by its primary key, and by nothing else. It then returns each
// row that it looks up there.
func JoinsOnlyByKey(r Rel, columns ColumnSet) bool {
	switch r := r.(type) {
	case *Project:
		return JoinsOnlyByKey(r.Input, columns)
	case *Join:
		if r.On == nil || (r.Kind != Inner && r.Kind != Semi) {
			return false
		}
		conds := Conjuncts(r.On)
		isLookedUp := func(side, other Rel) bool {
			s, ok := side.(*Scan)
			if !ok || len(conds) != len(s.Table.Key) || !OutputSet(s).Intersects(columns) {
				return false
			}
			known := determinedColumns(OutputSet(other), conds, OutputSet(s))
			return !slices.ContainsFunc(s.Table.Key, func(i int) bool { return !known.Has(s.Columns[i]) })
		}
		return isLookedUp(r.Left, r.Right) || isLookedUp(r.Right, r.Left)
	}
	return false
}

// ReturnsKeyRange reports whether a query returns all rows in some ranges of a primary key, and reads no others.
func ReturnsKeyRange(r Rel) bool {
	switch r := r.(type) {
	case *Project:
		return !OwnReads(r) && ReturnsKeyRange(r.Input)
	case *Filter:
		s, ok := r.Input.(*Scan)
		return ok && !OwnReads(r) && s.rangesOf(s.Table.Key, Conjuncts(r.Cond)).Exact
	}
	return false
}
