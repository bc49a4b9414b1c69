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

// MaxLocalScanBytes bounds the values that a local scan returns.
const MaxLocalScanBytes = 256 << 10

// ScanSpans implements ScanLocal. It leaves errors to the routed request that follows when ok is false.
func (s *Leaseholder) ScanSpans(ctx context.Context, l *protocol.ReadView, spans []meta.Span, want LocalRows) (rows []protocol.Row, ok bool) {
	var few [fewLatches]latch.Want
	guard, err := s.latches.Acquire(ctx, wantReads(few[:0], spans))
	if err != nil {
		return nil, false
	}
	if !slices.ContainsFunc(spans, s.hasOpenWrites) {
		rows, ok = s.readSpans(ctx, l, spans, want)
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
	return some || s.hasIntentsIn(sp.Start, sp.End)
}

// readSpans returns the rows of spans, and records the reads in the timestamp cache. The caller has latches on them.
func (s *Leaseholder) readSpans(ctx context.Context, l *protocol.ReadView, spans []meta.Span, found LocalRows) (rows []protocol.Row, ok bool) {
	r, err := s.readerAs(ctx, l.Txn, l.At)
	if err != nil {
		return nil, false
	}
	complete, err := found.scan(r, l, spans)
	if errors.Join(err, r.Close()) != nil || !complete {
		return nil, false
	}
	if found.hasHead() {
		spans[0].End = found.last + "\x00"
	}
	for _, sp := range spans {
		s.noteRead(sp, l.At, l.Txn)
	}
	return found.rows, true
}

// LocalRows collects the result of ScanLocal.
type LocalRows struct {
	Visit       func(key string, value []byte) // gets the rows instead; may be nil
	count       int
	last        string // the key of the last row
	rows        []protocol.Row
	values      []byte // shared by several rows
	Limit, size int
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
	if f.full = f.count >= f.Limit || f.size > shortcut.LocalScan.LimitBytes(MaxLocalScanBytes); f.full {
		return false
	}
	if f.count, f.last = f.count+1, key; f.Visit != nil {
		f.Visit(key, v.Value)
		return !f.hasHead()
	}
	if f.values == nil || cap(f.values)-len(f.values) < n {
		f.values = make([]byte, 0, 2*f.size)
	}
	f.values = append(f.values, v.Value...)
	end := len(f.values)
	if f.IsHead && f.rows == nil {
		f.rows = make([]protocol.Row, 0, f.Limit)
	}
	f.rows = protocol.AppendFew(f.rows, protocol.Row{Key: key, Value: f.values[end-n : end : end], TS: v.TS})
	return !f.hasHead()
}
