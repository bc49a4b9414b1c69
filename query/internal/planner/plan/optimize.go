package plan

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/value"
)

// Optimize returns an equivalent query with a lower cost. It folds constants, turns subqueries into joins,
// pushes conditions down, orders joins and removes unused columns. The result is the same, but the query may
// report another one of several errors, or none if the result does not need the failing part.
//
// The returned query shares operators with q. Operators are immutable, so plans can be cached and executed
// concurrently.
func Optimize(q *Query, k *OptimizerInput) *Query { return optimize(context.Background(), q, k) }

// Plan calls Optimize and then Distribute, and returns the result of each. It stops when ctx ends, and returns its error.
func (j JoinOptions) Plan(ctx context.Context, q *Query, k *OptimizerInput) (optimized, distributed *Query, err error) {
	defer interrupt.Catch(&err)
	var rows func(Rel) float64
	if len(k.Tables) > 0 {
		e := NewEstimator(k)
		e.ctx, rows = ctx, e.Rows
	}
	optimized = optimize(ctx, q, k)
	return optimized, j.distribute(ctx, optimized, rows, k), nil
}

func optimize(ctx context.Context, q *Query, k *OptimizerInput) *Query {
	o := &optimizer{ctx: ctx, lastID: q.Last, params: q.Params, estimator: NewEstimator(k), bindIndexes: q.bindIndexes}
	o.estimator.ctx = ctx
	c := *q
	c.Columns = slices.Clone(q.Columns)
	c.Rel = inlineSoleReaders(q.Rel)
	if q.Procedures && CallsBelow(c.Rel)&CallsReader != 0 {
		c.Rel = inlineConstantLets(pinRepeatedCalls(c.Rel))
	}
	simplify := func() {
		o.aliases = make([]ID, o.lastID+1)
		c.Rel = o.simplify(c.Rel)
		for i := range c.Columns {
			c.Columns[i].ID = o.resolveAlias(c.Columns[i].ID)
		}
	}
	simplify()
	if o.locksRows {
		c.Rel = o.searchByLockedRows(c.Rel)
	}
	c.Rel = o.unnestAndPush(c.Rel, true)
	if o.sorts {
		c.Rel = o.keepRequiredSorts(c.Rel, true)
	}
	// Unnesting exposes new joins and projections, so simplification and pushdown run again. Join ordering follows,
	// because its estimates need each filter at its table.
	o.secondPass = true // subqueries are not unnested again
	simplify()
	c.Rel = o.pushDown(c.Rel)
	if o.hasBarrier {
		c.Rel = o.liftBarriers(c.Rel, forResult).complete().rel
	}
	if o.locksRows {
		c.Rel = o.passDemand(c.Rel, lockDemand{all: true})
	}
	c.Rel = o.orderJoins(c.Rel)
	var need ColumnSet
	for _, out := range c.Columns {
		need.Add(out.ID)
	}
	c.Rel, c.Last, c.callsStable = prune(c.Rel, need), o.lastID, o.callsStable
	if c.callsStable {
		c.Rel = prepareConditionCalls(c.Rel)
	}
	return &c
}

// An optimizer optimizes one query.
type optimizer struct {
	ctx    context.Context //nolint:containedctx // it lives for one call; may be nil
	lastID ID
	params []value.Type
	// aliases maps columns that were copies of another column to that column. 0 means that a column is not a copy.
	aliases     []ID
	estimator   *Estimator
	consumer    joinConsumer // for the next call of orderJoins
	bindIndexes IndexBinder
	searcher    *distributor       // see pathFinder
	shared      map[ID]sharedFacts // of the With operators that it has simplified
	// copied counts the operators that occur a second time in the plan.
	copied int
	// subqueryJoins counts the correlated subqueries that it has tried to turn into joins.
	subqueryJoins int
	// joinable are the subqueries that lock rows whatever the outer row is. They may become joins, which lock these once.
	joinable []Rel
	// unpushed has the subqueries of EXISTS as they were before their conditions could pass below a LockRows.
	unpushed map[Rel]*Filter
	// drained has the IDs of the shared rows of which a reader takes all.
	drained ColumnSet
	// secondPass is true if subqueries have been optimized.
	secondPass  bool
	hasBarrier  bool
	sorts       bool // the plan has a Sort
	locksRows   bool // the plan has a LockRows
	callsStable bool // see Query.callsStable
}

// newID allocates the next column ID of the plan.
func (o *optimizer) newID() ID {
	interrupt.Check(o.ctx)
	o.lastID++
	return o.lastID
}

// resolveAlias returns the column that id is a copy of, or id itself.
func (o *optimizer) resolveAlias(id ID) ID {
	if int(id) < len(o.aliases) && o.aliases[id] != 0 {
		return o.aliases[id]
	}
	return id
}

// unnestAndPush pushes conditions down and turns subqueries into joins. In the second pass it returns r unchanged.
func (o *optimizer) unnestAndPush(r Rel, ordered bool) Rel {
	if o.secondPass {
		return r
	}
	return o.pushDown(o.unnest(o.pushDown(r), ordered))
}

func (o *optimizer) pushDown(r Rel) Rel { return push(o.ctx, r, nil, nil) }
