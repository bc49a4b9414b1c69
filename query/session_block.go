package query

import (
	"context"
	"slices"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/sequence"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A blockState is the state of a session's transaction block.
//
//	            BEGIN                 error
//	blockIdle ─────────▶ blockExplicit ─────▶ blockFailed
//	    │                      ▲       ◀─────      ▲
//	    │ first statement      │     ROLLBACK TO   │
//	    │ of a batch           │ BEGIN             │ BEGIN
//	    └──────────────▶ blockImplicit ─────▶ blockImplicitFailed
//	                                   error
//
// COMMIT, ROLLBACK and the end of a batch lead back to blockIdle. In that state each statement commits by itself.
type blockState byte

const (
	blockIdle           blockState = iota
	blockExplicit                  // after BEGIN, or opened for a single statement: see ownBlock
	blockFailed                    // only a rollback can follow
	blockImplicit                  // the statements of a batch share the transaction
	blockImplicitFailed            // the end of the batch rolls it back
	blockStates
)

// A blockEvent changes a blockState.
type blockEvent byte

const (
	eventBegin   blockEvent = iota // BEGIN, also in an implicit transaction block
	eventShare                     // a batch takes over the transaction
	eventError                     // a statement fails
	eventRecover                   // ROLLBACK TO SAVEPOINT
	blockEvents
)

// blockTransitions lists the next state by state and event.
var blockTransitions = [blockStates][blockEvents]blockState{
	blockIdle:           {eventBegin: blockExplicit, eventShare: blockIdle, eventError: blockIdle, eventRecover: blockIdle},
	blockExplicit:       {eventBegin: blockExplicit, eventShare: blockImplicit, eventError: blockFailed, eventRecover: blockExplicit},
	blockFailed:         {eventBegin: blockFailed, eventShare: blockImplicitFailed, eventError: blockFailed, eventRecover: blockExplicit},
	blockImplicit:       {eventBegin: blockExplicit, eventShare: blockImplicit, eventError: blockImplicitFailed, eventRecover: blockImplicit},
	blockImplicitFailed: {eventBegin: blockFailed, eventShare: blockImplicitFailed, eventError: blockImplicitFailed, eventRecover: blockImplicit},
}

// A transactionBlock holds all state that ends with a session's transaction block. The zero value is idle, and end restores it.
type transactionBlock struct {
	state blockState
	done  blockWork
	tx    *txn.Tx // nil when idle, except during lend
	began time.Time
	mode  transactionMode

	savepoints []savepoint
	seen       seenSchema
	ownRoles   *catalog.Roles // nil unless the transaction block has changed the roles

	// The remaining fields hold work that is deferred to the commit.
	loads           bulk.Pending
	deferred        []pendingCheck
	constraintModes constraintModes
}

// A transactionMode holds the characteristics of a transaction.
type transactionMode struct {
	options   []*pgquery.Node // of BEGIN and SET TRANSACTION, from which the other fields follow
	isolation string
	readOnly  bool
	// restricted is true if SET TRANSACTION has made the rest of the transaction block read-only. The transaction may have written before that.
	restricted bool
}

// blockWork is the set of things that the statements of a transaction block have done, as far as later statements depend on them.
type blockWork byte

const (
	ranStatement blockWork = 1 << iota // so the snapshot and the isolation level are fixed
	readTables
	changedDirectory
	beganForStatement // it is an ownBlock
)

// A seenSchema is the schema that a transaction has read. It must be the same at the commit.
type seenSchema struct {
	schema *catalog.Schema
	tx     *txn.Tx
	at     hlc.Timestamp // the read timestamp
}

func (b *transactionBlock) handle(e blockEvent) { b.state = blockTransitions[b.state][e] }

func (b *transactionBlock) isImplicit() bool {
	return b.state == blockImplicit || b.state == blockImplicitFailed
}

func (b *transactionBlock) isFailed() bool {
	return b.state == blockFailed || b.state == blockImplicitFailed
}

// isExplicit reports whether the block is open and not implicit, as savepoints and AND CHAIN require.
func (b *transactionBlock) isExplicit() bool { return b.tx != nil && !b.isImplicit() }

// isLost reports whether the transaction block has failed without a savepoint to return to.
func (b *transactionBlock) isLost() bool { return b.isFailed() && len(b.savepoints) == 0 }

// isUnused reports whether the transaction can be replaced by a new one without the client noticing.
func (b *transactionBlock) isUnused() bool { return !b.has(ranStatement) && len(b.savepoints) == 0 }

func (b *transactionBlock) note(w blockWork) { b.done |= w }

func (b *transactionBlock) has(w blockWork) bool { return b.done&w != 0 }

// start makes tx the transaction that underlies the block. A block that is already open keeps its state.
func (b *transactionBlock) start(tx *txn.Tx, mode transactionMode, now time.Time) {
	if b.state == blockIdle {
		b.handle(eventBegin)
	}
	b.tx, b.began, b.mode = tx, now, mode
}

// end rolls back the transaction unless it has committed, and makes the transaction block idle.
func (b *transactionBlock) end(ctx context.Context) {
	if b.tx != nil {
		b.tx.Rollback(ctx)
	}
	b.loads.Abandon(ctx)
	*b = transactionBlock{}
}

// readingTx returns the transaction if one of its statements has read tables, and nil otherwise.
func (b *transactionBlock) readingTx() *txn.Tx {
	if b.has(readTables) {
		return b.tx
	}
	return nil
}

// A blockLoan holds the state that lend has replaced.
type blockLoan struct {
	tx   *txn.Tx
	seen seenSchema
}

// lend makes statements run in another statement's transaction and schema, also outside a transaction block, until takeBack.
func (b *transactionBlock) lend(tx *txn.Tx, schema *catalog.Schema) blockLoan {
	loan := blockLoan{b.tx, b.seen}
	b.tx, b.seen = tx, seenSchema{schema, tx, tx.At()}
	return loan
}

// takeBack ends a loan. An idle block also forgets what the statements have done, because no end of a transaction will reset it.
func (b *transactionBlock) takeBack(loan blockLoan) {
	if b.tx, b.seen = loan.tx, loan.seen; b.state == blockIdle {
		b.done = 0
	}
}

// A savepoint is a state to which ROLLBACK TO returns.
type savepoint struct {
	checkpoint
	name  string
	at    txn.Savepoint
	locks txn.LockMark
}

// addSavepoint runs SAVEPOINT.
func (s *Session) addSavepoint(name string) {
	b := &s.block
	var now checkpoint
	s.mark(&now)
	b.savepoints = append(b.savepoints, savepoint{now, name, b.tx.Savepoint(), b.tx.MarkLocks()})
}

// findSavepoint returns the position of the latest savepoint with a name, and restores the transaction's mode at that time.
func (b *transactionBlock) findSavepoint(name string) (int, error) {
	for i, p := range slices.Backward(b.savepoints) {
		if p.name == name {
			b.mode = p.mode
			return i, nil
		}
	}
	return 0, sqlstate.New(sqlstate.InvalidSavepoint, "savepoint %q does not exist", name)
}

// releaseSavepoint runs RELEASE SAVEPOINT, which also releases the later ones.
func (b *transactionBlock) releaseSavepoint(name string) error {
	i, err := b.findSavepoint(name)
	if err == nil {
		b.tx.Release(b.savepoints[i].at)
		b.savepoints = b.savepoints[:i]
	}
	return err
}

// rollbackToSavepoint runs ROLLBACK TO SAVEPOINT, which keeps that savepoint.
func (s *Session) rollbackToSavepoint(ctx context.Context, name string) error {
	b := &s.block
	i, err := b.findSavepoint(name)
	if err != nil {
		return err
	}
	p := &b.savepoints[i]
	if err := s.undoWrites(ctx, p); err != nil { // the transaction was aborted meanwhile
		return sqlerror.SavepointLost(err)
	}
	s.rollbackTo(&p.checkpoint)
	b.savepoints = b.savepoints[:i+1]
	b.handle(eventRecover)
	if s.RolledBack != nil && name != blockSavepoint {
		s.RolledBack(int(p.cursors))
	}
	return nil
}

// undoWrites undoes the writes since a savepoint, and releases the locks that the transaction has taken since.
func (s *Session) undoWrites(ctx context.Context, p *savepoint) error {
	if ctx.Err() != nil { // the statement that has failed was canceled
		var cancel context.CancelFunc
		ctx, cancel = runner.WithUndoTimeout(ctx)
		defer cancel()
	}
	if err := sequence.KeepDrawn(ctx, s.block.tx, s.db.Root(), s.sequences.changed().edited, func() error { return s.block.tx.RollbackTo(p.at) }); err != nil {
		return err
	}
	_ = s.block.tx.ReleaseLocks(ctx, p.locks) // otherwise they end with the transaction
	s.locks.RollbackTo(ctx, p.advisory)
	return nil
}

// endTransaction rolls back the transaction unless it has committed, and tells each part of the session that it has ended.
func (s *Session) endTransaction(ctx context.Context) {
	s.suspended.stop(0)
	s.block.end(ctx)
	s.holder.End(ctx)
	s.endEdits()
	s.sequences.changes = nil
	s.settings.End()
	s.cursors.EndTransaction()
	s.locks.EndTransaction(ctx)
	s.mailbox.Discard()
}

// writeLoadsInBlock copies the rows of the transaction's unpublished bulk loads into the transaction. An error fails it.
func (s *Session) writeLoadsInBlock(ctx context.Context) error {
	if s.block.isFailed() || s.block.loads.IsEmpty() {
		return nil
	}
	s.undo.endRetries() // a retry would drop these writes, which are those of earlier statements
	return s.fail(s.block.loads.WriteIn(ctx, s.block.tx))
}
