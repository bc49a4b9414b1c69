package placement

import (
	"math"
	"slices"
)

// Two nodes are peers if they have replicas of the same shard. With few peers, the Raft messages of many shards share a frame,
// a node sends few heartbeats, and few combinations of failed nodes cost some shard its quorum (copysets: Cidon et al., 2013).
// But the peers of a failed node take over its leaders and copy its data, so a node with more replicas should have more of them.
const (
	replicasPerCopyset = 16
	maxCopysets        = 8 // per node
)

// A link is a node's connection to a peer.
type link struct{ node, shards int }

// linkPeers finds the peers of all nodes, and sets their scatter widths. Only shards with the most common number of replicas
// count: the meta group, which has more and is nearly idle, would tie their copysets together. usual breaks a tie.
func (l *layout) linkPeers(usual int) {
	counts := map[int]int{}
	for i := range l.shards {
		counts[l.shards[i].replicationFactor()]++
	}
	l.copysetSize = usual
	for size, count := range counts {
		if most := counts[l.copysetSize]; count > most || count == most && size < l.copysetSize {
			l.copysetSize = size
		}
	}
	for i := range l.shards {
		l.linkShard(&l.shards[i], 1)
	}
	for i := range l.nodes {
		node := &l.nodes[i]
		copysets := min(max(1, math.Ceil(node.share[dimReplicas]/replicasPerCopyset)), maxCopysets)
		node.scatterWidth = int(copysets) * (l.copysetSize - 1)
	}
}

// hasCopyset reports whether the shard's replicas make their nodes peers.
func (l *layout) hasCopyset(sh *layoutShard) bool { return sh.replicationFactor() == l.copysetSize }

// linkShard adds the shard to the links between its nodes, or removes it if by is -1.
func (l *layout) linkShard(sh *layoutShard, by int) {
	if !l.hasCopyset(sh) {
		return
	}
	for _, n := range sh.nodes {
		for _, other := range sh.nodes {
			if other != n {
				l.nodes[n].addLink(other, by)
			}
		}
	}
}

// addLink adds to the number of shards that the node shares with another one.
func (node *layoutNode) addLink(other, by int) {
	for i := range node.links {
		if at := &node.links[i]; at.node == other {
			if at.shards += by; at.shards == 0 {
				node.links = slices.Delete(node.links, i, i+1)
			}
			return
		}
	}
	node.links = append(node.links, link{other, by})
}

// sharedShards returns the number of shards that the node shares with another one.
func (node *layoutNode) sharedShards(other int) int {
	for _, at := range node.links {
		if at.node == other {
			return at.shards
		}
	}
	return 0
}

// sharedReplicas returns the number of replicas that the node's peers have of its shards.
func (node *layoutNode) sharedReplicas() (sum int) {
	for _, at := range node.links {
		sum += at.shards
	}
	return sum
}

// excessPeers returns how many peers beyond their scatter widths nodes would gain if node to got a replica of the shard, in
// place of the one on node without unless that is -1.
func (l *layout) excessPeers(sh *layoutShard, without, to int) (excess int) {
	if !l.hasCopyset(sh) {
		return 0
	}
	target := &l.nodes[to]
	room := target.scatterWidth - len(target.links)
	for _, n := range sh.nodes {
		if n == without || target.sharedShards(n) > 0 {
			continue
		}
		if room--; room < 0 {
			excess++
		}
		if node := &l.nodes[n]; len(node.links) >= node.scatterWidth {
			excess++
		}
	}
	return excess
}

// A fit says how well a node suits a new replica. Its fields are in the order of their importance.
type fit struct {
	diversity   float64
	overloaded  bool // the replica would take the node near a tolerance, or beyond its share of a table
	excessPeers int  // less important than the cost if it is overloaded
	cost        float64
}

// fitOf returns the fit of node to for a replica with the given load, which replaces the one on node without unless that is -1.
func (l *layout) fitOf(sh *layoutShard, load *vector, without, to int) fit {
	node := &l.nodes[to]
	f := fit{diversity: l.diversityScore(sh, without, to), excessPeers: l.excessPeers(sh, without, to), cost: node.costChange(load, 1)}
	for d := range numDims {
		f.overloaded = f.overloaded || load[d] > 0 && node.deviation(d, node.load[d]+load[d]) > l.options.Settle
	}
	for _, t := range sh.tables {
		_, most := l.bounds(t, dimReplicas, to)
		f.overloaded = f.overloaded || t.count[dimReplicas][to] >= most
	}
	return f
}

// isBetter reports whether f is a better fit than g.
func (f fit) isBetter(g fit) bool {
	switch {
	case math.Abs(f.diversity-g.diversity) > epsilon:
		return f.diversity > g.diversity
	case f.overloaded != g.overloaded:
		return g.overloaded
	case f.overloaded && math.Abs(f.cost-g.cost) > epsilon:
	case f.excessPeers != g.excessPeers:
		return f.excessPeers < g.excessPeers
	}
	return f.cost < g.cost-epsilon
}
