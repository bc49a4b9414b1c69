package mvcc

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

const (
	// minRangeVersions is the length of a run of garbage that gets a range deletion. A reader passes that by a seek, which costs as much
	// as that many tombstones.
	minRangeVersions = 32
	// bytesPerVisit is the size of a value that takes about as long to read as a visit of a small version.
	bytesPerVisit = 256
)

// A collector runs the passes of a removal.
type collector struct {
	*removal
	r      *Reader
	budget int // visits of versions that remain
	run    garbageRun
}

// A garbageRun is a sequence of garbage versions with no other version between them.
type garbageRun struct {
	versions int
	keys     [minRangeVersions][]byte // the Pebble keys of the first ones
	sizes    [minRangeVersions]uint32 // of their values, by which Pebble chooses compactions
	last     []byte
}

// A deletedRange is the range deletion of a garbageRun, without its last version.
type deletedRange struct {
	lower, upper []byte
	versions     int
}

// runPass visits the keys of a pass until the budget is used up. If some remain, it moves the start of the pass to the next.
func (c *collector) runPass(p *pass) (goesOn bool, err error) {
	// The filter hides the older versions of a changed key, so it takes a second iterator to read these.
	lower, upper := c.r.claim.boundsIn(p.table, p.span.Start, p.span.End)
	versions := asIterator(c.r.it)
	versions.SetBounds(lower, upper)
	changes, err := versions.Clone(pebble.CloneOptions{IterOptions: &pebble.IterOptions{LowerBound: lower, UpperBound: upper, PointKeyFilters: timeFilter(p.from, p.upTo)}})
	if err != nil {
		return false, err
	}
	c.r.reads.Iterators++
	var prefix, target []byte
	for ok := changes.First(); ok && err == nil; {
		key := changes.Key()
		if n := suffixOffset(key); !bytes.Equal(key[:n], prefix) {
			if goesOn = c.budget <= 0; goesOn {
				p.span.Start = keyOf(key)
				break
			}
			prefix = append(prefix[:0], key[:n]...)
			c.r.reads.Keys++
			c.charge(p, len(changes.Value()))
		}
		switch ts, _ := storedTime(key); {
		case ts > p.upTo:
			target = appendVersion(target[:0], c.r.claim.space, keyOf(key), p.upTo)
			ok = skipTo(changes, target)
			continue
		case ts < p.from:
		case p.isCensus():
			err = c.countKey(p, prefix)
		default:
			err = c.collectKey(p, prefix)
		}
		ok = changes.NextPrefix()
	}
	c.endRun()
	c.r.countSteps(changes)
	return goesOn, errors.Join(err, changes.Close())
}

// charge counts the visit of a version.
func (c *collector) charge(p *pass, valueBytes int) {
	work := 1 + valueBytes/bytesPerVisit
	c.budget -= work
	if !p.isCensus() {
		c.work += work
	}
}

// isAt reports whether an iterator is at a version of the key with a prefix.
func isAt(it *pebble.Iterator, prefix []byte) bool {
	return it.Valid() && bytes.Equal(it.Key()[:suffixOffset(it.Key())], prefix)
}

// committedVersion returns the version at the reader's position, with its commit timestamp. That is 0 if it has none.
func (c *collector) committedVersion() (Version, error) {
	v, err := c.r.version()
	if v.provisional && !c.r.table.resolveTimestamp(keyOf(asIterator(c.r.it).Key()), &v, id.Key{}) {
		v.TS = 0
	}
	return v, err
}

// countKey adds the versions of a key to the statistics that are tombstones or replace another.
func (c *collector) countKey(p *pass, prefix []byte) error {
	it := asIterator(c.r.it)
	if !isAt(it, prefix) {
		it.SeekGE(prefix)
	}
	add := func(version changedSpan) {
		version.first = keyOf(prefix)
		version.last = version.first
		c.found.add(version)
	}
	for newer := (changedSpan{}); isAt(it, prefix); it.Next() {
		v, err := c.committedVersion()
		if err != nil {
			return err
		}
		if v.TS == 0 { // its commit will add it
			continue
		}
		if newer.newest != 0 {
			c.charge(p, len(v.Value))
			add(newer)
		}
		newer.oldest, newer.newest = v.TS, v.TS
		newer.stored, _ = storedTime(it.Key())
		if v.Deleted {
			add(newer)
		}
	}
	return it.Error()
}

// collectKey removes the versions of a key that no reader at or above the GC threshold can see. They are all in one removal: otherwise a
// tombstone could disappear before the versions that it hides.
func (c *collector) collectKey(p *pass, prefix []byte) error {
	it := asIterator(c.r.it)
	var newest hlc.Timestamp
	if isAt(it, prefix) {
		newest, _ = storedTime(it.Key())
	}
	if newest == 0 || newest > c.threshold { // the seek may pass versions that stay
		c.endRun()
		it.SeekGE(appendVersion(nil, c.r.claim.space, keyOf(prefix), c.threshold))
	}
	for isHidden := false; isAt(it, prefix); it.Next() {
		v, err := c.committedVersion()
		if err != nil {
			return err
		}
		if isHidden {
			c.charge(p, len(v.Value))
		}
		isOld := v.TS != 0 && v.TS <= c.threshold
		if isOld && (isHidden || v.Deleted) {
			c.bytes += versionBytes(len(prefix)-prefixBytes-1, len(v.Value))
			c.extendRun(it.Key(), len(it.Value()))
		} else {
			c.endRun()
		}
		isHidden = isHidden || isOld
	}
	return it.Error()
}

// extendRun adds the next version to the run.
func (c *collector) extendRun(key []byte, valueBytes int) {
	run := &c.run
	if n := run.versions; n < len(run.keys) {
		run.keys[n], run.sizes[n] = append(run.keys[n][:0], key...), uint32(valueBytes)
	}
	run.last = append(run.last[:0], key...)
	run.versions++
	c.removed++
	if c.avoidsRanges {
		c.endRun()
	}
}

// endRun adds the deletion of the run to the batch, whose methods fail only after its commit.
func (c *collector) endRun() {
	run, b := &c.run, asBatch(c.batch)
	if run.versions < max(2, shortcut.DeadSpans.Limit(minRangeVersions)) {
		for i := range run.versions {
			_ = b.DeleteSized(run.keys[i], run.sizes[i], nil)
		}
	} else {
		sometimes("garbage is removed by a range deletion")
		c.ranges = append(c.ranges, deletedRange{bytes.Clone(run.keys[0]), bytes.Clone(run.last), run.versions - 1})
		_ = b.DeleteRange(run.keys[0], run.last, nil)
		_ = b.Delete(run.last, nil)
	}
	run.versions = 0
}

// areUnchanged reports whether no version was written into the ranges of a removal since they were read. The caller holds mu.
func (s *Store) areUnchanged(g *removal) (ok bool, err error) {
	for _, r := range g.ranges {
		if keyOf(r.lower) == keyOf(r.upper) { // no write is older than a version below the GC threshold
			continue
		}
		it, err := dbOf(s.e).pebble.NewIter(&pebble.IterOptions{LowerBound: r.lower, UpperBound: r.upper})
		if err != nil {
			return false, err
		}
		// The number alone could be the same after the span was cleared and written again.
		versions, newest := 0, hlc.Timestamp(0)
		for it.First(); it.Valid() && versions <= r.versions; it.Next() {
			ts, _ := storedTime(it.Key())
			newest = max(newest, ts)
			versions++
		}
		if err := it.Close(); err != nil || versions != r.versions || newest > g.threshold {
			return false, err
		}
	}
	return true, nil
}
