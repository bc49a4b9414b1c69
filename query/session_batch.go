package query

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// RunAll runs the statements of a query string, and calls each with every result. Several statements share a transaction, unless the
// string contains BEGIN and COMMIT itself. A syntax error in any of them prevents all from running. The last result is reported after
// the commit. An error from each ends the run. With COPY the caller has to exchange the rows: see Result.Copy.
//
// If the session has a Client.Backend, the statements may run together at another node. All results are then reported after the commit.
func (s *Session) RunAll(ctx context.Context, sql string, each func(*Result) error) error {
	s.receiveMessage()
	s.running.acceptsCopy = true
	defer func() { s.running.acceptsCopy = false }()
	parts := parse.Split(sql)
	if len(parts) < 2 {
		r, err := s.runText(ctx, sql, nil)
		if err != nil {
			return errors.Join(s.fail(err), s.EndImplicitBlock(ctx))
		}
		return s.deliver(ctx, r, true, each)
	}
	s.observed.noteParse()
	var steps []workStep
	forwards := s.Client.Backend != 0 && s.MayForward()
	for _, p := range parts {
		n, err := s.checkSyntax(sql[p.Start:p.End])
		if forwards {
			steps = append(steps, textStep(sql[p.Start:p.End], n))
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return s.fail(atOffset(err, sql, p.Start))
		}
	}
	if forwards && isOneTransaction(steps) {
		s.ownForwarding().forwardSteps(ctx, slices.Values(steps))
	}
	s.BeginStatements()
	for i, p := range parts {
		r, err := s.runText(ctx, sql[p.Start:p.End], nil)
		if err != nil {
			return errors.Join(atOffset(s.fail(err), sql, p.Start), s.EndImplicitBlock(ctx))
		}
		if err := s.deliver(ctx, r, i == len(parts)-1, each); err != nil {
			return err
		}
	}
	return nil
}

// deliver calls each with a result. For the last one it first commits; a COPY from the client commits
// itself.
func (s *Session) deliver(ctx context.Context, r *Result, last bool, each func(*Result) error) error {
	if r.Copy != nil && r.Copy.In {
		r.Copy.last, r.Copy.followed = last, !last
	} else if last {
		if err := s.EndImplicitBlock(ctx); err != nil {
			return err
		}
	}
	if err := each(r); err != nil {
		return errors.Join(s.fail(err), s.EndImplicitBlock(ctx))
	}
	return nil
}

// checkSyntax parses a statement for its errors. The tree is nil for an empty one.
func (s *Session) checkSyntax(sql string) (*pgquery.Node, error) {
	var tree exec.Hold
	defer tree.Release()
	if err := s.holdForParser(&tree, sql); err != nil {
		return nil, err
	}
	bare, _, err := parse.CutShardClause(sql)
	if err != nil {
		return nil, err
	}
	list, err := parse.Parse(bare)
	if err != nil || len(list) == 0 {
		return nil, err
	}
	return list[0].Stmt, nil
}

// atOffset converts the position of an error from the statement to the whole query string.
func atOffset(err error, sql string, start int) error {
	var known *sqlstate.Error
	if !errors.As(err, &known) || known.Position == 0 {
		return err
	}
	c := *known
	c.Position += parse.Position(sql, start) - 1
	return &c
}

// BeginImplicitBlock makes the following statements share a transaction until EndImplicitBlock is called, unless they begin or end a
// transaction block themselves. A schema change with nothing written before it commits what came before, and runs in its own
// transactions, which can build indexes of large tables without blocking writers.
func (s *Session) BeginImplicitBlock() { s.batch = max(s.batch, batchOpen) }

// BeginStatements is BeginImplicitBlock for several statements, of which one may be a schema change: it shares the
// transaction too, so that it is undone if a later statement fails.
func (s *Session) BeginStatements() { s.batch = batchSeveral }

// EndImplicitBlock commits the statements since BeginImplicitBlock, or rolls them back if one has failed. An explicit transaction
// block stays open.
func (s *Session) EndImplicitBlock(ctx context.Context) error {
	s.batch = batchNone
	if err := s.forwarding.endReplay(ctx); err != nil {
		return err
	}
	if !s.block.isImplicit() {
		s.settings.EndPending(true)
		return nil
	}
	var r *Result
	var err error
	s.observed.accountForLast(ctx, func(ctx context.Context) {
		err = s.enterOnce(ctx, &noConstants, func(ctx context.Context) (err error) { // deferred checks and loads can wait for locks
			r, err = s.commitStatement(ctx, false)
			return err
		})
	})
	s.observed.countTransactionEnd(r, err)
	s.observed.markIdle(time.Now())
	s.updateAdmission(err != nil && ctx.Err() != nil)
	return err
}

// isInBlock reports whether a statement is in a transaction block, or one of several that share a transaction. Only then are LOCK TABLE
// and SET CONSTRAINTS of use. The transaction may not have begun yet.
func (s *Session) isInBlock() bool { return s.block.isExplicit() || s.batch == batchSeveral }

// beginShared begins an implicit transaction block. It does nothing outside of BeginImplicitBlock, or if a
// transaction is open.
func (s *Session) beginShared(ctx context.Context) error {
	if s.batch == batchNone || s.block.tx != nil {
		return nil
	}
	if err := s.begin(ctx, nil); err != nil {
		return err
	}
	s.block.handle(eventShare)
	s.settings.AdoptPending()
	return nil
}

// shareSchemaChange chooses the transaction of a schema change. After BeginStatements, and if the change can run in a transaction
// block, it begins the implicit block's transaction. Otherwise it calls endShared.
func (s *Session) shareSchemaChange(ctx context.Context, shareable bool) error {
	if s.batch == batchSeveral && shareable {
		return s.beginShared(ctx)
	}
	return s.endShared(ctx)
}

// endShared commits the implicit block's transaction before a statement that needs its own, unless it has written
// something: then it stays open. Later statements share a new transaction.
func (s *Session) endShared(ctx context.Context) error {
	if !s.block.isImplicit() || s.block.tx.Wrote("", "") {
		return nil
	}
	if err := s.completeQueries(ctx, func(q *suspendedQuery) bool { return q.isPortal }); err != nil {
		return err // the client knows nothing of this commit, and may fetch more
	}
	batch := s.batch
	err := s.EndImplicitBlock(ctx)
	s.batch = batch
	return err
}

// A State is the transaction state of a session between statements.
type State byte

// The states, with their codes in PostgreSQL's protocol.
const (
	Idle    State = 'I' // outside a transaction block
	InBlock State = 'T'
	Failed  State = 'E' // in a transaction block that can only be rolled back
)

// State returns the session's state.
func (s *Session) State() State {
	switch {
	case s.block.tx == nil:
		return Idle
	case s.block.isFailed():
		return Failed
	}
	return InBlock
}

// warn sends err to the client as a warning, and returns an empty result with the tag command. Without Session.Warn
// it returns err instead.
func (s *Session) warn(err *sqlstate.Error, command string) (*Result, error) {
	if s.Warn == nil {
		return nil, err
	}
	if s.takesNotice(err) {
		s.Warn(err)
	}
	return &Result{Command: strings.ToUpper(command)}, nil
}

// A batchState tells whether a client's statements share an implicit transaction block.
type batchState byte

const (
	batchNone    batchState = iota // each one commits by itself
	batchOpen                      // after BeginImplicitBlock
	batchSeveral                   // after BeginStatements: DDL shares the transaction too
)
