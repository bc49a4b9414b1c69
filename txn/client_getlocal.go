package txn

import (
	"context"

	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/latch"
)

// GetLocal is Get of several sorted keys in one step, if one leaseholder on this node has them all. It calls visit for each key that has
// a value, until visit returns false. The value is valid during the call, which must not block.
//
// It returns how many leading keys it has read. It stops before a key that this transaction or an open one has written, or that has a
// version above the read timestamp. If it returns 0, the caller must discard what visit has got.
func (t *Tx) GetLocal(ctx context.Context, keys []string, visit func(key string, value []byte) bool) (int, error) {
	if err := t.checkOpen("get"); err != nil || t.readsFollowers || len(t.buffer.streamed) > 0 || !shortcut.LocalGet.On() {
		return 0, err
	}
	for i, key := range keys {
		if checkKey(key) != nil || i > 0 && key <= keys[i-1] || t.buffer.visibleWrite(key) != nil {
			keys = keys[:i]
			break
		}
	}
	if len(keys) == 0 {
		return 0, nil
	}
	s := t.localLeaseholder(keys[0], keys[len(keys)-1])
	if s == nil || s.prepareSnapshotRead(&readView{txn: t.id.Key, at: t.at}) != nil {
		return 0, nil
	}
	if err := t.observeKeys(ctx, keys[0]); err != nil {
		return 0, err
	}
	n := s.getNewest(ctx, &readView{txn: t.id.Key, at: t.at}, keys, visit)
	t.limitReadSet()
	t.reads.points.grow(n)
	for _, key := range keys[:n] {
		t.notePoint(key)
	}
	return n, nil
}

// getNewest implements GetLocal. It leaves errors to the Get that follows.
func (s *leaseholder) getNewest(ctx context.Context, l *readView, keys []string, visit func(key string, value []byte) bool) (n int) {
	guard, err := s.latches.Acquire(ctx, []latch.Want{latch.Keys(keys, latch.Read)})
	if err != nil {
		return 0
	}
	buf := make([]byte, 0, 512)
	for more := !s.store.HasOpenProvisional(); more && n < len(keys) && len(s.store.Intents(keys[n])) == 0; n++ {
		v, ok, err := s.store.Newest(keys[n], buf)
		if err != nil || !ok || v.TS > l.at {
			break
		}
		s.reads.Read(keys[n], l.at, l.txn)
		more = !v.Exists() || visit(keys[n], v.Value)
	}
	guard.Release()
	if l.at < s.store.State().Threshold || s.confirmLease(ctx) != nil {
		return 0
	}
	return n
}
