package exec

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Compile compiles a plan. result are the columns to return.
func Compile(r plan.Rel, result []plan.ID) (*Program, error) {
	return CompileContext(context.Background(), r, result)
}

// CompileContext is like Compile. It stops when ctx ends, and returns its error.
func CompileContext(ctx context.Context, r plan.Rel, result []plan.ID) (_ *Program, err error) {
	defer interrupt.Catch(&err)
	c := &compiler{ctx: ctx}
	c.beginRowByRow(r)
	return c.program(r, result)
}

// nested compiles a program that runs as part of that of c, and refers to no outer row.
func (c *compiler) nested(r plan.Rel, result []plan.ID) (*Program, error) {
	return c.compileWithin(c.inner(), r, result)
}

// inner returns a compiler for a program that runs as part of that of c.
func (c *compiler) inner() *compiler {
	return &compiler{ctx: c.ctx, nesting: nesting{depth: c.depth + 1, with: c.with}}
}

// compiler returns a compiler at this place, for a nested program that a run compiles when it needs it.
func (n nesting) compiler() *compiler { return &compiler{nesting: n} }

// compileWithin compiles a plan by a result of c.inner.
func (c *compiler) compileWithin(inner *compiler, r plan.Rel, result []plan.ID) (*Program, error) {
	inner.beginRowByRow(r)
	if c.singleRows != nil && inner.singleRows == nil && plan.CallsBelow(r)&plan.CallsNextval != 0 { // a limit out here can end it
		inner.markSingleRows(r)
	}
	p, err := inner.program(r, result)
	c.noteReads(inner.reads...)
	c.spoolUse = max(c.spoolUse, inner.spoolUse)
	return p, err
}

// program compiles a plan with the given result columns.
func (c *compiler) program(r plan.Rel, result []plan.ID) (*Program, error) {
	c.root = r
	need := needs{}
	for _, id := range result {
		need[id] = true
	}
	op, l, err := c.rel(r, need)
	if err != nil {
		return nil, err
	}
	p := &Program{root: op, rels: c.rels, sizes: c.sizes, depth: c.depth, reads: c.reads, spoolUse: c.spoolUse}
	for _, id := range result {
		at, err := l.find(id)
		if err != nil {
			return nil, err
		}
		p.results, p.kinds = append(p.results, at), append(p.kinds, l.kinds[at])
	}
	return p, nil
}

// A compiledRel is an operator with the layout of its rows.
type compiledRel struct {
	op operator
	layout
}

// A compiledScan is a scan of the program, with its access path.
type compiledScan struct {
	scan   *plan.Scan
	access *accessPath
}

// addVector adds a buffer for the values of an expression, and returns its index.
func (c *compiler) addVector() int {
	c.scratch++
	return c.scratch - 1
}

// addRowList adds a buffer for the rows of a condition, and returns its index.
func (c *compiler) addRowList() int {
	c.rowLists++
	return c.rowLists - 1
}

// addMemo adds a memo, for a value that is computed once in a run, and returns its index.
func (c *compiler) addMemo() int {
	c.fixed++
	return c.fixed - 1
}

// addReusable adds state that an operator keeps for the next run, and returns its index.
func (c *compiler) addReusable() int {
	c.spares++
	return c.spares - 1
}

// needs is the set of columns that an operator above reads.
type needs map[plan.ID]bool

// with returns a copy of n with the columns added that some expressions refer to. An expression can be nil.
func (n needs) with(list ...*plan.Expr) needs {
	more := make(needs, len(n)+4)
	for id := range n {
		more[id] = true
	}
	for _, e := range list {
		if e != nil {
			e.ReferencedColumns(func(id plan.ID) { more[id] = true })
		}
	}
	return more
}

// A layout lists the columns of an operator's batches and their kinds.
type layout struct {
	ids   []plan.ID
	kinds []value.Kind
}

func (l *layout) add(id plan.ID, k value.Kind) {
	l.ids, l.kinds = append(l.ids, id), append(l.kinds, k)
}

// index returns the index of a column, -1 if there is none.
func (l *layout) index(id plan.ID) int {
	for i, other := range l.ids {
		if other == id {
			return i
		}
	}
	return -1
}

// find returns the index of a column, or an internal error if there is none.
func (l *layout) find(id plan.ID) (int, error) {
	at := l.index(id)
	if at < 0 {
		return 0, sqlstate.New(sqlstate.InternalError, "column @%d not found in the operator's input", id)
	}
	return at, nil
}

// kindOf returns the kind of the vectors of a type. An unknown type is text.
func kindOf(t value.Type) value.Kind {
	if t.Kind == value.Null {
		return value.Text
	}
	return t.Kind
}

// rel compiles a plan subtree, and wraps it in a spool if it needs one, or else in the counters of Report. need are
// the columns that it must return.
func (c *compiler) rel(r plan.Rel, need needs) (operator, layout, error) {
	interrupt.Check(c.ctx)
	if kept, ok := c.ofCaller[r]; ok {
		return func(r *run) cursor { return kept.op(r.caller) }, layout{slices.Clone(kept.ids), slices.Clone(kept.kinds)}, nil
	}
	if c.needsSpool(r) {
		op, l, err := c.spooled(r, need)
		return c.paced(r, op, &l, 0), l, err
	}
	at := len(c.rels)
	c.rels = append(c.rels, r)
	op, l, err := c.operator(r, need)
	if err == nil && repeatsTexts(r, &l) {
		op = c.splitWideBatches(op)
	}
	return c.paced(r, withCounts(op, at), &l, at), l, err
}

// operator calls the compile method for the type of r, without the wrappers that rel adds. It returns the operator
// with the layout of its rows.
func (c *compiler) operator(r plan.Rel, need needs) (operator, layout, error) {
	defer func(before []filteredColumn) { c.filteredColumns = before }(c.filteredColumns)
	if c.filteredColumns != nil && !passesFilters(r) {
		c.filteredColumns = nil
	}
	switch r := r.(type) {
	case *plan.Scan:
		return c.scan(r, nil, need)
	case *plan.Filter:
		return c.filter(r, need)
	case *plan.Project:
		return c.project(r, need)
	case *plan.Join:
		return c.join(r, need)
	case *plan.Lookup:
		return c.lookup(r, need)
	case *plan.Probe:
		return c.probe(r, need)
	case *plan.Aggregate:
		return c.aggregate(r, need)
	case *plan.Partial:
		return c.partialAggregate(r, need)
	case *plan.Final:
		return c.finalAggregate(r, need)
	case *plan.Expand:
		return c.expand(r, need)
	case *plan.Gather:
		return c.gather(r, need)
	case *plan.Received:
		return c.received(r)
	case *plan.BloomBuild:
		return c.bloomBuild(r, need)
	case *plan.BloomProbe:
		return c.bloomProbe(r, need)
	case *plan.Window:
		return c.window(r, need)
	case *plan.ProjectSet:
		return c.projectSet(r, need)
	case *plan.Sort:
		return c.sort(r, nil, need)
	case *plan.Limit:
		return c.limit(r, need)
	case *plan.LockRows:
		return c.lockRows(r, nil, need)
	case *plan.Set:
		return c.setOperation(r, need)
	case *plan.Recursive:
		return c.recursive(r)
	case *plan.WorkingTable:
		return c.workingTable(r)
	case *plan.With:
		return c.withQuery(r, need)
	case *plan.Shared:
		return c.sharedRows(r, need)
	case *plan.WithParams:
		return c.withParams(r, need)
	case *plan.Fallback:
		return c.fallback(r, need)
	case *plan.Merge:
		return c.merge(r, need)
	case *plan.While:
		return c.while(r, need)
	case *plan.Pages:
		return c.pages(r, need)
	case *plan.Chunks:
		return c.chunks(r, need)
	case *plan.Chunk:
		return c.chunk(r)
	case *plan.SystemScan:
		return c.systemScan(r, need)
	case *plan.Values:
		return c.values(r, need)
	}
	return nil, layout{}, sqlstate.New(sqlstate.InternalError, "cannot execute plan node %T", r)
}
