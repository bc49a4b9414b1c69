package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/advisory"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
	"github.com/phantomdb/phantomdb/query/internal/state/monitor"
	"github.com/phantomdb/phantomdb/query/internal/state/notify"
	"github.com/phantomdb/phantomdb/query/internal/state/sequence"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/statement/cursor"
)

// A checkpoint is the state of a session that both ROLLBACK TO and a retry restore. The transaction has its own marks for writes and row
// locks. TestCheckpointCoversSession fails for a field of the session that is neither restored nor listed with a reason.
type checkpoint struct {
	mode            transactionMode // RELEASE restores it too
	edits           catalogcache.Mark
	roles           *catalog.Roles
	deferred        []pendingCheck
	constraintModes constraintModes
	settings        settings.Mark
	cursors         cursor.Mark
	mailbox         notify.Mark
	advisory        int
}

// An attemptStart is the checkpoint of an attempt of a statement. It adds what no rollback restores, as in PostgreSQL. A retry must,
// because the client has asked for one execution.
type attemptStart struct {
	checkpoint
	state       blockState
	done        blockWork
	allSettings settings.State // with the names of custom settings
	sequences   sequence.History
	changes     monitor.ChangesMark
}

// mark sets c to the present state. It does not allocate, and sets each field in place: each statement would pay for a copy of c.
func (s *Session) mark(c *checkpoint) {
	b := &s.block
	c.mode, c.roles, c.deferred, c.constraintModes = b.mode, b.ownRoles, slices.Clip(b.deferred), b.constraintModes
	c.edits = s.overlay.Mark()
	c.settings = s.settings.Mark()
	c.cursors = s.cursors.Mark()
	c.mailbox = s.mailbox.Mark()
	c.advisory = s.locks.Mark()
}

// rollbackTo restores the transactional state of a checkpoint, except for writes and locks.
func (s *Session) rollbackTo(c *checkpoint) {
	if s.overlay.IsEditing() {
		s.overlay.Restore(c.edits)
		s.calls.definitions++
	}
	b := &s.block
	b.mode, b.ownRoles, b.deferred, b.constraintModes = c.mode, c.roles, c.deferred, c.constraintModes
	s.settings.RollbackTo(c.settings)
	s.cursors.RollbackTo(c.cursors)
	s.suspended.stop(c.cursors)
	s.mailbox.RollbackTo(c.mailbox)
}

// beginAttempt sets the checkpoint for undoAttempt. endAttempt must follow. Attempts nest as their statements do.
func (s *Session) beginAttempt(c *attemptStart) {
	s.undo.depth++
	s.mark(&c.checkpoint)
	c.state, c.done = s.block.state, s.block.done
	c.allSettings = s.settings
	c.sequences = s.sequences.history
	c.changes = s.observed.changes.Mark()
}

// canUndoAttempt reports whether undoAttempt would leave no trace of the innermost attempt.
func (l *undoLog) canUndoAttempt(c *attemptStart) bool {
	for object := range l.top() {
		if object.cursor != 0 && object.cursor <= c.cursors { // a later cursor ends with the attempt
			return false
		}
		if r := object.rewound; r.sequence != 0 {
			if before, ok := c.sequences.Current(r.sequence); !ok || before != r.from { // a retry would draw a number again that is in use
				return false
			}
		}
	}
	return l.depth > l.irreversible
}

// undoAttempt restores all state of a checkpoint, except for writes and row locks.
func (s *Session) undoAttempt(ctx context.Context, c *attemptStart) {
	s.rollbackTo(&c.checkpoint)
	s.block.state, s.block.done = c.state, c.done
	s.settings = c.allSettings
	s.sequences.history = c.sequences
	s.observed.changes.Rollback()
	s.locks.UndoForRetry(c.advisory)
	for _, e := range s.undo.top() {
		if e.undo != nil {
			e.undo(ctx)
		}
	}
	s.running.discardResult()
}

// endAttempt ends the innermost attempt. The attempt around it can still undo its effects.
func (s *Session) endAttempt(ctx context.Context, c *attemptStart) {
	s.observed.changes.Release(c.changes)
	s.undo.pop(ctx)
}

// An undoLog has the part of the running attempts' checkpoints that is too large to copy for each statement. Before an attempt first
// changes such an object, it records how to restore it. The zero value is empty.
type undoLog struct {
	depth        int                        // the number of running attempts
	irreversible int                        // so many of them, from the outermost, cannot be undone
	entries      []map[undoObject]undoEntry // by attempt; it only grows when one has entries
}

// An undoObject names what an attempt has changed. One field is set.
type undoObject struct {
	lock     advisory.Name // a lock of the session, not of its transaction
	prepared string
	cursor   cursor.Mark // it was moved or closed, which cannot be undone: its query may have run
	newTable bool        // the bulk load of CREATE TABLE AS
	rewound  rewind
}

// A rewind is a setval to a number before currval.
type rewind struct{ sequence, from int64 }

// An undoEntry restores an object. release is called once when no attempt needs the entry any more. Both may be nil.
type undoEntry struct{ undo, release func(ctx context.Context) }

// top returns the entries of the innermost attempt.
func (l *undoLog) top() map[undoObject]undoEntry {
	if l.depth == 0 || len(l.entries) < l.depth {
		return nil
	}
	return l.entries[l.depth-1]
}

// needs reports whether an attempt is running that has no entry for an object yet.
func (l *undoLog) needs(object undoObject) bool {
	_, recorded := l.top()[object]
	return l.depth > 0 && !recorded
}

// add records an entry if the log needs it.
func (l *undoLog) add(object undoObject, e undoEntry) {
	if !l.needs(object) {
		return
	}
	for len(l.entries) < l.depth {
		l.entries = append(l.entries, map[undoObject]undoEntry{})
	}
	l.top()[object] = e
}

// pop gives the entries of the innermost attempt to the attempt around it, unless that has an older one for the object.
func (l *undoLog) pop(ctx context.Context) {
	inner := l.top()
	l.depth--
	l.irreversible = min(l.irreversible, l.depth)
	if inner == nil {
		return
	}
	l.entries = slices.Delete(l.entries, l.depth, l.depth+1)
	for object, e := range inner {
		if l.needs(object) {
			l.add(object, e)
		} else if e.release != nil {
			e.release(ctx)
		}
	}
}

// endRetries is called before an effect that cannot be undone. A conflict of the running statements then reaches the client.
func (l *undoLog) endRetries() { l.irreversible = l.depth }
