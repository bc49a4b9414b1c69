package query

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

const invalidTransactionTermination sqlstate.Code = "2D000"

// isAtomic reports whether a call must end in the transaction in which it began.
func isAtomic(f *catalog.Function) bool {
	return !f.Procedure || f.Language == "sql" || f.SecurityDefiner || len(f.Settings) > 0
}

// mayEndTransaction reports whether only CALL and DO are running, outside the client's transaction blocks.
func (h callHost) mayEndTransaction() bool {
	s := h.c.session
	return s.block.has(beganForStatement) && s.calls.atomic+s.calls.triggerDepth == 0
}

// EndTransaction runs COMMIT or ROLLBACK in a procedure. The running statements continue in the next transaction. They have no
// pending rows, since they are calls.
func (h callHost) EndTransaction(ctx context.Context, commits, chains bool) error {
	s := h.c.session
	switch err := s.needsOrigin(); {
	case err != nil:
		return err
	case !h.mayEndTransaction():
		return sqlstate.New(invalidTransactionTermination, "invalid transaction termination")
	case len(s.block.savepoints) > 0:
		return sqlstate.New(invalidTransactionTermination, "cannot end a transaction while a subtransaction is active")
	}
	err := s.completeQueries(ctx, func(*suspendedQuery) bool { return true }) // the loops go on
	if err == nil && commits {
		err = s.commit(ctx)
	}
	if err != nil {
		return err
	}
	s.undo.endRetries()
	var options []*pgquery.Node
	if chains {
		options = s.block.mode.options
	}
	s.endTransaction(ctx)
	if err := s.begin(ctx, options); err != nil {
		return err
	}
	s.block.began = s.now() // the call's message may be much older
	s.block.note(beganForStatement)
	return h.followTransaction(ctx)
}

// followTransaction moves the running calls to the session's new transaction.
func (h callHost) followTransaction(ctx context.Context) error {
	s := h.c.session
	s.calls.definitions++
	tx := s.block.tx
	schema, err := s.schemaFor(ctx, tx)
	for _, c := range slices.Concat(s.calls.commands, s.calls.inline) {
		*c = command{session: s, tx: tx, schema: schema, began: s.block.began, plannedAt: tx.At()}
	}
	return err
}
