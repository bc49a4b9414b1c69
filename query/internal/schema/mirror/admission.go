package mirror

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/internal/base/dictionary"
)

// The benefit of a column is the work that it saves a scan, for each of its bytes, divided by the time between its scans. That time comes
// from its last uses, as in LRU-K. Under plain LRU, scans that cycle through more than the cache would evict each group just before its
// next use. Here they all have about the same benefit, so the groups that came first stay, and the others are not even built.

// hysteresis is how many times the benefit of a column must exceed that of another to displace it.
const hysteresis = 2

// A budget is an amount of memory that mirrors share.
type budget struct {
	limit int64 // bytes
	used  atomic.Int64
}

func (b *budget) free() int64 { return b.limit - b.used.Load() }

// reserve adds to the used bytes, if they fit.
func (b *budget) reserve(bytes int64) bool {
	for used := b.used.Load(); used+bytes <= b.limit; used = b.used.Load() {
		if b.used.CompareAndSwap(used, used+bytes) {
			return true
		}
	}
	return false
}

// A component is what a mirror admits and evicts separately: a column, the key indexes, or the groups themselves.
type component struct {
	bytes      int64    // in all groups
	cost       int64    // of the groups that have it
	uses       [4]int64 // times of Cache.clock, the latest first; 0 for none
	groupBytes int64    // in the group that was packed last, as an estimate for the next
	isKept     bool     // loads include it even if their scan does not need it

	dictionary      *dictionary.Dictionary // only a load uses its contents
	dictionaryBytes int64                  // not a part of bytes, because words outlive the group that has added them
}

func (c *component) recordUse(now int64) {
	copy(c.uses[1:], c.uses[:])
	c.uses[0] = now
}

// reuseDistance estimates the time between two uses.
func (c *component) reuseDistance(now int64) float64 {
	idle := float64(max(now-c.uses[0], 1))
	for n := len(c.uses) - 1; n > 0; n-- {
		if c.uses[n] != 0 {
			return max(idle, float64(c.uses[0]-c.uses[n])/float64(n))
		}
	}
	return idle
}

// scansPerFirstWrite is after how many scans a table without recent writes is expected to need its key indexes.
const scansPerFirstWrite = 16

// frequency estimates the uses of a component in a unit of time. A candidate for admission gains nothing by its first use, which is always
// recent. The caller holds mu.
func (m *mirror) frequency(i int, isCandidate bool) (f float64) {
	c, now := &m.components[i], m.cache.clock.Load()
	switch {
	case c.uses[0] == 0:
	case c.uses[1] == 0 && isCandidate:
		f = 1 / float64(now)
	default:
		f = 1 / c.reuseDistance(now)
	}
	if i == m.keysComponent() {
		return max(f, m.frequency(m.groupsComponent(), isCandidate)/scansPerFirstWrite)
	}
	return f
}

// benefitOf returns the benefit of components that are only useful together, and their bytes, for the next group. The caller holds mu.
func (m *mirror) benefitOf(components []int) (benefit float64, bytes int64) {
	frequency := 1.0
	for _, i := range components {
		frequency = min(frequency, m.frequency(i, true))
		bytes += m.components[i].groupBytes
	}
	return frequency * float64(m.groupCost+rowCost) / float64(bytes+1), bytes
}

// A victim is a component that can be evicted.
type victim struct {
	m         *mirror
	component int
	benefit   float64
}

// An evictor makes room for one load.
type evictor struct {
	cache  *Cache
	spared *mirror
	needed []int // the components of spared that must stay, besides its groups

	victims []victim // by ascending benefit
}

// makeRoom reserves memory for something with a benefit, and reports whether it could. It evicts no more than it needs.
func (e *evictor) makeRoom(bytes int64, benefit float64) bool {
	for hasListed := false; !e.cache.packed.reserve(bytes); {
		switch {
		case bytes > e.cache.packed.limit || benefit == 0:
			return false
		case len(e.victims) > 0 && hysteresis*e.victims[0].benefit < benefit:
			if v := e.victims[0]; !v.m.evict(v.component) {
				e.victims = e.victims[1:]
			}
		case hasListed:
			return false
		default:
			e.listVictims(benefit / hysteresis)
			hasListed = true
		}
	}
	return true
}

// listVictims lists components with less than a benefit.
func (e *evictor) listVictims(below float64) {
	e.victims = nil
	for _, m := range e.cache.sample() {
		m.mu.RLock()
		for i := range m.components {
			c := &m.components[i]
			bytes, cost := c.bytes+c.dictionaryBytes, c.cost
			isNeeded := m == e.spared && (i == m.groupsComponent() || slices.Contains(e.needed, i))
			if i == m.groupsComponent() {
				cost += groupBytes // for the history of uses, without which the mirror would never displace another
			}
			if bytes == 0 || isNeeded {
				continue
			}
			if benefit := m.frequency(i, false) * float64(cost) / float64(bytes); benefit < below {
				e.victims = append(e.victims, victim{m, i, benefit})
			}
		}
		m.mu.RUnlock()
	}
	slices.SortFunc(e.victims, func(a, b victim) int { return cmp.Compare(a.benefit, b.benefit) })
}

// evict removes a component from the last group that has it, and reports whether there was one. Loads begin with the first group, so the
// columns of a query stay in the same groups.
func (m *mirror) evict(component int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.components[component].isKept = false
	for i, g := range slices.Backward(m.groups) {
		switch {
		case component == m.groupsComponent():
			m.replaceGroups(i, i+1)
		case g.bytes[component] > 0:
			m.replaceGroups(i, i+1, g.without(component))
		default:
			continue
		}
		return true
	}
	if component == m.groupsComponent() {
		m.close()
	} else if m.loading == nil {
		m.releaseDictionary(component)
	}
	return false
}

// trimDeltas drops the groups with the largest deltas if their budget is nearly used up. Otherwise the deltas of an idle table would make
// each write to another table drop a group.
func (c *Cache) trimDeltas() {
	if c.deltas.free() >= c.deltas.limit/16 {
		return
	}
	type changedGroup struct {
		m     *mirror
		span  meta.Span
		bytes int64
	}
	var changed []changedGroup
	for _, m := range c.sample() {
		m.mu.RLock()
		for _, g := range m.groups {
			if g.delta != nil {
				changed = append(changed, changedGroup{m, g.span, g.delta.bytes})
			}
		}
		m.mu.RUnlock()
	}
	slices.SortFunc(changed, func(a, b changedGroup) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, g := range changed {
		if c.deltas.free() >= c.deltas.limit/8 {
			return
		}
		g.m.mu.Lock()
		g.m.replaceGroups(g.m.overlapping(g.span))
		g.m.mu.Unlock()
	}
}
