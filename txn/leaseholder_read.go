package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// Limits of one request.
const (
	maxSpans     = 1 << 16
	maxKeys      = 1 << 20
	maxScanBytes = 4 << 20 // size of a scan's response
)

// point returns the span of one key.
func point(key string) meta.Span { return meta.Span{Start: key, End: key + "\x00"} }

// isPoint reports whether a span has one key.
func isPoint(sp meta.Span) bool {
	n := len(sp.Start)
	return len(sp.End) == n+1 && sp.End[n] == 0 && sp.End[:n] == sp.Start
}

// appendPoints appends the span of each key. Their ends share one allocation.
func appendPoints(list []meta.Span, keys []string) []meta.Span {
	size := len(keys)
	for _, key := range keys {
		size += len(key)
	}
	var ends strings.Builder
	ends.Grow(size)
	for _, key := range keys {
		from := ends.Len()
		ends.WriteString(key)
		ends.WriteByte(0)
		list = append(list, meta.Span{Start: key, End: ends.String()[from:]})
	}
	return list
}

// callRead is cluster.Node.CallSpan for reads and locks. If the leaseholder fails during the
// request, it sends the request to the next one: reading or locking twice does no harm. So the
// error never wraps consensus.ErrUnknown.
func (c *Client) callRead(ctx context.Context, service string, span meta.Span, body []byte) ([]byte, error) {
	for try := 0; ; try++ {
		b, err := c.n.CallSpan(ctx, service, span, body)
		switch {
		case !errors.Is(err, consensus.ErrUnknown):
			return b, err
		case ctx.Err() != nil:
			return nil, fmt.Errorf("txn: %w: %w: %s", consensus.ErrRejected, context.Cause(ctx), err.Error())
		case try > 0:
			backoff(ctx, try) // a stopping node may answer so at once, until another one leads
		}
	}
}

// serveGet replies with the version of a key at the read timestamp: see get.
func (p *participant) serveGet(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	g, err := parseGet(q)
	if err != nil {
		return nil, err
	}
	if err := s.prepareSnapshotRead(&g.readView); err != nil {
		return encodeRefusal(nil, err)
	}
	read, err := s.get(ctx, &g)
	if err != nil {
		return encodeRefusal(nil, err)
	}
	return read.encode(), nil
}

// encodeRefusal encodes errors whose type the client needs as a response. Other errors of a handler
// reach another node as text.
func encodeRefusal(b []byte, err error) ([]byte, error) {
	if err == nil {
		return b, nil
	}
	var refusal *Refusal
	var old *TooOldError
	switch {
	case errors.As(err, &refusal):
		return appendRefusal(nil, refusal), nil
	case errors.As(err, &old):
		return appendTooOld(nil, old), nil
	}
	return b, err
}

// get reads a key after waiting for intents that block it, and records the read in the timestamp cache. It
// returns the version at the read timestamp, and the timestamp of the latest version in the uncertainty interval.
func (s *leaseholder) get(ctx context.Context, g *getRequest) (keyRead, error) {
	want := []latch.Want{latch.Point(g.key, latch.Read)}
	for {
		guard, err := s.latches.Acquire(ctx, want)
		if err != nil {
			return keyRead{}, err
		}
		committed, in, err := s.checkIntents(&g.readView, s.store.Intents(g.key))
		var p *mvcc.Provisional
		if err == nil && in == nil {
			p, err = s.blockingProvisionalAt(&g.readView, g.key)
		}
		if in != nil || p != nil || err != nil {
			guard.Release()
			switch {
			case err != nil:
			case in != nil:
				err = s.awaitIntent(ctx, in, &g.readView)
			default:
				err = s.awaitTxn(ctx, p.Txn, true, &g.readView)
			}
			if err != nil {
				return keyRead{}, err
			}
			continue
		}
		s.reads.Read(g.key, g.at, g.txn)
		read, err := s.readKey(g, committed)
		guard.Release()
		if err != nil {
			return keyRead{}, err
		}
		return read, s.confirmLease(ctx)
	}
}

// readKey reads a key from the store. The caller holds the latch. committed is a write that is committed and still an intent,
// or nil.
func (s *leaseholder) readKey(g *getRequest, committed *mvcc.Version) (keyRead, error) {
	v, above, err := s.versionAt(g.txn, g.key, g.at, g.at, g.horizon)
	if committed != nil && committed.TS <= g.at && committed.TS >= v.TS {
		v = *committed
		v.Value = slices.Clone(v.Value)
	} else if committed != nil && committed.TS > g.at {
		above = max(above, committed.TS)
	}
	return newKeyRead(&v, above), err
}

// versionAt returns the latest version of a key at or below upTo, for a transaction with the read timestamp at. above is as for
// mvcc.Reader.Get. The value is a copy.
func (s *leaseholder) versionAt(txn id.Key, key string, at, upTo, horizon hlc.Timestamp) (v mvcc.Version, above hlc.Timestamp, err error) {
	if s.store.Provisional(txn) == nil { // otherwise it has streamed writes: see readerAs
		v, ok, err := s.store.Newest(key, nil)
		if err != nil || ok && v.TS <= upTo && at >= s.store.State().Threshold {
			return v, 0, err
		}
	}
	r, err := s.readerAs(txn, at)
	if err != nil {
		return v, 0, err
	}
	v, above, err = r.Get(key, upTo, horizon)
	v.Value = slices.Clone(v.Value)
	return v, above, errors.Join(err, r.Close())
}

// reader returns a reader of the store, or an error if the timestamp is below the GC threshold.
func (s *leaseholder) reader(at hlc.Timestamp) (*mvcc.Reader, error) {
	return readerAt(s.r, s.store, at)
}

// readerAs returns a reader that sees the writes that a transaction has streamed. If recovery has
// aborted the transaction it returns a Refusal: without these writes, the client could come to wrong
// conclusions before it commits.
func (s *leaseholder) readerAs(txn id.Key, at hlc.Timestamp) (*mvcc.Reader, error) {
	r, err := s.reader(at)
	if err == nil && !r.ReadAs(txn) {
		return nil, errors.Join(&Refusal{Reason: Recovered}, r.Close())
	}
	return r, err
}

// readerAt returns a reader of a replica's store, or a TooOldError if at is below the GC threshold.
func readerAt(from *cluster.Replica, store *mvcc.Store, at hlc.Timestamp) (*mvcc.Reader, error) {
	r, err := store.Reader()
	if err != nil {
		return nil, err
	}
	// Check after opening the reader, which then contains all versions above the threshold.
	if t := store.State().Threshold; at < t {
		return nil, errors.Join(&TooOldError{Shard: uint64(from.Shard()), At: at, Threshold: t}, r.Close())
	}
	return r, nil
}

// checkIntents checks the intents of a key to read. It returns one that the read must wait for, or
// a committed write that it sees.
func (s *leaseholder) checkIntents(l *readView, list []*mvcc.Intent) (committed *mvcc.Version, in *mvcc.Intent, err error) {
	for _, i := range list {
		ts, wait := s.readIntent(l, i)
		if wait {
			return nil, i, nil
		}
		if ts != 0 {
			w := unresolvedWrite{i, ts}.version()
			committed = &w
		}
	}
	return committed, nil, nil
}

// readIntent returns the commit timestamp of an intent that a read sees or that is in its
// uncertainty interval, and 0 if the read can ignore it. wait is set if the outcome is not known
// yet, or if the intent adds to a counter, whose value is known only after it is resolved.
func (s *leaseholder) readIntent(l *readView, i *mvcc.Intent) (ts hlc.Timestamp, wait bool) {
	upTo := max(l.at, l.horizon)
	if i.TS > upTo || i.Txn.Key == l.txn || l.passed.has(i.Txn.Key) {
		return 0, false
	}
	switch ts, known := s.knownCommit(i.Txn.Key); {
	case known && ts > upTo:
		return 0, false
	case !known || i.Write.Kind == mvcc.Add:
		return 0, true
	default:
		return ts, false
	}
}

// serveScan replies with the rows of a span at the read timestamp: see scan.
func (p *participant) serveScan(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	g, err := parseScan(q.Body)
	if err != nil {
		return nil, err
	}
	if err := s.prepareSnapshotRead(&g.readView); err != nil {
		return encodeRefusal(nil, err)
	}
	return encodeRefusal(s.scan(ctx, &g))
}

// scan returns the encoded rows of a span, up to the size of one response. It waits for intents that block the read,
// records the read in the timestamp cache, and confirms the lease.
func (s *leaseholder) scan(ctx context.Context, g *scanRequest) ([]byte, error) {
	guard, left, err := s.latchSpan(ctx, &g.readView, g.span)
	if err != nil {
		return nil, err
	}
	b, err := s.readSpan(g, left)
	guard.Release()
	if err != nil {
		return nil, err
	}
	return b, s.confirmLease(ctx)
}

// latchSpan latches a span for a read, after waiting for intents that block it. It returns the
// committed writes in the span that are still intents.
func (s *leaseholder) latchSpan(ctx context.Context, l *readView, span meta.Span) (latch.Guard, unresolved, error) {
	want := []latch.Want{latch.Span(span.Start, span.End, latch.Read)}
	for {
		guard, err := s.latches.Acquire(ctx, want)
		if err != nil {
			return guard, nil, err
		}
		p := s.blockingProvisional(l, span) // before the intents, whose iteration waits for observers
		var in *mvcc.Intent
		var left unresolved
		var last id.Key // skips further intents of the same transaction, which are often adjacent
		s.store.IntentsIn(span.Start, span.End, func(i *mvcc.Intent) bool {
			if i.Txn.Key == last {
				return true
			}
			ts, wait := s.readIntent(l, i)
			switch {
			case wait:
				in = i
			case ts != 0:
				left = append(left, unresolvedWrite{i, ts})
			case i.TS <= max(l.at, l.horizon):
				last = i.Txn.Key
			}
			return in == nil
		})
		if in == nil && p == nil {
			return guard, left, nil
		}
		guard.Release()
		if in != nil {
			err = s.awaitIntent(ctx, in, l)
		} else {
			err = s.awaitTxn(ctx, p.Txn, true, l)
		}
		if err != nil {
			return latch.Guard{}, nil, err
		}
	}
}

// readSpan returns the rows of a span up to the limits of the request, and the key at which the next request
// continues. It records the read in the timestamp cache.
func (s *leaseholder) readSpan(g *scanRequest, left unresolved) ([]byte, error) {
	r, err := s.readerAs(g.txn, g.at)
	if err != nil {
		return nil, err
	}
	var reply scanReply
	reply.above, err = left.scan(r, &g.readView, g.span.Start, g.span.End, func(key string, v *mvcc.Version) bool { return reply.add(g, key, v) })
	if err = errors.Join(err, r.Close()); err != nil {
		return nil, err
	}
	read := g.span
	if reply.next != "" {
		read.End = reply.next
	}
	s.noteRead(read, g.at, g.txn)
	return reply.encode(), nil
}

// sampledScanRows is the number of rows by which a scan with a limit estimates the size of its response.
const sampledScanRows = 64
