package plan

import "slices"

// Candidate plans share the subqueries of their conditions, so each is distributed once. A plan for a goal also repeats them: in its
// fallback, for each min or max, and for nulls. Nested subqueries multiply these copies, so a statement has a budget for them.

// maxNestedOperators is after how many operators of nested subqueries, in all candidates, a statement gets no further plan for a goal.
const maxNestedOperators = 10_000

// A subqueryKey has all that the distributed plan of a subquery depends on.
type subqueryKey struct {
	sub, outer Rel
	params     int
	estimates  bool
}

// distributeSubqueries distributes the subqueries of an expression.
func (d *distributor) distributeSubqueries(e *Expr) *Expr {
	return mapSubqueries(e, func(sub Rel) Rel {
		key := subqueryKey{sub: sub, params: d.params, estimates: d.rows != nil}
		if isCorrelated(sub) {
			key.outer = d.outer
		}
		c := d.subqueries[key]
		if c == nil {
			if c = d.distributeCorrelated(sub); d.subqueries == nil {
				d.subqueries = map[subqueryKey]Rel{}
			}
			d.subqueries[key] = c
		}
		_, nested := countOperators(c)
		d.nestedOperators += nested
		return c
	})
}

// splitRowSubqueries divides the filter of a table that has subqueries for each row, which no fragment can run. first tests the conditions
// that need none in the fragment, where they can bound its keys. later is nil if there is nothing to divide.
func (r *Filter) splitRowSubqueries() (later *Expr, first Rel) {
	if _, isTable := r.Input.(*Scan); !isTable || !slices.ContainsFunc(Conjuncts(r.Cond), hasRowSubquery) {
		return nil, nil
	}
	var plain, rest []*Expr
	for _, c := range Conjuncts(r.Cond) {
		if hasRowSubquery(c) || IsVolatile(c) {
			rest = append(rest, c)
		} else {
			plain = append(plain, c)
		}
	}
	if plain == nil {
		return nil, nil
	}
	return Conjunction(rest), addFilter(r.Input, plain)
}

// hasRowSubquery reports whether an expression has a subquery whose result depends on the row.
func hasRowSubquery(e *Expr) bool {
	return (e.Sub != nil && readsRow(e)) || slices.ContainsFunc(e.Args, hasRowSubquery)
}

// mayPlanGoals reports whether the statement is within maxNestedOperators.
func (d *distributor) mayPlanGoals() bool { return d.nestedOperators <= maxNestedOperators }

// countOperators returns the number of operators in a plan, and how many of them are in its subqueries.
func countOperators(r Rel) (all, nested int) {
	count := func(e *Expr) {
		for _, sub := range subqueries(e) {
			n, _ := countOperators(sub)
			all, nested = all+n, nested+n
		}
	}
	EachExpr(r, count)
	inputs := r.Inputs()
	switch r := r.(type) {
	case *Gather:
		for _, e := range r.Given {
			count(e)
		}
	case *Pages:
		if r.Turned != nil {
			inputs = append(inputs, r.Turned)
		}
	}
	for _, in := range inputs {
		n, below := countOperators(in)
		all, nested = all+n, nested+below
	}
	return all + 1, nested
}

// outerRowsOf returns the rows for which an operator computes its expressions, nil if that is not known.
func outerRowsOf(r Rel) Rel {
	switch r := r.(type) {
	case *Filter:
		return r.Input
	case *Project:
		return r.Input
	case *Aggregate:
		return r.Input
	case *Join:
		return r.Left
	}
	return nil
}

// distributeCorrelated distributes the parts of a correlated subquery that do not depend on the outer row. Their
// rows are read once and kept, unless an index serves each outer row. Lookups by key stay as they are, and so do conditions that can fail.
//
// The subquery runs once per outer row, so a fragment that depends on that row costs a round trip to every bucket
// each time.
func (d *distributor) distributeCorrelated(r Rel) Rel {
	if !isCorrelated(r) {
		return d.gatherRows(r)
	}
	if own := d.perOuterRow(r); own != nil {
		return own
	}
	f, ok := r.(*Filter)
	if !ok {
		return rebuild(r, d.distributeCorrelated, d.distributeSubqueries)
	}
	if d.isShortKeyRange(f) {
		return &Filter{f.Input, d.distributeSubqueries(f.Cond)}
	}
	var uncorrelated, correlated, last []*Expr
	for _, c := range Conjuncts(f.Cond) {
		if canFailByRow(c) {
			last = append(last, d.distributeSubqueries(c))
		} else if isCorrelated(&Filter{f.Input, c}) {
			correlated = append(correlated, d.distributeSubqueries(c))
		} else {
			uncorrelated = append(uncorrelated, c)
		}
	}
	return &Filter{d.distributeCorrelated(addFilter(f.Input, uncorrelated)), Conjunction(append(correlated, last...))}
}

// isCorrelated reports whether a query refers to columns of an outer one.
func isCorrelated(r Rel) bool {
	var defined, referenced ColumnSet
	referenced.addRelReferences(r)
	defined.addAllOutputs(r)
	return !referenced.isSubsetOf(defined)
}

// addAllOutputs adds the output columns of all operators in a tree and in its subqueries.
func (s *ColumnSet) addAllOutputs(r Rel) {
	for _, id := range r.Outputs() {
		s.Add(id)
	}
	for _, in := range r.Inputs() {
		s.addAllOutputs(in)
	}
	EachExpr(r, func(e *Expr) {
		e.Walk(func(e *Expr) bool {
			if e.Sub != nil {
				s.addAllOutputs(e.Sub)
			}
			return true
		})
	})
}
