package plan

import "slices"

// Magic decorrelation (Seshadri, Pirahesh and Leung, Complex Query Decorrelation, 1996) is the fallback for a correlated
// condition that cannot be pulled up, such as an inequality below GROUP BY. A copy of the outer rows, the magic set or
// domain, is pushed into the subquery. The outer references then name columns of the copy, and the subquery computes its
// result for all outer rows at once. The only remaining correlation is an equality on the key of the outer rows.
//
// The paper uses the distinct values of the correlation columns. This code copies the whole outer input and requires a key
// without nulls, so that plain equality finds each outer row's results.

// maxCopied is how many operators may be duplicated to remove subqueries. Nested subqueries would otherwise grow
// a plan exponentially.
const maxCopied = 300

// chargeCopyBudget adds the operators of a tree to the count of copied ones, and reports whether that is still within
// maxCopied. It returns false for a volatile tree, which must never be copied.
func (o *optimizer) chargeCopyBudget(r Rel) bool {
	if Volatile(r) {
		return false
	}
	var count func(r Rel)
	count = func(r Rel) {
		o.copied++
		for _, in := range r.Inputs() {
			count(in)
		}
		EachExpr(r, func(e *Expr) {
			e.Walk(func(e *Expr) bool {
				if e.Sub != nil {
					count(e.Sub)
				}
				return true
			})
		})
	}
	count(r)
	return o.copied <= maxCopied
}

// joinDomain decorrelates an operator for which there is no other rule. It computes the outer rows a second time
// and joins them with the operator. It adds to p.conds the conditions that join the result with the outer rows by their key.
// It reports false if the outer rows have no key or cannot be copied, or if the operator cannot be inlined.
func (p *decorrelator) joinDomain(r Rel) (Rel, bool) {
	key := notNullKey(p.outerRows)
	if key == nil || !p.optimizer.chargeCopyBudget(p.outerRows) {
		return nil, false
	}
	domain, mapping := p.optimizer.copyWithNewIDs(p.outerRows)
	e := lateralInliner{p.optimizer, OutputSet(domain), p.pinsConditions || containsAggregate(r)}
	inlined, ok := e.inline(domain, renameColumns(r, mapping))
	if !ok {
		return nil, false
	}
	for _, id := range key {
		t := ColumnType(p.outerRows, id)
		p.conds = append(p.conds, &Expr{Op: Compare, Type: Boolean, Args: []*Expr{ColumnRef(mapping[id], t), ColumnRef(id, t)}})
	}
	return inlined, true
}

func containsAggregate(r Rel) bool {
	_, is := r.(*Aggregate)
	return is || slices.ContainsFunc(r.Inputs(), containsAggregate)
}

// notNullKey returns a unique key of an operator whose columns are never null, nil if there is none.
func notNullKey(r Rel) (key []ID) {
	notNull := notNullColumns(r)
	for _, id := range r.Outputs() {
		if notNull.Has(id) && !slices.Contains(key, id) {
			key = append(key, id)
		}
	}
	if len(key) == 0 || !isUniqueOn(r, newColumnSet(key), true) {
		return nil
	}
	for i := len(key) - 1; i >= 0 && len(key) > 1; i-- {
		if smaller := slices.Delete(slices.Clone(key), i, i+1); isUniqueOn(r, newColumnSet(smaller), true) {
			key = smaller
		}
	}
	return key
}
