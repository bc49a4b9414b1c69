package mvcc

import (
	"errors"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// A queue is read from its beginning, where all rows are deleted. Their tombstones stay until garbage collection, and each scan would pass
// them again. So a store remembers long runs of deleted keys, and scans jump over them.

const (
	// deadLookupKeys is after how many deleted keys in a row a scan looks for a dead span.
	deadLookupKeys = 8
	// minDeadKeys is the length of a run that is worth a span.
	minDeadKeys = 32
	// maxDeadSpans bounds the list, which is cleared when it is full.
	maxDeadSpans = 1 << 12
	// maxDeadSpanKeyBytes bounds their memory.
	maxDeadSpanKeyBytes = 128
	// deadSpanAge is how much older than a new span two others must be to merge. The result is of no use to readers before the later of
	// them.
	deadSpanAge = 2 * time.Second
)

// deadSpans are spans in which the newest version of each key is a tombstone. It is a cache, and safe for concurrent use.
type deadSpans struct {
	isUsed  atomic.Bool // the list has had a span
	mu      sync.Mutex
	epoch   uint64     // guarded by mu; the list is valid as long as the store has it
	list    []deadSpan // guarded by mu; sorted and disjoint
	tickets uint64     // guarded by mu
}

// A deadSpan has no row at the timestamp since or later.
type deadSpan struct {
	start, end string
	since      hlc.Timestamp
	ticket     uint64 // not 0 while the span is being verified. Writes cut it meanwhile
}

// find returns the position of the first span that ends above a key. mu must be held.
func (d *deadSpans) find(key string) int {
	return sort.Search(len(d.list), func(i int) bool { return d.list[i].end > key })
}

// skip returns the end of the dead spans from a key on, for a read at a timestamp. That is the key itself if there is none.
func (d *deadSpans) skip(epoch uint64, key string, at hlc.Timestamp) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := d.find(key); d.epoch == epoch && i < len(d.list); i++ {
		s := &d.list[i]
		if s.start > key || s.ticket != 0 || s.since > at {
			break
		}
		key = s.end
	}
	return key
}

// skipBackward returns the start of the dead spans that reach up to a key, at any timestamp. That is the key itself if there is none.
func (d *deadSpans) skipBackward(epoch uint64, key string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := d.find(key)
	if d.epoch != epoch || i == len(d.list) || d.list[i].start > key {
		return key
	}
	for i > 0 && d.list[i-1].end == d.list[i].start {
		i--
	}
	return d.list[i].start
}

// reserve adds the part of a span before the first known one, to be verified. It returns its end, and 0 as the ticket if there is none.
func (d *deadSpans) reserve(epoch uint64, start, end string) (_ string, ticket uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if epoch > d.epoch || len(d.list) >= shortcut.DeadSpans.Limit(maxDeadSpans) {
		d.epoch, d.list = max(epoch, d.epoch), nil
	}
	i := d.find(start)
	if i < len(d.list) {
		end = min(end, d.list[i].start)
	}
	if epoch != d.epoch || start >= end || max(len(start), len(end)) > maxDeadSpanKeyBytes {
		return end, 0
	}
	d.tickets++
	d.isUsed.Store(true)
	d.list = slices.Insert(d.list, i, deadSpan{start: start, end: end, ticket: d.tickets})
	return end, d.tickets
}

// confirm keeps what writes have left of a reserved span below end, and merges adjacent spans that have become old.
func (d *deadSpans) confirm(ticket uint64, end string, since hlc.Timestamp) {
	d.mu.Lock()
	defer d.mu.Unlock()
	kept, old := d.list[:0], since.Add(-deadSpanAge)
	for _, s := range d.list {
		if s.ticket == ticket {
			s.end, s.since, s.ticket = min(s.end, end), since, 0
		}
		if n := len(kept) - 1; n >= 0 && kept[n].end == s.start && kept[n].ticket|s.ticket == 0 && max(kept[n].since, s.since) < old {
			kept[n].end, kept[n].since = s.end, max(kept[n].since, s.since)
		} else if s.start < s.end {
			kept = append(kept, s)
		}
	}
	d.list = kept
}

// update cuts the keys of an applied batch out of the spans.
func (d *deadSpans) update(a *applier) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := 0; i < len(a.staged) && len(d.list) > 0; i++ {
		d.cut(a.staged[i].key)
	}
	for i := 0; i < len(a.blocks) && len(d.list) > 0; i++ {
		d.cutSorted(a.blocks[i].keys)
	}
}

// cutSorted is cut for sorted keys. It skips those between the spans. mu must be held.
func (d *deadSpans) cutSorted(keys []string) {
	for len(keys) > 0 {
		switch i := d.find(keys[0]); {
		case i == len(d.list):
			return
		case d.list[i].start > keys[0]:
			n, _ := slices.BinarySearch(keys, d.list[i].start)
			keys = keys[n:]
		default:
			d.cut(keys[0])
			keys = keys[1:]
		}
	}
}

// cut removes a key from its span. mu must be held.
func (d *deadSpans) cut(key string) {
	i := d.find(key)
	if i == len(d.list) || d.list[i].start > key {
		return
	}
	below, above := d.list[i], d.list[i]
	below.end, above.start = strings.Clone(key), key+"\x00"
	parts := slices.DeleteFunc([]deadSpan{below, above}, func(s deadSpan) bool { return s.start >= s.end })
	if d.list = slices.Replace(d.list, i, i+1, parts...); len(d.list) > shortcut.DeadSpans.Limit(maxDeadSpans) {
		d.list = nil
	}
}

// markDead remembers a span in which a scan has found only tombstones, as far as that is still true. The scan may have read an old
// state, so the span is first reserved, and then read again.
func (s *Store) markDead(start, end string) error {
	if s.e.rows == nil || !shortcut.DeadSpans.On() { // without the row cache nothing reports the writes
		return nil
	}
	end, ticket := s.dead.reserve(s.cacheEpoch.Load(), start, end)
	if ticket == 0 {
		return nil
	}
	var since hlc.Timestamp
	verified := start
	defer func() { s.dead.confirm(ticket, verified, since) }()
	open := false
	s.ProvisionalsIn(start, end, func(*Provisional) bool {
		open = true // its commit would add versions without writing their keys
		return false
	})
	if open {
		return nil
	}
	r, err := s.Reader()
	if err != nil {
		return err
	}
	err = r.Last(start, end, func(key string, v *Version) bool {
		if !v.Deleted {
			end = key
			return false
		}
		since = max(since, v.TS)
		return true
	})
	if err = errors.Join(err, r.Close()); err == nil {
		verified = end
		since = max(since, s.State().Threshold) // an older reader may still see rows that were collected
	}
	return err
}

// A deadRun counts the deleted keys that a scan has passed since the last row.
type deadRun struct {
	start, last string
	keys        int
	resumed     bool // it begins at the end of a dead span
}

// add counts a deleted key, and returns the key at which the scan should continue, "" for the next.
func (run *deadRun) add(s *Store, key string, at hlc.Timestamp) string {
	if run.keys++; run.start == "" {
		run.start = key
	}
	if run.last = key; run.keys%shortcut.DeadSpans.Limit(deadLookupKeys) != 0 || s.e.rows == nil {
		return ""
	}
	return s.skipDead(key, at)
}

// skipDead returns the end of the dead spans from a key on for a read at a timestamp, or "" if there is none.
func (s *Store) skipDead(key string, at hlc.Timestamp) string {
	if next := s.dead.skip(s.cacheEpoch.Load(), key, at); shortcut.DeadSpans.Take(next != key) {
		if invariant.Enabled {
			s.assertDead(key, at)
		}
		return next
	}
	return ""
}

// end ends the run, and begins the next at a key, which may be empty.
func (run *deadRun) end(s *Store, next string) (err error) {
	// A short run between two spans joins them. Otherwise each key that is written and deleted within a span would cost all later scans a seek.
	if run.keys >= shortcut.DeadSpans.Limit(minDeadKeys) || (run.resumed && next != "") {
		err = s.markDead(run.start, run.last+"\x00")
	}
	*run = deadRun{start: next, resumed: next != ""}
	return err
}
