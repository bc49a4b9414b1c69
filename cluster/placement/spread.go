package placement

import (
	"cmp"
	"slices"
)

// spreadTables plans the moves that give each node its share of each table: first the replicas, and when they have arrived, the leaders.
func (p *planner) spreadTables(s State) {
	copying := map[ShardID]bool{}
	for _, m := range slices.Concat(s.Pending, p.Moves) {
		copying[m.Shard] = m.Kind != Lead
		p.isSpreading = p.isSpreading || m.Why == SpreadReplicas
	}
	for _, t := range p.tables {
		if slices.Contains(s.SplittingTables, t.id) {
			p.isSpreading = p.isSpreading || t.isNew
			continue
		}
		if (p.options.OnlyReplicas && !t.isNew) || t.followsLoad || p.hasShard(t, p.needsRepair) {
			continue
		}
		if (t.isNew || !p.isEven(t, dimReplicas)) && (p.dealToCells(t) || p.levelCells(t) || p.spreadReplicas(t, p.needsSwap)) {
			p.isSpreading = true
			continue
		}
		// The leader of a new shard is soon known. Later a shard without one must not keep the other leaders from spreading.
		if !p.hasShard(t, func(sh *layoutShard) bool { return copying[sh.ID] || (sh.leader < 0 && p.options.OnlyReplicas) }) {
			p.spreadLeaders(t)
		}
	}
	// A transfer for balance would only delay a shard that is still to move.
	for i := range p.shards {
		sh := &p.shards[i]
		sh.locked = sh.locked || (p.isSpreading && sh.isInNewTable())
	}
}

func (p *planner) hasShard(t *table, matches func(*layoutShard) bool) bool {
	return slices.ContainsFunc(t.shards, func(shard int) bool { return matches(&p.shards[shard]) })
}

// needsRepair reports whether a shard has the wrong number of replicas, or one on a node that may have to give it up.
func (p *planner) needsRepair(sh *layoutShard) bool {
	return len(sh.nodes) != sh.replicationFactor() || slices.ContainsFunc(sh.nodes, func(n int) bool { return p.nodes[n].Condition != Live })
}

// liveNodes returns the indexes of the live nodes.
func (l *layout) liveNodes() (list []int) {
	for n := range l.nodes {
		if l.nodes[n].Condition == Live {
			list = append(list, n)
		}
	}
	return list
}

// compareExcess orders nodes by their excess of a table's replicas or leaders, and then by their excess of all.
func (l *layout) compareExcess(t *table, d, a, b int) int {
	return cmp.Or(cmp.Compare(l.excess(t, d, a), l.excess(t, d, b)),
		cmp.Compare(l.nodes[a].load[d]-l.nodes[a].share[d], l.nodes[b].load[d]-l.nodes[b].share[d]))
}

// mayCopy reports whether the plan and the limits of two nodes leave room for another swap.
func (p *planner) mayCopy(from, to int) bool {
	return !p.isFull() && p.nodes[from].outgoing < p.options.PerNode && p.nodes[to].acceptsReplica(&p.options)
}

// A swapFilter reports whether a table needs the move of a replica.
type swapFilter func(t *table, sh *layoutShard, from, to int) bool

// spreadReplicas plans moves of single replicas, for a table that dealToCells cannot make even. It reports whether the table needs any.
func (p *planner) spreadReplicas(t *table, needs swapFilter) (isNeeded bool) {
	for targets := p.liveNodes(); len(targets) > 0 && !p.isEven(t, dimReplicas); {
		to := slices.MinFunc(targets, func(a, b int) int { return p.compareExcess(t, dimReplicas, a, b) })
		c := p.bestReplicaFor(t, to, needs)
		isNeeded = isNeeded || c.shard >= 0
		if c.shard >= 0 && p.mayCopy(c.from, to) {
			p.addMove(Swap, c.shard, c.from, to, SpreadReplicas)
		} else {
			targets = slices.DeleteFunc(targets, func(n int) bool { return n == to })
		}
	}
	return isNeeded
}

// bestReplicaFor returns the move of a replica to a node that makes the table most even, and then adds the fewest peers. Its shard is -1 if
// there is none.
func (p *planner) bestReplicaFor(t *table, to int, needs swapFilter) candidate {
	best := noCandidate
	for _, shard := range t.shards {
		sh := &p.shards[shard]
		if sh.locked || !t.owns(sh) {
			continue
		}
		for _, from := range sh.nodes {
			if !needs(t, sh, from, to) || !p.permitsSwap(sh, from, to) {
				continue
			}
			c := candidate{kind: Swap, shard: shard, from: from, to: to, change: float64(p.excessPeers(sh, from, to))}
			if from == sh.leader {
				c.change += 0.5
			}
			isBetter := best.shard < 0 || cmp.Or(cmp.Compare(p.excess(t, dimReplicas, best.from), p.excess(t, dimReplicas, from)), cmp.Compare(c.change, best.change)) < 0
			if isBetter && !p.causesHotSpot(c) {
				best = c
			}
		}
	}
	return best
}

// spreadLeaders plans transfers of leadership until the table's leaders are even, or no transfer helps.
func (p *planner) spreadLeaders(t *table) {
	for sources := p.liveNodes(); len(sources) > 0 && !p.isEven(t, dimLeaders); {
		from := slices.MaxFunc(sources, func(a, b int) int { return p.compareExcess(t, dimLeaders, a, b) })
		path := p.augmentingPath(t, from)
		if len(path) == 0 || len(p.Moves)+len(path) > p.options.MaxMoves {
			sources = slices.DeleteFunc(sources, func(n int) bool { return n == from })
			continue
		}
		for _, c := range path {
			p.addMove(Lead, c.shard, c.from, c.to, SpreadLeaders)
		}
	}
}

// augmentingPath returns transfers that take one of a table's leaders from a node, and give one to the node that lacks it most. Each node
// in between gets one leader and gives up another. The search is breadth-first, as in bipartite matching. It returns nil if no path helps.
func (p *planner) augmentingPath(t *table, from int) (best []candidate) {
	paths := map[int][]candidate{from: nil}
	for queue := []int{from}; len(queue) > 0; queue = queue[1:] {
		n := queue[0]
		for _, shard := range p.movableLeaders(t, n) {
			for _, to := range p.shards[shard].nodes {
				if _, isReached := paths[to]; isReached || !p.mayTransfer(n, to, 1) {
					continue
				}
				path := append(slices.Clip(paths[n]), candidate{kind: Lead, shard: shard, from: n, to: to})
				paths[to], queue = path, append(queue, to)
				if p.beyondBounds(t, dimLeaders, from, to) == 0 {
					continue
				}
				if (best == nil || p.compareExcess(t, dimLeaders, to, best[len(best)-1].to) < 0) && !p.causesHotSpot(path...) {
					best = path
				}
			}
		}
	}
	return best
}

// movableLeaders returns the shards of a table whose leadership a node may give up. The least busy come first, and the leaders that are at
// their main client last.
func (p *planner) movableLeaders(t *table, n int) []int {
	list := slices.DeleteFunc(slices.Clone(p.nodes[n].leading), func(shard int) bool { return p.shards[shard].locked || !t.owns(&p.shards[shard]) })
	reluctance := func(shard int) float64 {
		if p.shards[shard].client == n {
			return maxValue
		}
		return p.shards[shard].Load.Ops
	}
	slices.SortStableFunc(list, func(a, b int) int { return cmp.Compare(reluctance(a), reluctance(b)) })
	return list
}
