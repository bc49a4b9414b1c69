package server

import (
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// serveGet replies with the version of a key at the read timestamp: see get.
func (p *Participant) serveGet(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	g, err := protocol.ParseGet(q)
	if err != nil {
		return nil, err
	}
	if err := s.PrepareSnapshotRead(ctx, &g.ReadView); err != nil {
		return protocol.EncodeRefusal(nil, err)
	}
	read, err := s.Get(ctx, &g)
	if err != nil {
		return protocol.EncodeRefusal(nil, err)
	}
	attachments := attachmentSender{ctx: ctx, s: s, to: q.From}
	attachments.add(g.Key, read.Value)
	return attachments.prependTo(read.Encode()), nil
}

// Get reads a key after waiting for intents that block it, and records the read in the timestamp cache. It
// returns the version at the read timestamp, and the timestamp of the latest version in the uncertainty interval.
func (s *Leaseholder) Get(ctx context.Context, g *protocol.GetRequest) (protocol.KeyRead, error) {
	want := []latch.Want{latch.Point(g.Key, latch.Read)}
	for {
		guard, err := s.latches.Acquire(ctx, want)
		if err != nil {
			return protocol.KeyRead{}, err
		}
		committed, in, err := s.checkIntents(&g.ReadView, s.store.Intents(g.Key))
		var p *mvcc.Provisional
		if err == nil && in == nil {
			p, err = s.blockingProvisionalAt(&g.ReadView, g.Key)
		}
		if in != nil || p != nil || err != nil {
			guard.Release()
			switch {
			case err != nil:
			case in != nil:
				err = s.awaitIntent(ctx, in, &g.ReadView)
			default:
				err = s.awaitTxn(ctx, p.Txn, true, &g.ReadView)
			}
			if err != nil {
				return protocol.KeyRead{}, err
			}
			continue
		}
		s.reads.Read(g.Key, g.At, g.Txn)
		read, err := s.readKey(ctx, g, committed)
		guard.Release()
		if err != nil {
			return protocol.KeyRead{}, err
		}
		return read, s.confirmLease(ctx)
	}
}

// readKey reads a key from the store. The caller holds the latch. committed is a write that is committed and still an intent,
// or nil.
func (s *Leaseholder) readKey(ctx context.Context, g *protocol.GetRequest, committed *mvcc.Version) (protocol.KeyRead, error) {
	v, above, err := s.versionAt(ctx, g.Txn, g.Key, g.At, g.At, g.Horizon)
	if committed != nil && committed.TS <= g.At && committed.TS >= v.TS {
		v = *committed
		v.Value = slices.Clone(v.Value)
	} else if committed != nil && committed.TS > g.At {
		above = max(above, committed.TS)
	}
	read := protocol.NewKeyRead(&v, above)
	if !read.Found && err == nil && mvcc.IsAttachment(g.Key) { // the client may have read the owner at another timestamp
		read.Value, read.Found, err = s.store.AttachmentFor(ctx, g.Key)
		read.TS = g.At
	}
	return read, err
}

// versionAt returns the latest version of a key at or below upTo, for a transaction with the read timestamp at. above is as for
// mvcc.Reader.Get. The value is a copy.
func (s *Leaseholder) versionAt(ctx context.Context, txn id.Key, key string, at, upTo, horizon hlc.Timestamp) (v mvcc.Version, above hlc.Timestamp, err error) {
	if s.store.Provisional(txn) == nil { // otherwise it has streamed writes: see readerAs
		v, ok, err := s.store.NewestFor(ctx, key, nil)
		if err != nil || ok && v.TS <= upTo && at >= s.store.State().Threshold {
			return v, 0, err
		}
	}
	r, err := s.readerAs(ctx, txn, at)
	if err != nil {
		return v, 0, err
	}
	v, above, err = r.Get(key, upTo, horizon)
	v.Value = slices.Clone(v.Value)
	return v, above, errors.Join(err, r.Close())
}

// reader returns a reader of the store, or an error if the timestamp is below the GC threshold.
func (s *Leaseholder) reader(ctx context.Context, at hlc.Timestamp) (*mvcc.Reader, error) {
	return readerAt(ctx, s.r, s.store, at)
}

// readerAs returns a reader that sees the writes that a transaction has streamed. If recovery has
// aborted the transaction it returns a Refusal: without these writes, the client could come to wrong
// conclusions before it commits.
func (s *Leaseholder) readerAs(ctx context.Context, txn id.Key, at hlc.Timestamp) (*mvcc.Reader, error) {
	r, err := s.reader(ctx, at)
	if err == nil && !r.ReadAs(txn) {
		return nil, errors.Join(&protocol.Refusal{Reason: protocol.Recovered}, r.Close())
	}
	return r, err
}

// readerAt returns a reader of a replica's store, or a TooOldError if at is below the GC threshold.
func readerAt(ctx context.Context, from *cluster.Replica, store *mvcc.Store, at hlc.Timestamp) (*mvcc.Reader, error) {
	r, err := store.ReaderFor(ctx)
	if err != nil {
		return nil, err
	}
	// Check after opening the reader, which then contains all versions above the threshold.
	if t := store.State().Threshold; at < t {
		return nil, errors.Join(&protocol.TooOldError{Shard: uint64(from.Shard()), At: at, Threshold: t}, r.Close())
	}
	return r, nil
}

// checkIntents checks the intents of a key to read. It returns one that the read must wait for, or
// a committed write that it sees.
func (s *Leaseholder) checkIntents(l *protocol.ReadView, list []*mvcc.Intent) (committed *mvcc.Version, in *mvcc.Intent, err error) {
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
func (s *Leaseholder) readIntent(l *protocol.ReadView, i *mvcc.Intent) (ts hlc.Timestamp, wait bool) {
	upTo := max(l.At, l.Horizon)
	if i.TS > upTo || i.Txn.Key == l.Txn || l.Passed.Has(i.Txn.Key) {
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
func (p *Participant) serveScan(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	g, err := protocol.ParseScan(q.Body)
	if err != nil {
		return nil, err
	}
	if err := s.PrepareSnapshotRead(ctx, &g.ReadView); err != nil {
		return protocol.EncodeRefusal(nil, err)
	}
	return protocol.EncodeRefusal(s.scan(ctx, &g, q.From))
}

// scan returns the encoded rows of a span, up to the size of one response. It waits for intents that block the read,
// records the read in the timestamp cache, and confirms the lease.
func (s *Leaseholder) scan(ctx context.Context, g *protocol.ScanRequest, from consensus.NodeID) ([]byte, error) {
	guard, left, err := s.latchSpan(ctx, &g.ReadView, g.Span)
	if err != nil {
		return nil, err
	}
	b, err := s.readSpan(ctx, g, left, from)
	guard.Release()
	if err != nil {
		return nil, err
	}
	return b, s.confirmLease(ctx)
}

// latchSpan latches a span for a read, after waiting for intents that block it. It returns the
// committed writes in the span that are still intents.
func (s *Leaseholder) latchSpan(ctx context.Context, l *protocol.ReadView, span meta.Span) (latch.Guard, unresolved, error) {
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
			case i.TS <= max(l.At, l.Horizon):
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
func (s *Leaseholder) readSpan(ctx context.Context, g *protocol.ScanRequest, left unresolved, from consensus.NodeID) ([]byte, error) {
	r, err := s.readerAs(ctx, g.Txn, g.At)
	if err != nil {
		return nil, err
	}
	r.IncludeAttachments(g.WithAttachments)
	var reply protocol.ScanReply
	attachments := attachmentSender{ctx: ctx, s: s, to: from}
	reply.Above, err = left.scan(r, &g.ReadView, g.Span.Start, g.Span.End, func(key string, v *mvcc.Version) bool {
		fits := reply.Add(g, key, v)
		if fits && !g.WithAttachments {
			attachments.add(key, v.Value)
		}
		return fits
	})
	if err = errors.Join(err, r.Close()); err != nil {
		return nil, err
	}
	read := g.Span
	if reply.Next != "" {
		read.End = reply.Next
	}
	s.noteRead(read, g.At, g.Txn)
	return attachments.prependTo(reply.Encode()), nil
}

// serveGetMany replies with the row of each key. It leaves out those that would move the read timestamp.
func (p *Participant) serveGetMany(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	a, err := protocol.ParseExist(q.Body)
	if err != nil {
		return nil, err
	}
	if err := s.PrepareSnapshotRead(ctx, &a.ReadView); err != nil {
		return protocol.EncodeRefusal(nil, err)
	}
	reply := protocol.NewGetManyReply()
	attachments := attachmentSender{ctx: ctx, s: s, to: q.From}
	for _, key := range a.Keys {
		if !q.Span.Contains(key) {
			return nil, errors.New("txn: the key is in another shard")
		}
		read, err := s.Get(ctx, &protocol.GetRequest{ReadView: a.ReadView, Key: key})
		if err != nil {
			return protocol.EncodeRefusal(nil, err)
		}
		reply = reply.Append(&a, &read)
		attachments.add(key, read.Value)
	}
	return attachments.prependTo(reply), nil
}
