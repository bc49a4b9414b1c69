package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// orderedWindow is ordered for a window.
func (d *distributor) orderedWindow(r *Window, g goal) *orderedPlan {
	if callsVolatile(r) {
		return nil
	}
	order := r.inputOrder()
	n := commonKeys(g.keys, order)
	if g.exact && n == len(g.keys) {
		if first := d.firstRowsOfWindow(r, g.count); first != nil {
			return d.resume(new(orderedPlan), d.gatherRows(first), r, g, n)
		}
	}
	if r.isRanking() && (n > 0 || len(g.keys) == 0) { // it keeps only the previous row
		below := g.scaled(1, 1)
		below.keys = nil
		if p := d.orderedAbove(r, g, below, n); p != nil {
			return p
		}
	}
	in := r.Input
	if s, ok := in.(*Sort); ok {
		in = s.Input
	}
	var partitioning []ID
	r.partitionColumns().Each(func(id ID) { partitioning = append(partitioning, id) })
	if len(g.keys) == 0 && len(order) > 0 { // the first rows are those of the first partitions
		g.keys = order[:1]
	}
	return d.orderedGroups(r, in, partitioning, g, func(in Rel) Rel { return withInput(r, &Sort{in, order}) })
}

// inputOrder returns the keys of the Sort below a window, nil if it has none.
func (r *Window) inputOrder() []Key {
	switch in := r.Input.(type) {
	case *Sort:
		return in.Keys
	case *Window:
		return in.inputOrder()
	}
	return nil
}

func (f *Windowed) isRanking() bool {
	return f.Agg == nil && (f.Name == rowNumber || f.Name == "rank" || f.Name == "dense_rank")
}

// isRanking reports whether a window only numbers its rows.
func (r *Window) isRanking() bool {
	return !slices.ContainsFunc(r.Funcs, func(f Windowed) bool { return !f.isRanking() })
}

// lookahead returns which later rows the result for a row depends on: a number of rows, which may be nil, or its peers. ok is false if it can
// be any.
func (f *Windowed) lookahead() (rows *Expr, peers, ok bool) {
	switch end := f.Frame.End; {
	case f.isRanking():
		return nil, false, true
	case f.Agg == nil && (f.Name == "lag" || f.Name == "lead"):
		if rows = bigintConstant(1); len(f.Args) > 1 {
			rows = Convert(f.Args[1], rows.Type)
		}
		if f.Name == "lag" {
			rows = &Expr{Op: Negate, Type: rows.Type, Args: []*Expr{rows}}
		}
		return rows, false, IsKeyValue(rows)
	case end.Open, f.Agg == nil && f.Name != "first_value" && f.Name != "last_value" && f.Name != "nth_value":
		return nil, false, false
	case end.By == nil || end.Before:
		return nil, f.Frame.Unit != Rows, true
	default:
		return end.By, false, f.Frame.Unit == Rows && end.By.Kind() == value.Int8 && IsKeyValue(end.By)
	}
}

// firstRowsOfWindow returns a window whose first count rows are those of r, and that reads only the input which these depend on. It returns
// nil if that can be all.
func (d *distributor) firstRowsOfWindow(r *Window, count *Expr) Rel {
	ahead, withPeers := []*Expr{bigintConstant(0)}, false
	for i := range r.Funcs {
		rows, peers, ok := r.Funcs[i].lookahead()
		if !ok || peers && len(r.Keys) == 0 {
			return nil
		}
		if withPeers = withPeers || peers; rows != nil {
			ahead = append(ahead, rows)
		}
	}
	if len(ahead) > 1 {
		count = foldDeep(rowsToRead(count, &Expr{Op: Greatest, Type: count.Type, Args: ahead}))
	}
	if !withPeers {
		return withInput(r, &Limit{Input: r.Input, Count: count})
	}
	rank := ColumnRef(d.newID(), value.Type{Kind: value.Int8})
	ranked := &Window{Input: r.Input, Funcs: []Windowed{{ID: rank.ID, Type: rank.Type, Name: "rank", Frame: DefaultFrame}}}
	for _, e := range r.By {
		ranked.Keys = append(ranked.Keys, Key{Expr: e})
	}
	ranked.Keys = append(ranked.Keys, r.Keys...)
	return withInput(r, &Filter{ranked, &Expr{Op: Compare, Type: Boolean, Test: LessEqual, Args: []*Expr{rank, nonNegative(count)}}})
}

func bigintConstant(n int64) *Expr {
	return &Expr{Op: Constant, Type: value.Type{Kind: value.Int8}, Value: value.NewInt(value.Int8, n)}
}

// nonNegative returns a row count that is valid as a LIMIT, and large for a null.
func nonNegative(count *Expr) *Expr {
	zero := bigintConstant(0)
	least := &Expr{Op: Least, Type: zero.Type, Args: []*Expr{count, bigintConstant(1<<62 - 1)}}
	return foldDeep(&Expr{Op: Greatest, Type: zero.Type, Args: []*Expr{least, zero}})
}

// rankBound returns a ranking function that a filter of a window without partitions bounds, and its greatest value that can pass. The
// function is nil for other filters.
func (r *Filter) rankBound() (f *Windowed, bound *Expr) {
	w, ok := r.Input.(*Window)
	if !ok || len(w.By) > 0 {
		return nil, nil
	}
	for _, c := range Conjuncts(r.Cond) {
		rank, bound := upperBound(c)
		if i := slices.IndexFunc(w.Funcs, func(f Windowed) bool { return f.ID == rank && f.isRanking() }); i >= 0 {
			return &w.Funcs[i], bound
		}
	}
	return nil, nil
}

// upperBound recognizes a condition that bounds a bigint column from above, also in the forms of FETCH FIRST WITH TIES. It returns 0 for others.
func upperBound(c *Expr) (column ID, bound *Expr) {
	if c.Op == Or && len(c.Args) == 2 && c.Args[0].Op == Compare && c.Args[1].Op == IsNull && c.Args[1].Args[0].Same(c.Args[0].Args[1]) {
		c = c.Args[0] // nonNegative covers the null
	}
	if c.Op != Compare {
		return 0, nil
	}
	x, y, test := c.Args[0], c.Args[1], c.Test
	if IsKeyValue(x) {
		x, y, test = y, x, test.Mirror()
	}
	if !IsKeyValue(y) || y.Kind() != value.Int8 || test != Less && test != LessEqual && test != Equal {
		return 0, nil
	}
	if bound = nonNegative(y); x.Op == Calculate && value.Op(x.N) == value.Sub && x.Args[1].Kind() == value.Int8 && IsKeyValue(x.Args[1]) {
		x, bound = x.Args[0], foldDeep(rowsToRead(bound, nonNegative(x.Args[1])))
	}
	if x.Op != Column {
		return 0, nil
	}
	return x.ID, bound
}

// windowUpToRank distributes the window below a filter with a rankBound so that it stops there, as PostgreSQL's run condition does. It
// returns nil for other filters.
func (d *distributor) windowUpToRank(r *Filter) Rel {
	f, bound := r.rankBound()
	if f == nil {
		return nil
	}
	w := r.Input.(*Window) //nolint:forcetypeassert // see rankBound
	if f.Name == rowNumber {
		if first := d.firstRowsOfWindow(w, bound); first != nil {
			return d.gatherRows(first)
		}
		return nil
	}
	while := &Expr{Op: Compare, Type: Boolean, Test: LessEqual, Args: []*Expr{ColumnRef(f.ID, f.Type), bound}}
	return d.bestPlan(w, d.goalOf(w, bound).scaled(1, 1), while, func() Rel { return d.gatherRows(w) })
}
