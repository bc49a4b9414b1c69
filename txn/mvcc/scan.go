package mvcc

import (
	"cmp"
	"errors"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A lookup join scans many short spans in the order of their keys. A seek in Pebble costs as much as dozens of steps, so the scans of a
// Reader share an iterator that stays where the last one has ended. A span that ends before that key is empty, and one that has it needs
// no seek.

// A scanCursor is the iterator of a Reader's scans. The zero value has none.
type scanCursor struct {
	it iterator
	// If parked, it is at the first version from gap on, or exhausted if there is none below limit.
	parked     bool
	gap, limit string
}

// ScanAhead says that more scans will follow in the order of their keys, up to end.
func (r *Reader) ScanAhead(end string) { r.ahead = end }

// Scan calls visit for each key in [start, end) that has a value at a timestamp, in order, until visit
// returns false. above is the highest timestamp of a version between at and horizon among the keys up to the
// last one visited, zero if there is none. An empty end means no upper bound. The value is valid during the
// call.
func (r *Reader) Scan(start, end string, at, horizon hlc.Timestamp, visit func(key string, v *Version) bool) (above hlc.Timestamp, err error) {
	if r.withAttachments {
		return r.scanBothTables(start, end, at, horizon, visit)
	}
	return r.ScanSpans([]meta.Span{{Start: start, End: end}}, at, horizon, visit)
}

// ScanSpans is Scan of several spans, one after the other.
func (r *Reader) ScanSpans(spans []meta.Span, at, horizon hlc.Timestamp, visit func(key string, v *Version) bool) (above hlc.Timestamp, err error) {
	c := r.takeCursor()
	defer func() { err = errors.Join(err, r.putCursor(c)) }() // also after a panic in visit
	if len(spans) > 1 && r.ahead == "" {                      // new bounds would make Pebble open the files of each span again
		defer r.ScanAhead("")
		r.ScanAhead(spans[len(spans)-1].End)
	}
	var dead deadRun
	stopped, resume := false, ""
	step := func(key string, v *Version) (versionCursor, error) {
		switch {
		case v.TS > at:
			above = max(above, v.TS)
			return nextVersion, nil
		case v.Deleted:
			if resume = dead.add(r.s, key, at); resume != "" {
				return done, nil
			}
			return nextKey, nil
		}
		if stopped = !visit(key, v); stopped {
			return done, nil
		}
		return nextKey, dead.end(r.s, "")
	}
	for i := 0; i < len(spans) && err == nil && !stopped; i++ {
		start, end := spans[i].Start, spans[i].End
		if r.s.dead.isUsed.Load() { // before the seek, which steps over the keys that garbage collection has removed
			dead.start = r.s.skipDead(start, at)
			dead.resumed = dead.start != ""
			start = max(start, dead.start)
		}
		for ; err == nil && (end == "" || start < end); start = resume {
			if err = r.seek(&c, start, end); err != nil {
				return 0, err
			}
			resume = ""
			err = r.walkFrom(c.it, c.before(end), func(string) hlc.Timestamp { return max(at, horizon) }, step)
			r.endWalk(c.it, start, c.limit)
			c.parked, c.gap = err == nil && !stopped && resume == "" && end != "", max(start, end)
			err = cmp.Or(err, dead.end(r.s, resume))
			if resume == "" {
				break
			}
		}
		dead = deadRun{}
	}
	return above, err
}

// before returns the end of a span if the iterator can go beyond it, and otherwise "".
func (c *scanCursor) before(end string) string {
	if end == c.limit {
		return ""
	}
	return end
}

// seek moves a cursor to the first version from start on. It can then reach end.
func (r *Reader) seek(c *scanCursor, start, end string) error {
	if c.parked && start >= c.gap && end != "" && end <= c.limit {
		if r.lower = appendKey(r.lower[:0], r.claim.space, tableVersions, start); asIterator(c.it).Valid() && comparer.Compare(asIterator(c.it).Key(), r.lower) < 0 {
			asIterator(c.it).SeekGE(r.lower) // which first tries a few steps in each level
		}
		return nil
	}
	if end != "" {
		end = max(end, r.ahead)
	}
	if err := r.bound(c, start, end); err != nil {
		return err
	}
	asIterator(c.it).First()
	if first, hasSkipped := r.endWalk(c.it, start, end); hasSkipped {
		return r.s.markDead(start, first)
	}
	return nil
}

// bound limits a cursor to the versions in a span.
func (r *Reader) bound(c *scanCursor, start, end string) (err error) {
	if c.parked, c.limit = false, end; c.it == nil {
		lower, upper := r.claim.bounds(start, end)
		r.reads.Iterators++
		c.it, err = cloneIterator(r.it, lower, upper)
		return err
	}
	start, end = r.claim.clip(start, end)
	r.lower, r.upper = appendBounds(r.lower[:0], r.upper[:0], r.claim.space, tableVersions, start, end)
	asIterator(c.it).SetBounds(r.lower, r.upper) // copies them
	return nil
}

// takeCursor returns the cursor of the last scan. A scan within a scan gets an empty one.
func (r *Reader) takeCursor() (c scanCursor) {
	c, r.idle = r.idle, scanCursor{}
	return c
}

// putCursor keeps a cursor for the next scan, and closes any other.
func (r *Reader) putCursor(c scanCursor) error {
	if c, r.idle = r.idle, c; c.it != nil {
		return c.it.Close()
	}
	return nil
}
