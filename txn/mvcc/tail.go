package mvcc

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// maxBackwardSteps is after how many versions of one key TailStart seeks past the others.
const maxBackwardSteps = 8

// TailStart returns about where the last n rows of [start, end) begin, or start if it has no more. It ignores timestamps, so it only tells
// a scan that wants the last rows where to begin.
func (r *Reader) TailStart(start, end string, n int) (_ string, err error) {
	c := r.takeCursor()
	defer func() { err = errors.Join(err, r.putCursor(c)) }()
	if err := r.bound(&c, start, end); err != nil {
		return "", err
	}
	it := asIterator(c.it)
	defer func() {
		if hidden := r.countSteps(it); hidden >= minHiddenSteps && err == nil {
			if it.Valid() {
				start = keyOf(it.Key())
			}
			r.noteHindered(hidden, start, end)
		}
	}()
	var dead deadRun
	var prefix []byte
	for ok := it.Last(); ok && err == nil; {
		var deleted bool
		prefix = append(prefix[:0], it.Key()[:suffixOffset(it.Key())]...)
		if deleted, ok, err = leaveKeyBackward(it, prefix); err != nil {
			return "", err
		}
		r.reads.Keys++
		key := string(prefix[prefixBytes : len(prefix)-1])
		if !deleted {
			if err, n = dead.end(r.s, ""), n-1; n <= 0 {
				return key, err
			}
			continue
		}
		if dead.keys++; dead.last == "" {
			dead.last = key
		}
		if dead.start = key; dead.keys%shortcut.DeadSpans.Limit(deadLookupKeys) != 0 {
			continue
		}
		if below := r.s.dead.skipBackward(r.s.cacheEpoch.Load(), key); shortcut.DeadSpans.Take(below != key) {
			lower, _ := r.claim.bounds(below, "")
			ok, err = it.SeekLT(lower), dead.end(r.s, "")
		}
	}
	return start, errors.Join(err, it.Error(), dead.end(r.s, ""))
}

// leaveKeyBackward moves an iterator from the oldest version of a key to the key before, and reports whether the newest version is a
// tombstone.
func leaveKeyBackward(it *pebble.Iterator, prefix []byte) (deleted, more bool, err error) {
	var v Version
	for range maxBackwardSteps {
		if err := decodeVersionAt(&v, it); err != nil {
			return false, false, err
		}
		if more = it.Prev(); !more || !bytes.Equal(it.Key()[:suffixOffset(it.Key())], prefix) {
			return v.Deleted, more, nil
		}
	}
	if !it.SeekGE(prefix) {
		return false, false, it.Error()
	}
	if err := decodeVersionAt(&v, it); err != nil {
		return false, false, err
	}
	return v.Deleted, it.Prev(), nil
}
