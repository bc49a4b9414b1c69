package server

import (
	"cmp"
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/latch"
)

// serveExist replies for each requested key whether it has a value: see exist.
func (p *Participant) serveExist(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	a, err := protocol.ParseExist(q.Body)
	if err != nil {
		return nil, err
	}
	if err := s.PrepareSnapshotRead(ctx, &a.ReadView); err != nil {
		return protocol.EncodeRefusal(nil, err)
	}
	return protocol.EncodeRefusal(s.exist(ctx, q.Span, &a))
}

// exist returns the encoded protocol.ExistReply for the keys. It first tries to prove from the gaps between stored keys
// that none has a value. Otherwise it reads the keys, waits for intents that block them, and records the reads in the
// timestamp cache. It confirms the lease in both cases.
func (s *Leaseholder) exist(ctx context.Context, span meta.Span, q *protocol.ExistRequest) ([]byte, error) {
	reply := protocol.NewExistReply(q)
	for _, key := range q.Keys {
		if !span.Contains(key) {
			return nil, errors.New("txn: the key is in another shard")
		}
	}
	if absent, err := s.absentInGaps(ctx, q); absent || err != nil { // it has recorded the read of the gaps
		return reply, cmp.Or(err, s.confirmLease(ctx))
	}
	want := make([]latch.Want, len(q.Keys))
	for i, key := range q.Keys {
		want[i] = latch.Point(key, latch.Read)
	}
	guard, err := s.latches.Acquire(ctx, want)
	if err != nil {
		return nil, err
	}
	above, uncontended, err := s.existUncontended(ctx, reply, q)
	guard.Release()
	if err == nil && !uncontended { // each key is read at the same timestamp, so they need no common latch
		above, err = s.existByGet(ctx, reply, q)
	}
	if err != nil {
		return nil, err
	}
	reply.SetLatest(above)
	return reply, s.confirmLease(ctx)
}

// existUncontended marks the keys that have a value, and returns the latest timestamp
// found. It marks none and returns false if another transaction has an intent at any key. The caller holds latches
// on the keys.
func (s *Leaseholder) existUncontended(ctx context.Context, reply protocol.ExistReply, q *protocol.ExistRequest) (above hlc.Timestamp, uncontended bool, err error) {
	for _, key := range q.Keys {
		if committed, in, err := s.checkIntents(&q.ReadView, s.store.Intents(key)); committed != nil || in != nil || err != nil {
			return 0, false, err
		}
		if p, err := s.blockingProvisionalAt(&q.ReadView, key); p != nil || err != nil {
			return 0, false, err
		}
	}
	for _, key := range q.Keys {
		s.reads.Read(key, q.At, q.Txn)
	}
	r, err := s.readerAs(ctx, q.Txn, q.At)
	if err != nil {
		return 0, false, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	for i, key := range q.Keys {
		v, late, err := r.Get(key, q.At, q.Horizon)
		if err != nil {
			return 0, false, err
		}
		above = max(above, late, v.TS)
		if v.Exists() {
			reply.MarkFound(i)
		}
	}
	return above, true, nil
}

// existByGet marks the keys that have a value, and returns the latest timestamp found.
// It reads one key after the other, and waits for the intents of other transactions.
func (s *Leaseholder) existByGet(ctx context.Context, reply protocol.ExistReply, q *protocol.ExistRequest) (above hlc.Timestamp, err error) {
	for i, key := range q.Keys {
		one, err := s.Get(ctx, &protocol.GetRequest{ReadView: q.ReadView, Key: key})
		if err != nil {
			return 0, err
		}
		above = max(above, one.Above, one.TS)
		if one.Found {
			reply.MarkFound(i)
		}
	}
	return above, nil
}
