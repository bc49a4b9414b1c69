package plan

// EachExpr calls visit for the expressions of an operator.
func EachExpr(r Rel, visit func(*Expr)) {
	visitOptional := func(e *Expr) {
		if e != nil {
			visit(e)
		}
	}
	switch r := r.(type) {
	case *Filter:
		visit(r.Cond)
	case *While:
		visit(r.Cond)
	case *Project:
		for i := range r.Columns {
			visit(r.Columns[i].Expr)
		}
	case *Join:
		visitOptional(r.On)
	case *Lookup:
		visitOptional(r.On)
	case *Aggregate:
		for i := range r.Aggs {
			a := &r.Aggs[i]
			for _, e := range a.Args {
				visit(e)
			}
			visitOptional(a.Filter)
			for j := range a.Order {
				visit(a.Order[j].Expr)
			}
		}
	case *Window:
		r.eachExpr(visit)
	case *ProjectSet:
		for i := range r.Runs {
			for _, e := range [...]*Expr{r.Runs[i].From, r.Runs[i].To, r.Runs[i].By, r.Runs[i].List} {
				visitOptional(e)
			}
		}
	case *Expand:
		for _, k := range r.Keys {
			visit(k.Expr)
		}
	case *Sort:
		for i := range r.Keys {
			visit(r.Keys[i].Expr)
		}
	case *Limit:
		visitOptional(r.Count)
		visitOptional(r.Offset)
	case *LockRows:
		for _, e := range r.Keys {
			visit(e)
		}
	case *WithParams:
		for _, e := range r.Values {
			visit(e)
		}
	case *Values:
		for _, row := range r.Rows {
			for _, e := range row {
				visit(e)
			}
		}
	}
}

// Map returns an operator tree with fn applied to all expressions. fn has to handle subqueries itself.
func Map(r Rel, fn func(*Expr) *Expr) Rel {
	return rebuild(r, func(in Rel) Rel { return Map(in, fn) }, fn)
}

// rebuild returns an operator with rel applied to its inputs and fn to its expressions.
//
// Most passes handle the operators that they care about and leave the rest to rebuild. A new operator needs a case here
// and in EachExpr. A Gather, Pages and Chunks are returned unchanged: passes over a distributed plan handle them themselves.
func rebuild(r Rel, rel func(Rel) Rel, fn func(*Expr) *Expr) Rel {
	optional := func(e *Expr) *Expr {
		if e == nil {
			return nil
		}
		return fn(e)
	}
	switch r := r.(type) {
	case *Scan:
		if r.Search != nil {
			c := *r
			c.Search = r.Search.rebuild(fn)
			return &c
		}
	case *Filter:
		return &Filter{rel(r.Input), fn(r.Cond)}
	case *Project:
		c := &Project{Input: rel(r.Input), Columns: make([]Computed, len(r.Columns))}
		for i, col := range r.Columns {
			c.Columns[i] = Computed{col.ID, fn(col.Expr)}
		}
		return c
	case *Join:
		c := *r
		c.Left, c.Right, c.On = rel(r.Left), rel(r.Right), optional(r.On)
		return &c
	case *Lookup:
		c := *r
		if c.Left, c.Right, c.On = rel(r.Left), rel(r.Right), optional(r.On); r.Keys != nil {
			c.Keys = MapExprs(r.Keys, fn)
		}
		return &c
	case *Aggregate:
		return &Aggregate{rel(r.Input), r.Group, mapAggs(r.Aggs, fn), r.One}
	case *Expand:
		return r.rebuild(rel(r.Input), fn)
	case *Partial:
		c := *r
		c.Input, c.Aggs = rel(r.Input), mapAggs(r.Aggs, fn)
		return &c
	case *Final:
		c := *r
		c.Input, c.Aggs = rel(r.Input), mapAggs(r.Aggs, fn)
		return &c
	case *BloomBuild:
		c := *r
		c.Input, c.Keys = rel(r.Input), MapExprs(r.Keys, fn)
		return &c
	case *BloomProbe:
		c := *r
		c.Input, c.Keys = rel(r.Input), MapExprs(r.Keys, fn)
		return &c
	case *Window:
		return RebuildWindow(r, rel(r.Input), fn)
	case *ProjectSet:
		return RebuildProjectSet(r, rel(r.Input), fn)
	case *Sort:
		return &Sort{rel(r.Input), mapKeys(r.Keys, fn)}
	case *Limit:
		return &Limit{rel(r.Input), optional(r.Count), optional(r.Offset)}
	case *LockRows:
		c := *r
		c.Input = rel(r.Input) // first: simplify then knows which keys are copies
		c.Keys = MapExprs(r.Keys, fn)
		return &c
	case *Set:
		c := *r
		c.Left, c.Right = rel(r.Left), rel(r.Right)
		return &c
	case *Recursive:
		return r.rebuild(rel)
	case *With:
		return r.of(rel(r.Input), rel(r.Query))
	case *Probe:
		c := *r
		c.Input = rel(r.Input)
		return &c
	case *WithParams:
		return &WithParams{rel(r.Input), MapExprs(r.Values, fn)}
	case *Merge:
		c := *r
		c.Left, c.Right = rel(r.Left), rel(r.Right)
		return &c
	case *While:
		return &While{rel(r.Input), fn(r.Cond)}
	case *Fallback:
		return &Fallback{rel(r.Try), rel(r.Full)}
	case *Values:
		c := &Values{Columns: r.Columns, Rows: make([][]*Expr, len(r.Rows)), Types: r.Types}
		for i := range r.Rows {
			c.Rows[i] = MapExprs(r.Rows[i], fn)
		}
		return c
	}
	return r
}

// mapSubqueries returns an expression with rel applied to its subqueries.
func mapSubqueries(e *Expr, rel func(Rel) Rel) *Expr {
	return e.Rewrite(func(e *Expr) *Expr {
		if e.Sub == nil {
			return e
		}
		c := *e
		c.Sub, c.Args = rel(e.Sub), MapExprs(e.Args, func(a *Expr) *Expr { return mapSubqueries(a, rel) })
		return &c
	})
}

// MapExprs returns a new list with the result of fn for each expression. It does not descend into them.
func MapExprs(list []*Expr, fn func(*Expr) *Expr) []*Expr {
	out := make([]*Expr, len(list))
	for i, e := range list {
		out[i] = fn(e)
	}
	return out
}

// mapAggs returns a copy of list with fn applied to each aggregate's arguments, sort keys and filter.
func mapAggs(list []Aggregation, fn func(*Expr) *Expr) []Aggregation {
	out := make([]Aggregation, len(list))
	for i, a := range list {
		a.Args, a.Order = MapExprs(a.Args, fn), mapKeys(a.Order, fn)
		if a.Filter != nil {
			a.Filter = fn(a.Filter)
		}
		out[i] = a
	}
	return out
}

// mapKeys returns a copy of the sort keys with fn applied to their expressions.
func mapKeys(list []Key, fn func(*Expr) *Expr) []Key {
	out := make([]Key, len(list))
	for i, k := range list {
		out[i] = Key{fn(k.Expr), k.Desc, k.First}
	}
	return out
}
