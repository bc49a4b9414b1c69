package query

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/admission"
	"github.com/phantomdb/phantomdb/query/internal/state/advisory"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
	"github.com/phantomdb/phantomdb/query/internal/state/notify"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/query/internal/statement/cursor"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Session runs the statements of one client. It must be closed.
type Session struct {
	// Warn receives PostgreSQL's warnings and notices, such as that of a COMMIT outside a transaction block. If it is nil, warnings are
	// errors.
	Warn func(*sqlstate.Error)

	// Client is the user of the session. It may be empty.
	Client Client

	// Streams is true if the caller reads the rows of a long SELECT from Result.More, which reads them from a temporary file. Without it
	// all rows are in Result.Rows, and so in memory.
	Streams bool

	// These two share a word with Streams.
	batch    batchState
	hadLocks bool // holdsLocks before the running statement

	// RolledBack is called by ROLLBACK TO, unless it is nil. It should close the portals whose PortalMark is above mark.
	RolledBack func(mark int)

	engine *Engine
	db     *database
	end    func() // ends the client's connection; may be nil

	// The parts keep their own state. Each one that depends on the transaction resets itself in endTransaction. See also checkpoint.
	block     transactionBlock
	settings  settings.State
	identity  acl.Identity
	prepared  preparedStatements
	cursors   cursor.Set
	suspended suspendedQueries
	locks     advisory.Locks
	holder    tablelock.Holder // see tableLocks
	overlay   catalogcache.Overlay
	ownPlans  *planCache // for the schemas of overlay; nil until it is needed
	mailbox   notify.Mailbox
	sequences sessionSequences
	temporary temporarySchema

	// received is when the client's last message arrived: see receiveMessage.
	received time.Time

	running  runningStatement
	undo     undoLog
	calls    callStack
	reported settings.Values // see HasChangedSettings
	memory   *sessionMemory  // nil until the session first accounts for memory
	grant    *sessionGrant   // nil unless it runs a large statement, or keeps much
	ticket   admission.Ticket
	observed observedSession

	forwarding *forwarding // nil until the session first runs a statement that could go to another node
	guest      *guestWork  // nil unless the session stands in for one of another node

	nestedPlans *nestedPlans // nil unless an EXPLAIN collects them

	injectConflict func() error // nil except in tests: see injectedConflict
}

// attachParts completes a new session.
func (s *Session) attachParts() {
	s.receiveMessage() // for the work that no client has asked for
	s.sequences.session = s
	s.observed.session = s
}

// Close rolls back the open transaction block and closes all cursors. It ends the session's LISTENs, drops its temporary tables,
// releases its advisory locks, and leaves the database.
func (s *Session) Close(ctx context.Context) {
	s.reset(ctx)
	s.mailbox.UnlistenAllNow()
	_ = s.dropTemporary(ctx) // otherwise Maintain does so
	s.locks.Close(ctx)
	s.disconnect()
	s.memory.release()
	s.engine.sessions.Remove(s.observed.activity)
	s.engine.logins.Remove(s.identity.Login)
}

// reset rolls back the open transaction, discards the unread rows of the last result, and closes all cursors.
func (s *Session) reset(ctx context.Context) {
	s.endTransaction(ctx)
	s.running.discardResult()
	s.updateAdmission(true)
	s.cursors.CloseAll()
}

// Run runs a statement. args are the values of its parameters, which are converted to the parameters' types. Outside a transaction
// block, a statement is retried after a conflict. Its outcome is unknown only if the error reports that.
func (s *Session) Run(ctx context.Context, sql string, args ...value.Value) (*Result, error) {
	s.receiveMessage()
	return s.runText(ctx, sql, args)
}

// runText runs a statement of the client's last message.
func (s *Session) runText(ctx context.Context, sql string, args []value.Value) (*Result, error) {
	return s.execute(ctx, request{sql: sql, args: args, scan: &s.running.scan}, parent{}, toCaller{})
}

// receiveMessage begins the work for a message of the client. As in PostgreSQL, its time is statement_timestamp() in all statements that it
// leads to, and now() in the transactions that it begins. Retries keep it.
func (s *Session) receiveMessage() { s.received = s.now() }

// transactionTime returns the value of now().
func (s *Session) transactionTime() time.Time {
	if s.block.tx != nil {
		return s.block.began
	}
	return s.received
}

func errBlockFailed() error {
	return sqlstate.New(sqlstate.FailedTransaction, "current transaction is aborted, commands ignored until end of transaction block")
}

// Fail marks the open transaction block as failed, as an error of a statement does, and returns the error in its SQL form.
func (s *Session) Fail(err error) error { return s.fail(err) }

// fail marks the open transaction block as failed, if there is one, and returns err in its SQL form. It does nothing for nil.
func (s *Session) fail(err error) error {
	if err == nil {
		return nil
	}
	s.block.handle(eventError)
	s.settings.EndPending(false)
	return s.asSQL(err)
}

// discloseRow adds the values that the current role may read to an error about a row. needs are the privileges of the failed
// statement, and may be nil.
func (s *Session) discloseRow(err error, needs []plan.RequiredPrivilege) error {
	return sqlerror.Disclose(err, s.knownAuthority, needs)
}

// asSQL converts an error to a sqlstate.Error with the detail that the current role may see.
func (s *Session) asSQL(err error) error { return s.discloseRow(s.db.AsSQL(err), nil) }
