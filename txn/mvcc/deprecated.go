package mvcc

import (
	"context"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/rowcache"
)

// AppendLay is AppendIntent.
//
// Deprecated: Use AppendIntent.
func AppendLay(b []byte, anchor string, w *Write) []byte { return AppendIntent(b, anchor, w) }

// AppendBar is AppendPreventIntent.
//
// Deprecated: Use AppendPreventIntent.
func AppendBar(b []byte, txn id.Key, key string) []byte { return AppendPreventIntent(b, txn, key) }

// Barred is IntentPrevented.
//
// Deprecated: Use IntentPrevented.
func (s *Store) Barred(txn id.Key, key string) (bool, error) { return s.IntentPrevented(txn, key) }

// AppendAfter is AppendDependency.
//
// Deprecated: Use AppendDependency.
func AppendAfter(b []byte, key string, ts hlc.Timestamp, writer id.Key) []byte {
	return AppendDependency(b, key, ts, writer)
}

// AppendForget is AppendDeleteRecord.
//
// Deprecated: Use AppendDeleteRecord.
func AppendForget(b []byte, txn id.Txn) []byte { return AppendDeleteRecord(b, txn) }

// AppendLead is AppendLease.
//
// Deprecated: Use AppendLease.
func AppendLead(b []byte, term uint64) []byte { return AppendLease(b, term) }

// CutWrite is DecodeWrite.
//
// Deprecated: Use DecodeWrite.
func CutWrite(b []byte) (w Write, rest []byte, err error) { return DecodeWrite(b) }

// There is Exists.
//
// Deprecated: Use Exists.
func (v *Version) There() bool { return v.Exists() }

// Note is OnVersion.
//
// Deprecated: Use OnVersion.
func (s *Store) Note(fn func(key string, v *Version)) (stop func()) { return s.OnVersion(fn) }

// FormatFill is a format gate.
//
// Deprecated: use [meta.FormatFill].
const FormatFill = meta.FormatFill

// FormatLockTables is a format gate.
//
// Deprecated: use [meta.FormatLockTables].
const FormatLockTables = meta.FormatLockTables

// KnowsEmpty reports whether the row cache knows that the store has no version in some bounded spans.
//
// Deprecated: A scan of the row cache finds that out.
func (s *Store) KnowsEmpty(spans []meta.Span) bool {
	return !slices.ContainsFunc(spans, func(sp meta.Span) bool {
		outcome, _ := s.cache.Scan(&rowcache.Scan{Start: sp.Start, End: sp.End, Rows: 1, MaxBytes: math.MaxInt}) // any version is too new for it
		return outcome != rowcache.Complete
	})
}

// LearnEmpty loads the beginnings of some bounded spans into the row cache.
//
// Deprecated: A scan of the row cache does so.
func (s *Store) LearnEmpty(spans []meta.Span) (err error) {
	for i := 0; err == nil && i < len(spans); i++ {
		err = s.loadRange(context.Background(), spans[i].Start, spans[i].End, 0)
	}
	return err
}
