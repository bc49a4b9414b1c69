package mirror

import (
	"slices"
	"unsafe"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/internal/base/dictionary"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

const (
	// groupBytes is the size of its stored rows at which a group is full, so that a batch of wide rows is short.
	groupBytes = 1 << 20
	// groupTombstones is the number of deleted keys at which a group is full, so that the head of a queue is loaded without its past.
	groupTombstones = 4 * batch.Size
	// rowCost is the work of reading a key from the store. The unit of a cost is the work of reading a byte.
	rowCost = 256
)

// A group has some columns of all rows in a span, up to batch.Size of them. Only its delta changes.
type group struct {
	span  meta.Span
	since hlc.Timestamp // it cannot answer earlier reads
	// What its load has read.
	rows, storedBytes, tombstones int

	packed []*batch.Packed // by column; nil for a column that it lacks
	zones  []batch.Zone    // by column, up to the last packed one
	keys   *keyIndex       // without it a write drops the group
	bytes  []int64         // by component
	delta  *delta          // guarded by the mirror's mu; nil without changes
}

// cost returns the work of reading the group from the store.
func (g *group) cost() int64 { return int64(g.storedBytes + rowCost*(g.rows+g.tombstones)) }

// fills reports whether n such groups would make a full one.
func (g *group) fills(n int) bool {
	return n*g.rows >= batch.Size || n*g.storedBytes >= shortcut.Mirror.LimitBytes(groupBytes) || n*g.tombstones >= groupTombstones
}

// lacks reports whether a load would add any of some columns.
func (g *group) lacks(columns []int) (lacks bool) {
	for _, c := range columns {
		if g.packed[c] == storedApart {
			return false
		}
		lacks = lacks || g.packed[c] == nil
	}
	return lacks
}

// serves reports whether the group has some columns at a timestamp.
func (g *group) serves(columns []int, at hlc.Timestamp) bool {
	for _, c := range columns {
		if p := g.packed[c]; p == nil || p == storedApart {
			return false
		}
	}
	return at >= g.since
}

// allocate prepares the group for some columns of a table that has width of them.
func (g *group) allocate(columns []int, width int) {
	g.packed, g.bytes = make([]*batch.Packed, width), make([]int64, width+2)
	if len(columns) > 0 {
		g.zones = make([]batch.Zone, slices.Max(columns)+1)
	}
	g.bytes[width+1] = int64(int(unsafe.Sizeof(*g)) + len(g.span.End) + 16*(width+2) + len(g.zones)*int(unsafe.Sizeof(batch.Zone{})))
}

// pack sets a column, and returns by how much its dictionary has grown.
func (g *group) pack(column int, v *batch.Vector, d *dictionary.Dictionary) (growth int64) {
	before := d.Bytes()
	p := batch.PackWith(v, d)
	growth = max(d.Bytes()-before, 0)
	g.packed[column], g.zones[column], g.bytes[column] = p, *p.Zone(), p.Bytes()-growth
	return growth
}

// without returns a copy that lacks a column or the key index. Running scans keep the original.
func (g *group) without(component int) *group {
	rest := *g
	rest.packed, rest.zones, rest.bytes = slices.Clone(g.packed), slices.Clone(g.zones), slices.Clone(g.bytes)
	rest.delta = g.delta.without(component)
	rest.bytes[component] = 0
	if component == len(g.packed) {
		rest.keys = nil
	} else {
		rest.packed[component], rest.zones[component] = nil, batch.Zone{}
	}
	return &rest
}
