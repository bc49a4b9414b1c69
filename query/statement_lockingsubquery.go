package query

import (
	"context"
	"slices"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A subquery that locks rows runs first, as a statement of its own. The statement around it then gets its rows as a list of values.

// lockingParts are the parts of a statement with locking subqueries. They are safe for concurrent use.
type lockingParts struct {
	whole      *pgquery.Node // with parameters for its lifted constants
	subqueries []*pgquery.Node
	outer      *pgquery.Node // with placeholders for their results
	partPlans
}

// splitLocking returns the parts of a statement that has the plan c. lifted says whether that has lifted constants.
func (st *statement) splitLocking(c *compiled, lifted, cached bool) (*lockingParts, error) {
	n, err := st.treeOfPlan(c, lifted)
	if err != nil {
		return nil, err
	}
	parts := &lockingParts{whole: n, partPlans: partPlans{cached: cached}}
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
		inner.keptPlan, inner.reads = parts.planOf(i, st.returned), st.reads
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
	st.node, st.keptPlan = parts.outer, parts.planOf(len(parts.subqueries), st.returned)
	return nil
}
