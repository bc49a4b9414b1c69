package query

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/executor/naive"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// isVerifiable reports whether package naive, which has no session, can compute the same result as a query.
func isVerifiable(q *plannedQuery) bool {
	return !plan.Volatile(q.bound.Rel) && plan.CallsBelow(q.bound.Rel) == 0
}

// verifyResult runs a query again with package naive, at the same timestamp and from the leaseholders, and returns an
// error if the result differs. A query that calls volatile functions has another result each time, and is not compared.
func (st *statement) verifyResult(ctx context.Context, tx *txn.Tx, q *plannedQuery, params []value.Value, now value.Value, rows [][]value.Value) error {
	if !isVerifiable(q) {
		return nil
	}
	from := rowsource.Transaction{Runner: st.session.engine.runner, Tx: tx, Before: st.readsBefore()}
	if tx.ReadsFollowers() {
		var err error
		if from.Tx, err = st.session.engine.runner.Client.Begin(ctx, txn.TxOptions{At: tx.At()}); err != nil {
			return err
		}
		defer from.Tx.Rollback(ctx)
	}
	if p := st.planned; p != nil && p.change != nil && q.bound == p.change.Rows {
		rows = rowwriter.WithCarriedColumns(p.change, rows, func(key string, l row.Large) (string, error) { return from.Large(ctx, key, l) })
	}
	verified, err := naive.Verify(ctx, q.bound, naive.Input{Params: params, Now: now, Scan: from.Scan}, rows)
	if !verified && err == nil && !st.undecided {
		st.undecided = true
		st.session.notice(sqlstate.New(sqlstate.Warning, undecidedVerification).With("", "Give that LIMIT an ORDER BY without ties."))
	}
	return err
}

const undecidedVerification = "not verified: the reference evaluator has another answer, but an inner LIMIT may have chosen other rows"

// verifyUnreported runs and verifies a query without the statement's report, which keeps it from most shortcuts.
func (st *statement) verifyUnreported(ctx context.Context, tx *txn.Tx, q *plannedQuery, now value.Value) error {
	defer func(report *exec.Report, nested *nestedPlans) { st.report, st.session.nestedPlans = report, nested }(st.report, st.session.nestedPlans)
	st.report, st.session.nestedPlans = nil, nil
	_, err := st.runQuery(ctx, tx, q, now, &outlet{})
	return err
}
