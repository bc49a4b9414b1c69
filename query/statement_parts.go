package query

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/value"
)

// WITH queries that change rows are statements of their own, whose rows the later parts get as lists of values.
// Applications repeat such statements, so the cached plan of the whole keeps the plans of its parts. A short list consists of parameters, and
// each length has its own plan.

// A list is short up to maxListValues values and maxListBytes. A statement keeps up to maxPartPlans plans.
const maxListValues, maxListBytes, maxPartPlans = 256, 32 << 10, 64

// partPlans has the plans of a statement's parts. It is safe for concurrent use.
type partPlans struct {
	cached bool // otherwise it keeps none

	mu    sync.Mutex
	plans map[string]*atomic.Pointer[compiled] // guarded by mu; by the part, and the lengths of the lists before it
}

// planOf returns where a part keeps its plan for some results, nil if it does not.
func (p *partPlans) planOf(part int, results []binder.SubqueryResult) *atomic.Pointer[compiled] {
	key := binary.AppendUvarint(make([]byte, 0, 16), uint64(part))
	for i := range results {
		if !binder.HasParameters(&results[i]) {
			return nil
		}
		key = binary.AppendUvarint(key, uint64(len(results[i].Rows)))
	}
	if !p.cached {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.plans[string(key)] == nil {
		if p.plans == nil || len(p.plans) == maxPartPlans {
			p.plans = map[string]*atomic.Pointer[compiled]{}
		}
		p.plans[string(key)] = new(atomic.Pointer[compiled])
	}
	return p.plans[string(key)]
}

// treeOfPlan returns the syntax tree of a statement that has the plan c. lifted says whether that has parameters for constants.
func (st *statement) treeOfPlan(c *compiled, lifted bool) (*pgquery.Node, error) {
	n, err := st.syntaxTree(lifted)
	if err == nil && lifted {
		_, err = st.liftConstants(&compiled{schema: c.schema}, n, st.knownTypes())
	}
	return n, err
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

// addResult adds the result of a part. With asArguments, the values of a short list become arguments.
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
