package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Three kinds of queries run once for many readers, and keep their rows in a spool:
//
//   - the query of a plan.With;
//   - a subquery that is volatile, or is inside another one and refers to none of its rows;
//   - an operator in a correlated subquery that reads other nodes, and does not depend on the outer row.
//
// Programs nest, and each run knows its caller. The spool belongs to the outermost run in which all that the query refers to keeps its value:
// its home. So the query starts again exactly when one of these values is bound anew.

// statementDepth is the depth of the home in Spools. The run of a statement's program has 0.
const statementDepth = -1

// A nesting is the place of a program within others.
type nesting struct {
	depth int
	// boundAt has for each outer column the depth of the outermost program to which it is one.
	boundAt []int
	with    *sharedQuery // the innermost With around the operator that is being compiled; may be nil
}

// A paramSource says which parameters a program has in addition to those of its caller.
type paramSource byte

const (
	noOwnParams paramSource = iota
	outerRowParams
	otherParams
)

// A spoolUse says what a program would keep in Input.Spools.
type spoolUse byte

const (
	forOtherRuns spoolUse = iota + 1 // the rows of volatile subqueries
	forOtherPlans
)

// NeedsSpools reports whether the program has rows to keep in Input.Spools. repeats says that its statement runs it several times.
func (p *Program) NeedsSpools(repeats bool) bool {
	return p.spoolUse == forOtherPlans || (repeats && p.spoolUse == forOtherRuns)
}

// A sharedQuery is a query whose rows are kept in a spool.
type sharedQuery struct {
	*subquery
	key    spoolKey
	layout layout
	// depth is the least depth of its home. independent says that it refers to no outerRowParams.
	depth       int
	independent bool

	id     plan.ID      // of its With, 0 for others
	around *sharedQuery // the next With around that
}

// A spoolKey identifies a spool in its home: by the address of its layout, or by plan.With.AmongPlans.
type spoolKey struct {
	layout     *layout
	amongPlans int
}

// share returns a subquery as one that has a spool. Its outer columns must be fixed.
func (c *compiler) share(q *subquery, r plan.Rel, result []plan.ID) *sharedQuery {
	s := &sharedQuery{subquery: q, layout: layout{result, q.kinds}}
	s.key.layout = &s.layout
	for _, id := range plan.ReferencedColumns(r) {
		if i := c.outer.index(id); i >= 0 {
			s.depth = max(s.depth, c.boundAt[i])
		}
	}
	if plan.ReadsWorkingTable(r) {
		s.depth = c.depth
	}
	return s
}

// home returns the run that holds the spool for a run that reads it.
func (s *sharedQuery) home(r *run) *run {
	holdsInput := func(read *sharedQuery) bool { return r.spools[read.key] != nil }
	for r.depth > s.depth && r.caller != nil {
		usesParams := r.ownParams == otherParams || (r.ownParams == outerRowParams && !s.independent)
		if s.key.amongPlans == 0 && (usesParams || slices.ContainsFunc(s.reads, holdsInput)) {
			break
		}
		r = r.caller
	}
	return r
}

// spool returns a spool of which r is the home. A new one has no query yet.
func (r *run) spool(key spoolKey, l *layout) *spool {
	if r.spools[key] == nil {
		if r.spools == nil {
			r.spools = map[spoolKey]*spool{}
		}
		r.spools[key] = &spool{spiller: spiller{reservation: reservation{r: r}}, layout: l, readsAll: r.depth == statementDepth}
	}
	return r.spools[key]
}

// rereadable returns an operator that computes the rows of another once in a run, for a consumer that may start again.
func rereadable(in operator, l layout) operator {
	return func(r *run) cursor {
		k := r.spool(spoolKey{layout: &l}, &l)
		k.start = func() cursor { return in(r) }
		return k.read()
	}
}

// open returns the spool for a run and the values of the query's outer columns. It reads no row.
func (s *sharedQuery) open(r *run, outer []value.Value) *spool {
	home := s.home(r)
	k := home.spool(s.key, &s.layout)
	if k.source == nil && (k.start == nil || k.readsAll) {
		host := home
		if k.readsAll { // such a home can read nothing, and an earlier run that has opened the spool may have ended
			host = r
		}
		k.start = func() cursor { return host.beginSubquery(s.Program, outer) }
	}
	return k
}

// withQuery compiles a plan.With.
func (c *compiler) withQuery(w *plan.With, need needs) (operator, layout, error) {
	q, err := c.compileSubquery(w.Query, w.Query.Outputs(), &layout{})
	if err != nil {
		return nil, layout{}, err
	}
	s := c.share(q, w.Query, w.Query.Outputs())
	s.id, s.around, s.independent = w.ID, c.with, plan.IsIndependentWith(w)
	if w.AmongPlans != 0 {
		s.key, s.depth = spoolKey{amongPlans: w.AmongPlans}, statementDepth
		c.spoolUse = forOtherPlans
	} else if c.depth > 0 && s.depth == 0 && plan.Volatile(w.Query) { // as for the subquery of an expression: see keepRows
		s.depth, c.spoolUse = statementDepth, max(c.spoolUse, forOtherRuns)
	}
	c.with = s
	in, l, err := c.rel(w.Input, need)
	c.with = s.around
	c.reads = slices.DeleteFunc(c.reads, func(read *sharedQuery) bool { return read == s })
	return func(r *run) cursor {
		return lazyCursor(func() (cursor, error) {
			outer, err := q.outerValues(r, &oneRow, batch.All(1))
			if err != nil {
				return nil, err
			}
			s.open(r, rowValues(outer, 0))
			return in(r), nil
		})
	}, l, err
}

// sharedRows compiles a plan.Shared.
func (c *compiler) sharedRows(read *plan.Shared, need needs) (operator, layout, error) {
	s := c.with
	for s != nil && s.id != read.From {
		s = s.around
	}
	if s == nil {
		return nil, layout{}, sqlstate.New(sqlstate.InternalError, "shared rows @%d are read outside of their WITH", read.From)
	}
	c.noteReads(s)
	var l layout
	var columns []int
	for i, id := range read.Columns {
		if need[id] {
			l.add(id, s.kinds[i])
			columns = append(columns, i)
		}
	}
	return func(r *run) cursor {
		for r.spools[s.key] == nil {
			r = r.caller
		}
		return selectColumns(r.spools[s.key].read(), columns)
	}, l, nil
}

// noteReads records that the program reads the rows of some With operators.
func (c *compiler) noteReads(list ...*sharedQuery) {
	for _, s := range list {
		if !slices.Contains(c.reads, s) {
			c.reads = append(c.reads, s)
		}
	}
}

// keepRows gives the subquery of an expression a spool, if that is needed to run it only once for the outer rows that it refers to.
func (c *compiler) keepRows(q *subquery, x *plan.Expr, result []plan.ID) {
	if !q.isConstant() {
		return
	}
	s := c.share(q, x.Sub, result)
	s.independent = plan.IsIndependent(x)
	switch isVolatile := plan.Volatile(x.Sub); {
	case isVolatile && s.depth == 0:
		s.depth = statementDepth
		c.spoolUse = max(c.spoolUse, forOtherRuns)
	case !isVolatile && s.depth == c.depth:
		return
	}
	q.shared = s
}

// memo returns the memo at a place of the run's program, or the one beside the spool if the query has one. It also returns the run that
// has it.
func (q *subquery) memo(r *run, place int) (*memo, *run) {
	if q.shared == nil {
		return &r.fixed[place], r
	}
	home := q.shared.home(r)
	if home.memos[q] == nil {
		if home.memos == nil {
			home.memos = map[*subquery]*memo{}
		}
		home.memos[q] = new(memo)
	}
	return home.memos[q], home
}

// visitRows calls visit for each batch of the spool.
func (s *sharedQuery) visitRows(r *run, outer []value.Value, visit func(*batch.Batch) error) error {
	next := s.open(r, outer).read()
	for {
		b, err := next()
		if b == nil || err != nil {
			return err
		}
		if err := visit(b); err != nil {
			return err
		}
	}
}

// needsSpool reports whether to keep the rows of an operator in a correlated subquery: it runs fragments on other nodes, and its rows are the
// same for each outer row.
func (c *compiler) needsSpool(r plan.Rel) bool {
	if len(c.outer.ids) == 0 || !hasGather(r) || plan.Volatile(r) || plan.ReadsWorkingTable(r) {
		return false
	}
	return !slices.ContainsFunc(plan.ReferencedColumns(r), func(id plan.ID) bool { return c.outer.index(id) >= 0 })
}

// hasGather reports whether an operator runs fragments on other nodes.
func hasGather(r plan.Rel) bool {
	_, is := r.(*plan.Gather)
	return is || slices.ContainsFunc(r.Inputs(), hasGather)
}

// spooled compiles an operator for which needsSpool is true.
func (c *compiler) spooled(r plan.Rel, need needs) (operator, layout, error) {
	result := neededOutputs(r, need)
	q, err := c.compileSubquery(r, result, &layout{})
	if err != nil {
		return nil, layout{}, err
	}
	s := c.share(q, r, result)
	return func(r *run) cursor { return s.open(r, nil).read() }, s.layout, nil
}
