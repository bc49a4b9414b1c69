package plan

import (
	"cmp"
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/interrupt"
	"github.com/phantomdb/phantomdb/query/value"
)

// The client of a cursor may stop after any row. So its plan has the goal of a LIMIT (see distribute_goal.go), but without a known count.
// It reads one table in pages, in the order of the query, and joins that table's rows a chunk at a time. Pages and chunks grow
// geometrically, so the work is proportional to the rows fetched so far, and no row is read twice.

// Pages returns the rows of a table or an index. Each bucket sends a page at a time, and the next one begins after its last key.
type Pages struct {
	// Page returns the first rows of each bucket in the order of their whole key. Its last given parameter is their number.
	Page    *Gather
	Scan    *Scan // in Page
	Columns []ID
	// Merged is true if the rows of all buckets must be in that order too.
	Merged bool
	// NullsDiffer is true for a unique index whose entries with a null end in the primary key, as those of other indexes do.
	NullsDiffer bool
}

// Chunks divides the rows of Input into chunks, and returns the rows of a plan for each.
type Chunks struct {
	Input Rel
	// Ties are the keys by which Input is sorted, if the plans sort by more. Rows that agree in them must be in the same chunk.
	Ties []Key
	// Small is the plan for chunks of less than LargeChunkRows. Large is that for the others, nil if chunks stay small.
	Small, Large Rel
}

// A Chunk returns the rows of the current chunk.
type Chunk struct {
	Columns []ID
	Types   []value.Type
}

const (
	// FirstChunkRows is the size of the first chunk.
	FirstChunkRows = 64
	// LargeChunkRows is the size from which a chunk may be worth a scan of the tables that it joins.
	LargeChunkRows = 1 << 14
	// minPagedRows is up to how many rows a table is read at once. That is about the first page of all buckets.
	minPagedRows = 256
)

// Outputs implements Rel.
func (r *Pages) Outputs() []ID { return r.Columns }

// Outputs implements Rel.
func (r *Chunks) Outputs() []ID { return r.Small.Outputs() }

// Outputs implements Rel.
func (r *Chunk) Outputs() []ID { return r.Columns }

// Inputs implements Rel.
func (r *Pages) Inputs() []Rel { return []Rel{r.Page} }

// Inputs implements Rel. Large has the same tables and functions as Small.
func (r *Chunks) Inputs() []Rel { return []Rel{r.Input, r.Small} }

// Inputs implements Rel.
func (r *Chunk) Inputs() []Rel { return nil }

func (r *Pages) explainLine() string { return "pages" }

func (r *Chunks) explainLine() string { return "for each chunk" }

func (r *Chunk) explainLine() string { return "chunk " + formatIDs(r.Columns) }

// Stream distributes an optimized query for a client that may only fetch its first rows. lazy is false if the first row costs about
// as much as all, and no call or error could show the difference.
func Stream(ctx context.Context, q *Query, j JoinOptions, k *OptimizerInput) (_ *Query, lazy bool, err error) {
	defer interrupt.Catch(&err)
	e := NewEstimator(k)
	e.ctx = ctx
	s := &streamer{estimate: e.Rows, distributor: distributor{
		divided: k.Divided, ctx: ctx, lastID: q.Last, params: len(q.Params), options: j, bindIndexes: q.bindIndexes, costs: map[Rel]float64{}, reduced: map[*Join]bool{},
	}}
	if len(k.Tables) > 0 {
		s.rows = e.Rows
	}
	c := *q
	if c.Rel, lazy = s.stream(q.Rel); !lazy && s.rows != nil && !j.Unsifted && !j.Local {
		c.Rel = (&bloomPlacer{rows: s.rows}).place(c.Rel)
	}
	c.Last = s.lastID
	top, _ := q.Rel.(*Project)
	mayFail := top != nil && slices.ContainsFunc(top.Columns, func(c Computed) bool { return c.Expr.Op != Column }) && e.Rows(top) > 1
	return &c, lazy || mayFail || CallsBelow(c.Rel) != 0 || generatesRows(q.Rel, e), nil
}

// generatesRows reports whether a plan can return many rows without reading as many.
func generatesRows(r Rel, e *Estimator) bool {
	switch r := r.(type) {
	case *Recursive:
		return true
	case *ProjectSet:
		if slices.ContainsFunc(r.Runs, func(run SetFunction) bool { return run.From != nil }) && e.Rows(r) > minPagedRows {
			return true
		}
	}
	return slices.ContainsFunc(r.Inputs(), func(in Rel) bool { return generatesRows(in, e) })
}

// A streamer distributes a plan for its first rows.
type streamer struct {
	distributor
	estimate func(Rel) float64 // unlike rows, it guesses without statistics
}

// stream distributes an operator, and reports whether it reads a table in pages. The projections at the top stay on the session's node,
// which computes a row only when it is fetched.
func (s *streamer) stream(r Rel) (_ Rel, paged bool) {
	switch r := r.(type) {
	case *Project, *ProjectSet:
		in, paged := s.stream(r.Inputs()[0])
		return rebuild(r, func(Rel) Rel { return in }, s.distributeSubqueries), paged
	case *Limit:
		if r.Count != nil && s.estimate(r) <= minPagedRows {
			break
		}
		if in, paged := s.stream(r.Input); paged {
			return rebuild(r, func(Rel) Rel { return in }, s.distributeSubqueries), true
		}
	case *Set:
		if r.Kind == Union {
			left, leftPaged := s.stream(r.Left)
			right, rightPaged := s.stream(r.Right)
			return &Set{Union, left, right, r.Columns}, leftPaged || rightPaged
		}
	case *Sort:
		if in := s.inOrder(r.Input, r.Keys); in != nil {
			return in, true
		}
	case *Scan, *Filter, *Join:
		if in := s.inOrder(r, nil); in != nil {
			return in, true
		}
	}
	return s.gatherRows(r), false
}

// inOrder returns a plan that reads pages and returns the rows of r sorted by keys, nil if there is none or it does not pay.
func (s *streamer) inOrder(r Rel, keys []Key) Rel {
	var rest Rel // what remains below an operator that can as well come after the sort
	switch op := r.(type) {
	case *Project:
		if below, ok := sortKeysBelow(op, keys); ok {
			rest, keys = op.Input, below
		}
	case *Filter:
		here, pushed := s.splitConditions(op)
		if here != nil && s.searchByCalls(op) == nil {
			r, rest = &Filter{op.Input, Conjunction(here)}, addFilter(op.Input, pushed)
		}
	}
	if rest == nil {
		return s.pagedPlan(r, keys)
	}
	in := s.inOrder(rest, keys)
	if in == nil {
		return nil
	}
	return rebuild(r, func(Rel) Rel { return in }, s.distributeSubqueries)
}

// sortKeysBelow returns sort keys in terms of the input of a projection, and false if that computes one of them.
func sortKeysBelow(p *Project, keys []Key) (below []Key, ok bool) {
	for _, k := range keys {
		i := slices.IndexFunc(p.Columns, func(c Computed) bool { return k.Expr.Op == Column && c.ID == k.Expr.ID })
		if i < 0 || p.Columns[i].Expr.Op != Column {
			return nil, false
		}
		below = append(below, Key{p.Columns[i].Expr, k.Desc, k.First})
	}
	return below, true
}

// splitConditions returns the conditions of a filter that the session's node must compute for each row, and the others.
func (s *streamer) splitConditions(f *Filter) (here, pushed []*Expr) {
	for _, c := range Conjuncts(f.Cond) {
		if _, ok := s.precomputeCondition(new(fragment), c); ok && !IsVolatile(c) {
			pushed = append(pushed, c)
		} else {
			here = append(here, c)
		}
	}
	return here, pushed
}

// pagedPlan implements inOrder for a table, or for joins that begin with one.
func (s *streamer) pagedPlan(r Rel, keys []Key) Rel {
	g := &goal{keys: keys}
	if slices.ContainsFunc(keys, func(k Key) bool { return k.Expr.Op != Column }) || Volatile(r) || CallsBelow(r)&^CallsSession != 0 || !g.findTable(r) {
		return nil
	}
	defer func(rows func(Rel) float64) { s.rows = rows }(s.rows)
	s.rows = s.estimate
	path := s.pathForPages(g)
	if path == nil {
		return nil
	}
	first, count := s.prefixOf(g, path, 4*FirstChunkRows)
	prefix := prefixesOf(first, count)[0]
	pages, ties := s.pagesOf(prefix.Input)
	if pages == nil {
		return nil
	}
	if x := g.scan.Table.IndexByID(pages.Scan.Table.Index); x != nil {
		pages.NullsDiffer = x.Unique && !x.NullsNotDistinct
	}
	if r == g.table && ties == nil && (path.index == nil || path.index.covering) {
		prefix.Input = pages
		return s.gatherRows(first)
	}
	c, scanned := &Chunks{Input: pages, Ties: ties}, 0.0
	if c.Small, scanned = s.chunkPlan(r, g, first, count); scanned > max(s.rows(g.scan)*goalShare, LargeChunkRows) {
		return nil // each chunk would scan these again
	}
	if g.joins {
		first, count = s.prefixOf(g, path, 4*LargeChunkRows)
		c.Large, _ = s.chunkPlan(r, g, first, count)
	}
	return c
}

// pathForPages returns the way to read the table of a goal, nil if it is better read at once.
func (s *streamer) pathForPages(g *goal) *orderPath {
	byKey, _ := g.scan.prefixConditions(g.scan.Table.Key, g.conds)
	index := s.cheapestIndex(g.scan, g.conds)
	if s.rows(addFilter(g.scan, byKey)) <= minPagedRows || index != nil && index.conds != nil && s.rows(addFilter(index.scan, index.conds)) <= minPagedRows {
		return nil
	}
	var path *orderPath
	if g.keys != nil {
		if !g.inKeyOrder() {
			path = s.orderedIndex(g)
		}
		if path != nil && !path.exact && path.cost(FirstChunkRows/path.share) > s.accessCost(g.scan, g.conds) {
			return nil
		}
	} else if index != nil && byKey == nil {
		path = &orderPath{index: index}
	}
	// The first pages of a rare condition pass much of the table anyway, and only a scan of whole buckets can read columns.
	if all, found := s.rows(g.scan), s.rows(g.table); path == nil && byKey == nil && all > LargeChunkRows && found <= min(all/16, 16*minPagedRows) {
		return nil
	}
	return cmp.Or(path, &orderPath{})
}

// prefixOf returns the plan for the first n rows of a goal's table, from which the estimates of a chunk follow. count identifies its Prefix.
func (s *streamer) prefixOf(g *goal, path *orderPath, n int64) (first Rel, count *Expr) {
	count = &Expr{Op: Constant, Type: value.Type{Kind: value.Int8}, Value: value.NewInt(value.Int8, n)}
	return s.firstRows(g, path, count), count
}

// prefixesOf returns the Prefix operators with a count. The distribution of a join may have copied them.
func prefixesOf(r Rel, count *Expr) (list []*Prefix) {
	if p, ok := r.(*Prefix); ok && p.Count == count {
		return []*Prefix{p}
	}
	for _, in := range r.Inputs() {
		list = append(list, prefixesOf(in, count)...)
	}
	return list
}

// chunkPlan returns the plan of r for a chunk in the place of the prefix in first, and how many rows of other tables it scans.
func (s *streamer) chunkPlan(r Rel, g *goal, first Rel, count *Expr) (_ Rel, scanned float64) {
	if r = overInput(r, g.table, first); g.keys != nil {
		r = &Sort{r, g.keys} // joins do not keep the order
	}
	r = s.gatherRows(r)
	scanned = s.scannedRows(r)
	for _, p := range prefixesOf(r, count) {
		if _, done := p.Input.(*Chunk); done {
			continue
		}
		chunk := &Chunk{Columns: p.Outputs()}
		for _, id := range chunk.Columns {
			chunk.Types = append(chunk.Types, ColumnType(p.Input, id))
		}
		p.Input = chunk
	}
	return r, scanned
}

// pagesOf turns a distributed top-N of one scan into pages of all its rows. It returns nil if the scan does not have them in that order.
// If it has them in the order of the leading sort keys only, these are ties.
func (s *streamer) pagesOf(topN Rel) (_ *Pages, ties []Key) {
	gather, ok := topN.Inputs()[0].(*Gather)
	if !ok || gather.Sent != nil {
		return nil, nil
	}
	sort, ok := gather.Input.Inputs()[0].(*Sort)
	if !ok {
		return nil, nil
	}
	in, conds := sort.Input, []*Expr(nil)
	if f, ok := in.(*Filter); ok {
		in, conds = f.Input, Conjuncts(f.Cond)
	}
	scan, ok := in.(*Scan)
	if !ok || scan.Search != nil {
		return nil, nil
	}
	key, sorted := scan.Table.Key, 0
	fixed := scan.singleValues(key, conds)
	for i := range fixed + 1 {
		sorted = max(sorted, KeysInOrder(scan, key[i:], sort.Keys))
	}
	if sorted == 0 && len(sort.Keys) > 0 || fixed == len(key) {
		return nil, nil
	}
	if sorted < len(sort.Keys) {
		ties = sort.Keys[:sorted]
	}
	whole, order := s.wholeKeyOrder(scan, fixed, sorted > 0 && sort.Keys[0].Desc)
	size := topN.(*Limit).Count //nolint:forcetypeassert // see limitAll
	page := *gather
	page.Given, page.Order = append(slices.Clip(gather.Given), size), order
	page.Input = &Limit{Input: &Sort{addFilter(whole, conds), order}, Count: &Expr{Op: Param, Type: size.Type, N: s.params + len(page.Given)}}
	return &Pages{Page: &page, Scan: whole, Columns: scan.Outputs(), Merged: sorted > 0}, ties
}

// wholeKeyOrder returns a scan that also has all columns of the stored key, and the sort keys for those after the fixed ones.
func (s *streamer) wholeKeyOrder(scan *Scan, fixed int, desc bool) (whole *Scan, order []Key) {
	whole = &Scan{Table: scan.Table, Columns: slices.Clone(scan.Columns)}
	key := slices.Concat(scan.Table.Key, scan.Table.Owned)
	for i, column := range key {
		if whole.Columns[column] == 0 {
			whole.Columns[column] = s.newID()
		}
		if i >= fixed && !slices.Contains(key[:i], column) {
			order = append(order, Key{ColumnRef(whole.Columns[column], scan.Table.Columns[column].Type), desc, desc})
		}
	}
	return whole, order
}
