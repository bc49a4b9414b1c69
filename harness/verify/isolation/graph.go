package isolation

import "slices"

// A kind is a dependency, or a set of them: write-write, write-read, read-write or real-time order.
// A pass edge leaves an auxiliary node, and continues the dependency of the edge that enters that node.
type kind uint8

const (
	pass kind = 1 << iota
	ww
	wr
	rw
	rt
)

var kindNames = map[kind]string{ww: "ww", wr: "wr", rw: "rw", rt: "rt"}

// An edge connects two nodes: transactions or auxiliary nodes. If n transactions precede the
// same m others, an auxiliary node between them saves edges: n + m instead of n * m.
type edge struct {
	from, to int32
	key      int32 // -1: none
	kind     kind
}

// A graph has its edges sorted by their first node.
type graph struct {
	nodes int
	edges []edge  // sorted by from
	first []int32 // by node: the index of its first edge; the last element is len(edges)
}

// newGraph returns the graph of the edges. It sorts them in place, and keeps the slice.
func newGraph(nodes int, edges []edge) *graph {
	slices.SortFunc(edges, func(a, b edge) int {
		if a.from != b.from {
			return int(a.from) - int(b.from)
		}
		return int(a.to) - int(b.to)
	})
	g := &graph{nodes: nodes, edges: edges, first: make([]int32, nodes+1)}
	for _, e := range edges {
		g.first[e.from+1]++
	}
	for i := range nodes {
		g.first[i+1] += g.first[i]
	}
	return g
}

// components numbers the strongly connected components of the graph with only some kinds of
// edges, by Tarjan's algorithm (1972) without recursion. Components of a single node get -1.
func (g *graph) components(kinds kind) (component []int32, count int32) {
	t := tarjan{
		graph: g, kinds: kinds, component: slices.Repeat([]int32{-1}, g.nodes), onStack: make([]bool, g.nodes),
		index: make([]int32, g.nodes), lowLink: make([]int32, g.nodes), nextEdge: make([]int32, g.nodes),
	}
	var path []int32 // of the depth-first search
	for root := range int32(g.nodes) {
		if t.index[root] != 0 {
			continue
		}
		path = append(path, root)
		for len(path) > 0 {
			n := path[len(path)-1]
			if child, ok := t.nextChild(n); ok {
				path = append(path, child)
				continue
			}
			path = path[:len(path)-1]
			if len(path) > 0 {
				parent := path[len(path)-1]
				t.lowLink[parent] = min(t.lowLink[parent], t.lowLink[n])
			}
			if t.lowLink[n] == t.index[n] {
				t.popComponent(n)
			}
		}
	}
	return t.component, t.count
}

// A tarjan is the state of a search for strongly connected components.
type tarjan struct {
	graph *graph
	kinds kind

	// By node. An index of 0 means that the node is unvisited.
	index, lowLink, nextEdge, component []int32
	onStack                             []bool

	stack          []int32
	visited, count int32 // numbers of nodes and components so far
}

// nextChild visits n if it is new, and follows its edges up to the next unvisited node, which it returns. On the way it
// lowers n's lowLink by the nodes on the stack. ok is false if no such edge is left.
func (t *tarjan) nextChild(n int32) (child int32, ok bool) {
	g := t.graph
	if t.index[n] == 0 {
		t.visited++
		t.index[n], t.lowLink[n], t.nextEdge[n], t.onStack[n] = t.visited, t.visited, g.first[n], true
		t.stack = append(t.stack, n)
	}
	for ; t.nextEdge[n] < g.first[n+1]; t.nextEdge[n]++ {
		switch e := g.edges[t.nextEdge[n]]; {
		case e.kind&t.kinds == 0:
		case t.index[e.to] == 0:
			return e.to, true
		case t.onStack[e.to]:
			t.lowLink[n] = min(t.lowLink[n], t.lowLink[e.to])
		}
	}
	return 0, false
}

// popComponent removes the component with a root from the stack, and numbers it if it has several nodes.
func (t *tarjan) popComponent(root int32) {
	at := len(t.stack) - 1
	for t.stack[at] != root {
		at--
	}
	members := t.stack[at:]
	t.stack = t.stack[:at]
	for _, m := range members {
		t.onStack[m] = false
	}
	if len(members) > 1 {
		for _, m := range members {
			t.component[m] = t.count
		}
		t.count++
	}
}

// A search finds short cycles by breadth-first search. It keeps its buffers from one cycle to
// the next.
type search struct {
	g         *graph
	arrivedBy []int32 // by node: the edge that led to it, valid if seen is the current round
	seen      []int32
	round     int32
	queue     []int32
	// work is how many edges may still be visited.
	work int
}

// shortestCycle returns the shortest cycle that begins with an edge and continues with some
// kinds of edges within a component. It returns nil if there is none, or if finding it takes
// more work than is left.
func (s *search) shortestCycle(firstEdge int32, kinds kind, component []int32) []int32 {
	first := s.g.edges[firstEdge]
	s.round++
	s.queue = append(s.queue[:0], first.to)
	s.seen[first.to], s.arrivedBy[first.to] = s.round, firstEdge
	for len(s.queue) > 0 && s.work > 0 {
		n := s.queue[0]
		s.queue = s.queue[1:]
		for i := s.g.first[n]; i < s.g.first[n+1]; i++ {
			s.work--
			e := s.g.edges[i]
			if e.kind&kinds == 0 || component[e.to] != component[first.from] || s.seen[e.to] == s.round {
				continue
			}
			s.seen[e.to], s.arrivedBy[e.to] = s.round, i
			if e.to == first.from {
				return s.cycle(firstEdge)
			}
			s.queue = append(s.queue, e.to)
		}
	}
	return nil
}

// cycle returns the edges of the cycle that was found, the first one first.
func (s *search) cycle(firstEdge int32) []int32 {
	first := s.g.edges[firstEdge]
	var list []int32
	for n := first.from; ; {
		i := s.arrivedBy[n]
		list = append(list, i)
		if i == firstEdge {
			break
		}
		n = s.g.edges[i].from
	}
	slices.Reverse(list)
	return list
}
