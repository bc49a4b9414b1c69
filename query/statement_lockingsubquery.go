package query

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/internal/base/atomicptr"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A subquery that locks rows runs first, as a statement of its own. The statement around it then gets its rows as a list of values. A job
// queue does that for each job, so the cached plan of the whole keeps the plans of these parts. A short list consists of parameters, and
// each length has its own plan.

// A list is short up to maxListValues values and maxListBytes. A statement keeps up to maxPartPlans plans.
const maxListValues, maxListBytes, maxPartPlans = 256, 32 << 10, 64

// lockingParts are the parts of a statement with locking subqueries. They are safe for concurrent use.
type lockingParts struct {
	whole      *pgquery.Node // with parameters for its lifted constants
	subqueries []*pgquery.Node
	outer      *pgquery.Node // with placeholders for their results
	cached     bool          // the parts keep their plans

	mu    sync.Mutex
	plans map[string]*atomicptr.Pointer[compiled] // guarded by mu; by the lengths of the lists before the part
}

// splitLocking returns the parts of a statement that has the plan c. lifted says whether that has lifted constants.
func (st *statement) splitLocking(c *compiled, lifted, cached bool) (*lockingParts, error) {
	n, err := st.syntaxTree(lifted)
	if err == nil && lifted {
		_, err = st.liftConstants(&compiled{schema: c.schema}, n, st.knownTypes())
	}
	if err != nil {
		return nil, err
	}
	parts := &lockingParts{whole: n, cached: cached}
	return parts, parts.split(len(st.returned), nil)
}

// split sets the trees of the parts. The subqueries at the positions in stay remain in the statement. known results precede theirs.
func (l *lockingParts) split(known int, stay []int) error {
	l.outer = proto.CloneOf(l.whole)
	return parse.EachLockingSubquery(l.outer, func(q *pgquery.SelectStmt) error {
		if slices.Contains(stay, len(l.subqueries)) {
			l.subqueries = append(l.subqueries, nil)
			return nil
		}
		l.subqueries, known = append(l.subqueries, &pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: proto.CloneOf(q)}}), known+1
		proto.Reset(q)
		proto.Merge(q, binder.ResultPlaceholder(known))
		return nil
	})
}

// planOf returns where the part after some results keeps its plan, nil if it does not.
func (l *lockingParts) planOf(results []binder.SubqueryResult) *atomicptr.Pointer[compiled] {
	var key []byte
	for i := range results {
		if !binder.HasParameters(&results[i]) {
			return nil
		}
		key = binary.AppendUvarint(key, uint64(len(results[i].Rows)))
	}
	if !l.cached {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.plans[string(key)] == nil {
		if l.plans == nil || len(l.plans) == maxPartPlans {
			l.plans = map[string]*atomicptr.Pointer[compiled]{}
		}
		l.plans[string(key)] = new(atomicptr.Pointer[compiled])
	}
	return l.plans[string(key)]
}

// runLockingSubqueries runs the subqueries that lock rows, each once, and puts their results in their place in the request.
func (st *statement) runLockingSubqueries(ctx context.Context, tx *txn.Tx, p *compiled, began time.Time) error {
	if err := st.adoptLifted(p, began); err != nil {
		return err
	}
	met := st.session.running.lockedKeys // locked keys of the statement itself
	defer func() { st.session.running.lockedKeys = met }()
	var correlated []int
	parts, known := p.locking, len(st.returned)
	for i := range parts.subqueries {
		st.session.running.lockedKeys = nil
		inner := st.part(parts.subqueries[i])
		inner.keptPlan, inner.reads = parts.planOf(st.returned), st.reads
		r, err := st.session.execute(ctx, inner, st.asParent(byLockingClause, tx, began), toMemory{})
		switch code := sqlstate.Of(err); {
		case err == nil:
			st.addResult(r, parts.cached)
			continue
		case code != sqlstate.UndefinedColumn && code != sqlstate.UndefinedTable: // else it refers to the outer query, where the name is known
			return err
		case !st.onlyLocks:
			return sqlstate.New(sqlstate.FeatureNotSupported, "a correlated subquery that locks rows is not supported")
		}
		// Its locks would end with the statement, so it may run without them.
		parts, correlated = &lockingParts{whole: parts.whole}, append(correlated, i)
		if err := parts.split(known, correlated); err != nil {
			return err
		}
	}
	st.node, st.keptPlan = parts.outer, parts.planOf(st.returned)
	return nil
}

// adoptLifted makes the lifted constants of the plan p arguments of the request, and so of its parts.
func (st *statement) adoptLifted(p *compiled, began time.Time) error {
	n := len(st.args) + len(p.lifted)
	all, err := st.params(p)
	if err != nil {
		return err
	}
	st.planned, st.values, st.types = p, all[:n:n], p.query.Params[:n:n]
	st.key, st.variables, st.sharesNode = nil, nil, true
	st.args, err = st.castArguments(st.types, value.NewTimestamp(began.UTC().UnixMicro())) // here an error gets the position of its constant
	return err
}

// addResult adds the result of a locking subquery. With asArguments, the values of a short list become arguments.
func (st *statement) addResult(r *Result, asArguments bool) {
	result := binder.SubqueryResult{Columns: r.Columns, Rows: r.Rows}
	if asArguments && len(r.Rows)*len(r.Columns) <= maxListValues && rowsource.BoxedRowBytes(r.Rows) <= maxListBytes && binder.UseParameters(&result, len(st.args)+1) {
		st.args, st.types = slices.Clip(st.args), slices.Clip(st.types)
		for _, row := range r.Rows {
			for i, v := range row {
				st.args, st.types = append(st.args, v), append(st.types, r.Columns[i].Type)
			}
		}
	}
	st.returned = append(slices.Clip(st.returned), result)
}
