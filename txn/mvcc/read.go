package mvcc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/stats"
)

// versionAt decodes the version at an iterator's position. Its value is valid until the iterator moves.
func versionAt(it *pebble.Iterator) (v Version, err error) {
	err = decodeVersionAt(&v, it)
	return v, err
}

// decodeVersionAt decodes the version at an iterator's position into v. Unlike versionAt, it saves scans a copy for each
// row.
func decodeVersionAt(v *Version, it *pebble.Iterator) error {
	k := it.Key()
	n := suffixOffset(k)
	if len(k)-n != hlc.Size+1 {
		return fmt.Errorf("mvcc: key %x is %w", k, errMalformed)
	}
	ts, err := hlc.Descending(k[n : len(k)-1])
	if err != nil {
		return err
	}
	return v.decode(ts, it.Value())
}

// A Reader reads a consistent state of a store. It is for one goroutine, and must be closed.
type Reader struct {
	ctx          context.Context //nolint:containedctx // see ReaderFor
	s            *Store
	it           iterator
	idle         scanCursor // of the last scan
	ahead        string     // see ScanAhead
	lower, upper []byte     // buffers for its bounds
	key          []byte
	table        *commitTable
	asTxn        id.Key // the open transaction whose provisional versions are visible; see ReadAs
	claim        *claim
	reads        stats.Reads // since the reader was opened
	lookups      lookups     // likewise

	withAttachments bool // see IncludeAttachments
}

// Reader returns a reader of the state that is applied now.
func (s *Store) Reader() (*Reader, error) { return s.ReaderFor(context.Background()) }

// ReaderFor is Reader for a request, whose account gets the time of reading blocks. The end of ctx does not affect the reader.
func (s *Store) ReaderFor(ctx context.Context) (*Reader, error) {
	if err := s.e.enter(); err != nil {
		return nil, err
	}
	filtered := s.e.bottomFilters.enabled()
	it, table, claim, err := s.newIterator(filtered)
	if err != nil {
		s.e.leave()
		return nil, fmt.Errorf("mvcc: shard %d: %w", s.id, err)
	}
	r, _ := s.e.pool.Get().(*Reader)
	if r == nil {
		r = &Reader{}
	}
	r.s, r.it, r.table, r.claim, r.asTxn = s, it, table, claim, id.Key{}
	r.reads = stats.Reads{Iterators: 1}
	r.lookups = lookups{filtered: filtered}
	r.ctx = ctx
	return r, nil
}

// newIterator returns an iterator with the commit table and the claim that match its state.
func (s *Store) newIterator(useBottomFilters bool) (iterator, *commitTable, *claim, error) {
	for {
		table, claim := s.table.Load(), s.claim.Load()
		it, err := dbOf(s.e).pebble.NewIter(&pebble.IterOptions{UseL6Filters: useBottomFilters})
		if err != nil || (s.table.Load() == table && s.claim.Load() == claim) {
			return it, table, claim, err
		}
		if err := it.Close(); err != nil {
			return nil, nil, nil, err
		}
	}
}

// ReadAs makes the provisional versions of an open transaction visible to the reader, whatever their timestamps. It returns
// false if the transaction was aborted, so that its versions cannot be read any more.
func (r *Reader) ReadAs(txn id.Key) bool {
	p := r.table.get(txn)
	if p != nil && p.Open() {
		r.asTxn = txn
	}
	return p == nil || p.Status != Aborted
}

// seekFrom returns the stored timestamp at which a search for versions at or below ts must begin. Own
// provisional versions may be stored above ts.
func (r *Reader) seekFrom(ts hlc.Timestamp) hlc.Timestamp {
	if !r.asTxn.Zero() {
		return hlc.Max
	}
	return ts
}

// Close releases the reader.
func (r *Reader) Close() error {
	r.accountLookups()
	r.countSteps(r.it)
	err := errors.Join(r.it.Close(), r.putCursor(scanCursor{}))
	r.ahead = ""
	r.withAttachments = false
	stats.AddReads(r.reads)
	e := r.s.e
	r.ctx, r.s, r.it, r.table = nil, nil, nil, nil
	e.pool.Put(r)
	e.leave()
	return err
}

// seekKey moves the iterator to the latest version of a key that is stored at or below ts, and reports whether there is
// one. The iterator then ends after the key's oldest version.
func (r *Reader) seekKey(key string, ts hlc.Timestamp) bool {
	r.reads.Keys++
	r.key = appendVersion(r.key[:0], r.claim.space, key, ts)
	return r.lookups.count(asIterator(r.it).SeekPrefixGE(r.key))
}

// version decodes the version at the iterator's position. Its value is valid until the iterator moves.
func (r *Reader) version() (Version, error) {
	r.reads.Versions++
	return versionAt(asIterator(r.it))
}

// Get returns the latest version of a key at or below a timestamp. above is the highest timestamp of a
// version between at and horizon, zero if there is none. The value is valid until the next read.
func (r *Reader) Get(key string, at, horizon hlc.Timestamp) (v Version, above hlc.Timestamp, err error) {
	upTo := max(at, horizon)
	for ok := r.seekKey(key, r.seekFrom(upTo)); ok; ok = asIterator(r.it).Next() {
		v, err := r.version()
		if err != nil {
			return v, above, err
		}
		if !r.table.resolveTimestamp(key, &v, r.asTxn) || v.TS > upTo {
			continue
		}
		if v.TS <= at {
			return v, above, nil
		}
		above = max(above, v.TS)
	}
	return Version{}, above, asIterator(r.it).Error()
}

// LeadingAbsent returns the number of keys before the first stored key, which therefore have no versions. The
// keys must be sorted. It takes a single seek, and one for each attachment.
func (r *Reader) LeadingAbsent(keys []string) (int, error) {
	n, err := r.leadingGap(keys)
	for i := 0; i < n && err == nil; i++ {
		if !IsAttachment(keys[i]) {
			continue
		}
		if r.seekKey(keys[i], hlc.Max) {
			return i, nil
		}
		err = asIterator(r.it).Error()
	}
	return n, err
}

// leadingGap is LeadingAbsent without regard to stored attachments.
func (r *Reader) leadingGap(keys []string) (int, error) {
	r.reads.Keys++
	r.key = appendKey(r.key[:0], r.claim.space, tableVersions, keys[0])
	// Without the limit the seek would skip all tombstones after the last key.
	end := appendKey(nil, r.claim.space, tableVersions, keys[len(keys)-1]+"\x00")
	if asIterator(r.it).SeekGEWithLimit(r.key, end) != pebble.IterValid {
		return len(keys), asIterator(r.it).Error()
	}
	next := asIterator(r.it).Key()
	next = next[:suffixOffset(next)]
	n, _ := slices.BinarySearchFunc(keys, next, func(key string, next []byte) int {
		r.key = appendKey(r.key[:0], r.claim.space, tableVersions, key)
		return bytes.Compare(r.key, next)
	})
	return n, nil
}

// Latest returns the latest version of a key, and the timestamp of the version that a transaction has
// written, zero if there is none. The value is valid until the next read.
func (r *Reader) Latest(key string, txn id.Key) (latest Version, wrote hlc.Timestamp, err error) {
	for ok := r.seekKey(key, hlc.Max); ok; ok = asIterator(r.it).Next() {
		v, err := r.version()
		if err != nil {
			return latest, 0, err
		}
		if !r.table.resolveTimestamp(key, &v, id.Key{}) {
			continue
		}
		if latest.TS == 0 {
			latest = v
			latest.Value = slices.Clone(v.Value)
		}
		if v.By(txn) {
			return latest, v.TS, nil
		}
		if v.TS < txn.Start {
			break
		}
	}
	return latest, 0, asIterator(r.it).Error()
}

// Changed returns the timestamp of a version of a key in [start, end) that another transaction has written in
// (after, upTo], zero if there is none.
func (r *Reader) Changed(start, end string, after, upTo hlc.Timestamp, except id.Key) (ts hlc.Timestamp, err error) {
	ts, _, err = r.changedAmong(start, end, after, upTo, except, math.MaxInt)
	return ts, err
}

// changedAmong is Changed for the first keys of the span. It also returns how many more it could have passed.
func (r *Reader) changedAmong(start, end string, after, upTo hlc.Timestamp, except id.Key, keys int) (ts hlc.Timestamp, left int, err error) {
	err = r.walkVersions(start, end, func(string) hlc.Timestamp { return upTo }, func(_ string, v *Version) (versionCursor, error) {
		switch keys--; {
		case keys == 0:
			return done, nil
		case v.TS <= after:
			return nextKey, nil
		case v.Writer == except && len(v.Others) == 0:
			return nextVersion, nil
		}
		ts = v.TS
		return done, nil
	})
	return ts, keys, err
}

// Last calls visit for the latest version of each key in [start, end), in order, until visit returns false.
// Deleted keys are included. The value is valid during the call.
func (r *Reader) Last(start, end string, visit func(key string, v *Version) bool) error {
	return r.walkVersions(start, end, func(string) hlc.Timestamp { return hlc.Max }, func(key string, v *Version) (versionCursor, error) {
		if !visit(key, v) {
			return done, nil
		}
		return nextKey, nil
	})
}

// A versionCursor says where an iteration over versions continues.
type versionCursor int

const (
	nextVersion versionCursor = iota
	nextKey
	done
)

// walkVersions calls visit for versions of the keys in [start, end), by key. For each key it begins with the
// latest version at or below from(key).
func (r *Reader) walkVersions(start, end string, from func(key string) hlc.Timestamp, visit func(key string, v *Version) (versionCursor, error)) (err error) {
	lower, upper := r.claim.bounds(start, end)
	it, err := cloneIterator(r.it, lower, upper)
	if err != nil {
		return err
	}
	r.reads.Iterators++
	defer func() { err = errors.Join(err, it.Close()) }() // also after a panic in visit, which may end only a statement
	asIterator(it).First()
	if r.withAttachments {
		err = r.walkBothTables(it, start, end, from, visit)
	} else {
		err = r.walkFrom(it, "", from, visit)
	}
	r.endWalk(it, start, end)
	return err
}

// walkFrom does the work of walkVersions from the position of an iterator that is bounded to the span. It skips provisional versions
// that the reader must not see. Unless end is empty, it stops at the first version from that key on.
func (r *Reader) walkFrom(position iterator, end string, from func(key string) hlc.Timestamp, visit func(key string, v *Version) (versionCursor, error)) error {
	it := asIterator(position)
	var key string
	var seekKey []byte
	var v Version                  // of all calls of visit, so that it is allocated once
	var upTo, last hlc.Timestamp   // last: timestamp of the previous version of the same key
	began, leaving := false, false // leaving: the remaining versions of key are skipped
	for ok := it.Valid(); ok; {
		k := it.Key()
		n := suffixOffset(k)
		isNew := !began || string(k[prefixBytes:n-1]) != key
		if isNew && end != "" && string(k[prefixBytes:n-1]) >= end {
			return nil
		}
		if !isNew && leaving {
			ok = it.NextPrefix()
			continue
		}
		if err := decodeVersionAt(&v, it); err != nil {
			return err
		}
		r.reads.Versions++
		if isNew {
			r.reads.Keys++
			key, began, leaving = string(k[prefixBytes:n-1]), true, false
			upTo, last = from(key), 0
			if seek := r.seekFrom(upTo); v.TS > seek {
				seekKey = appendVersion(seekKey[:0], r.claim.space, key, seek)
				ok = skipTo(it, seekKey)
				continue
			}
		}
		// With asTxn the iteration also passes committed versions above upTo.
		if (v.provisional && (!r.table.resolveTimestamp(key, &v, r.asTxn) || v.TS == last)) || v.TS > upTo {
			ok = it.Next()
			continue
		}
		last = v.TS
		next, err := visit(key, &v)
		if err != nil || next == done {
			return err
		}
		ok, leaving = it.Next(), next == nextKey // most keys have one version, and Next is cheaper than NextPrefix
	}
	return it.Error()
}

// fewVersions is the number of steps that are cheaper than a seek. Most keys have fewer versions.
const fewVersions = 3

// skipTo moves the iterator forward to the first entry at or after key, and reports whether there is one.
func skipTo(it *pebble.Iterator, key []byte) bool {
	for range fewVersions {
		if !it.Next() {
			return false
		}
		if comparer.Compare(it.Key(), key) >= 0 {
			return true
		}
	}
	return it.SeekGE(key)
}

// MayHaveIntents is false if the store has none, and the row cache has the versions of those that it had. Unlike Intents it does not wait
// for a batch.
func (s *Store) MayHaveIntents() bool { return s.intentKeys.Load() > 0 }

// Intents returns the intents at a key. They are shared and must not be changed.
func (s *Store) Intents(key string) []*Intent {
	s.mu.RLock()
	defer s.mu.RUnlock()
	list, _ := intentTreeOf(s).Get(key)
	return list
}

// IntentsIn calls visit for each intent in [start, end), by key, until visit returns
// false. An empty end means no upper bound.
func (s *Store) IntentsIn(start, end string, visit func(*Intent) bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	intentTreeOf(s).Ascend(start, func(key string, list []*Intent) bool {
		if end != "" && key >= end {
			return false
		}
		for _, i := range list {
			if !visit(i) {
				return false
			}
		}
		return true
	})
}

// IntentsOf returns the intents of a transaction in no particular order.
func (s *Store) IntentsOf(txn id.Key) (list []*Intent) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if h := s.holders[txn]; h != nil {
		for key := range h.keys {
			list = append(list, s.findIntent(txn, key))
		}
	}
	return list
}

// OpenTransaction returns an open transaction if it has intents or provisional versions in the store.
func (s *Store) OpenTransaction(txn id.Key) (holder id.Txn, ok bool) {
	if p := s.Provisional(txn); p != nil && p.Open() {
		return p.Txn, true
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if h := s.holders[txn]; h != nil {
		return h.txn, true
	}
	return holder, false
}

// OpenTransactions calls visit for each open transaction with intents or provisional versions in [start, end), until visit
// returns false. oldest is a lower bound of their timestamps. An empty end means no upper bound. A transaction with both
// kinds of writes is visited twice.
func (s *Store) OpenTransactions(start, end string, visit func(txn id.Txn, oldest hlc.Timestamp) bool) {
	goOn := true
	s.ProvisionalsIn(start, end, func(p *Provisional) bool {
		goOn = visit(p.Txn, p.First)
		return goOn
	})
	if !goOn {
		return
	}
	span := meta.Span{Start: start, End: end}
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, h := range s.holders {
		for key := range h.keys {
			if !span.Contains(key) {
				continue
			}
			if !visit(h.txn, h.oldest) {
				return
			}
			break
		}
	}
}

// CountIntents returns the number of keys with intents, and that of their transactions.
func (s *Store) CountIntents() (keys, txns int) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return intentTreeOf(s).Len(), len(s.holders)
}

// Record returns the record of a transaction whose anchor is here, nil if there is none.
func (s *Store) Record(txn id.Txn) (*Record, error) {
	s.mu.RLock()
	r, aborted := s.records[txn.Key], s.aborted > 0 && txn.Key.Start <= s.youngestAborted
	s.mu.RUnlock()
	if r != nil || !aborted {
		return r, nil
	}
	b, err := s.get(appendTxnKey(nil, s.shard, tableRecords, txn.Anchor, txn.Key))
	if err != nil || b == nil {
		return nil, err
	}
	if r, err = parseRecord(b); err != nil || r.Status != Aborted { // any other one was removed after the last checkpoint
		return nil, err
	}
	return r, nil
}

// Records calls visit for each record that is not Aborted, until visit returns false.
func (s *Store) Records(visit func(*Record) bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, r := range s.records {
		if !visit(r) {
			return
		}
	}
}

// IntentPrevented reports whether a tombstone keeps a transaction from writing an intent at a key.
func (s *Store) IntentPrevented(txn id.Key, key string) (bool, error) {
	s.mu.RLock()
	some := s.preventedIntents > 0 && txn.Start <= s.youngestAborted
	s.mu.RUnlock()
	if !some {
		return false, nil
	}
	b, err := s.get(appendTxnKey(nil, s.shard, tablePreventedIntents, key, txn))
	return b != nil, err
}

// get reads a row from Pebble, nil if there is none.
func (s *Store) get(key []byte) ([]byte, error) {
	if err := s.e.enter(); err != nil {
		return nil, err
	}
	defer s.e.leave()
	stats.AddReads(stats.Reads{Iterators: 1, Keys: 1})
	b, closer, err := dbOf(s.e).pebble.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("mvcc: shard %d: %w", s.id, err)
	}
	return append([]byte{}, b...), closer.Close()
}

// IsUnchanged reports whether Changed would find nothing, if it can tell from at most so many keys.
func (r *Reader) IsUnchanged(start, end string, after, upTo hlc.Timestamp, except id.Key, keys int) (bool, error) {
	ts, left, err := r.changedAmong(start, end, after, upTo, except, keys)
	return ts == 0 && left > 0, err
}
