package plan

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// A LIMIT is a goal of the plan below it. If the rows are sorted by the columns of one table, the first rows of the result come from the
// first rows of that table. An index in that order finds these without a scan, and being few they can be joined by lookups.
//
// Joins and conditions can drop rows, so it is unknown how many of the table's rows are needed. The plan then tries a prefix of them, and
// a longer one if that yields too few, and at last the plan without a goal. This is the restart of Carey and Kossmann, On Saying "Enough
// Already!" in SQL, 1997. Unlike a pipeline of ordered scans, it bounds the cost of a wrong estimate by a multiple of that last plan's.

// Attempts returns the rows of the first of its plans that has Count rows, or whose Prefix has all rows of its table. The last plan
// always counts.
type Attempts struct {
	Plans []Rel
	Count *Expr
}

// A Prefix passes on the first rows of a table in some order, which are at most Count.
type Prefix struct {
	Input Rel
	Count *Expr
	// Tried is true if it is that of a plan of Attempts, and false if it is known to have enough rows.
	Tried bool
}

// Outputs implements Rel.
func (r *Attempts) Outputs() []ID { return r.Plans[len(r.Plans)-1].Outputs() }

// Outputs implements Rel.
func (r *Prefix) Outputs() []ID { return r.Input.Outputs() }

// Inputs implements Rel.
func (r *Attempts) Inputs() []Rel { return r.Plans }

// Inputs implements Rel.
func (r *Prefix) Inputs() []Rel { return []Rel{r.Input} }

func (r *Attempts) explainLine() string { return "first plan that finds " + r.Count.String() + " rows" }

func (r *Prefix) explainLine() string { return "first " + r.Count.String() + " rows" }

const (
	// maxGoalRows is the largest LIMIT that is a goal, and the longest prefix.
	maxGoalRows = 1 << 14
	// prefixMargin is how many times the estimated rows the first prefix has, and prefixGrowth how much longer the next is.
	prefixMargin, prefixGrowth = 2, 16
	// goalShare is the largest part of the cost without a goal that an attempt may have.
	goalShare = 0.5
)

// A goal is a Limit above a Sort by the columns of one table.
type goal struct {
	limit *Limit
	keys  []Key
	table Rel // the Scan, or the Filter above it
	scan  *Scan
	conds []*Expr
	// keepsRows is true if each row of table leads to a row of the result, and joins if other tables are involved.
	keepsRows, joins bool
	tried            bool    // see Prefix.Tried
	rows             float64 // LIMIT plus OFFSET
	count            *Expr   // the same
}

// goalOf returns the goal of a limit, nil if it has none.
func (d *distributor) goalOf(r *Limit) *goal {
	if d.rows == nil || r.Count == nil || !isKnownCount(r.Count) || r.Offset != nil && !IsCheapConstant(r.Offset) {
		return nil
	}
	in := r.Input
	for p, ok := in.(*Project); ok; p, ok = in.(*Project) {
		in = p.Input
	}
	sort, ok := in.(*Sort)
	if !ok || slices.ContainsFunc(sort.Keys, func(k Key) bool { return k.Expr.Op != Column }) || Volatile(sort) || ReadsWorkingTable(sort) {
		return nil
	}
	g := &goal{limit: r, keys: sort.Keys, keepsRows: true, count: rowsToRead(r.Count, r.Offset)}
	if !g.findTable(sort.Input) {
		return nil
	}
	if g.rows = max(d.rows(&Limit{Input: g.scan, Count: g.count}), 1); g.rows > maxGoalRows {
		return nil
	}
	return g
}

// findTable looks for the table that has all sort keys. Each row above must come from one of its rows.
func (g *goal) findTable(r Rel) bool {
	outputs := OutputSet(r)
	if slices.ContainsFunc(g.keys, func(k Key) bool { return !outputs.Has(k.Expr.ID) }) {
		return false
	}
	switch r := r.(type) {
	case *Scan:
		g.table, g.scan = r, r
		return true
	case *Filter:
		if s, ok := r.Input.(*Scan); ok {
			g.table, g.scan, g.conds = r, s, Conjuncts(r.Cond)
			return true
		}
		g.keepsRows = false
		return g.findTable(r.Input)
	case *Project:
		return g.findTable(r.Input)
	case *Join:
		g.keepsRows, g.joins = g.keepsRows && r.Kind == Left, true
		return r.Kind != Full && (g.findTable(r.Left) || r.Kind == Inner && !r.Lateral && g.findTable(r.Right))
	}
	return false
}

// An orderPath is a way to read the first rows of a table in the order of a goal.
type orderPath struct {
	index *indexPath // nil: the table's own top-N sort, which stops early if its key has the order
	// share is the part of the rows read that pass the table's other conditions.
	share float64
	exact bool // there are no such conditions
}

// cost returns the cost of reading n rows, in the unit of costSeek.
func (p *orderPath) cost(n float64) float64 {
	cost := float64(p.index.entries.Group.Buckets) * (costSeek + costEntry*(n/4+1))
	if !p.index.covering {
		cost += n * costFetch
	}
	return cost
}

// inKeyOrder reports whether the primary key has the rows of a goal's table in the order of its first sort key.
func (g *goal) inKeyOrder() bool {
	return KeysInOrder(g.scan, g.scan.Table.Key[g.scan.singleValues(g.scan.Table.Key, g.conds):], g.keys) > 0
}

// orderedIndex returns the best index that has the rows of a goal's table in its order, nil if there is none.
func (d *distributor) orderedIndex(g *goal) (best *orderPath) {
	for i := range g.scan.Table.Indexes {
		w, conds, from := d.indexCandidate(g.scan, &g.scan.Table.Indexes[i], g.conds)
		if w == nil {
			continue
		}
		key := w.entries.Key
		fixed := w.scan.singleValues(key, conds)
		if KeysInOrder(w.scan, key[fixed:], g.keys) < len(g.keys) && !d.hasFewTies(w, key[fixed:], g.keys) {
			continue
		}
		p := &orderPath{index: w, share: min(d.rows(g.table)/max(d.rows(addFilter(from, w.conds)), 1), 1), exact: true}
		for _, c := range conds {
			f, partial := from.(*Filter)
			p.exact = p.exact && (slices.Contains(w.conds, c) || partial && IsImplied(c, Conjuncts(f.Cond)))
		}
		if best == nil || p.exact && !best.exact || p.exact == best.exact && p.share > best.share {
			best = p
		}
	}
	return best
}

// goalPath returns the orderedIndex of a goal if it pays, and otherwise nil. It also returns the accessCost of the goal's table.
func (d *distributor) goalPath(g *goal) (path *orderPath, tableCost float64) {
	tableCost = d.accessCost(g.scan, g.conds)
	byKey := g.inKeyOrder()
	if used, _ := g.scan.prefixConditions(g.scan.Table.Key, g.conds); byKey && len(used) == len(g.conds) {
		return nil, tableCost
	}
	// A scan by the key passes any number of rows that fail the conditions, such as the finished jobs of a queue. An exact index has none.
	if path = d.orderedIndex(g); path != nil && byKey && !path.exact {
		path = nil
	}
	// As for a filter, an index that finds a few rows is used although a scan of the small table would be quicker.
	if path != nil && path.cost(g.rows/path.share) > tableCost*goalShare && g.rows/path.share > min(fewMatches, tableCost*fewMatchesShare) {
		path = nil
	}
	return path, tableCost
}

// hasFewTies reports whether an index begins with some of the sort keys and has the columns of the others, and few rows agree in the
// former. The sort then orders these ties.
func (d *distributor) hasFewTies(w *indexPath, key []int, keys []Key) bool {
	leading := &Aggregate{Input: w.scan}
	for i, k := range keys {
		column := slices.Index(w.scan.Columns, k.Expr.ID)
		if !slices.Contains(w.entries.Key, column) {
			return false
		}
		if i < KeysInOrder(w.scan, key, keys) {
			leading.Group = append(leading.Group, k.Expr.ID)
		}
	}
	return leading.Group != nil && d.rows(w.scan) <= fewMatches*d.rows(leading)
}

// singleValues returns to how many leading columns of a key the conditions give one value each.
func (r *Scan) singleValues(key []int, conds []*Expr) (fixed int) {
	isSingle := func(c *Expr) bool {
		_, point := r.boundsColumn(key[fixed], c)
		return point && c.Op == Compare
	}
	for fixed < len(key) && slices.ContainsFunc(conds, isSingle) {
		fixed++
	}
	return fixed
}

// KeysInOrder returns how many of the leading sort keys are the leading columns of a key of a scan's table, all ascending or all
// descending. Keys have nulls last.
func KeysInOrder(s *Scan, key []int, keys []Key) (n int) {
	for ; n < min(len(key), len(keys)); n++ {
		k, column := &keys[n], key[n]
		if k.Expr.Op != Column || k.Expr.ID != s.Columns[column] || k.Desc != keys[0].Desc || k.First != k.Desc && !s.Table.Columns[column].NotNull {
			break
		}
	}
	return n
}

// limitWithGoal returns the plan of a limit that reads only the first rows of a table, nil if that does not pay. full is the plan that
// reads all.
func (d *distributor) limitWithGoal(r *Limit, full Rel) Rel {
	g := d.goalOf(r)
	if g == nil {
		return nil
	}
	path, tableCost := d.goalPath(g)
	if len(d.locks) > 0 && !HasSkipLocked(d.locks) && (g.joins || path == nil || !path.exact) { // lookups would lock too many rows
		return nil
	}
	if path == nil {
		if mixed := d.limitInMixedOrder(g, full); mixed != nil || !g.joins {
			return mixed
		}
		path = &orderPath{share: 1, exact: true}
	}
	if g.keepsRows && path.exact {
		return d.attempt(g, path, 1)
	}
	a := &Attempts{Count: r.Count}
	g.tried = true
	share := path.share * min(d.rows(r.Input)/max(d.rows(g.table), 1), 1)
	factor := math.Ceil(prefixMargin / max(share, 1.0/maxGoalRows))
	if factor > prefixGrowth { // the rows that pass are often the first ones, and to try that adds little
		factor = math.Ceil(factor / prefixGrowth)
	}
	for ; g.rows*factor <= maxGoalRows; factor *= prefixGrowth {
		if path.index != nil && path.cost(g.rows*factor) > tableCost && len(a.Plans) > 0 {
			break
		}
		p := d.attempt(g, path, int(factor))
		if p == nil || d.scannedRows(p) > d.rows(g.scan)*goalShare { // each attempt would scan these again
			break
		}
		a.Plans = append(a.Plans, p)
	}
	if a.Plans == nil {
		return nil
	}
	a.Plans = append(a.Plans, full)
	return a
}

// attempt plans a goal for a prefix of factor times its rows. It returns nil if its joins are not much cheaper than for all rows.
func (d *distributor) attempt(g *goal, path *orderPath, factor int) Rel {
	count := g.count
	if factor > 1 {
		long := value.Type{Kind: value.Int8}
		constant := func(n int64) *Expr { return &Expr{Op: Constant, Type: long, Value: value.NewInt(value.Int8, n)} }
		count = &Expr{Op: Least, Type: long, Args: []*Expr{count, constant(maxGoalRows)}}
		count = foldDeep(&Expr{Op: Calculate, Type: long, N: int(value.Mul), Args: []*Expr{count, constant(int64(factor))}})
	}
	trial := g.limitOver(d.firstRows(g, path, count))
	p := d.limitAll(trial)
	if g.joins && !hasLateralJoin(trial) && d.costOf(trial.Input) > d.costOf(g.limit.Input)*goalShare && path.index == nil {
		return nil
	}
	return p
}

// limitOver returns the limit of a goal with the first rows of its table in the place of all.
func (g *goal) limitOver(first Rel) *Limit {
	return &Limit{Input: overInput(g.limit.Input, g.table, first), Count: g.limit.Count, Offset: g.limit.Offset}
}

// scannedRows returns the rows that an attempt reads besides its prefix and its lookups.
func (d *distributor) scannedRows(r Rel) (rows float64) {
	switch r := r.(type) {
	case *Prefix, *WithParams:
		return 0
	case *Lookup:
		return d.scannedRows(r.Left)
	case *Scan:
		return d.rows(r)
	case *Filter:
		if s, ok := r.Input.(*Scan); ok {
			return d.accessCost(s, Conjuncts(r.Cond))
		}
	}
	for _, in := range r.Inputs() {
		rows += d.scannedRows(in)
	}
	return rows
}

func hasLateralJoin(r Rel) bool {
	j, ok := r.(*Join)
	return ok && j.Lateral || slices.ContainsFunc(r.Inputs(), hasLateralJoin)
}

// overInput is Replace for a plan that is not distributed yet. Joins above the new operator choose their methods anew. Other
// operators are shared, and so keep their estimates.
func overInput(r, old, with Rel) Rel {
	if r == old {
		return with
	}
	changed := false
	c := rebuild(r, func(in Rel) Rel {
		next := overInput(in, old, with)
		changed = changed || next != in
		return next
	}, func(e *Expr) *Expr { return e })
	if !changed {
		return r
	}
	if j, ok := c.(*Join); ok {
		j.method = anyMethod
	}
	return c
}

// firstRows returns the distributed plan for the first count rows on a path, without those that the table's conditions drop.
func (d *distributor) firstRows(g *goal, path *orderPath, count *Expr) Rel {
	w := path.index
	if w == nil {
		return &Prefix{d.limitAll(&Limit{Input: &Sort{g.table, g.keys}, Count: count}), count, g.tried}
	}
	if w.covering {
		first := d.limitAll(&Limit{Input: &Sort{addFilter(&Scan{Table: w.entries, Columns: w.scan.Columns}, w.conds), g.keys}, Count: count})
		return addFilter(&Prefix{first, count, g.tried}, g.conds)
	}
	entries, cond := d.indexEntries(w.scan, w.entries, w.conds)
	rows, primaryKey, sameKey := d.rowsOfEntries(g.scan, entries)
	keys := mapKeys(g.keys, func(e *Expr) *Expr { return ColumnRef(entries.Columns[slices.Index(g.scan.Columns, e.ID)], e.Type) })
	first := Rel(entries)
	if cond != nil {
		first = &Filter{entries, cond}
	}
	first = &Prefix{d.limitAll(&Limit{Input: &Sort{first, keys}, Count: count}), count, g.tried}
	lookup := d.newLookup(&Join{Left: first, Right: rows, On: sameKey}, first, rows, nil, primaryKey)
	lookup.Columns = g.scan.Outputs()
	return addFilter(lookup, g.conds)
}

// accessCost returns the cost of finding all rows of a table that satisfy some conditions, in the unit of costSeek.
func (d *distributor) accessCost(s *Scan, conds []*Expr) float64 {
	cost := d.rows(s)
	if used, _ := s.prefixConditions(s.Table.Key, conds); len(used) > 0 {
		cost = min(cost, costSeek+costEntry*d.rows(addFilter(s, used)))
	}
	if w := d.cheapestSearch(s, conds); w != nil {
		cost = min(cost, w.cost)
	}
	return cost
}
