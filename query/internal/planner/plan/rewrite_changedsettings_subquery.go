package plan

import "slices"

// A subquery of a condition can change a setting in a part that does not depend on the row. PostgreSQL usually runs that part before the scan,
// as the first input of a join. Here it does so too, or the statement is refused.

// splitChangeInSubquery is splitFirstChange for such a part with exactly one row, in a subquery that each row needs.
func (w *settingRewriter) splitChangeInSubquery(f *Filter) (first, rest Rel) {
	var visit func(e *Expr) *Expr
	visit = func(e *Expr) *Expr {
		if first != nil || slices.Contains([]Op{Or, Case, Coalesce}, e.Op) { // these may never evaluate an operand
			return e
		}
		c := *e
		c.Args = MapExprs(e.Args, visit)
		if e.Sub != nil && first == nil {
			c.Sub = mapIndependentChanges(e, func(part Rel) Rel {
				// A value waits for the first row, unless it is known to set something: most volatile functions do not.
				if first != nil || !hasExactlyOneRow(part) || (e.Op == Scalar && CallsBelow(part)&(CallsSetConfig|CallsSetter) == 0) {
					return part
				}
				if !SharedIn(part).isSubsetOf(SharedIn(e.Sub)) { // it must stay below its With
					return part
				}
				first = part
				return w.outerRow(part, part == e.Sub)
			})
		}
		return &c
	}
	rest = &Filter{f.Input, visit(f.Cond)}
	if first == nil || w.countCalls(rest) == 0 {
		return nil, nil
	}
	return first, rest
}

// outerRow returns what stands in for a part that has moved out of its subquery. The columns of a whole subquery are known by their positions.
func (w *settingRewriter) outerRow(part Rel, isWhole bool) Rel {
	if !isWhole {
		return singleRow()
	}
	p := &Project{Input: singleRow()}
	for _, id := range part.Outputs() {
		w.query.Last++
		p.Columns = append(p.Columns, Computed{w.query.Last, ColumnRef(id, ColumnType(part, id))})
	}
	return p
}

// mapIndependentChanges returns the subquery of e, with fn applied to its largest parts that may change a setting and have no outer columns.
func mapIndependentChanges(e *Expr, fn func(part Rel) Rel) Rel {
	var visit func(r Rel) Rel
	visit = func(r Rel) Rel {
		switch _, isList := r.(*Project); {
		case CallsBelow(r)&ChangesSettings == 0:
			return r
		case isCorrelated(r), isList && r == e.Sub && e.Op == Exists: // the select list of EXISTS does not run
			return rebuild(r, visit, func(e *Expr) *Expr { return e })
		}
		return fn(r)
	}
	return visit(e.Sub)
}

// hasUnorderedSubquery reports whether a condition of r calls set_config in such a part, while an input reads a setting.
func (w *settingRewriter) hasUnorderedSubquery(r Rel) (found bool) {
	if !hasCondition(r) {
		return false
	}
	EachExpr(r, func(cond *Expr) {
		cond.Walk(func(e *Expr) bool {
			if e.Sub != nil {
				mapIndependentChanges(e, func(part Rel) Rel {
					const volatileSetter = CallsSetter | CallsWriter // a stable one only caches a value
					calls := CallsBelow(part)
					found = found || calls&CallsSetConfig != 0 || calls&volatileSetter == volatileSetter
					return part
				})
			}
			return !found
		})
	})
	return found && slices.ContainsFunc(r.Inputs(), func(in Rel) bool { return w.countCalls(in) > 0 })
}
