package query

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/plexec"
	"github.com/phantomdb/phantomdb/query/value"
)

// fetchForProcedure returns the plexec.Result.Fetch of a result, nil unless its query is suspended.
func (c *callStack) fetchForProcedure(r *Result, sql string) func(ctx context.Context, n int) ([][]value.Value, error) {
	rest := r.portalRows()
	if rest == nil {
		return nil
	}
	// PostgreSQL fetches single rows for a procedure that could commit. Only calls make that worth its cost.
	q, _ := rest.Query.(*suspendedQuery)
	single := c.depth == 1 && c.mayCommit && q.plan.stream.Load().calls != 0
	return func(ctx context.Context, n int) ([][]value.Value, error) {
		if rows, err := r.takeComputed(); len(rows) > 0 || err != nil {
			return rows, err
		}
		if single {
			n = 1
		}
		if err := rest.Ensure(ctx, int64(n)); err != nil {
			return nil, plexec.WithContext(err, sql)
		}
		return r.takeComputed()
	}
}
