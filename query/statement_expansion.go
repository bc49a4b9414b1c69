package query

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/planner/pruning"
	"github.com/phantomdb/phantomdb/query/value"
)

// The cached plan of a statement on a partitioned or inherited table never runs. For each execution it chooses the members, and it keeps a
// plan for each choice. The plan for one partition is that of an ordinary table, so it costs the same however many others there are.

// expansions are the plans of a statement for the members that its executions have needed. They are safe for concurrent use.
type expansions struct {
	pruner *pruning.Pruner
	lift   bool // as for buildPlan
	mu     sync.RWMutex
	plans  map[string][]*compiled // guarded by mu; by the key of the choice
}

// needsExpansion reports whether a plan lacks the members of a family.
func (c *compiled) needsExpansion(ctx context.Context) bool {
	return slices.ContainsFunc(c.query.bound.Tables, (*catalog.Table).IsParent) && binder.EnvironmentOf(ctx).Members == nil
}

func newExpansions(c *compiled, lift bool) *expansions {
	var stages []plan.Rel
	for _, q := range c.rowStages() {
		if q != nil {
			stages = append(stages, q.optimized.Rel)
		}
	}
	return &expansions{pruner: pruning.New(c.schema, c.change, c.query.optimized, stages), lift: lift, plans: map[string][]*compiled{}}
}

// expand returns the plan that c has for the statement's arguments. began is the time that now() returns.
func (st *statement) expand(ctx context.Context, c *compiled, began time.Time) (*compiled, error) {
	x, now := c.expansions, value.NewTimestamp(began.UnixMicro())
	var env binder.Environment
	key, err := x.pruner.Choose(&env, func(e *plan.Expr) (value.Value, bool) { return st.evalBeforeRun(c, e, now) })
	if err != nil {
		return nil, err
	}
	x.mu.RLock()
	known := x.plans[string(key)]
	x.mu.RUnlock()
	for _, p := range known {
		if p.fitsStatistics(st.statistics) && st.hasPoliciesOf(ctx, p) && (len(known) >= maxPlans || p.suitsArguments(st)) {
			return p, st.permit(ctx, p)
		}
	}
	p, err := st.buildPlan(binder.WithEnvironment(ctx, env), c.schema, x.lift)
	if err != nil {
		return nil, err
	}
	if x.lift || st.keptPlan != nil {
		known = slices.DeleteFunc(slices.Clone(known), func(p *compiled) bool { return !p.fitsStatistics(st.statistics) })
		x.mu.Lock()
		x.plans[string(key)] = append(known, p)
		x.mu.Unlock()
		st.session.plans().chargePart(st, len(p.query.bound.Tables)-len(c.query.bound.Tables))
	}
	return p, st.permit(ctx, p)
}

// evalBeforeRun is the pruning.Evaluator of a plan.
func (st *statement) evalBeforeRun(c *compiled, e *plan.Expr, now value.Value) (_ value.Value, ok bool) {
	var err error
	switch v := e.Value; e.Op {
	case plan.Constant:
		return v, true
	case plan.Now:
		return value.NewInt(e.Kind(), now.Int()), true
	case plan.Param:
		if len(c.query.Params) != len(st.args)+len(c.lifted)+len(c.facts) || e.N > len(st.args)+len(c.lifted) {
			return v, false // a fact, such as the time of the statement, can change until it runs
		}
		if v, err = st.param(c, e.N); err == nil {
			v, err = st.session.castParameter(v, c.query.Params[e.N-1], now)
		}
		return v, err == nil
	}
	known := *e
	known.Args = make([]*plan.Expr, len(e.Args))
	for i, a := range e.Args {
		v, ok := st.evalBeforeRun(c, a, now)
		if !ok {
			return v, false
		}
		known.Args[i] = &plan.Expr{Op: plan.Constant, Type: a.Type, Value: v}
	}
	folded := plan.SimplifyExpr(&known)
	return folded.Value, folded.Op == plan.Constant
}
