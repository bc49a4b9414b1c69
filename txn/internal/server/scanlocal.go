package server

import (
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// maxLocalScanBytes bounds the values that ScanLocal returns.
const maxLocalScanBytes = 256 << 10

// ScanSpans implements ScanLocal. It leaves errors to the routed request that follows when ok is false.
func (s *Leaseholder) ScanSpans(ctx context.Context, l *protocol.ReadView, spans []meta.Span, keys []string, want LocalRows) (rows []protocol.Row, ok bool) {
	var few [fewLatches]latch.Want
	guard, err := s.latches.Acquire(ctx, wantReads(few[:0], spans))
	if err != nil {
		return nil, false
	}
	if !slices.ContainsFunc(spans, s.hasOpenWrites) {
		rows, ok = s.readSpans(ctx, l, spans, keys, want)
	}
	guard.Release()
	return rows, ok && s.confirmLease(ctx) == nil
}

// AdmitsSpans is AdmitsLocal for bounded and sorted spans.
func (s *Leaseholder) AdmitsSpans(from consensus.NodeID, spans []meta.Span) bool {
	last := spans[len(spans)-1]
	if last.End == s.span.End { // that key is in the next shard, but in no span
		last.End = last.Start
	}
	return s.AdmitsLocal(from, spans[0].Start, last.End)
}

// hasOpenWrites reports whether a span may have intents or provisional versions.
func (s *Leaseholder) hasOpenWrites(sp meta.Span) (some bool) {
	s.store.ProvisionalsIn(sp.Start, sp.End, func(*mvcc.Provisional) bool {
		some = true
		return false
	})
	s.store.IntentsIn(sp.Start, sp.End, func(*mvcc.Intent) bool {
		some = true
		return false
	})
	return some
}

// readSpans returns the rows of spans, and records the reads in the timestamp cache. The caller has latches on them.
func (s *Leaseholder) readSpans(ctx context.Context, l *protocol.ReadView, spans []meta.Span, keys []string, want LocalRows) (rows []protocol.Row, ok bool) {
	found := want
	if !s.readCached(ctx, l, spans, keys, &found) {
		want.expected, want.rows, want.values = found.expected, found.rows[:0], found.values[:0] // the scan reuses their memory
		found = want
		r, err := s.readerAs(ctx, l.Txn, l.At)
		if err != nil {
			return nil, false
		}
		complete, err := found.scan(r, l, spans)
		if errors.Join(err, r.Close()) != nil || !complete {
			return nil, false
		}
		if keys == nil && found.count == 0 && s.store.LearnEmpty(spans) != nil {
			return nil, false
		}
	}
	if found.hasHead() {
		spans[0].End = found.last + "\x00"
	}
	for _, sp := range spans {
		s.noteRead(sp, l.At, l.Txn)
	}
	return found.rows, true
}

// maxCacheMisses is how many keys readCached may search in the store. That fills the cache for later reads, and wastes little where
// the cache is too small.
const maxCacheMisses = 2

// readCached adds the rows of keys from the row cache. It returns false if that lacks too many, or has one that is too new. Without keys
// it returns false unless the spans are known to be empty.
func (s *Leaseholder) readCached(ctx context.Context, l *protocol.ReadView, spans []meta.Span, keys []string, found *LocalRows) bool {
	if keys == nil && !s.store.KnowsEmpty(spans) || s.store.Provisional(l.Txn) != nil { // see readerAs
		return false
	}
	found.expected = min(len(keys), found.Limit)
	found.rows = make([]protocol.Row, 0, found.expected)
	var buf [512]byte
	misses := 0
	for _, key := range keys {
		v, ok := s.store.Cached(key, buf[:0])
		if !ok {
			var err error
			if misses++; misses > maxCacheMisses {
				return false
			}
			if v, ok, err = s.store.NewestFor(ctx, key, buf[:0]); err != nil || !ok {
				return false
			}
		}
		if v.TS > l.At || v.Exists() && !found.add(key, &v) {
			return false
		}
	}
	return l.At >= s.store.State().Threshold
}

// LocalRows collects the result of ScanLocal.
type LocalRows struct {
	Visit       func(key string, value []byte) // gets the rows instead; may be nil
	count       int
	last        string // the key of the last row
	rows        []protocol.Row
	values      []byte // shared by several rows
	Limit, size int
	expected    int  // rows; 0: unknown
	full        bool // a row was left out
	IsHead      bool // the rows after the first limit are not wanted
	IsTail      bool // likewise those before the last limit
}

// scan adds the rows of spans, and reports whether they are all that is wanted. For a tail it shortens the span.
func (f *LocalRows) scan(r *mvcc.Reader, l *protocol.ReadView, spans []meta.Span) (complete bool, err error) {
	start := spans[0].Start
	if f.IsTail {
		if spans[0].Start, err = r.TailStart(start, spans[0].End, f.Limit); err != nil {
			return false, err
		}
	}
	above, err := r.ScanSpans(spans, l.At, l.Horizon, f.add)
	return !f.full && above <= l.At && (spans[0].Start == start || f.count == f.Limit), err
}

func (f *LocalRows) hasHead() bool { return f.IsHead && f.count == f.Limit }

// add adds a copy of a row, and returns false if there is no room for it, or the head is complete.
func (f *LocalRows) add(key string, v *mvcc.Version) bool {
	n := len(v.Value)
	f.size += n
	if f.full = f.count >= f.Limit || f.size > shortcut.LocalScan.LimitBytes(maxLocalScanBytes); f.full {
		return false
	}
	if f.count, f.last = f.count+1, key; f.Visit != nil {
		f.Visit(key, v.Value)
		return !f.hasHead()
	}
	if f.values == nil || cap(f.values)-len(f.values) < n {
		room := 2 * f.size
		if f.expected >= f.count { // for the others, if they are of the mean size so far
			room = min(n+f.size/f.count*(f.expected-f.count), shortcut.LocalScan.LimitBytes(maxLocalScanBytes))
		}
		f.values = make([]byte, 0, room)
	}
	f.values = append(f.values, v.Value...)
	end := len(f.values)
	if f.IsHead && f.rows == nil {
		f.rows = make([]protocol.Row, 0, f.Limit)
	}
	f.rows = protocol.AppendFew(f.rows, protocol.Row{Key: key, Value: f.values[end-n : end : end], TS: v.TS})
	return !f.hasHead()
}
