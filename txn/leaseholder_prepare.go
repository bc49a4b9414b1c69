package txn

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// servePrepare prepares a transaction in this shard: one command writes the intents and, with
// modeStage, the staging record. Repeating the request does no harm.
func (s *leaseholder) servePrepare(ctx context.Context, w *writeRequest) ([]byte, error) {
	reply, err := s.prepare(ctx, w)
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		state := prepareStateOf(refusal)
		state.hasIntents = state.hasIntents || s.hasIntentsOf(w)
		return appendRefusal(nil, refusal), nil
	}
	if err != nil {
		return nil, err
	}
	return encodePrepared(reply), nil
}

// prepare acquires the latches and locks of a participant's writes, and writes its intents. It then releases the latches, and
// the locks of keys without an intent.
func (s *leaseholder) prepare(ctx context.Context, w *writeRequest) (commit.PrepareReply, error) {
	h, err := s.acquire(ctx, w, w.keys())
	if err != nil {
		return commit.PrepareReply{}, err
	}
	reply, err := s.writeIntents(ctx, w, h)
	h.release()
	return reply, err
}

// writeIntents evaluates a request, validates its reads and proposes its intents. If the timestamp turns out too low, it tries
// again at a later one, up to maxWriteTries times. A conflict is a *Refusal. h has the request's latches and locks.
func (s *leaseholder) writeIntents(ctx context.Context, w *writeRequest, h *requestLocks) (commit.PrepareReply, error) {
	m := commit.Prepare{Txn: w.txn, Keys: w.keys(), TS: w.at, Promises: w.promised, Floating: !w.fixedTimestamp}
	for range maxWriteTries {
		l, err := s.evaluate(w.txn, m.Keys, w, nil)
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
				refusal = &Refusal{Reason: reasons[reply.Reason]}
			}
			*prepareStateOf(refusal) = prepareState{final: reply.Final, hasIntents: !reply.Clean}
			return reply, refusal
		case e.Empty(): // an earlier request has done the work; no command proves the lease this time
			return reply, s.confirmLease(ctx)
		}
		if err := s.checkReceipt(w.receipt); err != nil {
			return reply, err
		}
		if err := s.validate(w, e.LayTS); err != nil {
			return reply, err
		}
		if invariant.Enabled {
			invariant.Always(e.LayTS >= m.TS || len(e.Lay) == 0, "%v gets intents at %v, below the requested %v", w.txn.Key, e.LayTS, m.TS)
		}
		a, err := s.proposeIntents(w, &e, h)
		if err != nil {
			return reply, err
		}
		if a.Verdict != mvcc.TooLow {
			return reply, s.writeRefusal(a, w)
		}
		w.at = max(w.at, s.retryTimestamp(a)) // the command had no effect, and the latches are still held
	}
	return commit.PrepareReply{}, &Refusal{Reason: Conflict, Key: w.writes[0].Key, TS: w.at}
}

// proposeIntents proposes the intents that an evaluation has chosen. It first marks their locks as
// prepared, so that a conflicting request pushes the transaction instead of taking its locks.
func (s *leaseholder) proposeIntents(w *writeRequest, e *commit.Effect, h *requestLocks) (mvcc.Answer, error) {
	hd := s.writeHeader()
	hd.Writer, hd.TS = w.txn.Key, e.LayTS
	if w.hasReadsToValidate() {
		hd.Reads = s.readToRecord(e.LayTS)
	}
	c := mvcc.AppendHeader(make([]byte, 0, 512+sizeOfAll(w.writes)), &hd) // with room for a record and a rider
	next := 0                                                             // index into e.Lay, which has the order of the writes
	keys := map[lock.Mode][]string{}
	for i := range w.writes {
		wr := &w.writes[i]
		if next == len(e.Lay) || e.Lay[next] != wr.Key {
			continue
		}
		next++
		mode := s.lockMode(wr.Kind)
		keys[mode] = append(keys[mode], wr.Key)
		c = mvcc.AppendIntent(c, w.txn.Anchor, wr)
	}
	for mode, keys := range keys { // one call per mode, because each call checks all locks of a transaction that waits somewhere
		if err := s.locks.Prepare(w.txn.Key, mode, keys...); err != nil {
			return mvcc.Answer{}, refusalOf(err)
		}
	}
	return s.proposeWithRiders(s.leadership, consensus.Command{Data: appendReceiptRecord(w.receipt, appendEffect(c, w.txn, e))}, h)
}

// hasIntentsOf reports whether the transaction has an intent at any key of a request.
func (s *leaseholder) hasIntentsOf(w *writeRequest) bool {
	for i := range w.writes {
		if s.intentOf(w.txn.Key, w.writes[i].Key) != nil {
			return true
		}
	}
	return false
}

// reasons maps the reasons of package commit to those for clients.
var reasons = [...]Reason{
	commit.NoReason: Recovered, commit.Conflict: Conflict, commit.Busy: Conflict, commit.Wounded: Wounded, commit.Abandoned: Recovered,
	commit.Prevented: Recovered, commit.Fenced: Fenced, commit.TooOld: Expired, commit.RefreshFailed: Conflict, commit.Deadline: Unreached,
	commit.Rollback: RolledBack,
}
