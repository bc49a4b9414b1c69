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
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// A request to a leaseholder on the client's own node is a plain call: it is neither encoded nor routed. This path only handles
// a leaseholder that is serving. If anything else fails than the transaction itself, the request has had no effect or can be
// repeated, and takes the routed path, which knows how to wait and to retry.

// localLeaseholder returns the leaseholder on this node that can serve the keys from first to last, both included, or nil.
// It counts the request as load of the shard.
func (t *Tx) localLeaseholder(first, last string) *leaseholder {
	s := t.leaseholder
	if !s.serves(first) {
		if s = t.c.p.leaseholderOf(first); s == nil {
			shortcut.LocalCall.Count(false)
			return nil
		}
		t.leaseholder = s
	}
	if !s.admitsLocal(t.clientNode(), first, last) {
		return nil
	}
	return s
}

// leaseholderOf returns this node's leaseholder of the shard with a key, if its lease has begun and not ended.
func (p *participant) leaseholderOf(key string) *leaseholder {
	route, _ := p.node.Load().Locate(key)
	return p.activeLeaseholder(route.Shard)
}

// activeLeaseholder is leaseholderOf for a shard.
func (p *participant) activeLeaseholder(shard meta.ShardID) *leaseholder {
	p.mu.Lock()
	s := p.leaseholders[shard]
	p.mu.Unlock()
	if s == nil || !s.began.Load() || s.checkActive() != nil {
		return nil
	}
	return s
}

// isFinal reports whether the result of a plain call is the one that a routed request would have.
func isFinal(err error) bool {
	_, refused := errors.AsType[*Refusal](err)
	return err == nil || refused
}

// requestGet reads a key from its leaseholder.
func (t *Tx) requestGet(ctx context.Context, service, key string) (keyRead, error) {
	return t.requestGetAt(ctx, service, getRequest{readView{txn: t.id.Key, at: t.at, horizon: t.horizon}, key})
}

// requestGetAt is requestGet at any timestamp.
func (t *Tx) requestGetAt(ctx context.Context, service string, g getRequest) (keyRead, error) {
	key := g.key
	if service == serviceGet {
		if s := t.localLeaseholder(key, key); s != nil && s.prepareSnapshotRead(&g.readView) == nil {
			if read, err := s.get(ctx, &g); isFinal(err) {
				return read, err
			}
		}
	}
	if g.at == t.at && t.isRemote(key) {
		t.noteRemoteRead(key)
	}
	b, err := t.c.callRead(ctx, service, point(key), g.append(make([]byte, 0, maxReadView))) // it is in no lock's queue: see watchWaitingRead
	if err != nil {
		return keyRead{}, err
	}
	return parseKeyRead(b, service, false)
}

// requestLock locks and reads a key at its leaseholder.
func (t *Tx) requestLock(ctx context.Context, g *lockRequest) (keyRead, error) {
	defer t.noteWaiting(g.key).end()
	if s := t.localLeaseholder(g.key, g.key); s != nil && s.prepareRead(g.at) == nil {
		g.confined = t.isConfinedTo(s.span)
		if read, err := s.lockAndMark(ctx, g); isFinal(err) {
			return read, err
		}
	}
	g.confined = t.isConfinedAt(g.key)
	b, err := t.c.callRead(ctx, serviceLock, point(g.key), g.encode())
	if err != nil {
		return keyRead{}, err
	}
	return parseKeyRead(b, serviceLock, g.fenced)
}

// isConfinedTo reports whether all locks of a small transaction are in the span of a shard.
func (t *Tx) isConfinedTo(shard meta.Span) bool {
	return len(t.buffer.streamed) == 0 && len(t.locks.requested) <= fewLocks && !slices.ContainsFunc(t.locks.requested, func(key string) bool { return !shard.Contains(key) })
}

// isConfinedAt is isConfinedTo for a routed request with a key. It is false while some nodes cannot be told so.
func (t *Tx) isConfinedAt(key string) bool {
	route, ok := t.c.n.Locate(key)
	return ok && t.isConfinedTo(route.Span) && t.c.p.canFence()
}

// keyBounds are the lowest and the highest key of a request.
type keyBounds struct {
	first, last string
	unbounded   bool
	spans       int
}

// addReads extends the bounds by spans and guards. The end of a span counts as a key, so one that ends with its shard is routed.
func (b *keyBounds) addReads(spans []meta.Span, guards []guardedSpans) {
	for _, sp := range spans {
		if b.spans++; b.last == "" || sp.Start < b.first {
			b.first = sp.Start
		}
		b.last, b.unbounded = max(b.last, sp.End), b.unbounded || sp.End == ""
	}
	for _, g := range guards {
		b.addReads(g.spans, nil)
	}
}

// leaseholderWithin is localLeaseholder for bounds.
func (t *Tx) leaseholderWithin(b *keyBounds) *leaseholder {
	if b.unbounded || b.spans > maxLatches {
		return nil
	}
	return t.localLeaseholder(b.first, b.last)
}

// refreshLocally runs a refresh if one leaseholder on this node has all its keys.
func (t *Tx) refreshLocally(ctx context.Context, c *refreshRequest) (done bool, err error) {
	var b keyBounds
	if b.addReads(c.spans, c.guards); b.spans == 0 {
		return true, nil
	}
	s := t.leaseholderWithin(&b)
	if s == nil {
		return false, nil
	}
	err = s.refresh(ctx, c)
	return isFinal(err), err
}

// commitLocally commits by one command if a leaseholder on this node has all keys of the request.
func (t *Tx) commitLocally(ctx context.Context, w *writeRequest) (ts hlc.Timestamp, done bool, err error) {
	b := keyBounds{first: w.writes[0].Key, last: w.writes[len(w.writes)-1].Key}
	if w.receipt != nil {
		b.first, b.last = min(b.first, w.receipt.ticket.Anchor), max(b.last, w.receipt.ticket.Anchor)
	}
	b.addReads(w.spans, w.guards)
	s := t.leaseholderWithin(&b)
	if s == nil || t.c.p.Engine().Throttled() || t.c.p.clockMonitor.observe(w.at) != nil { // a routed request waits
		return 0, false, nil
	}
	own := *w // the leaseholder changes it, and may keep it after ctx has ended
	own.first, own.confined = !t.sentCommit, t.isConfinedTo(s.span)
	wait := t.noteWaiting(w.writes[0].Key)
	ts, err = s.commit(ctx, &own)
	wait.end()
	if meter := cluster.MeterOf(ctx); err == nil {
		s.countReplication(meter, meter.Cost())
	}
	if invariant.Enabled {
		invariant.Always(err != nil || ts >= t.at, "%v commits at %v, below its reads at %v", t.id.Key, ts, t.at)
	}
	switch {
	case errors.Is(err, consensus.ErrUnknown): // the command may still be applied; recovery finds it, or prevents it
		sometimes("outcome of a commit in one shard is looked up")
		ts, err = t.c.resolveUnknown(ctx, t.id, err)
		return ts, true, err
	case err == nil && s.checkActive() == nil: // so it has released the locks of the written keys, and not handed them over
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
	return s != nil && s.unlock(t.id.Key, keys) == nil
}

// serves reports whether the shard has a key, and the lease has not ended. s may be nil.
func (s *leaseholder) serves(key string) bool {
	return s != nil && s.span.Contains(key) && s.ctx.Err() == nil
}

// admitsLocal makes the checks of a routed request for a plain call with the keys from first to last, and counts it as load from a node.
// False is always safe: the caller then routes the request, which waits for the lease or finds the next leaseholder.
func (s *leaseholder) admitsLocal(from NodeID, first, last string) bool {
	// Without the Raft lease of its own term, this leaseholder may have a successor. A clock in doubt needs no wait here: the transaction
	// has checked the clock's drift for each of its timestamps.
	if lease, holds := s.r.Holds(); !holds || lease.Term != s.term || s.p.clockMonitor.isFenced() || !shortcut.LocalCall.On() {
		return false
	}
	return shortcut.LocalCall.Count(s.r.AdmitFor(from, s.generation, first, last)) // refuses after a split or a merge
}
