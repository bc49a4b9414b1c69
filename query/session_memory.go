package query

import (
	"fmt"
	"unsafe"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// Session state that outlives a statement, and client messages, have memory limits of their own. If they shared the limit of the
// values in flight, idle sessions could make all large statements fail.

// minRetainedBytes is the size from which a cursor, a setting or all prepared statements of a session count against the memory limit.
const minRetainedBytes = 8 << 10

// sessionMemory counts a session's memory outside of its statements.
type sessionMemory struct {
	retained exec.Hold // cursors, prepared statements, settings and pending notifications
	message  exec.Hold
}

// ownMemory returns s.memory, which most sessions never need.
func (s *Session) ownMemory() *sessionMemory {
	if s.memory == nil {
		s.memory = new(sessionMemory)
	}
	return s.memory
}

// release releases all memory that m accounts for. m may be nil.
func (m *sessionMemory) release() {
	if m != nil {
		m.retained.Release()
		m.message.Release()
	}
}

// countRetained accounts for the memory that the session retains, plus more bytes that it is about to add. It fails if the node lacks the memory.
func (s *Session) countRetained(more int64) error {
	size := more + s.prepared.bytes + s.cursors.MemoryBytes() + s.mailbox.PendingBytes()
	for _, text := range s.settings.Now() {
		if len(text) >= minRetainedBytes {
			size += int64(len(text))
		}
	}
	if s.ownMemory().retained.Resize(s.engine.retainedMemory, size) != nil {
		return sqlstate.New(sqlstate.OutOfMemory, "out of memory").
			With("Cursors, prepared statements, settings and pending notifications use all memory that the node has for them.",
				"Close cursors, or let the driver keep fewer prepared statements on each connection.")
	}
	return nil
}

// releaseRetained updates the count after a statement, which may have dropped some of it.
func (s *Session) releaseRetained() {
	if s.memory != nil && s.memory.retained.Bytes() > 0 {
		_ = s.countRetained(0) // it can only have grown by a rollback of settings, which must not fail
	}
}

// reserveSetting counts the new value of a setting.
func (s *Session) reserveSetting(text string) error {
	if len(text) < minRetainedBytes {
		return nil
	}
	return s.countRetained(int64(len(text)))
}

// retainedBytes returns the memory of the statement: its query string, the same without constants and in the key of its plan, the
// constants' positions, and the types of its parameters and columns. p may be nil.
func (p *Prepared) retainedBytes() int64 {
	if p == nil {
		return 0
	}
	const parameterBytes = 2*unsafe.Sizeof(value.Type{}) + unsafe.Sizeof(p.Types[0]) // declared, inferred and as an OID
	return int64(int(unsafe.Sizeof(*p)) + len(p.sql) + 2*len(p.scan.Text()) + cap(p.scan.Constants)*int(unsafe.Sizeof(parse.Constant{})) +
		len(p.declared)*int(parameterBytes) + len(p.Columns)*int(unsafe.Sizeof(plan.Output{})))
}

// HoldMessage accounts for a client message of the given size before it is received. The longest one counts until ReleaseMessage. It
// fails if the node lacks the memory.
func (s *Session) HoldMessage(bytes int) error {
	const copies = 2 // the buffer, and the values that are made of it
	held := &s.ownMemory().message
	return held.Resize(s.engine.messageMemory, max(copies*int64(bytes), held.Bytes()))
}

// ReleaseMessage releases the memory that HoldMessage has accounted for.
func (s *Session) ReleaseMessage() {
	if s.memory != nil {
		s.memory.message.Release()
	}
}

// checkLockMemory fails if the row locks of a transaction leave no room for another statement that locks rows. Those of one statement have
// their own limits.
func (e *Engine) checkLockMemory(tx *txn.Tx) error {
	if int64(tx.Locks())*rowwriter.LockBytes <= e.runner.MemoryBytes*3/2 {
		return nil
	}
	return sqlstate.New(sqlstate.OutOfMemory, "out of memory").
		With(fmt.Sprintf("The transaction has locked %d rows.", tx.Locks()), "Lock or change fewer rows in one transaction.")
}

// holdForParser is syntax.HoldTree for a client's query string, unless the client has asked for all rows in memory.
func (s *Session) holdForParser(held *exec.Hold, sql string) error {
	if !s.Streams {
		return nil
	}
	return syntax.HoldTree(s.engine.runner, held, sql)
}
