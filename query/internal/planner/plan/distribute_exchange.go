package plan

import (
	"slices"
)

// exchangeOptions adds the join methods that partition rows by the join key. If one side is partitioned by it
// already, only the other side is sent. Otherwise both sides are.
//
// Repartitioned rows pass through the node that runs the query, so those of both sides travel twice. That only
// pays if the join returns many more rows than it reads, and these are then reduced.
func (d *distributor) exchangeOptions(r *Join, x, y *joinInput, add func(JoinMethod, func(*Join) (Rel, *fragment))) {
	if x.findJoinKeys(y, r.On); len(x.joinKeys) == 0 {
		return
	}
	if routingColumns := x.partitionColumns(y); routingColumns != nil {
		add(RouteRight, func(c *Join) (Rel, *fragment) { return nil, d.route(c, x, y, routingColumns, false) })
	}
	if routingColumns := y.partitionColumns(x); routingColumns != nil {
		add(RouteLeft, func(c *Join) (Rel, *fragment) { return nil, d.route(c, y, x, routingColumns, true) })
	}
	j := joinCosts{left: x.joinCostSide, right: y.joinCostSide, local: d.options.Local}
	if in := j.larger(); in != nil {
		target := x.fragment
		if in == &j.right {
			target = y.fragment
		}
		add(RepartitionBoth, func(c *Join) (Rel, *fragment) { return nil, d.repartition(c, x, y, target) })
	}
}

// broadcastOptions adds the join methods that send one side to all buckets of the other.
func (d *distributor) broadcastOptions(r *Join, x, y *joinInput, add func(JoinMethod, func(*Join) (Rel, *fragment))) {
	sent := func(to, from *joinInput, toRight bool) func(*Join) (Rel, *fragment) {
		return func(c *Join) (Rel, *fragment) {
			f := d.joinInFragment(to.fragment, from.gatherRows(d), c, toRight)
			if f != nil {
				f.addEqualColumns(c)
			}
			return nil, f
		}
	}
	// No bucket knows whether a broadcast row has a match in another bucket. So the broadcast side must not be one whose
	// unmatched rows are returned, or whose rows must be returned only once.
	if x.fragment != nil && r.Kind != Full {
		add(BroadcastRight, sent(x, y, false))
	}
	if y.fragment != nil && r.Kind == Inner {
		add(BroadcastLeft, sent(y, x, true))
	}
}

// findJoinKeys sets the joinKeys of both sides to the columns that the condition equates.
func (x *joinInput) findJoinKeys(y *joinInput, on *Expr) {
	if on == nil {
		return
	}
	xColumns, yColumns := OutputSet(x.input), OutputSet(y.input)
	for _, e := range Conjuncts(on) {
		if e.Op != Compare || e.Test != Equal {
			continue
		}
		a, b := keyColumn(e.Args[0]), keyColumn(e.Args[1])
		if xColumns.Has(b) && yColumns.Has(a) {
			a, b = b, a
		}
		if a != 0 && b != 0 && xColumns.Has(a) && yColumns.Has(b) {
			x.joinKeys, y.joinKeys = append(x.joinKeys, a), append(y.joinKeys, b)
		}
	}
}

// keyColumn returns the column that has the same hash as an expression, 0 if there is none. Integers of all
// sizes have the same hash.
func keyColumn(e *Expr) ID {
	if e.Op == Cast && e.Kind().Integer() && e.Args[0].Kind().Integer() {
		e = e.Args[0]
	}
	if e.Op != Column {
		return 0
	}
	return e.ID
}

// partitionColumns returns the columns of the other side that are equal to this side's partitioning columns. It
// returns nil if the join does not equate them all.
func (x *joinInput) partitionColumns(y *joinInput) (columns []ID) {
	if x.fragment == nil || x.fragment.Group.Buckets < 2 {
		return nil
	}
	for _, c := range x.fragment.partitionedBy {
		i := slices.IndexFunc(x.joinKeys, c.Has)
		if i < 0 {
			return nil
		}
		columns = append(columns, y.joinKeys[i])
	}
	return columns
}

// route joins a fragment with another side, each of whose rows is sent to the bucket with its matches. routingColumns are
// the columns of from that select the bucket. toRight is true if to is the right side of the join. It returns nil if the
// join cannot run in the fragment.
//
// This is a directed join: only one side moves, and each of its rows goes to one bucket instead of all.
func (d *distributor) route(r *Join, to, from *joinInput, routingColumns []ID, toRight bool) *fragment {
	f := d.joinInFragment(to.fragment, from.gatherRows(d), r, toRight)
	if f == nil {
		return nil
	}
	f.partitionLast(routingColumns)
	// If rows without a match are part of the result, each sent row must be processed by exactly one fragment.
	f.Whole = f.Whole || r.Kind == Full || toRight && r.Kind != Inner
	if sent := singletons(routingColumns); toRight {
		f.partitionedBy = joinPartitioning(sent, to.fragment.partitionedBy, r.Kind)
	} else {
		f.partitionedBy = joinPartitioning(to.fragment.partitionedBy, sent, r.Kind)
	}
	f.addEqualColumns(r)
	return f
}

// repartition sends both sides of a join to the buckets of the table group of in, partitioned by the join key.
// The build side is read first.
func (d *distributor) repartition(r *Join, x, y *joinInput, in *fragment) *fragment {
	right := y.gatherRows(d)
	f := &fragment{Gather: Gather{Group: in.Group, Input: newReceived(0, right, r), Sent: []Rel{right}, Whole: true}}
	f.partitionLast(y.joinKeys)
	if f = d.joinInFragment(f, x.gatherRows(d), r, true); f != nil {
		f.partitionLast(x.joinKeys)
		f.partitionedBy = joinPartitioning(singletons(x.joinKeys), singletons(y.joinKeys), r.Kind)
		f.addEqualColumns(r)
	}
	return f
}

// singletons returns a set for each column.
func singletons(list []ID) []ColumnSet {
	sets := make([]ColumnSet, len(list))
	for i, id := range list {
		sets[i].Add(id)
	}
	return sets
}

// partitionLast makes the last input in s.Sent partitioned over the buckets by the given columns, instead of broadcast.
func (s *fragment) partitionLast(columns []ID) {
	s.Divided = s.partitionings()
	s.Divided[len(s.Sent)-1] = columns
}

// partitionings returns the partitioning columns of each input in s.Sent, nil for one that is broadcast.
func (s *fragment) partitionings() [][]ID {
	return append(slices.Clone(s.Divided), make([][]ID, len(s.Sent)-len(s.Divided))...)
}

// renumberReceived returns the fragment's plan with offset added to the index of each Received. Merging two fragments
// concatenates their sent inputs.
func (s *fragment) renumberReceived(offset int) Rel {
	if offset == 0 || len(s.Sent) == 0 {
		return s.Input
	}
	var rel func(Rel) Rel
	rel = func(r Rel) Rel {
		if in, ok := r.(*Received); ok {
			c := *in
			c.N += offset
			return &c
		}
		return rebuild(r, rel, func(e *Expr) *Expr { return e })
	}
	return rel(s.Input)
}

// markReduced marks a join whose result is reduced before it is sent, by an aggregate or a limit.
func (d *distributor) markReduced(r Rel) {
	switch r := r.(type) {
	case *Sort:
		d.markReduced(r.Input)
	case *Filter:
		d.markReduced(r.Input)
	case *Project:
		d.markReduced(r.Input)
	case *Join:
		if d.rows != nil {
			d.reduced[r] = true
		}
	}
}

// receivedBelow returns the Received operators below in.
func (r *Gather) receivedBelow(in Rel) (list []*Received) {
	if in, ok := in.(*Received); ok {
		return []*Received{in}
	}
	for _, in := range in.Inputs() {
		list = append(list, r.receivedBelow(in)...)
	}
	return list
}

// Inline returns the fragment with each Received replaced by the operator whose rows it reads.
func (r *Gather) Inline() Rel {
	var rel func(Rel) Rel
	rel = func(in Rel) Rel {
		if in, ok := in.(*Received); ok {
			return r.Sent[in.N]
		}
		return rebuild(in, rel, func(e *Expr) *Expr { return e })
	}
	return rel(r.Input)
}
