package query

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/exec"
	"github.com/phantomdb/phantomdb/query/internal/cursor"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/rowsource"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// The query of a cursor or a portal runs for its first rows only, if that is quick: see cursor.Rows. It must not see what its transaction
// does later, so any other statement completes it first.

// firstRowLimits are the limits with which such a query runs before it runs without one.
var firstRowLimits = [...]int64{64, 2048}

// A limitedQuery is the plan of a query for one of firstRowLimits. It has none if that would not be much quicker.
type limitedQuery struct{ *plannedQuery }

// limitedPlan returns the plan for at least the first n rows of a query, and its limit. That is 0 for the plan of all rows.
func (st *statement) limitedPlan(ctx context.Context, p *compiled, n int64) (*plannedQuery, int64, error) {
	i := slices.IndexFunc(firstRowLimits[:], func(limit int64) bool { return limit >= n })
	if i < 0 {
		return p.query, 0, nil
	}
	limited := p.limited[i].Load()
	if limited == nil {
		limited = new(limitedQuery)
		if q := *p.query.bound; plan.IsRepeatable(q.Rel) {
			q.Rel = plan.LimitRows(q.Rel, int(firstRowLimits[i]))
			planned, err := optimizeQuery(ctx, &q, st.session.settings.Now().JoinOptions(), p.statistics, st.args)
			if err != nil {
				return nil, 0, err
			}
			if plan.StopsEarly(planned.Rel) {
				limited.plannedQuery = planned
			}
		}
		p.limited[i].Store(limited)
	}
	if limited.plannedQuery == nil {
		return p.query, 0, nil
	}
	return limited.plannedQuery, firstRowLimits[i], nil
}

// mayStopEarly reports whether a query may run for its first rows only. At READ COMMITTED the uncertainty of other nodes' clocks can make a
// statement start again, which it cannot after the client has seen rows.
func (st *statement) mayStopEarly(tx *txn.Tx, p *compiled) bool {
	q, s := p.query, st.session
	return st.firstRows > 0 && s.block.isExplicit() && st.command == nil && !st.verify && q.Hidden == 0 && q.rowPlan == nil &&
		len(p.tables) > 0 && !q.bound.Tells && len(st.returned) == 0 && (!tx.PerStatement() || s.engine.runner.IsSingleNode())
}

// queryFirstRows computes the first rows of a query, for st.cursorRows or else for r, and gives them an extension if there may be more.
func (st *statement) queryFirstRows(ctx context.Context, tx *txn.Tx, p *compiled, now value.Value, r *Result) error {
	q, limit, err := st.limitedPlan(ctx, p, st.firstRows)
	if err != nil {
		return err
	}
	if limit > 0 && st.cursorRows == nil {
		st.cursorRows, st.streams = &cursor.Rows{Spool: exec.NewRowSpool(st.session.engine.runner.Disk)}, false
		r.detached = &detachedRows{portal: st.cursorRows}
	}
	if r.Rows, err = st.runQuery(ctx, tx, q, now); err != nil {
		r.Close()
		return err
	}
	if limit == 0 || int64(st.cursorRows.Spool.Len()) < limit {
		return nil
	}
	again := *st
	again.args = slices.Clone(st.args)
	st.cursorRows.Extend = func(ctx context.Context, n int64) (all bool, err error) {
		q, limit, err := again.limitedPlan(ctx, p, n)
		if err == nil {
			_, err = again.runQuery(ctx, tx, q, now)
		}
		return limit == 0 || int64(again.cursorRows.Spool.Len()) < limit, cmp.Or(err, tx.AwaitDependencies(ctx))
	}
	return nil
}

// noteIncomplete remembers the rows of a cursor or a portal if its query has more.
func (s *Session) noteIncomplete(rows *cursor.Rows) {
	if rows.Extend != nil {
		s.block.incomplete = append(slices.DeleteFunc(s.block.incomplete, func(r *cursor.Rows) bool { return r.Extend == nil }), rows)
	}
}

// completeQueries computes the remaining rows of all cursors and portals. An error in their data is left to the fetch that needs them.
func (s *Session) completeQueries(ctx context.Context) error {
	for len(s.block.incomplete) > 0 {
		rows := s.block.incomplete[0]
		s.block.incomplete = s.block.incomplete[1:]
		if err := s.asSQL(rows.Complete(ctx)); err != nil && sqlstate.Of(err)[:2] != sqlstate.DivisionByZero[:2] {
			return s.fail(err)
		}
	}
	return nil
}

// RunPortalFor is RunPortal for a client that fetches n rows at first, or all for 0. The caller must call Result.Compute before it takes
// rows.
func (s *Session) RunPortalFor(ctx context.Context, p *Prepared, args []value.Value, n int) (*Result, error) {
	s.running.firstRows = int32(min(n, math.MaxInt32))
	r, err := s.RunPortal(ctx, p, args)
	if s.running.firstRows = 0; err == nil && r.portalRows() != nil {
		rest := r.portalRows()
		s.noteIncomplete(rest)
		r.session = s
		r.More = func() ([][]value.Value, error) {
			rows, err := rest.Take(min(cursor.RowsPerFetch, rest.RowsWithin(rowsource.FetchBytes)))
			if err != nil {
				return nil, err
			}
			return r.holdFetched(rows)
		}
	}
	return r, err
}

// Compute makes sure that More can return n rows, or all for 0, unless the result has fewer. Only a result of RunPortalFor needs it.
func (r *Result) Compute(ctx context.Context, n int) error {
	rest := r.portalRows()
	if rest == nil {
		return nil
	}
	s := r.session
	if rest.Extend != nil && s.block.isFailed() {
		return errBlockFailed()
	}
	ctx, cancel := s.withTimeouts(ctx)
	defer cancel()
	if n == 0 {
		if err := rest.Complete(ctx); err != nil {
			return asTimeoutError(ctx, s.fail(err))
		}
	}
	return asTimeoutError(ctx, s.fail(rest.Ensure(ctx, int64(n))))
}
