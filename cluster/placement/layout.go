package placement

import (
	"math"
	"slices"
)

// The dimensions of a load. Replicas and leaders come first, since they are counted in whole
// numbers.
const (
	dimReplicas = iota
	dimLeaders
	dimOps
	dimCPU
	dimBytes
	numDims
)

// A vector is an amount in each dimension.
type vector [numDims]float64

// A layout is a State with nodes and shards addressed by index, plus the load of each node. Planned
// moves take effect on it at once.
type layout struct {
	options      Options
	nodes        []layoutNode
	shards       []layoutShard
	tables       []*table    // nil before findTables
	diversities  [][]float64 // of each pair of distinct localities
	noLocalities bool        // diversity does not matter then
	copysetSize  int         // the number of replicas of the shards that count for links; 0 before linkPeers
}

// A layoutNode is a node of a layout with its load.
type layoutNode struct {
	Node
	load    vector
	squares vector // the sum of the squared loads of its replicas
	share   vector // the load that the node should have, by its capacity
	// scale converts an amount to tolerances: 1 / (share * tolerance), at most 1 for replicas and
	// leaders. It is 0 for dimensions without any load, which therefore count for nothing.
	scale              vector
	incoming, outgoing int   // replicas being copied to and from the node
	transfers          int   // of leadership, to or from the node
	leading, following []int // shards by the node's role in them
	locality           int   // index in layout.diversities
	links              []link
	scatterWidth       int // the number of peers that the node should have at most
}

// acceptsReplica reports whether another replica may be copied to the node.
func (node *layoutNode) acceptsReplica(o *Options) bool {
	return node.Condition == Live && node.incoming < o.PerNode
}

// A layoutShard is a shard of a layout.
type layoutShard struct {
	*Shard
	nodes        []int // with a replica
	leader       int   // -1 if there is none
	client       int   // the node of the main client, if it has a replica; else -1
	leaderLoad   vector
	followerLoad vector // on each follower's node
	tables       []*table
	locked       bool // the shard has a pending or planned move
}

// newLayout returns the layout after the pending moves of s.
func newLayout(s State, o Options) (*layout, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	planned, err := Apply(s, s.Pending...)
	if err != nil {
		return nil, err
	}
	if err := planned.Check(); err != nil {
		return nil, err
	}
	l := &layout{options: o, nodes: make([]layoutNode, len(planned.Nodes)), shards: make([]layoutShard, len(planned.Shards))}
	index := make(map[NodeID]int, len(planned.Nodes))
	for i, n := range planned.Nodes {
		index[n.ID] = i
		l.nodes[i].Node = n
	}
	moving := make(map[ShardID]bool, len(s.Pending))
	for _, m := range s.Pending {
		moving[m.Shard] = true
		l.countMove(m.Kind, index[m.From], index[m.To])
	}
	for i := range planned.Shards {
		l.addShard(i, &planned.Shards[i], index, moving[planned.Shards[i].ID])
	}
	l.computeShares()
	l.computeDiversities()
	return l, nil
}

// addShard adds shard i with its replicas.
func (l *layout) addShard(i int, s *Shard, index map[NodeID]int, locked bool) {
	l.shards[i] = newLayoutShard(s)
	sh := &l.shards[i]
	sh.locked = locked
	sh.nodes = make([]int, 0, len(s.Replicas))
	for _, id := range s.Replicas {
		n := index[id]
		sh.nodes = append(sh.nodes, n)
		if id == s.Near {
			sh.client = n
		}
		if id == s.Leader {
			sh.leader = n
			l.nodes[n].leading = append(l.nodes[n].leading, i)
		} else {
			l.nodes[n].following = append(l.nodes[n].following, i)
		}
		l.nodes[n].count(sh.loadOn(n), 1)
	}
}

// count adds the load of a replica to the node if sign is 1, and removes it if sign is -1.
func (node *layoutNode) count(load *vector, sign float64) {
	for d := range numDims {
		node.load[d] += sign * load[d]
		node.squares[d] += sign * load[d] * load[d]
	}
}

// newLayoutShard returns a shard without replicas, with the loads that one would put on a leader's
// and a follower's node.
func newLayoutShard(s *Shard) layoutShard {
	return layoutShard{
		Shard: s, leader: -1, client: -1,
		followerLoad: vector{dimReplicas: 1, dimCPU: s.Load.FollowerCPU, dimBytes: s.Load.Bytes},
		leaderLoad:   vector{dimReplicas: 1, dimLeaders: 1, dimOps: s.Load.Ops, dimCPU: s.Load.LeaderCPU, dimBytes: s.Load.Bytes},
	}
}

// loadOn returns the load that the shard puts on a node with a replica.
func (sh *layoutShard) loadOn(n int) *vector {
	if sh.leader == n {
		return &sh.leaderLoad
	}
	return &sh.followerLoad
}

// leadershipLoad returns by how much the leader's load exceeds a follower's.
func (sh *layoutShard) leadershipLoad() vector {
	v := sh.leaderLoad
	v.add(&sh.followerLoad, -1)
	return v
}

// computeShares distributes the total load by capacity, and sets each node's scale. Nodes that must
// become empty get no share.
func (l *layout) computeShares() {
	var total vector
	capacity := 0.0
	for i := range l.nodes {
		node := &l.nodes[i]
		total.add(&node.load, 1)
		capacity += node.weight()
	}
	tolerance := vector{l.options.Count, l.options.Count, l.options.Load, l.options.Load, l.options.Load}
	for i := range l.nodes {
		node := &l.nodes[i]
		for d := range numDims {
			node.share[d] = total[d] * node.weight() / max(capacity, math.SmallestNonzeroFloat64)
			if slack := node.share[d] * tolerance[d]; slack > 0 {
				switch d {
				case dimReplicas, dimLeaders:
					slack = max(slack, 1)
				case dimOps:
					slack = max(slack, 2*l.options.negligibleOps(node.share[d]))
				}
				node.scale[d] = 1 / slack
			}
		}
	}
}

// weight returns the node's capacity relative to other nodes, 0 if it is draining or dead.
func (node *layoutNode) weight() float64 {
	switch {
	case node.Condition > Suspect:
		return 0
	case node.Capacity == 0:
		return 1
	}
	return node.Capacity
}

// meetsConstraints reports whether the shard's constraints permit a replica on a node.
func (l *layout) meetsConstraints(sh *layoutShard, n int) bool {
	for _, domain := range sh.Require {
		if !slices.Contains(l.nodes[n].Locality, domain) {
			return false
		}
	}
	return true
}

// add adds factor times w to v.
func (v *vector) add(w *vector, factor float64) {
	for d := range numDims {
		v[d] += factor * w[d]
	}
}

// apply applies a move to the layout, as Apply does to a State, counts it for its nodes and locks
// the shard. from or to is -1 where the kind of move has none.
func (l *layout) apply(kind Kind, shard, from, to int) {
	sh := &l.shards[shard]
	sh.locked = true
	l.countMove(kind, from, to)
	l.linkShard(sh, -1)
	defer l.linkShard(sh, 1)
	for _, n := range sh.nodes {
		l.removeLoad(shard, n)
	}
	if kind == Swap || kind == Remove {
		sh.nodes = slices.DeleteFunc(sh.nodes, func(n int) bool { return n == from })
	}
	if kind == Swap || kind == Add {
		sh.nodes = append(sh.nodes, to)
	}
	switch {
	case kind == Lead, kind == Swap && sh.leader == from:
		sh.leader = to
	case kind == Remove && sh.leader == from:
		sh.leader = -1
		if len(sh.nodes) > 0 {
			sh.leader = sh.nodes[0]
		}
	}
	for _, n := range sh.nodes {
		l.addLoad(shard, n)
	}
}

// removeLoad removes a replica's load from a node.
func (l *layout) removeLoad(shard, n int) {
	node, sh := &l.nodes[n], &l.shards[shard]
	node.count(sh.loadOn(n), -1)
	sh.countInTables(n, -1)
	isShard := func(s int) bool { return s == shard }
	node.leading, node.following = slices.DeleteFunc(node.leading, isShard), slices.DeleteFunc(node.following, isShard)
}

// addLoad adds a replica's load to a node.
func (l *layout) addLoad(shard, n int) {
	node, sh := &l.nodes[n], &l.shards[shard]
	node.count(sh.loadOn(n), 1)
	sh.countInTables(n, 1)
	if sh.leader == n {
		node.leading = append(node.leading, shard)
	} else {
		node.following = append(node.following, shard)
	}
}

// countMove counts a move towards the limits of its nodes.
func (l *layout) countMove(kind Kind, from, to int) {
	if kind == Lead {
		l.nodes[from].transfers++
		l.nodes[to].transfers++
		return
	}
	if kind != Remove {
		l.nodes[to].incoming++
	}
	if kind == Swap {
		l.nodes[from].outgoing++
	}
}
