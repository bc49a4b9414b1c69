package placement

import (
	"cmp"
	"math"
	"slices"
)

// maxRegroupOffers bounds the moves of a node for which regroup seeks an opposite one.
const maxRegroupOffers = 16

// regroup plans exchanges of followers that give nodes fewer peers. A node that joins takes its replicas from many others, which
// copies the least data but scatters the copysets. Regrouping copies data too, so it waits until the cluster needs no other move
// and its nodes have, on average, more than twice their scatter widths plus two. A node takes part in one exchange per plan.
func (p *planner) regroup() {
	if len(p.Moves) > 0 || slices.ContainsFunc(p.shards, func(sh layoutShard) bool { return sh.locked }) {
		return
	}
	surplus := p.surplusPeers()
	for n := range p.nodes {
		if surplus <= 0 || len(p.Moves)+2 > p.options.MaxMoves {
			return
		}
		if p.mayRegroup(n) && p.exchangeFollowers(n) {
			surplus = p.surplusPeers()
		}
	}
}

// surplusPeers returns by how many peers all nodes together exceed the number from which they are regrouped.
func (p *planner) surplusPeers() (surplus int) {
	for i := range p.nodes {
		if node := &p.nodes[i]; len(node.links) > 0 {
			surplus += len(node.links) - 2*(node.scatterWidth+1)
		}
	}
	return surplus
}

// mayRegroup reports whether a node is live and not part of an exchange yet.
func (p *planner) mayRegroup(n int) bool {
	return p.nodes[n].Condition == Live && p.nodes[n].incoming == 0
}

// exchangeFollowers plans the exchange of a follower on node n for one on another node that lowers the scatter most. It returns
// false if none does.
func (p *planner) exchangeFollowers(n int) bool {
	away, back := noCandidate, -1
	for _, c := range p.gatheringMoves(n) {
		sh := &p.shards[c.shard]
		p.relink(sh, n, c.to) // the second move may change the same links
		for _, other := range p.nodes[c.to].following {
			theirs := &p.shards[other]
			if !p.mayGather(theirs, c.to, n) {
				continue
			}
			change := c.change + p.scatterChange(theirs, c.to, n)
			if change < away.change && p.staysBalanced(sh, theirs, n, c.to) && p.pairKeepsSpread(c, candidate{kind: Swap, shard: other, from: c.to, to: n}) {
				away, back = c, other
				away.change = change
			}
		}
		p.relink(sh, c.to, n)
	}
	if away.shard < 0 {
		return false
	}
	p.addMove(Swap, away.shard, n, away.to, "copysets")
	p.addMove(Swap, back, away.to, n, "copysets")
	return true
}

// gatheringMoves returns the moves of followers from node n to peers of their other replicas that lower the scatter most.
func (p *planner) gatheringMoves(n int) (list []candidate) {
	var targets []int
	for _, shard := range p.nodes[n].following {
		sh := &p.shards[shard]
		targets = targets[:0]
		for _, member := range sh.nodes {
			if member != n {
				for _, at := range p.nodes[member].links {
					targets = append(targets, at.node)
				}
			}
		}
		slices.Sort(targets)
		for _, to := range slices.Compact(targets) {
			if !p.mayRegroup(to) || !p.mayGather(sh, n, to) {
				continue
			}
			if change := p.scatterChange(sh, n, to); change < 0 {
				list = append(list, candidate{Swap, shard, n, to, change})
			}
		}
	}
	slices.SortStableFunc(list, func(a, b candidate) int { return cmp.Compare(a.change, b.change) })
	return list[:min(len(list), maxRegroupOffers)]
}

// mayGather reports whether regroup may move a follower. Without a known leader the shard's load is unknown too, and a plan that
// knows it might undo the move.
func (p *planner) mayGather(sh *layoutShard, from, to int) bool {
	return !sh.locked && sh.leader >= 0 && sh.client != from && p.hasCopyset(sh) && p.permitsSwap(sh, from, to)
}

// scatterChange returns by how much the move of a replica changes the scatter: the sum, over all pairs of peers, of the square
// root of their shared shards. Unlike the number of peers, it falls with each shard that leaves a weak link for a strong one.
func (p *planner) scatterChange(sh *layoutShard, from, to int) (change float64) {
	for _, n := range sh.nodes {
		if n != from {
			old, next := float64(p.nodes[n].sharedShards(from)), float64(p.nodes[n].sharedShards(to))
			change += math.Sqrt(old-1) - math.Sqrt(old) + math.Sqrt(next+1) - math.Sqrt(next)
		}
	}
	return change
}

// relink moves a replica in the shard and in the links, but not its load.
func (p *planner) relink(sh *layoutShard, from, to int) {
	p.linkShard(sh, -1)
	sh.nodes[slices.Index(sh.nodes, from)] = to
	p.linkShard(sh, 1)
}

// staysBalanced reports whether each load of nodes a and b stays well within its tolerance, or gets no worse, if a exchanges its
// follower of ours for b's of theirs.
func (p *planner) staysBalanced(ours, theirs *layoutShard, a, b int) bool {
	stays := func(node *layoutNode, d int, gain float64) bool {
		return math.Abs(node.deviation(d, node.load[d]+gain)) <= max(p.options.Settle, math.Abs(node.deviation(d, node.load[d])))
	}
	for d := range numDims {
		if gain := theirs.followerLoad[d] - ours.followerLoad[d]; !stays(&p.nodes[a], d, gain) || !stays(&p.nodes[b], d, -gain) {
			return false
		}
	}
	return true
}
