package query

import (
	"context"
	"math"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/statement/cursor"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/value"
)

// RunPortalFor is RunPortal for a client that fetches n rows at first, or all for 0. The result of a query may have no more than these:
// see Result.Compute. It has no more at all after the end of its transaction.
func (s *Session) RunPortalFor(ctx context.Context, p *Prepared, args []value.Value, n int) (*Result, error) {
	s.running.firstRows = int32(min(n, math.MaxInt32))
	r, err := s.RunPortal(ctx, p, args)
	s.running.firstRows = 0
	return r, err
}

// PortalMark returns a number for a new portal, which is above those of the savepoints so far: see Session.RolledBack.
func (s *Session) PortalMark() int { return int(s.cursors.NextMark()) }

// takeComputed is Result.More for a suspended query.
func (r *Result) takeComputed() ([][]value.Value, error) {
	rest := r.portalRows()
	rows, err := rest.Take(min(cursor.RowsPerFetch, rest.Spool.RowsWithin(rowsource.FetchBytes)))
	if err != nil {
		return nil, err
	}
	return r.holdFetched(rows)
}

// Compute makes sure that More can return n rows, or all for 0, unless the result has fewer. Only a result of RunPortalFor needs it.
func (r *Result) Compute(ctx context.Context, n int) (err error) {
	rest, s := r.portalRows(), r.session
	if rest == nil {
		return nil
	}
	if s.block.isFailed() {
		return errBlockFailed()
	}
	s.observed.accountForLast(ctx, func(ctx context.Context) { err = r.compute(ctx, rest, n) })
	return err
}

func (r *Result) compute(ctx context.Context, rest *cursor.Rows, n int) error {
	s := r.session
	if n == 0 {
		n = math.MaxInt
	}
	s.receiveMessage()
	s.observed.activity.MarkActive(r.detached.sql, s.settings.Now(), s.received)
	s.running.setsConfig = false
	err := s.enterOnce(ctx, &noConstants, func(ctx context.Context) error {
		if err := s.locks.Check(); err != nil {
			return s.fail(err)
		}
		return s.fail(rest.Ensure(s.locks.WithLease(ctx), min(int64(n), cursor.AllRows)))
	})
	r.Set = r.Set || s.running.setsConfig
	s.endStatement(ctx)
	s.endGrant()
	s.observed.markIdle(time.Now())
	return err
}
