package server

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// servePrepare prepares a transaction in this shard: one command writes the intents and, with
// protocol.ModeStage, the staging record. Repeating the request does no harm.
func (s *Leaseholder) servePrepare(ctx context.Context, w *protocol.WriteRequest) ([]byte, error) {
	reply, err := s.prepare(ctx, w)
	if refusal, ok := errors.AsType[*protocol.Refusal](err); ok {
		state := protocol.PrepareStateOf(refusal)
		state.HasIntents = state.HasIntents || s.hasIntentsOf(w)
		return protocol.AppendRefusal(nil, refusal), nil
	}
	if err != nil {
		return nil, err
	}
	return protocol.EncodePrepared(reply), nil
}

// prepare acquires the latches and locks of a participant's writes, and writes its intents. It then releases the latches, and
// the locks of keys without an intent.
func (s *Leaseholder) prepare(ctx context.Context, w *protocol.WriteRequest) (commit.PrepareReply, error) {
	if err := s.awaitWritable(ctx); err != nil {
		return commit.PrepareReply{}, err
	}
	h, err := s.acquire(ctx, w, w.Keys())
	if err != nil {
		return commit.PrepareReply{}, err
	}
	reply, err := s.writeIntents(ctx, w, h)
	h.release()
	return reply, err
}

// writeIntents evaluates a request, validates its reads and proposes its intents. If the timestamp turns out too low, it tries
// again at a later one, up to MaxWriteTries times. A conflict is a *Refusal. h has the request's latches and locks.
func (s *Leaseholder) writeIntents(ctx context.Context, w *protocol.WriteRequest, h *requestLocks) (commit.PrepareReply, error) {
	m := commit.Prepare{Txn: w.Txn, Keys: w.Keys(), TS: w.At, Promises: w.Promised, Floating: !w.FixedTimestamp}
	for range MaxWriteTries {
		l, err := s.evaluate(ctx, w.Txn, m.Keys, w, nil)
		if err != nil {
			return commit.PrepareReply{}, err
		}
		refusal := l.snapshotConflict(w)
		if refusal != nil {
			for i := range l.Keys {
				l.Keys[i].Conflict = l.Keys[i].Conflict || m.Keys[i] == refusal.Key
			}
		}
		e, reply := l.Prepare(m, s.lowestTimestamp(w, &l))
		switch {
		case reply.Answer == commit.Refused:
			if reply.Reason != commit.Conflict { // only snapshotConflict causes a Conflict, and has its details
				refusal = &protocol.Refusal{Reason: protocol.AbortReasons[reply.Reason]}
			}
			*protocol.PrepareStateOf(refusal) = protocol.PrepareState{Final: reply.Final, HasIntents: !reply.Clean}
			return reply, refusal
		case e.Empty(): // an earlier request has done the work; no command proves the lease this time
			return reply, s.confirmLease(ctx)
		}
		if err := s.checkReceipt(w.Receipt); err != nil {
			return reply, err
		}
		if err := s.validate(ctx, w, e.LayTS); err != nil {
			return reply, err
		}
		if invariant.Enabled {
			invariant.Always(e.LayTS >= m.TS || len(e.Lay) == 0, "%v gets intents at %v, below the requested %v", w.Txn.Key, e.LayTS, m.TS)
		}
		a, err := s.proposeIntents(ctx, w, &e, h)
		if err != nil {
			return reply, err
		}
		if a.Verdict != mvcc.TooLow {
			return reply, s.writeRefusal(ctx, a, w)
		}
		w.At = max(w.At, s.retryTimestamp(a)) // the command had no effect, and the latches are still held
	}
	return commit.PrepareReply{}, &protocol.Refusal{Reason: protocol.Conflict, Key: w.Writes[0].Key, TS: w.At}
}

// proposeIntents proposes the intents that an evaluation has chosen. It first marks their locks as
// prepared, so that a conflicting request pushes the transaction instead of taking its locks.
func (s *Leaseholder) proposeIntents(ctx context.Context, w *protocol.WriteRequest, e *commit.Effect, h *requestLocks) (mvcc.Answer, error) {
	hd := s.writeHeader()
	hd.Writer, hd.TS = w.Txn.Key, e.LayTS
	if w.HasReadsToValidate() {
		hd.Reads = s.readToRecord(e.LayTS)
	}
	c := mvcc.AppendHeader(make([]byte, 0, 512+protocol.SizeOfAll(w.Writes)), &hd) // with room for a record and a rider
	next := 0                                                                      // index into e.Lay, which has the order of the writes
	keys := map[lock.Mode][]string{}
	for i := range w.Writes {
		wr := &w.Writes[i]
		if next == len(e.Lay) || e.Lay[next] != wr.Key {
			continue
		}
		next++
		mode := s.lockMode(wr.Kind)
		keys[mode] = append(keys[mode], wr.Key)
		c = mvcc.AppendIntent(c, w.Txn.Anchor, wr)
	}
	for mode, keys := range keys { // one call per mode, because each call checks all locks of a transaction that waits somewhere
		if err := s.locks.Prepare(w.Txn.Key, mode, keys...); err != nil {
			return mvcc.Answer{}, RefusalOf(err)
		}
	}
	return s.proposeWithRiders(account.With(s.leadership, ctx), consensus.Command{Data: appendReceiptRecord(w.Receipt, appendEffect(c, w.Txn, e))}, h)
}

// hasIntentsOf reports whether the transaction has an intent at any key of a request.
func (s *Leaseholder) hasIntentsOf(w *protocol.WriteRequest) bool {
	for i := range w.Writes {
		if s.intentOf(w.Txn.Key, w.Writes[i].Key) != nil {
			return true
		}
	}
	return false
}
