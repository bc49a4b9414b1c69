package query

import (
	"context"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/query/internal/state/admission"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// newAdmissionQueue returns the queue of an engine's statements. Its budget includes what the limits of operators, values, messages,
// write buffers and idle sessions count.
func (e *Engine) newAdmissionQueue() *admission.Queue {
	return admission.NewQueue(2*max(e.runner.MemoryBytes, e.largestChangeBytes()), func() int64 {
		return e.runner.Memory.Used() + e.retainedMemory.Used() + e.messageMemory.Used() + e.runner.Client.BufferedBytes()
	}, e.sessions)
}

// Admission returns the number of statements that wait for memory or for their transaction's turn now, and how many have waited and have
// been refused so far.
func (e *Engine) Admission() (waiting int, queued, refused uint64) {
	q, g := e.admission.Stats(), e.gate.Stats()
	return q.Waiting + g.Waiting, q.Queued + g.Queued, q.Refused + g.Refused
}

// holdsLocks reports whether other sessions may be waiting for this one.
func (s *Session) holdsLocks() bool {
	return s.block.tx != nil && s.block.has(ranStatement) || s.locks.HoldsAny()
}

// enterGate waits for the turn of a transaction that may write, before its first statement. Forwarded work has passed the gate of its origin.
func (st *statement) enterGate(ctx context.Context) error {
	s := st.session
	onlyReads := s.block.tx == nil && st.reads || s.block.mode.readOnly
	if onlyReads || s.ticket.IsInside() || s.running.nested || s.guest != nil || s.holdsLocks() {
		return nil
	}
	if s.engine.gate.TryEnter(&s.ticket, xxhash.Sum64(st.scan.Text())) {
		return nil
	}
	return s.fail(s.engine.gate.Enter(ctx, &s.ticket, s.settings.Now().AdmissionTimeout()))
}

// recordConflicts adds what a statement has lost to conflicts to its transaction's ticket.
func (s *Session) recordConflicts(began time.Time, cost cluster.Cost, err error) {
	if !s.ticket.IsInside() {
		return
	}
	if code := sqlstate.Of(err); cost.Retries > 0 || code == sqlstate.SerializationFailure || code == sqlstate.DeadlockDetected {
		cost.LockWait = time.Since(began)
	}
	s.ticket.AddConflicts(cost.LockWait)
}

// updateAdmission follows a client's statement or the end of its transaction: it returns its memory, and leaves the gate if the
// transaction has ended. isAbandoned says that the client has not waited for that.
func (s *Session) updateAdmission(isAbandoned bool) {
	if (s.block.tx == nil || s.block.isLost()) && s.ticket.IsInside() {
		s.engine.gate.Leave(&s.ticket, isAbandoned)
	}
	s.endGrant()
}
