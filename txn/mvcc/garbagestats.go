package mvcc

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// garbageStats say where a store may have garbage, and from which GC threshold on. Each replica has its own. Writes update them in
// memory, and they are saved now and then with the applied index. If a store opens at a later index, a census finds the versions since.
type garbageStats struct {
	changed changedSpans
	passes  []pass // the rest of the present round of collection, and then of the censuses
	// pausedUntil is the GC threshold below which no round begins: see endRound.
	pausedUntil hlc.Timestamp
	// removedBytes is the size of the versions that were removed since the store last asked for a compaction, before compression.
	removedBytes int64

	// The other fields are not stored.
	work, removed int // of the present round
	openedAt      uint64
	savedIndex    uint64 // 0 if a sweep has changed the statistics since
	savedClosed   hlc.Timestamp
}

// A pass visits the keys in a span that have a version stored from one timestamp up to another.
type pass struct {
	table      table
	span       meta.Span
	from, upTo hlc.Timestamp
}

// isCensus reports whether the pass adds its keys to the statistics. Other passes remove their garbage.
func (p *pass) isCensus() bool { return p.upTo == hlc.Max }

// hasRound reports whether a round of collection is among some passes.
func hasRound(passes []pass) bool { return len(passes) > 0 && !passes[0].isCensus() }

// addCensus makes the next sweeps search a span for unknown versions from a timestamp on.
func (g *garbageStats) addCensus(span meta.Span, from hlc.Timestamp) {
	g.addPasses(span, from, hlc.Max)
}

// addPasses adds a pass for each table with versions. The time filter keeps a change of a row from reading its older attachments.
func (g *garbageStats) addPasses(span meta.Span, from, upTo hlc.Timestamp) {
	g.passes = append(g.passes, pass{tableAttachments, span, from, upTo}, pass{tableVersions, span, from, upTo})
}

// isDue reports whether a round would have work at a GC threshold.
func (g *garbageStats) isDue(threshold hlc.Timestamp) bool {
	return threshold >= g.pausedUntil && slices.ContainsFunc(g.changed.list, func(c changedSpan) bool { return c.oldest <= threshold })
}

// beginRound turns the changes up to the GC threshold into passes. They go before a census, which can take minutes.
func (g *garbageStats) beginRound(st *State) {
	stored := st.lowestStoredAbove(st.Threshold)
	later, censuses := g.changed.list[:0], g.passes
	g.passes = nil
	for _, c := range g.changed.list {
		if c.oldest <= st.Threshold {
			g.addPasses(meta.Span{Start: c.first, End: c.last + "\x00"}, c.stored, min(c.newest, st.Threshold))
			c.oldest, c.stored = st.Threshold+1, max(c.stored, stored)
		}
		if c.newest > st.Threshold {
			later = append(later, c)
		}
	}
	g.changed.list = later
	g.passes = append(g.passes, censuses...)
}

// A round is wasteful if it has done minWastefulWork, and more than maxWorkPerRemoval for each removed version.
const (
	minWastefulWork   = 1 << 8
	maxWorkPerRemoval = 8
	// pauseDivisor is the inverse of the share of the remaining changes for which the next round waits then.
	pauseDivisor = 4
)

// endRound pauses the collection after a wasteful round. A block with an old and a new version passes the time filter in each round
// between them. With the pause that is about pauseDivisor rounds, however long versions are retained.
func (g *garbageStats) endRound(threshold hlc.Timestamp) {
	isWasteful := g.work >= max(minWastefulWork, g.removed*maxWorkPerRemoval)
	g.work, g.removed = 0, 0
	if !isWasteful {
		return
	}
	newest := threshold
	for _, c := range g.changed.list {
		newest = max(newest, c.newest)
	}
	g.pausedUntil = threshold + (newest-threshold)/pauseDivisor
}

// lowestStoredAbove returns a lower bound of the stored timestamps of the versions that have committed above ts, or may yet.
func (s *State) lowestStoredAbove(ts hlc.Timestamp) hlc.Timestamp {
	lowest := ts + 1
	s.table.each(func(p *Provisional) bool {
		if p.Open() || p.TS > ts {
			lowest = min(lowest, p.First)
		}
		return true
	})
	return lowest
}

// manyAborted is the number of rows of aborted transactions that need not wait for the youngest one.
const manyAborted = 1 << 10

// HasGarbageUpTo reports whether Sweep may find more to remove if the GC threshold rises to ts. It reads only memory.
func (s *Store) HasGarbageUpTo(ts hlc.Timestamp) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	threshold, aborted := s.State().Threshold, s.aborted+s.preventedIntents
	hasAborted := aborted > 0 && s.youngestAborted > threshold && (s.youngestAborted <= ts || aborted >= manyAborted)
	return ts > threshold && (hasAborted || s.stats.isDue(ts))
}

func (s *Store) statsKey() []byte { return appendKey(nil, s.shard, tableLocal, "garbage") }

// isSaveDue reports whether the statistics are worth saving. Larger ones wait longer, so that they cost about 1 kB per second at most.
func (s *Store) isSaveDue() bool {
	g := &s.stats
	return g.savedIndex == 0 || s.State().Closed.Sub(g.savedClosed) > time.Second+time.Duration(len(g.changed.list))*time.Second/10
}

// saveStats writes the statistics and a size that is not replicated, if they have changed. The caller holds mu, and has entered the engine.
func (s *Store) saveStats() error {
	applied := s.applied.Load()
	if s.stats.savedIndex == applied || s.e.failure.Load() != nil {
		return nil
	}
	s.stats.savedIndex, s.stats.savedClosed = applied, s.State().Closed
	if err := dbOf(s.e).pebble.Set(s.statsKey(), s.encodeStats(applied), pebble.NoSync); err != nil {
		return err
	}
	return s.saveLocalSize(applied)
}

// inheritedStats returns the statistics for a shard that the last command has split off, or nil. A store that was just opened may
// have applied that split long ago, and has forgotten the changes beyond its span since. The caller holds mu.
func (s *Store) inheritedStats() []byte {
	if applied := s.applied.Load(); applied != s.stats.openedAt {
		return s.encodeStats(applied)
	}
	return nil
}

// encodeStats returns the stored form of statistics that know all commands up to an index. The caller holds mu.
func (s *Store) encodeStats(index uint64) []byte {
	g := &s.stats
	complete := s.State().Closed // later commands commit only above it
	for _, h := range s.holders {
		complete = min(complete, h.oldest.Prev())
	}
	complete = s.State().lowestStoredAbove(complete).Prev()
	b := binary.AppendVarint(binary.AppendUvarint(nil, index), g.removedBytes)
	b = binary.AppendUvarint(appendTimestamps(b, complete, g.pausedUntil), uint64(len(g.passes)))
	for _, p := range g.passes {
		b = appendTimestamps(appendSpan(append(b, byte(p.table)), p.span), p.from, p.upTo)
	}
	for _, c := range g.changed.list {
		b = appendTimestamps(appendSpan(b, meta.Span{Start: c.first, End: c.last}), c.oldest, c.newest, c.stored)
	}
	return b
}

func appendTimestamps(b []byte, list ...hlc.Timestamp) []byte {
	for _, ts := range list {
		b = binary.BigEndian.AppendUint64(b, uint64(ts))
	}
	return b
}

// loadStats reads the statistics, after the rest of the store's state. A snapshot and the stores of earlier releases have none.
func (s *Store) loadStats() error {
	b, err := s.get(s.statsKey())
	if err != nil {
		return err
	}
	g, complete := &s.stats, hlc.Timestamp(0)
	if r := read(b); b != nil {
		g.savedIndex, g.removedBytes = r.Uvarint(), r.Varint()
		complete, g.pausedUntil = r.timestamp(), r.timestamp()
		for n := r.Uvarint(); n > 0 && !r.Bad; n-- {
			g.passes = append(g.passes, pass{table(r.Byte()), r.span(), r.timestamp(), r.timestamp()})
		}
		for own := s.claim.Load().span; len(r.Rest) > 0 && !r.Bad; {
			keys := r.span()
			c := changedSpan{keys.Start, keys.End, r.timestamp(), r.timestamp(), r.timestamp()}
			if own.Overlaps(meta.Span{Start: c.first, End: c.last + "\x00"}) { // others are inherited
				g.changed.add(c)
			}
		}
		if r.Bad {
			return fmt.Errorf("mvcc: the row of garbage statistics is %w", errMalformed)
		}
	}
	if g.savedIndex < s.applied.Load() {
		g.addCensus(meta.Span{}, s.State().lowestStoredAbove(complete))
	}
	return nil
}
