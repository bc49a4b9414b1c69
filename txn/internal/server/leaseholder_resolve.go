package server

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// serveCommit decodes a request of the atomic commit protocol, executes it, and encodes the reply or the refusal.
func (p *Participant) serveCommit(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	m, forgets, err := protocol.ParseCommitRequest(q.Body)
	if err != nil {
		return nil, err
	}
	s.forgetAll(forgets)
	reply, err := s.executeRequest(ctx, m)
	if err != nil {
		return protocol.EncodeRefusal(nil, err)
	}
	return protocol.EncodeCommitReply(reply), nil
}

// executeRequest executes a request of a coordinator or a recovery. If its command is too large for
// the log, it uses several: many intents may have been written by more than one command.
func (s *Leaseholder) executeRequest(ctx context.Context, m commit.Request) (commit.Reply, error) {
	reply, err := s.executeOnce(ctx, m)
	if !errors.Is(err, protocol.ErrTooLarge) {
		return reply, err
	}
	switch m := m.(type) {
	case commit.Decide:
		if len(m.Keys) > 0 {
			return s.decideThenResolve(ctx, m)
		}
		if len(m.Promises) > 0 {
			m.Promises = nil // the coordinator knows them; a recovery searches for intents
			return s.executeRequest(ctx, m)
		}
	case commit.Prevent:
		if len(m.Keys) > 1 {
			return s.executeInHalves(ctx, m, m.Keys)
		}
	case commit.Resolve:
		if len(m.Keys) > 1 {
			return s.executeInHalves(ctx, m, m.Keys)
		}
	}
	return nil, err
}

// decideThenResolve records the outcome, and then resolves the intents accordingly.
func (s *Leaseholder) decideThenResolve(ctx context.Context, m commit.Decide) (commit.Reply, error) {
	keys := m.Keys
	m.Keys = nil
	reply, err := s.executeRequest(ctx, m)
	if err != nil {
		return nil, err
	}
	o := reply.(commit.DecideReply).Outcome
	_, err = s.executeRequest(ctx, commit.Resolve{Txn: m.Txn, Keys: keys, Commit: o.Status == commit.Committed, TS: o.TS})
	return reply, err
}

// executeInHalves executes a request for each half of its keys, and merges the replies.
func (s *Leaseholder) executeInHalves(ctx context.Context, m commit.Request, keys []string) (commit.Reply, error) {
	var replies [2]commit.Reply
	for i, some := range [][]string{keys[:len(keys)/2], keys[len(keys)/2:]} {
		var err error
		if replies[i], err = s.executeRequest(ctx, withKeys(m, some)); err != nil {
			return nil, err
		}
	}
	return mergeReplies(replies[:]), nil
}

// executeOnce executes a request of the atomic commit protocol with at most one Raft command. It returns ErrTooLarge
// if that does not fit in the log. A request that may abort the transaction first fails its waits for locks.
func (s *Leaseholder) executeOnce(ctx context.Context, m commit.Request) (reply commit.Reply, err error) {
	switch m := m.(type) {
	case commit.Decide:
		if !m.Commit {
			s.abortInLockTable(m.Txn, m.Txn.Anchor)
		}
		err = s.evaluateAndPropose(ctx, m.Txn, m.Keys, func(l commit.Local) (e commit.Effect) { e, reply = asReply(l.Decide(m)); return e })
	case commit.Query:
		if m.Abort != commit.NoReason {
			s.abortInLockTable(m.Txn, m.Txn.Anchor)
		}
		err = s.evaluateAndPropose(ctx, m.Txn, nil, func(l commit.Local) (e commit.Effect) { e, reply = asReply(l.Query(m)); return e })
	case commit.Prevent:
		s.abortInLockTable(m.Txn, m.Keys[0])
		err = s.evaluateAndPropose(ctx, m.Txn, m.Keys, func(l commit.Local) (e commit.Effect) { e, reply = asReply(l.Prevent(m)); return e })
	case commit.Resolve:
		if !m.Commit {
			s.abortInLockTable(m.Txn, m.Keys[0])
			err = s.evaluateAndPropose(ctx, m.Txn, m.Keys, func(l commit.Local) (e commit.Effect) { e, reply = asReply(l.Resolve(m)); return e })
			break
		}
		// Intents that no longer exist cannot come back, so no evaluation is needed.
		reply, err = commit.ResolveReply{Keys: m.Keys}, s.commitIntents(ctx, m)
	case commit.Forget:
		s.queueRecordDeletion(m.Txn)
		reply = commit.ForgetReply{}
	}
	return reply, err
}

// asReply returns its arguments, with the reply converted to the interface commit.Reply.
func asReply[R commit.Reply](e commit.Effect, r R) (commit.Effect, commit.Reply) { return e, r }

// abortInLockTable aborts a transaction in the lock table: its waiting requests fail as wounded at key, and its locks that
// are not prepared are released.
func (s *Leaseholder) abortInLockTable(txn id.Txn, key string) {
	s.locks.Abort(txn.Key, &lock.WoundedError{Owner: txn.Key, Key: key})
}

// commitIntents turns a transaction's intents into versions, and releases their locks. Its command also carries the queued
// deletions of records.
func (s *Leaseholder) commitIntents(ctx context.Context, m commit.Resolve) error {
	h := s.writeHeader()
	e := commit.Effect{Commit: m.Keys, CommitTS: m.TS}
	c := appendEffect(mvcc.AppendHeader(make([]byte, 0, 64+64*len(m.Keys)), &h), m.Txn, &e)
	c = s.appendRecordDeletions(c)
	a, err := s.propose(ctx, c)
	if err == nil {
		err = verdictError(a, nil)
	}
	if err != nil {
		return err // records that were to be removed are found by maintenance
	}
	s.locks.Release(m.Txn.Key, m.Keys...)
	return nil
}

// recordDeletionBatch is the number of removable records that justifies a command of their own.
const recordDeletionBatch = 128

// queueRecordDeletion queues the record of a committed and resolved transaction for deletion by one of the next commands.
// It starts a command itself when the queue is full, and never blocks. If the command fails or the lease ends before, maintenance
// deletes the record.
func (s *Leaseholder) queueRecordDeletion(txn id.Txn) {
	s.mu.Lock()
	s.resolved = append(s.resolved, txn)
	n := len(s.resolved)
	s.mu.Unlock()
	if n == recordDeletionBatch {
		s.p.background.Go(func() { _ = s.proposeRecordDeletions() })
	}
}

// appendRecordDeletions appends the queued deletions of records to a command, and empties the queue. It skips records that are
// missing or not Committed.
func (s *Leaseholder) appendRecordDeletions(b []byte) []byte {
	s.mu.Lock()
	list := s.resolved
	s.resolved = nil
	s.mu.Unlock()
	for _, txn := range list {
		if rec, err := s.store.Record(txn); err == nil && rec != nil && rec.Status == mvcc.Committed {
			b = mvcc.AppendDeleteRecord(b, txn)
		}
	}
	return b
}

// proposeRecordDeletions proposes the queued deletions of records, if there are any.
func (s *Leaseholder) proposeRecordDeletions() error {
	h := s.header()
	b := mvcc.AppendHeader(nil, &h)
	n := len(b)
	if b = s.appendRecordDeletions(b); len(b) == n {
		return nil
	}
	a, err := s.propose(s.ctx, b)
	if err == nil {
		err = verdictError(a, nil)
	}
	return err
}
