package server

import (
	"context"
	"strings"
	"sync"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/rowcache"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A Cursor reads from the row cache of a leaseholder on the client's node, at one timestamp. It checks the lease once, and its reads take
// no latch and add no record to the timestamp cache. Each does this instead:
//
//  1. It reads the rows, and leaves its timestamp in the row cache.
//  2. It looks for latches of writers and for intents, and gives up if there are any.
//  3. It gives up if a batch has changed the cache since step 1.
//
// A writer takes its latch before it asks for the last read of its keys. So one that step 2 does not find either sees the timestamp and
// writes above it, or has been applied: before step 1, which then has read its version, or after, which step 3 notices.
//
// The zero Cursor is closed. A read that gives up has had no effect but on later timestamps, and takes the general path.
type Cursor struct {
	s    *Leaseholder
	from consensus.NodeID
	at   hlc.Timestamp
	txn  id.Key
}

// IsOpenFor reports whether the cursor can read a key at a timestamp.
func (c *Cursor) IsOpenFor(key string, at hlc.Timestamp) bool { return c.at == at && c.s.Serves(key) }

// OpenCursor returns a cursor for the shard, or a closed one.
func (s *Leaseholder) OpenCursor(ctx context.Context, from consensus.NodeID, v *protocol.ReadView) Cursor {
	if s.p.monitor.IsFenced() || !shortcut.Cursor.On() || !shortcut.LocalCall.On() || s.PrepareSnapshotRead(ctx, v) != nil {
		return Cursor{}
	}
	// A successor begins above the bound that this lease hands over, or above its expiry. So no write of a successor can be at or below
	// the cursor's timestamp, however long it stays open.
	s.reads.RaiseTop(v.At)
	if lease, holds := s.r.Holds(); !holds || lease.Term != s.term || s.checkGeneration() != nil {
		return Cursor{}
	}
	s.noteUse()
	return Cursor{s, from, v.At, v.Txn}
}

// Get reads a key. The value is in the memory of buf if it fits.
func (c *Cursor) Get(key string, buf []byte) (_ protocol.KeyRead, ok bool) {
	v, writes, ok := c.s.readUnlatched(key, buf, c.at)
	if !shortcut.Cursor.Count(ok && c.confirm(key, key, writes)) {
		return protocol.KeyRead{}, false
	}
	return protocol.NewKeyRead(&v, 0), true
}

// readUnlatched takes steps 1 and 2 for a key. writes is for step 3.
func (s *Leaseholder) readUnlatched(key string, buf []byte, at hlc.Timestamp) (v mvcc.Version, writes uint64, ok bool) {
	writes = s.store.CacheWrites()
	v, ok = s.store.ReadCached(key, buf, at)
	return v, writes, ok && v.TS <= at && s.latches.IsFreeToRead(key, "") && (!s.store.MayHaveIntents() || len(s.store.Intents(key)) == 0)
}

// existsUnlatched is Cursor.Get without the value, for a request that is prepared and admitted. The caller then confirms the lease. The version
// that it finds is also the newest one.
func (s *Leaseholder) existsUnlatched(key string, view *protocol.ReadView) (_ protocol.KeyRead, ok bool) {
	if !shortcut.Cursor.On() || s.store.Provisional(view.Txn) != nil { // see readerAs
		return protocol.KeyRead{}, false
	}
	var buf [512]byte
	s.reads.RaiseTop(view.At)
	v, writes, ok := s.readUnlatched(key, buf[:0], view.At)
	return protocol.KeyRead{Found: v.Exists(), TS: v.TS}, shortcut.Cursor.Count(ok && s.isUnchanged(writes, view.At))
}

// isUnchanged is step 3. The end of a lease releases the latches of writes that may yet be applied.
func (s *Leaseholder) isUnchanged(writes uint64, at hlc.Timestamp) bool {
	return s.store.CacheWrites() == writes && at >= s.store.State().Threshold && s.CheckActive() == nil
}

// confirm is step 3 for the keys from first to last. It also counts the read as load of the shard.
func (c *Cursor) confirm(first, last string, writes uint64) bool {
	return c.s.isUnchanged(writes, c.at) && c.s.r.AdmitFor(c.from, c.s.generation, first, last) // a split takes keys away
}

var idleScans = sync.Pool{New: func() any { return new(rowcache.Scan) }}

// Scan calls visit for the first or the last n rows of a span, in ascending order, if it returns true. Its arguments are valid during the
// call. It returns the part of the span that it has read.
func (c *Cursor) Scan(ctx context.Context, span meta.Span, n int, last bool, visit func(key string, value []byte, ts hlc.Timestamp)) (read meta.Span, ok bool) {
	s, lastKey := c.s, span.End
	if s.span.End != "" && span.End >= s.span.End {
		lastKey = span.Start
		if span.End > s.span.End {
			return read, false
		}
	}
	scan := idleScans.Get().(*rowcache.Scan) //nolint:forcetypeassert // the pool has no others
	defer idleScans.Put(scan)
	scan.Start, scan.End, scan.Rows, scan.Backward, scan.Read = span.Start, span.End, n, last, rowcache.Read{At: c.at, By: c.txn}
	scan.MaxBytes = shortcut.Cursor.LimitBytes(MaxLocalScanBytes)
	writes, ok, _ := s.store.ScanCached(ctx, scan) // the general path reports an error
	if ok && scan.Len() == n {
		if edge, _ := scan.Row(n - 1); last {
			span.Start = strings.Clone(edge)
		} else {
			span.End = edge + "\x00"
		}
	}
	ok = ok && s.latches.IsFreeToRead(span.Start, span.End) && (!s.store.MayHaveIntents() || !s.hasIntentsIn(span.Start, span.End))
	if !shortcut.Cursor.Count(ok && c.confirm(span.Start, lastKey, writes)) {
		return read, false
	}
	for i := range scan.Len() {
		if last {
			i = scan.Len() - 1 - i
		}
		key, row := scan.Row(i)
		visit(key, mvcc.CachedValue(row), hlc.Timestamp(scan.Version(i)))
	}
	return span, true
}

func (s *Leaseholder) hasIntentsIn(start, end string) (some bool) {
	s.store.IntentsIn(start, end, func(*mvcc.Intent) bool {
		some = true
		return false
	})
	return some
}

// lastReadOf returns an upper bound of the timestamps at which other transactions than except have read a key. It may be a read of except.
func (s *Leaseholder) lastReadOf(key string, except id.Key) hlc.Timestamp {
	return max(s.reads.Max(key, except), s.store.LastCachedRead(key, except, false))
}
