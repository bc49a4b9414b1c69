package exec

import (
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A groupOp is a hash aggregation: it returns a row for each group, with the results of its
// aggregates, or with their partial states.
type groupOp struct {
	*plan.Aggregate
	aggs         []compiledAggregate
	in           operator
	groupColumns []int  // GROUP BY, as indexes of columns in the input
	inputLayout  layout // of the input
	layout       layout
	partial      bool
	reportIndex  int // its index in Report
	spareIndex   int // its index for reuse
}

// A groupPartition is a part of the input. All rows of a group are in the same part.
type groupPartition struct {
	read  func() cursor // can be called again; nil: the whole input
	depth int           // how many times the rows have been partitioned
}

// A groupIter is a run of a groupOp.
type groupIter struct {
	*groupOp
	spiller
	todo     []groupPartition
	results  cursor // the current groups; nil: they are in page
	page     *batch.Batch
	last     *groupTable // the last table, for its buffers
	nextFunc cursor      // the method value next, kept to allocate it once
}

// begin starts a run, whose cursor reads all rows and returns one row for each group. Groups that do not fit in memory
// are written to partitions and computed later.
func (o *groupOp) begin(r *run) cursor {
	g := reuse[groupIter](r, o.spareIndex)
	if g.nextFunc == nil {
		g.nextFunc = g.next
	}
	g.groupOp, g.spiller = o, spiller{reservation: reservation{r: r}, reportIndex: o.reportIndex}
	g.todo, g.results, g.page = append(g.todo[:0], groupPartition{}), nil, nil
	return g.nextFunc
}

// next returns the next groups. When the input did not fit in memory, it aggregates one spilled partition
// after the other.
func (g *groupIter) next() (*batch.Batch, error) {
	for {
		if b := g.page; b != nil {
			g.page = nil
			return b, nil
		}
		if g.results != nil {
			if b, err := g.results(); b != nil || err != nil {
				return b, err
			}
			g.results = nil
		}
		g.setReserved(0)
		if len(g.todo) == 0 {
			return nil, nil
		}
		p := g.todo[len(g.todo)-1]
		rest, err := g.aggregatePartition(&p)
		if err != nil {
			return nil, err
		}
		g.todo = g.todo[:len(g.todo)-1]
		if rest != nil {
			g.todo = append(g.todo, rest.nonEmpty(p.depth+1)...)
		}
	}
}

// rows returns the rows of a partition.
func (g *groupIter) rows(p *groupPartition) cursor {
	if p.read == nil {
		return g.in(g.r)
	}
	return p.read()
}

// aggregatePartition aggregates the groups of a partition that fit in memory, and stores them in g.page or g.results.
// It returns the spilled rows of the other groups, nil if there are none.
func (g *groupIter) aggregatePartition(p *groupPartition) (*hashPartitions, error) {
	of := g.newTable(p.depth)
	err := of.addAll(g.rows(p))
	if errors.Is(err, errGroupsTooLarge) {
		g.setReserved(0)
		return g.partitionInput(p)
	}
	if err == nil {
		err = of.addSpilledDistinct()
	}
	if err != nil {
		return nil, err
	}
	st, err := of.result(&g.layout, g.partial)
	if err != nil {
		return nil, err
	}
	if of.overflow != nil {
		err = of.overflow.finish()
	}
	if st.bytes = of.bytes(); st.rows <= batch.Size && st.bytes <= maxSpareBytes {
		of.page = batch.Batch{Rows: st.rows, Columns: st.columns}
		g.page = &of.page
	} else {
		g.results = st.cursorOf(&g.layout, rowIndexes(st.rows), len(g.layout.ids))
	}
	return of.overflow, err
}

// partitionInput reads the rows of p again, and spills all of them to partitions by the hash of their group.
func (g *groupIter) partitionInput(p *groupPartition) (*hashPartitions, error) {
	d := g.newPartitions(&g.groupOp.inputLayout, p.depth)
	keys := make([]*batch.Vector, len(g.groupColumns))
	var h []uint64
	for next := g.rows(p); ; {
		b, err := next()
		if err != nil {
			return nil, err
		}
		if b == nil {
			return d, d.finish()
		}
		for i, at := range g.groupColumns {
			keys[i] = b.Columns[at]
		}
		h = hashRows(h, keys, b.SelectedRows())
		if err := d.add(b, b.SelectedRows(), h); err != nil {
			return nil, err
		}
	}
}

// nonEmpty returns the partitions that have rows, with times as their depth.
func (d *hashPartitions) nonEmpty(times int) (list []groupPartition) {
	for _, s := range d.partitions {
		if s.rows > 0 {
			list = append(list, groupPartition{s.read, times})
		}
	}
	return list
}

// A groupTable has the groups in memory.
type groupTable struct {
	*groupOp
	*spiller
	groups    *hashTable
	states    []aggregateState
	rowGroups []int32 // the group of each row in the current batch
	// full says that new groups would exceed the memory limit. Rows of new groups then go to overflow.
	full     bool
	overflow *hashPartitions
	depth    int // how many times the rows have been partitioned
	// grows says that the memory grows with every row, and not only with new groups: string_agg and
	// ordered aggregates.
	grows bool

	keys, args []*batch.Vector // in the current batch
	store      columnStore     // the results
	page       batch.Batch     // the results, if they are one batch
}

// maxSpareGroups is the most groups of a table whose buffers are used again.
const maxSpareGroups = 1 << 14

// newTable returns an empty table for rows that have been partitioned that many times. It reuses the last table
// unless that was large.
func (g *groupIter) newTable(times int) *groupTable {
	n := g.last
	if n == nil || n.groups.count > maxSpareGroups || n.groups.size > maxSpareBytes {
		n = &groupTable{groups: newHashTable(g.layout.kinds[:len(g.Group)]), states: make([]aggregateState, len(g.aggs)), keys: make([]*batch.Vector, len(g.groupColumns))}
		g.last = n
	} else {
		n.groups.clear()
	}
	n.groupOp, n.spiller, n.full, n.overflow, n.depth, n.grows = g.groupOp, &g.spiller, false, nil, times, false
	for i := range g.aggs {
		a := &g.aggs[i]
		if n.states[i] == nil || !n.states[i].clear() {
			n.states[i] = newState(g.r, a)
		}
		n.grows = n.grows || len(a.order) > 0 || a.Func.Gathers()
	}
	if g.One {
		n.groups.count = 1
	}
	return n
}

// addAll adds all rows of a cursor to their groups, or to overflow.
func (g *groupTable) addAll(next cursor) error {
	for {
		b, err := next()
		if b == nil || err != nil {
			return err
		}
		rows := b.SelectedRows()
		if len(rows) == 0 {
			continue
		}
		if len(g.rowGroups) < b.Rows {
			g.rowGroups = make([]int32, b.Rows)
		}
		if len(g.groupColumns) > 0 {
			for i, at := range g.groupColumns {
				g.keys[i] = b.Columns[at]
			}
			g.groups.lookup(g.keys, rows, g.rowGroups, g.overflow == nil)
			if g.overflow != nil {
				if rows, err = g.spillNewGroups(b, rows); err != nil {
					return err
				}
			}
		} else {
			g.groups.count = 1
			clear(g.rowGroups[:b.Rows])
		}
		for i := range g.states {
			if err := g.add(i, b, rows); err != nil {
				return err
			}
		}
		if err := g.reserve(); err != nil {
			return err
		}
	}
}

// spillNewGroups returns the rows whose groups are in memory, and writes the others to overflow.
func (g *groupTable) spillNewGroups(b *batch.Batch, rows []int32) (known []int32, err error) {
	var late []int32
	for _, i := range rows {
		if g.rowGroups[i] >= 0 {
			known = append(known, i)
		} else {
			late = append(late, i)
		}
	}
	return known, g.overflow.add(b, late, hashRows(nil, g.keys, late))
}

// add adds rows, or merges their partial states, into aggregate i. It spills the rows that DISTINCT defers.
func (g *groupTable) add(i int, b *batch.Batch, rows []int32) error {
	s := g.states[i]
	s.grow(g.groups.count)
	if from := g.aggs[i].stateColumns; from != nil {
		g.args = g.args[:0]
		for _, at := range from {
			g.args = append(g.args, b.Columns[at])
		}
		if plan.IsAnyValue(s.common().Aggregation) {
			return s.merge(g.args, rows, g.rowGroups)
		}
		return s.merge(g.args, nonNull(rows, g.args[0]), g.rowGroups)
	}
	if err := s.add(g.r, b, rows, g.rowGroups); err != nil {
		return err
	}
	in := s.common()
	if len(in.deferred) == 0 {
		return nil
	}
	columns := append(b.Columns[:len(g.inputLayout.ids):len(g.inputLayout.ids)], &in.groupColumn)
	err := in.spilled.add(&batch.Batch{Rows: b.Rows, Columns: columns}, in.deferred, in.hashes)
	in.deferred, in.hashes = in.deferred[:0], in.hashes[:0]
	return err
}

// errGroupsTooLarge reports that the groups themselves do not fit, so that rows must be partitioned
// first.
var errGroupsTooLarge = errors.New("exec: groups do not fit into memory")

// bytes estimates the memory of the groups after one more batch.
func (g *groupTable) bytes() int64 {
	n := g.groups.bytesAfterBatch()
	for _, s := range g.states {
		n += s.bytes(g.groups.count)
	}
	return n
}

// reserve reserves memory for the groups. If there is none, rows of new groups and new arguments of DISTINCT go to disk
// from now on. It returns errGroupsTooLarge if the states themselves grow, and an out-of-memory error if spilling
// cannot help.
func (g *groupTable) reserve() error {
	if g.full && !g.grows || g.tryGrowTo(g.bytes()) {
		return nil
	}
	switch {
	case g.r.input.Disk == nil || g.full:
		return g.r.input.budget.outOfMemoryError()
	case g.grows && g.groups.count > 1 && g.depth < maxPartitionings:
		return errGroupsTooLarge
	}
	g.full = true
	if len(g.groupColumns) > 0 {
		g.overflow = g.newPartitions(&g.inputLayout, g.depth)
	}
	for _, s := range g.states {
		if in := s.common(); in.Distinct {
			in.spilled = g.newPartitions(g.distinctSpillLayout(), 0)
		}
	}
	return nil
}

// maxPartitionings is how many times rows are partitioned before the statement fails.
const maxPartitionings = 15

// distinctSpillLayout is the layout of the rows that DISTINCT spills: the input, and the number of the group.
func (g *groupTable) distinctSpillLayout() *layout {
	return &layout{append(slices.Clone(g.inputLayout.ids), 0), append(slices.Clone(g.inputLayout.kinds), value.Int8)}
}

// addSpilledDistinct adds the rows that DISTINCT has written to disk, partition by partition. All equal arguments
// of a group are in the same one.
func (g *groupTable) addSpilledDistinct() error {
	for _, s := range g.states {
		if in := s.common(); in.spilled != nil {
			in.seen, in.integers = nil, nil
		}
	}
	for i, s := range g.states {
		in := s.common()
		if in.spilled == nil {
			continue
		}
		if err := g.finishPartitions(in.spilled); err != nil {
			return err
		}
		for todo := in.spilled.nonEmpty(1); len(todo) > 0; {
			p := todo[len(todo)-1]
			todo, in.seen, in.spilled, in.inPartition = todo[:len(todo)-1], nil, nil, true
			if err := g.addDistinctPartition(i, p); err != nil {
				return err
			}
			if in.spilled != nil {
				if err := g.finishPartitions(in.spilled); err != nil {
					return err
				}
				todo = append(todo, in.spilled.nonEmpty(p.depth+1)...)
			}
		}
		in.seen, in.spilled = nil, nil
	}
	return nil
}

// addDistinctPartition adds the distinct rows of one spilled partition to aggregate i. If memory runs out, it spills
// the rest again.
func (g *groupTable) addDistinctPartition(i int, p groupPartition) error {
	in := g.states[i].common()
	for next := p.read(); ; {
		b, err := next()
		if b == nil || err != nil {
			return err
		}
		if len(g.rowGroups) < b.Rows {
			g.rowGroups = make([]int32, b.Rows)
		}
		for j, of := range b.Columns[len(g.inputLayout.ids)].Ints {
			g.rowGroups[j] = int32(of)
		}
		if err := g.add(i, b, batch.All(b.Rows)); err != nil {
			return err
		}
		if in.spilled == nil && !g.tryGrowTo(g.bytes()) {
			in.spilled = g.newPartitions(g.distinctSpillLayout(), p.depth)
		}
	}
}
