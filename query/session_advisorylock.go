package query

import (
	"context"
	"errors"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/state/advisory"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// advisoryFunction runs a function of the pg_advisory_lock family: depending on c, it acquires or releases the lock that args
// identify, or it releases all session-level locks.
func (s *Session) advisoryFunction(ctx context.Context, name string, c function.AdvisoryCall, args []value.Value) (value.Value, error) {
	if !c.Block || name == function.AdvisoryUnlockAll { // the locks of a session are on its node
		if err := s.needsOrigin(); err != nil {
			return value.Value{}, err
		}
	}
	if name == function.AdvisoryUnlockAll {
		for lock := range s.locks.Names() {
			s.saveAdvisoryLock(lock)
		}
		s.locks.UnlockAll(ctx)
		return value.NewText(""), nil
	}
	numbers := make([]int64, len(args))
	for i, v := range args {
		numbers[i] = v.Int()
	}
	mode, scope := advisory.Exclusive, advisory.ForTransaction
	if c.Shared {
		mode = advisory.Shared
	}
	lock := advisory.NameOf(s.sharedStateDatabase(), mode, numbers...)
	if !c.Block {
		scope = advisory.ForSession
		s.saveAdvisoryLock(lock)
	}
	if c.Unlock {
		held := s.locks.Unlock(ctx, lock)
		if !held {
			s.notice(sqlstate.New(sqlstate.Warning, "you don't own a lock of type %s", mode.LockType()))
		}
		return value.NewBool(held), nil
	}
	if err := s.reachAdvisoryLock(lock.Key()); err != nil {
		return value.Value{}, err
	}
	s.observed.activity.SetLockWait("advisory")
	defer s.observed.activity.SetLockWait("")
	s.guest.noteWait(true)
	defer s.guest.noteWait(false)
	ctx = s.watched(ctx)
	granted, err := s.locks.Acquire(ctx, lock, scope, !c.Try && !s.locks.HasDeferredUnlocks())
	if errors.Is(err, advisory.ErrClaimedElsewhere) {
		err = s.needsOrigin()
	}
	if err == nil && !granted {
		s.completeUnlocks(ctx) // the caller of a try may poll
	}
	if err != nil || c.Try {
		return value.NewBool(granted), err
	}
	if !granted {
		_, err = s.locks.Acquire(ctx, lock, scope, true)
	}
	return value.NewText(""), err
}

// saveAdvisoryLock lets the running attempt undo its changes of a session-level lock. If the session holds the lock, an unlock is
// deferred to the end of the statement: a retry must not repeat the statement's critical section without it.
func (s *Session) saveAdvisoryLock(lock advisory.Name) {
	if object := (undoObject{lock: lock}); s.undo.needs(object) {
		saved := s.locks.Save(lock)
		s.undo.add(object, undoEntry{undo: func(context.Context) { saved.Restore() }, release: saved.Release})
	}
}

// completeUnlocks is called before the statement sleeps, waits for an advisory lock, or runs another that locks rows. It may then depend on
// a session that waits for a lock which it has unlocked, so it releases those locks, and gives up its retries.
func (s *Session) completeUnlocks(ctx context.Context) {
	if s.locks.HasDeferredUnlocks() {
		s.undo.endRetries()
		s.locks.CompleteUnlocks(ctx)
	}
}

// locksStoredRows reports whether a statement locks the rows that it finds.
func locksStoredRows(n *pgquery.Node) bool {
	changes := n.GetUpdateStmt() != nil || n.GetDeleteStmt() != nil || n.GetMergeStmt() != nil
	return changes || n.GetInsertStmt().GetOnConflictClause() != nil || len(n.GetSelectStmt().GetLockingClause()) > 0
}
