package query

import (
	"cmp"
	"context"
	"fmt"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/value"
)

// fetchForProcedure returns the plexec.Result.Fetch of a result, nil unless its query is suspended.
func (h callHost) fetchForProcedure(r *Result, sql string) func(ctx context.Context, n int) ([][]value.Value, error) {
	rest := r.portalRows()
	if rest == nil {
		return nil
	}
	// PostgreSQL fetches single rows for a procedure that could commit. Only calls make that worth its cost.
	q, _ := rest.Query.(*suspendedQuery)
	single := h.mayEndTransaction() && q.plan.stream.Load().calls != 0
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

var _ plexec.Session = callHost{}

func (h callHost) ShareCursor(name string, columns []plan.Output, next func() ([]value.Value, error)) (string, error) {
	s := h.c.session
	if err := s.needsOrigin(); err != nil {
		return "", err
	}
	if name == "" {
		name = fmt.Sprintf("<unnamed portal %d>", s.cursors.NextMark())
	}
	c, err := s.cursors.NewCursor("", &pgquery.DeclareCursorStmt{Portalname: name}, true, s.engine.runner.Disk)
	if err != nil {
		return "", err
	}
	kinds := (&Result{Columns: columns}).kinds()
	row, err := next()
	for row != nil && err == nil {
		if err = c.Rows.Spool.AddRows([][]value.Value{row}, kinds); err == nil {
			row, err = next()
		}
	}
	c.Columns = columns
	return name, s.addCursor(name, c, err)
}

var fetchNext = &pgquery.FetchStmt{Direction: pgquery.FetchDirection_FETCH_FORWARD, HowMany: 1}

func (h callHost) FetchCursor(ctx context.Context, name string) ([]plan.Output, []value.Value, error) {
	s := h.c.session
	s.undo.noteCursorUse(&s.cursors, name)
	c, err := s.cursors.Find(name)
	if err = cmp.Or(s.needsOrigin(), err); err != nil {
		return nil, nil, err
	}
	more, err := c.Move(ctx, fetchNext)
	if err != nil {
		return nil, nil, err
	}
	rows, err := more()
	if len(rows) == 0 {
		return c.Columns, nil, err
	}
	return c.Columns, append([]value.Value{}, rows[0]...), err // not nil without columns
}

func (h callHost) CloseCursor(name string) error {
	s := h.c.session
	if err := s.needsOrigin(); err != nil {
		return err
	}
	s.undo.noteCursorUse(&s.cursors, name)
	return s.cursors.Close(name)
}
