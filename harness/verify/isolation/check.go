package isolation

import "slices"

// The search for cycles visits this many edges for each edge of the graph.
const (
	workPerEdge = 50
	minWork     = 10_000_000
)

// Check looks for the anomalies that a level forbids, and those that weaker levels forbid. For
// a malformed history it returns an error that wraps ErrMalformed. Otherwise, Report.Err says
// whether the level held.
func Check(h *History, level Level) (*Report, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	a := &analysis{txns: h.txns, keys: map[string]int32{}, nodes: len(h.txns), report: &Report{Level: level}}
	if err := a.indexWrites(); err != nil {
		return nil, err
	}
	for key, order := range h.orders {
		if i, ok := a.keys[key]; ok {
			a.keyStates[i].order = order // for findCommitted
		}
	}
	a.findCommitted()
	readsOfKeys := a.collectReads()
	for k, p := range a.keyStates {
		if err := a.orderKey(int32(k), p, h.orders[p.name], readsOfKeys[k]); err != nil {
			return nil, err
		}
	}
	kinds := pass | ww | wr | rw
	a.findCycles(kinds)
	if level >= StrictSerializable && len(a.report.Violations()) == 0 {
		a.addRealtimeEdges()
		a.findCycles(kinds | rt)
	}
	a.report.Edges = len(a.edges)
	return a.report, nil
}

// orderKey finds the order of the values of one key, checks the values that were read, and adds the key's edges.
func (a *analysis) orderKey(k int32, p *keyState, givenOrder []uint64, reads []externalRead) error {
	if p.isList {
		a.orderList(p, reads)
	} else if err := a.orderRegister(p, givenOrder, reads); err != nil {
		return err
	}
	for i := range reads {
		r := &reads[i]
		for j, v := range r.list {
			if !a.checkReadValue(p, r, v, j == len(r.list)-1) {
				break
			}
		}
		if !p.isList && r.value != 0 {
			a.checkReadValue(p, r, r.value, true)
		}
	}
	if p.isList || givenOrder != nil {
		a.addOrderedEdges(k, p, reads)
	} else {
		a.addUnorderedEdges(k, p, reads)
	}
	return nil
}

// findCycles reports at most one cycle for each strongly connected component of the edges of some kinds. It tries
// the worst anomaly first: G0, G1c, G-single, G-nonadjacent, G2-item.
func (a *analysis) findCycles(kinds kind) {
	g := newGraph(a.nodes, a.edges)
	component, count := g.components(kinds)
	if count == 0 {
		return
	}
	s := &search{g: g, arrivedBy: make([]int32, g.nodes), seen: make([]int32, g.nodes), work: max(minWork, workPerEdge*len(g.edges))}
	dep := kinds &^ rw // dependencies without antidependencies
	within := func(e edge) bool { return component[e.from] >= 0 && component[e.from] == component[e.to] }
	found := map[int32]bool{}
	findWithFirst := func(first, rest kind, name func(cycle []int32) Name) {
		subcomponent, _ := g.components(first | rest)
		for i, e := range g.edges {
			if e.kind&first == 0 || !within(e) || found[component[e.from]] || subcomponent[e.from] < 0 || subcomponent[e.from] != subcomponent[e.to] {
				continue
			}
			if cycle := s.shortestCycle(int32(i), rest, subcomponent); cycle != nil {
				found[component[e.from]] = true
				a.reportCycle(g, name(cycle), cycle)
			}
		}
	}
	is := func(n Name) func([]int32) Name { return func([]int32) Name { return n } }
	findWithFirst(ww, ww|rt&kinds|pass, is(G0))
	findWithFirst(wr, dep, is(G1c))
	// One rw, and a path back without any. That path need not lie in a component of its own, so
	// each rw edge is tried until the work limit.
	for i, e := range g.edges {
		if e.kind != rw || !within(e) || found[component[e.from]] || s.work <= 0 {
			continue
		}
		if cycle := s.shortestCycle(int32(i), dep, component); cycle != nil {
			found[component[e.from]] = true
			a.reportCycle(g, a.nameSingleRWCycle(g, cycle), cycle)
		}
	}
	for c, cycle := range a.findNonadjacentRWCycles(g, component, kinds, found) {
		found[c] = true
		a.reportCycle(g, GNonadjacent, cycle)
	}
	s.work = max(minWork, workPerEdge*len(g.edges))
	findWithFirst(rw, kinds, is(G2Item))
}

// nameSingleRWCycle names the anomaly of a cycle with one rw edge: LostUpdate if it is two transactions that both
// read and write its only key, and GSingle otherwise.
func (a *analysis) nameSingleRWCycle(g *graph, cycle []int32) Name {
	var txns []int32
	key := int32(-1)
	same := true
	for _, i := range cycle {
		e := g.edges[i]
		if int(e.from) < len(a.txns) {
			txns = append(txns, e.from)
		}
		same = same && (key < 0 || e.key == key)
		key = e.key
	}
	if same && key >= 0 && len(txns) == 2 && a.wrote(txns[0], key) && a.wrote(txns[1], key) && a.read(txns[0], key) && a.read(txns[1], key) {
		return LostUpdate
	}
	return GSingle
}

// wrote and read report whether a transaction has such an operation on a key. Both arguments are indexes.
func (a *analysis) wrote(txn, key int32) bool { return a.hasOp(txn, key, Append, Write) }
func (a *analysis) read(txn, key int32) bool  { return a.hasOp(txn, key, ReadList, Read) }

func (a *analysis) hasOp(txn, key int32, kinds ...OpKind) bool {
	return slices.ContainsFunc(a.txns[txn].Ops, func(o Op) bool { return o.Key == a.keyStates[key].name && slices.Contains(kinds, o.Kind) })
}

// findNonadjacentRWCycles finds cycles with rw edges of which no two are adjacent. It searches a graph with two
// copies of each node: one is reached by an rw edge, and has no outgoing rw edges; the other is reached by any
// other edge. It skips the components in found, and returns at most one cycle for each other component, as indexes of g's edges.
func (a *analysis) findNonadjacentRWCycles(g *graph, component []int32, kinds kind, found map[int32]bool) map[int32][]int32 {
	n := int32(g.nodes)
	var doubled []edge
	var origin []int32
	for i, e := range g.edges {
		if e.kind&kinds == 0 || component[e.from] < 0 || component[e.from] != component[e.to] || found[component[e.from]] {
			continue
		}
		switch e.kind {
		case rw:
			doubled = append(doubled, edge{e.from, e.to + n, int32(i), rw})
		case pass: // keeps the kind of the edge before it
			doubled = append(doubled, edge{e.from, e.to, int32(i), pass}, edge{e.from + n, e.to + n, int32(i), pass})
		default:
			doubled = append(doubled, edge{e.from, e.to, int32(i), e.kind}, edge{e.from + n, e.to, int32(i), e.kind})
		}
	}
	if len(doubled) == 0 {
		return nil
	}
	d := newGraph(2*g.nodes, doubled)
	subcomponent, _ := d.components(kinds)
	s := &search{g: d, arrivedBy: make([]int32, d.nodes), seen: make([]int32, d.nodes), work: max(minWork, workPerEdge*len(doubled))}
	cycles := map[int32][]int32{}
	for i, e := range d.edges {
		group := component[e.from%n]
		if e.kind != rw || subcomponent[e.from] < 0 || subcomponent[e.from] != subcomponent[e.to] || cycles[group] != nil {
			continue
		}
		if cycle := s.shortestCycle(int32(i), kinds, subcomponent); cycle != nil {
			origin = origin[:0]
			for _, j := range cycle {
				origin = append(origin, d.edges[j].key)
			}
			cycles[group] = slices.Clone(origin)
		}
	}
	return cycles
}

// reportCycle reports a cycle, without its auxiliary nodes.
func (a *analysis) reportCycle(g *graph, name Name, cycle []int32) {
	var steps []Step
	timed := false
	for _, i := range cycle {
		e := g.edges[i]
		if e.kind == pass {
			continue
		}
		timed = timed || e.kind == rt
		step := Step{Txn: int(e.from), Kind: kindNames[e.kind]}
		if e.key >= 0 && e.kind != rt {
			step.Key = a.keyStates[e.key].name
		}
		steps = append(steps, step)
	}
	if timed {
		name = name.Realtime()
	}
	if a.report.admit(name) {
		a.report.Anomalies = append(a.report.Anomalies, Anomaly{Name: name, Cycle: steps})
	}
}
