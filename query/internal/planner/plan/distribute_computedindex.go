package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// As in PostgreSQL, a query can use an expression index if it contains the indexed expression itself, after constant
// folding. It can use a partial index only if its conditions provably imply the index's predicate, because otherwise the
// index may lack rows of the result. IsImplied is a small version of PostgreSQL's predicate_implied_by. It never sees the
// values of parameters: a cached plan must be right for all of them.

// computedIndexScan returns the scan of a table in which the expressions of an index are columns: see catalog.Table.Computed. It also
// returns the conditions in terms of these, and the rows that are in the index. The scan is nil if the conditions do not imply the index's.
func (d *distributor) computedIndexScan(s *Scan, x *catalog.Index, conds []*Expr) (*Scan, []*Expr, Rel) {
	if x.Inverted() {
		return nil, nil, nil
	}
	expressions, condition := d.indexExpressions(s, x)
	predicates := make([]*Expr, len(conds))
	for i, c := range conds {
		predicates[i] = WithoutRelabels(c)
	}
	if len(expressions) != len(x.Expressions) || condition != nil && !IsImplied(condition, predicates) {
		return nil, nil, nil
	}
	t := s.Table.Computed()
	next := &Scan{Table: t, Columns: append(slices.Clone(s.Columns), make([]ID, len(t.Columns)-len(s.Columns))...)}
	x = t.IndexByID(x.ID)
	computed := &Project{Input: s} // only for cardinality estimation
	for i, e := range expressions {
		computed.Columns = append(computed.Columns, Computed{d.newID(), e})
		next.Columns[x.FirstExpression()+i] = d.lastID
	}
	for i, c := range predicates {
		predicates[i] = c.Rewrite(func(part *Expr) *Expr {
			if n := slices.IndexFunc(expressions, part.Same); n >= 0 {
				return ColumnRef(computed.Columns[n].ID, part.Type)
			}
			return part
		})
	}
	var indexedRows Rel = computed
	if condition != nil {
		indexedRows = &Filter{computed, condition}
	}
	return next, predicates, indexedRows
}

// indexExpressions returns the expressions of an index and its condition in terms of the scan's columns. The condition
// is nil if there is none. If binding fails, it returns no expressions and a null condition.
func (d *distributor) indexExpressions(r *Scan, x *catalog.Index) (expressions []*Expr, condition *Expr) {
	if d.bindIndexes == nil {
		return nil, &Expr{Op: Constant, Type: Boolean}
	}
	bound, _ := r.Table.Derive("index expressions", func() any {
		bound, err := d.bindIndexes(r.Table)
		if err != nil {
			return (*IndexExpressions)(nil)
		}
		return bound
	}).(*IndexExpressions)
	if bound == nil {
		return nil, &Expr{Op: Constant, Type: Boolean}
	}
	substitution := map[ID]*Expr{}
	for i, id := range bound.Columns {
		substitution[id] = ColumnRef(r.Columns[i], bound.Types[i])
	}
	list := bound.List
	for i := range r.Table.Indexes {
		other := &r.Table.Indexes[i]
		if !other.Computes() {
			continue
		}
		n := len(other.Expressions)
		if other.ID != x.ID {
			list = list[n+1:]
			continue
		}
		for _, e := range list[:n] {
			expressions = append(expressions, WithoutRelabels(SimplifyExpr(Substitute(e, substitution))))
		}
		if x.Condition != "" {
			condition = WithoutRelabels(SimplifyExpr(Substitute(list[n], substitution)))
		}
		break
	}
	return expressions, condition
}

// IsImplied reports whether a condition is true for all rows for which the given ones are. It recognises only the usual
// cases: the same condition, a narrower comparison with a constant, and IS NOT NULL of a column that is compared.
func IsImplied(c *Expr, given []*Expr) bool {
	switch c.Op {
	case And:
		return !slices.ContainsFunc(c.Args, func(a *Expr) bool { return !IsImplied(a, given) })
	case Or:
		if slices.ContainsFunc(c.Args, func(a *Expr) bool { return IsImplied(a, given) }) {
			return true
		}
	}
	return IsBoolConstant(c, true) || slices.ContainsFunc(given, func(g *Expr) bool { return implies(g, c) })
}

// implies reports whether a condition implies another one, which is not an AND.
func implies(given, c *Expr) bool {
	if given.Op == Or {
		return !slices.ContainsFunc(given.Args, func(a *Expr) bool { return !IsImplied(c, Conjuncts(a)) })
	}
	if given.Same(c) {
		return true
	}
	if c.Op == Not && c.Args[0].Op == IsNull && c.Args[0].Args[0].Op == Column {
		return nullRejecting(given).Has(c.Args[0].Args[0].ID)
	}
	operand, test, v := comparedConstant(given)
	otherOperand, wanted, limit := comparedConstant(c)
	if operand == nil || otherOperand == nil || !operand.Same(otherOperand) || v.Kind() != limit.Kind() {
		return false
	}
	order := value.Compare(v, limit)
	switch test {
	case Equal:
		return wanted.Holds(order)
	case Less, LessEqual:
		return (wanted == Less || wanted == LessEqual || wanted == NotEqual) && (order < 0 || order == 0 && (test == Less || wanted == LessEqual))
	case Greater, GreaterEqual:
		return (wanted == Greater || wanted == GreaterEqual || wanted == NotEqual) && (order > 0 || order == 0 && (test == Greater || wanted == GreaterEqual))
	}
	return wanted == NotEqual && order == 0
}

// comparedConstant splits a comparison of an expression with a constant. A boolean column counts as = true, and its
// negation as = false. operand is nil for other conditions.
func comparedConstant(c *Expr) (operand *Expr, test Test, v value.Value) {
	switch {
	case c.Op == Column && c.Kind() == value.Bool:
		return c, Equal, value.NewBool(true)
	case c.Op == Not && c.Args[0].Op == Column:
		return c.Args[0], Equal, value.NewBool(false)
	case c.Op != Compare:
		return nil, 0, v
	case c.Args[1].Op == Constant && !c.Args[1].Value.IsNull():
		return c.Args[0], c.Test, c.Args[1].Value
	case c.Args[0].Op == Constant && !c.Args[0].Value.IsNull():
		return c.Args[1], c.Test.Mirror(), c.Args[0].Value
	}
	return nil, 0, v
}

// IndexExpressions are the expressions and predicates of a table's indexes, in the order of catalog.Table.Computed. An
// index without a condition has the constant true as its condition, and an inverted index without tokens has false.
type IndexExpressions struct {
	List    []*Expr
	Columns []ID // of the table
	Types   []value.Type
}

// Guarded returns the expressions for evaluation, in the same order. Those of a partial index are only computed for rows that
// are in it, as they can fail for others.
func (x *IndexExpressions) Guarded(t *catalog.Table) (list []*Expr) {
	rest := x.List
	for i := range t.Indexes {
		if !t.Indexes[i].Computes() {
			continue
		}
		n := len(t.Indexes[i].Expressions)
		condition := rest[n]
		for _, e := range rest[:n] {
			if !IsBoolConstant(condition, true) {
				e = &Expr{Op: Case, Type: e.Type, Args: []*Expr{condition, e, {Op: Constant, Type: e.Type}}}
			}
			list = append(list, e)
		}
		list, rest = append(list, condition), rest[n+1:]
	}
	return list
}

// searchByCalls plans a filter that calls a user-defined function, if an index has the results of that call. It returns nil otherwise.
func (d *distributor) searchByCalls(f *Filter) Rel {
	s, ok := f.Input.(*Scan)
	if !ok || !s.Table.Computes() || IsVolatile(f.Cond) || isKeyLookup(f, nil) {
		return nil
	}
	w := d.cheapestIndex(s, Conjuncts(f.Cond))
	if w == nil || w.covering || slices.ContainsFunc(w.conds, NeedsSessionNode) {
		return nil
	}
	in, part := d.readBy(s, w)
	if part != nil {
		in = d.gather(part)
	}
	return &Filter{in, d.distributeSubqueries(f.Cond)}
}
