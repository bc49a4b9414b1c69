package txn

import (
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// A request to a leaseholder on the client's own node is a plain call: it is neither encoded nor routed. This path only handles
// a leaseholder that is serving. If anything else fails than the transaction itself, the request has had no effect or can be
// repeated, and takes the routed path, which knows how to wait and to retry.

// localLeaseholder returns the leaseholder on this node that can serve the keys from first to last, both included, or nil.
// It counts the request as load of the shard.
func (t *Tx) localLeaseholder(first, last string) *server.Leaseholder {
	if s := t.leaseholderOf(first); s != nil && s.AdmitsLocal(t.clientNode(), first, last) {
		return s
	}
	return nil
}

// leaseholderOf returns the leaseholder on this node whose shard has a key, or nil.
func (t *Tx) leaseholderOf(key string) *server.Leaseholder {
	if t.leaseholder.Serves(key) {
		return t.leaseholder
	}
	s := t.c.p.LeaseholderOf(key)
	if s == nil {
		shortcut.LocalCall.Count(false)
		return nil
	}
	t.leaseholder = s
	return s
}

// isFinal reports whether the result of a plain call is the one that a routed request would have.
func isFinal(err error) bool {
	_, refused := errors.AsType[*Refusal](err)
	return err == nil || refused
}

// requestGet reads a key from its leaseholder.
func (t *Tx) requestGet(ctx context.Context, service, key string) (protocol.KeyRead, error) {
	if service != protocol.ServiceGet || (!t.hasCursorFor(key) && t.leaseholderOf(key) == nil) {
		return t.routeGet(ctx, service, &protocol.GetRequest{ReadView: t.readView(), Key: key})
	}
	if t.openCursor(ctx, key) {
		if read, ok := t.cursor.get(key); ok {
			return read, nil
		}
	}
	return t.requestGetAt(ctx, service, protocol.GetRequest{ReadView: t.readView(), Key: key})
}

// requestGetAt is requestGet at any timestamp.
func (t *Tx) requestGetAt(ctx context.Context, service string, g protocol.GetRequest) (protocol.KeyRead, error) {
	key := g.Key
	if service == protocol.ServiceGet {
		if s := t.localLeaseholder(key, key); s != nil && s.PrepareSnapshotRead(ctx, &g.ReadView) == nil {
			if read, err := s.Get(ctx, &g); isFinal(err) {
				return read, err
			}
		}
	}
	return t.routeGet(ctx, service, &g)
}

// routeGet is requestGetAt without a plain call.
func (t *Tx) routeGet(ctx context.Context, service string, g *protocol.GetRequest) (protocol.KeyRead, error) {
	if g.At == t.at && t.isRemote(g.Key) {
		t.noteRemoteRead(g.Key)
	}
	b, err := t.c.callRead(ctx, service, protocol.Point(g.Key), g.Append(make([]byte, 0, protocol.MaxReadView))) // it is in no lock's queue: see watchWaitingRead
	if err != nil {
		return protocol.KeyRead{}, err
	}
	return protocol.ParseKeyRead(b, service, false)
}

// requestLock locks and reads a key at its leaseholder.
func (t *Tx) requestLock(ctx context.Context, g *protocol.LockRequest) (protocol.KeyRead, error) {
	defer t.noteWaiting(g.Key).End()
	if s := t.localLeaseholder(g.Key, g.Key); s != nil && s.PrepareRead(ctx, g.At) == nil {
		g.Confined = t.isConfinedTo(s.Span())
		if read, err := s.LockAndMark(ctx, g); isFinal(err) {
			return read, err
		}
	}
	g.Confined = t.isConfinedAt(g.Key)
	b, err := t.c.callRead(ctx, protocol.ServiceLock, protocol.Point(g.Key), g.Encode())
	if err != nil {
		return protocol.KeyRead{}, err
	}
	return protocol.ParseKeyRead(b, protocol.ServiceLock, g.Fenced)
}

// isConfinedTo reports whether all locks of a small transaction are in the span of a shard.
func (t *Tx) isConfinedTo(shard meta.Span) bool {
	return len(t.buffer.streamed) == 0 && len(t.locks.requested) <= fewLocks && !slices.ContainsFunc(t.locks.requested, func(key string) bool { return !shard.Contains(key) })
}

// isConfinedAt is isConfinedTo for a routed request with a key.
func (t *Tx) isConfinedAt(key string) bool {
	route, ok := t.c.n.Locate(key)
	return ok && t.isConfinedTo(route.Span)
}

// keyBounds are the lowest and the highest key of a request.
type keyBounds struct {
	first, last string
	unbounded   bool
	spans       int
}

// addReads extends the bounds by spans and guards. The end of a span counts as a key, so one that ends with its shard is routed.
func (b *keyBounds) addReads(spans []meta.Span, guards []protocol.GuardedSpans) {
	for _, sp := range spans {
		if b.spans++; b.last == "" || sp.Start < b.first {
			b.first = sp.Start
		}
		b.last, b.unbounded = max(b.last, sp.End), b.unbounded || sp.End == ""
	}
	for _, g := range guards {
		b.addReads(g.Spans, nil)
	}
}

// leaseholderWithin is localLeaseholder for bounds.
func (t *Tx) leaseholderWithin(b *keyBounds) *server.Leaseholder {
	if b.unbounded || b.spans > maxLatches {
		return nil
	}
	return t.localLeaseholder(b.first, b.last)
}

// refreshLocally runs a refresh if one leaseholder on this node has all its keys.
func (t *Tx) refreshLocally(ctx context.Context, c *protocol.RefreshRequest) (done bool, err error) {
	var b keyBounds
	if b.addReads(c.Spans, c.Guards); b.spans == 0 {
		return true, nil
	}
	s := t.leaseholderWithin(&b)
	if s == nil {
		return false, nil
	}
	err = s.Refresh(ctx, c)
	return isFinal(err), err
}

// commitLocally commits by one command if a leaseholder on this node has all keys of the request.
func (t *Tx) commitLocally(ctx context.Context, w *protocol.WriteRequest) (ts hlc.Timestamp, done bool, err error) {
	b := keyBounds{first: w.Writes[0].Key, last: w.Writes[len(w.Writes)-1].Key}
	if w.Receipt != nil {
		b.first, b.last = min(b.first, w.Receipt.Ticket.Anchor), max(b.last, w.Receipt.Ticket.Anchor)
	}
	b.addReads(w.Spans, w.Guards)
	s := t.leaseholderWithin(&b)
	if s == nil || t.c.p.Engine().Throttled() || t.c.p.Monitor().Observe(w.At) != nil { // a routed request waits
		return 0, false, nil
	}
	own := *w // the leaseholder changes it, and may keep it after ctx has ended
	own.First, own.Confined = !t.sentCommit, t.isConfinedTo(s.Span())
	wait := t.noteWaiting(w.Writes[0].Key)
	ts, err = s.Commit(ctx, &own)
	wait.End()
	if meter := cluster.MeterOf(ctx); err == nil {
		s.CountReplication(meter, meter.Cost())
	}
	if invariant.Enabled {
		invariant.Always(err != nil || ts >= t.at, "%v commits at %v, below its reads at %v", t.id.Key, ts, t.at)
	}
	switch {
	case errors.Is(err, consensus.ErrUnknown): // the command may still be applied; recovery finds it, or prevents it
		sometimes("outcome of a commit in one shard is looked up")
		ts, err = t.c.resolveUnknown(ctx, t.id, err)
		return ts, true, err
	case err == nil && s.CheckActive() == nil: // so it has released the locks of the written keys, and not handed them over
		t.forgetWriteLocks()
	}
	return ts, isFinal(err), err // after any other error than a Refusal nothing was applied, so the request can be routed
}

// fewLocks is how many locks a client releases itself, and looks through for each request.
const fewLocks = 64

// unlockLocally releases the locks of keys if one leaseholder on this node has them all, and reports whether it has.
func (t *Tx) unlockLocally(keys []string) bool {
	if len(keys) > shortcut.LocalCall.Limit(fewLocks) {
		return false
	}
	s := t.localLeaseholder(slices.Min(keys), slices.Max(keys))
	return s != nil && s.Unlock(t.id.Key, keys) == nil
}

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
	if s == nil || s.PrepareSnapshotRead(ctx, &protocol.ReadView{Txn: t.id.Key, At: t.at}) != nil {
		return 0, nil
	}
	if err := t.observeKeys(ctx, keys[0]); err != nil {
		return 0, err
	}
	n := s.GetNewest(ctx, &protocol.ReadView{Txn: t.id.Key, At: t.at}, keys, visit)
	t.limitReadSet()
	for _, key := range keys[:n] {
		t.notePoint(key)
	}
	return n, nil
}
