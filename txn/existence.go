package txn

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/latch"
)

// serviceExist returns for each key whether it has a value.
const serviceExist = "txn.absent"

// PrefetchAbsent finds out which of many keys have no row, in batches by shard, and adds those to the read set. The next
// Get of such a key needs no request, which speeds up the insertion of many rows. It does nothing for a single key, or
// with TxOptions.Followers.
func (t *Tx) PrefetchAbsent(ctx context.Context, keys []string) error {
	if err := t.checkOpen("prefetch"); err != nil {
		return err
	}
	if !shortcut.AbsentKeys.Take(len(keys) >= 2 && !t.readsFollowers) {
		return nil
	}
	for some := range slices.Chunk(keys, shortcut.AbsentKeys.Limit(maxCommandWrites)) { // each key takes a latch
		if err := t.prefetchAbsentKeys(ctx, some); err != nil {
			return err
		}
	}
	return nil
}

// prefetchAbsentKeys reads in one batch which keys do not exist, so that later reads of these keys need no
// request.
func (t *Tx) prefetchAbsentKeys(ctx context.Context, keys []string) error {
	todo := make([]meta.Span, 0, len(keys))
	for _, key := range keys {
		if err := checkKey(key); err != nil {
			return err
		}
		if _, wrote := t.buffer.latest[key]; !wrote && !t.reads.absent[key] {
			todo = append(todo, point(key))
		}
	}
	if t.reads.absent == nil {
		t.reads.absent = make(map[string]bool, len(todo))
	}
	return t.readExistence(ctx, todo, func(key string, there bool) {
		if !there {
			t.limitReadSet()
			t.reads.points.add(key)
			t.reads.absent[key] = true
		}
	})
}

// Exist reports for each key whether it has a value, with one request per shard and some thousands of keys. Like Get, it
// sees the transaction's own writes, and the commit validates what it has read.
func (t *Tx) Exist(ctx context.Context, keys []string) ([]bool, error) {
	if err := t.checkOpen("look up keys"); err != nil {
		return nil, err
	}
	found, todo := make(map[string]bool, len(keys)), make([]meta.Span, 0, len(keys))
	for _, key := range keys {
		if err := checkKey(key); err != nil {
			return nil, err
		}
		if _, known := found[key]; known {
			continue
		}
		if _, wrote := t.buffer.latest[key]; wrote || t.readsFollowers || len(keys) == 1 {
			_, there, err := t.Get(ctx, key)
			if err != nil {
				return nil, err
			}
			found[key] = there
			continue
		}
		found[key] = false
		todo = append(todo, point(key))
	}
	for some := range slices.Chunk(todo, maxCommandWrites) { // each key takes a latch
		if err := t.readExistence(ctx, some, func(key string, there bool) {
			t.limitReadSet()
			t.reads.points.add(key)
			found[key] = there
		}); err != nil {
			return nil, err
		}
	}
	list := make([]bool, len(keys))
	for i, key := range keys {
		list[i] = found[key]
	}
	return list, nil
}

// readExistence asks the shards in parallel whether the keys of the point spans in todo have values, and calls visit
// for each. If it meets a newer version, it advances the read timestamp and asks again. It overwrites todo.
func (t *Tx) readExistence(ctx context.Context, todo []meta.Span, visit func(key string, there bool)) error {
	for len(todo) > 0 {
		parts := t.groupByShard(todo)
		if err := t.observeParts(ctx, parts); err != nil {
			return err
		}
		found, errs := make([]existReply, len(parts)), make([]error, len(parts))
		t.c.p.parallel.forEach(len(parts), func(i int) { found[i], errs[i] = t.readExistenceInShard(ctx, parts[i]) })
		late := hlc.Timestamp(0)
		for i, err := range errs {
			if err != nil && !errors.Is(err, cluster.ErrSplit) {
				return t.abortIfRefused(ctx, err)
			}
			if err == nil {
				late = max(late, found[i].latest())
			}
		}
		if late > t.at { // all keys must be read at one timestamp
			if err := t.advanceReadTimestamp(ctx, late); err != nil {
				return t.abortIfRefused(ctx, err)
			}
			continue
		}
		todo = todo[:0]
		for i, p := range parts {
			if errs[i] != nil {
				todo = append(todo, p.spans...)
				continue
			}
			for j, span := range p.spans {
				visit(span.Start, found[i].isFound(j))
			}
		}
	}
	return nil
}

// readExistenceInShard asks the leaseholder of a shard which keys exist.
func (t *Tx) readExistenceInShard(ctx context.Context, p *shardSpans) (f existReply, err error) {
	q := existRequest{readView: readView{txn: t.id.Key, at: t.at, horizon: t.horizon}}
	for _, span := range p.spans {
		q.keys = append(q.keys, span.Start)
	}
	defer t.noteWaiting(q.keys[0]).end()
	b, err := t.c.callRead(ctx, serviceExist, p.span, q.encode())
	if err != nil {
		return f, err
	}
	return parseExistReply(b, &q)
}

// An existRequest asks for the existence of many keys.
type existRequest struct {
	readView
	keys []string
}

func (q *existRequest) encode() []byte {
	b := binary.AppendUvarint(q.append(nil), uint64(len(q.keys)))
	for _, key := range q.keys {
		b = codec.AppendText(b, key)
	}
	return b
}

// parseExist decodes an existRequest: a read view and the keys to look for.
func parseExist(b []byte) (q existRequest, err error) {
	r := newReader(b)
	q.readView = r.readView()
	for n := r.Count(maxKeys); n > 0 && !r.Bad; n-- {
		q.keys = append(q.keys, r.key())
	}
	return q, r.finish(serviceExist)
}

// serveExist replies for each requested key whether it has a value: see exist.
func (p *participant) serveExist(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	a, err := parseExist(q.Body)
	if err != nil {
		return nil, err
	}
	if err := s.prepareSnapshotRead(&a.readView); err != nil {
		return encodeRefusal(nil, err)
	}
	return encodeRefusal(s.exist(ctx, q.Span, &a))
}

// exist returns the encoded existReply for the keys. It first tries to prove from the gaps between stored keys
// that none has a value. Otherwise it reads the keys, waits for intents that block them, and records the reads in the
// timestamp cache. It confirms the lease in both cases.
func (s *leaseholder) exist(ctx context.Context, span meta.Span, q *existRequest) ([]byte, error) {
	reply := newExistReply(q)
	for _, key := range q.keys {
		if !span.Contains(key) {
			return nil, errors.New("txn: the key is in another shard")
		}
	}
	if absent, err := s.absentInGaps(ctx, q); absent || err != nil { // it has recorded the read of the gaps
		return reply, cmp.Or(err, s.confirmLease(ctx))
	}
	want := make([]latch.Want, len(q.keys))
	for i, key := range q.keys {
		want[i] = latch.Point(key, latch.Read)
	}
	guard, err := s.latches.Acquire(ctx, want)
	if err != nil {
		return nil, err
	}
	above, uncontended, err := s.existUncontended(reply, q)
	guard.Release()
	if err == nil && !uncontended { // each key is read at the same timestamp, so they need no common latch
		above, err = s.existByGet(ctx, reply, q)
	}
	if err != nil {
		return nil, err
	}
	reply.setLatest(above)
	return reply, s.confirmLease(ctx)
}

// existUncontended marks the keys that have a value, and returns the latest timestamp
// found. It marks none and returns false if another transaction has an intent at any key. The caller holds latches
// on the keys.
func (s *leaseholder) existUncontended(reply existReply, q *existRequest) (above hlc.Timestamp, uncontended bool, err error) {
	for _, key := range q.keys {
		if committed, in, err := s.checkIntents(&q.readView, s.store.Intents(key)); committed != nil || in != nil || err != nil {
			return 0, false, err
		}
		if p, err := s.blockingProvisionalAt(&q.readView, key); p != nil || err != nil {
			return 0, false, err
		}
	}
	for _, key := range q.keys {
		s.reads.Read(key, q.at, q.txn)
	}
	r, err := s.readerAs(q.txn, q.at)
	if err != nil {
		return 0, false, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	for i, key := range q.keys {
		v, late, err := r.Get(key, q.at, q.horizon)
		if err != nil {
			return 0, false, err
		}
		above = max(above, late, v.TS)
		if v.Exists() {
			reply.markFound(i)
		}
	}
	return above, true, nil
}

// existByGet marks the keys that have a value, and returns the latest timestamp found.
// It reads one key after the other, and waits for the intents of other transactions.
func (s *leaseholder) existByGet(ctx context.Context, reply existReply, q *existRequest) (above hlc.Timestamp, err error) {
	for i, key := range q.keys {
		one, err := s.get(ctx, &getRequest{q.readView, key})
		if err != nil {
			return 0, err
		}
		above = max(above, one.above, one.ts)
		if one.found {
			reply.markFound(i)
		}
	}
	return above, nil
}
