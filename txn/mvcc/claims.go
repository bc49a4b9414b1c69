package mvcc

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/cluster/meta"
)

// The Pebble keys of versions begin with a space. At first that is the store's shard. A shard that is split off stays in the space
// of its parent, so the split copies no version. Each store claims spans of one space, and a version is deleted with its last claim.
//
// One space for the whole node would be simpler, but its replicas overlap: one that lags behind a split or a merge has keys of
// another that has received a snapshot. Spaces are local to a node, and appear in no command or snapshot.

// A claim says where the versions of a store are. It is immutable.
type claim struct {
	space uint64
	// span bounds the store's scans and garbage collection. No other store writes there.
	span meta.Span
	// kept is what must not be deleted: the span, and the parts that were split off until Drop.
	kept []meta.Span
	// isStored is false for a claim on the whole space of the store's shard. Releases up to 0.4.0 had no other kind.
	isStored bool
}

// wholeClaim returns a stored claim on all keys of a space.
func wholeClaim(space uint64) *claim {
	return &claim{space: space, kept: []meta.Span{{}}, isStored: true}
}

// clip returns the part of [start, end) that is in the claim's span. If there is none, start equals end.
func (c *claim) clip(start, end string) (_, _ string) {
	if !c.isStored {
		return start, end
	}
	span, _ := intersect(c.span, meta.Span{Start: start, End: end})
	return span.Start, span.End
}

// bounds returns the Pebble bounds of the store's versions in [start, end). An empty end means no upper bound.
func (c *claim) bounds(start, end string) (lower, upper []byte) {
	return c.boundsIn(tableVersions, start, end)
}

// boundsIn is bounds for any of versionTables.
func (c *claim) boundsIn(t table, start, end string) (lower, upper []byte) {
	start, end = c.clip(start, end)
	return bounds(c.space, t, start, end)
}

// keeps reports whether the claim has all keys of a span.
func (c *claim) keeps(span meta.Span) bool { return len(subtract([]meta.Span{span}, c.kept...)) == 0 }

// isAbsorbed reports whether the left neighbour has taken over the store's versions.
func (c *claim) isAbsorbed() bool {
	return !slices.ContainsFunc(c.kept, func(kept meta.Span) bool { return kept.Contains(c.span.Start) })
}

// splitAt returns the claim of a store that was split at a key, and no longer keeps the spans released.
func (c *claim) splitAt(key string, released ...meta.Span) *claim {
	next := &claim{space: c.space, span: c.span, kept: subtract(c.kept, released...), isStored: true}
	if c.span.Contains(key) {
		next.span.End = key
	}
	return next
}

// with returns the claim of a store that has absorbed the span of its right neighbour.
func (c *claim) with(span meta.Span) *claim {
	span.Start = c.span.Start
	return &claim{space: c.space, span: span, kept: append(subtract(c.kept, span), span), isStored: true}
}

func (c *claim) encode() []byte {
	b := appendSpan(binary.AppendUvarint(nil, c.space), c.span)
	for _, span := range c.kept {
		b = appendSpan(b, span)
	}
	return b
}

func parseClaim(b []byte) (*claim, error) {
	r := read(b)
	c := &claim{space: r.Uvarint(), span: r.span(), isStored: true}
	for len(r.Rest) > 0 && !r.Bad {
		c.kept = append(c.kept, r.span())
	}
	if r.Bad {
		return nil, fmt.Errorf("mvcc: claim %x is %w", b, errMalformed)
	}
	return c, nil
}

// firstFreshSpace is far above the IDs of shards. The claims are stored under it, and the spaces of snapshots follow.
const firstFreshSpace = 0xf << 60

func claimKey(shard uint64) []byte {
	return appendKey(nil, firstFreshSpace, tableLocal, string(encode64(shard)))
}

// A claimTable has the stored claims of an engine, also those of stores that are not open.
type claimTable struct {
	// mu is held from a change of a claim until its batch is committed, so that Pebble has the changes in the same order. It is
	// taken after Store.mu.
	mu        sync.RWMutex
	byShard   map[uint64]*claim // guarded by mu
	lastSpace atomic.Uint64
}

// of returns the claim of a shard. The caller holds mu.
func (t *claimTable) of(shard uint64) *claim {
	if c := t.byShard[shard]; c != nil {
		return c
	}
	return &claim{space: shard, kept: []meta.Span{{}}}
}

// keptIn returns the spans that stored claims keep in a space, but for that of one shard. The caller holds mu.
func (t *claimTable) keptIn(space, exceptShard uint64) (spans []meta.Span) {
	for shard, c := range t.byShard {
		if c.space == space && shard != exceptShard {
			spans = append(spans, c.kept...)
		}
	}
	return spans
}

// loadClaims reads the stored claims. It deletes the fresh spaces without one: a crash has interrupted their snapshots.
func (e *Engine) loadClaims() (err error) {
	t := &e.claims
	t.byShard = map[uint64]*claim{}
	lower, upper := bounds(firstFreshSpace, tableLocal, "", "")
	it, err := dbOf(e).pebble.NewIter(&pebble.IterOptions{LowerBound: lower})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	t.lastSpace.Store(firstFreshSpace)
	for it.First(); it.Valid() && comparer.Compare(it.Key(), upper) < 0; it.Next() {
		c, err := parseClaim(it.Value())
		if err != nil {
			return err
		}
		t.byShard[binary.BigEndian.Uint64(it.Key()[prefixBytes:])] = c
		raise(&t.lastSpace, c.space)
	}
	for ; it.Valid() && err == nil; it.SeekGE(upper) {
		space := binary.BigEndian.Uint64(it.Key())
		lower, upper = appendKey(nil, space, tableVersions, ""), appendKey(nil, space, tableEnd, "")
		if table(it.Key()[prefixBytes-1]).hasVersions() && len(t.keptIn(space, 0)) == 0 {
			raise(&t.lastSpace, space)
			err = dbOf(e).pebble.DeleteRange(lower, upper, pebble.NoSync)
		}
	}
	return err
}

// stageClaim replaces the store's claim by next, or removes it if next is nil. It stages the deletion of the versions that no claim
// keeps any more, and returns their bounds. The caller holds claimTable.mu until it has committed the batch.
func (s *Store) stageClaim(b batch, next *claim) (deleted []pebble.KeyRange) {
	t := &s.e.claims
	old := t.of(s.shard)
	// Writes fail only on a committed batch.
	if next != nil {
		t.byShard[s.shard] = next
		_ = asBatch(b).Set(claimKey(s.shard), next.encode(), nil)
	} else if old.isStored {
		delete(t.byShard, s.shard)
		_ = asBatch(b).Delete(claimKey(s.shard), nil)
	}
	s.claim.Store(t.of(s.shard))
	for _, span := range subtract(old.kept, t.keptIn(old.space, 0)...) {
		for _, versions := range versionTables {
			lower, upper := bounds(old.space, versions, span.Start, span.End)
			_ = asBatch(b).DeleteRange(lower, upper, nil)
			deleted = append(deleted, pebble.KeyRange{Start: lower, End: upper})
		}
	}
	return deleted
}

// changeClaims commits the batch that stage fills under claimTable.mu.
func (e *Engine) changeClaims(stage func(batch)) error {
	if err := e.Err(); err != nil {
		return err
	}
	e.claims.mu.Lock()
	defer e.claims.mu.Unlock()
	b := dbOf(e).pebble.NewBatch()
	stage(b)
	return errors.Join(b.Commit(pebble.NoSync), b.Close())
}

// leaveInheritedSpace gives an empty store a fresh space if the children of an earlier replica of its shard are in its own.
func (s *Store) leaveInheritedSpace() error {
	t := &s.e.claims
	t.mu.Lock()
	isInherited := !t.of(s.shard).isStored && len(t.keptIn(s.shard, s.shard)) > 0
	t.mu.Unlock()
	if !isInherited {
		return nil
	}
	return s.e.changeClaims(func(b batch) { s.stageClaim(b, wholeClaim(t.lastSpace.Add(1))) })
}
