package placement

import (
	"slices"
)

// bestSwap returns the replica move that lowers the cost most: onto at.node if deviation is negative, else away from it.
// Its shard is -1 if there is none. It moves a leader only away from at.node, and only if no follower helps.
func (p *planner) bestSwap(at nodeLoad, deviation float64) candidate {
	c, n := noCandidate, at.node
	if deviation < 0 {
		p.offerSwapsTo(n, &c)
	} else if p.offerSwapsFrom(n, p.nodes[n].following, &c); c.shard < 0 {
		p.offerSwapsFrom(n, p.nodes[n].leading, &c)
	}
	return c
}

// offerSwapsFrom tries moving node n's replica of each of the shards to each other node, and keeps
// the best move in best.
func (p *planner) offerSwapsFrom(n int, shards []int, best *candidate) {
	if p.nodes[n].outgoing >= p.options.PerNode {
		return
	}
	for _, shard := range shards {
		sh := &p.shards[shard]
		if sh.locked || (sh.Anchored && sh.leader == n) {
			continue
		}
		relief := p.nodes[n].costChange(sh.loadOn(n), -1)
		for to := range p.nodes {
			if p.nodes[to].acceptsReplica(&p.options) {
				p.offerSwap(best, shard, n, to, relief)
			}
		}
	}
}

// offerSwapsTo tries moving each follower on another node to node n, and keeps the best move in
// best.
func (p *planner) offerSwapsTo(n int, best *candidate) {
	if !p.nodes[n].acceptsReplica(&p.options) {
		return
	}
	for from := range p.nodes {
		f := &p.nodes[from]
		if from == n || f.outgoing >= p.options.PerNode {
			continue
		}
		for _, shard := range f.following {
			if sh := &p.shards[shard]; !sh.locked {
				p.offerSwap(best, shard, from, n, f.costChange(&sh.followerLoad, -1))
			}
		}
	}
}

// offerSwap stores the move of a replica in best if it lowers the cost more. Each excess peer discounts
// the gain. It does not if the move gains too little or is not permitted. relief is the change of cost on node from.
func (p *planner) offerSwap(best *candidate, shard, from, to int, relief float64) {
	sh := &p.shards[shard]
	change := relief + p.nodes[to].costChange(sh.loadOn(from), 1)
	if change >= best.change || sh.isInNewTable() || !p.permitsSwap(sh, from, to) { // dealToCells would undo a move in a new table
		return
	}
	if moved := sh.loadOn(from); -change < minGainRatio*p.nodes[from].sumOfSquares(moved)+p.doubt(moved, from, to) {
		return
	}
	c, excessPeers := candidate{kind: Swap, shard: shard, from: from, to: to}, p.excessPeers(sh, from, to)
	if (p.keepsSpread(c) && (excessPeers == 0 || p.justifiesPeers(c))) || p.relievesHotSpot(c) {
		best.offer(Swap, shard, from, to, change/(1+excessPeerDiscount*float64(excessPeers)))
	}
}

// maxRemainder is by how many replicas two nodes may differ although all tables are even: the meta group, the shard of the catalog, and
// the rounding of two tables.
const maxRemainder = 4

// justifiesPeers reports whether a swap is worth more peers. One that takes a table's shard out of its cell for a remainder is not.
func (p *planner) justifiesPeers(c candidate) bool {
	tables, from, to := p.shards[c.shard].tables, &p.nodes[c.from], &p.nodes[c.to]
	gap := func(d int) float64 { return (from.load[d] - from.share[d]) - (to.load[d] - to.share[d]) }
	if len(tables) == 0 || p.needsSwap(tables[0], &p.shards[c.shard], c.from, c.to) {
		return true
	}
	return gap(dimReplicas) > maxRemainder+epsilon || gap(dimBytes) > maxRemainder*p.shards[c.shard].Load.Bytes
}

// excessPeerDiscount is how much more a move must gain for each excess peer, to be preferred to another one.
const excessPeerDiscount = 0.25

// permitsSwap reports whether node to has no replica of the shard, meets its constraints, and keeps its diversity score in
// place of node from.
func (p *planner) permitsSwap(sh *layoutShard, from, to int) bool {
	return !slices.Contains(sh.nodes, to) && p.meetsConstraints(sh, to) &&
		(p.noLocalities || p.diversityScore(sh, from, to) >= p.diversityScore(sh, -1, -1)-epsilon)
}
