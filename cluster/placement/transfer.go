package placement

import (
	"slices"
)

// bestTransfer returns the transfer of leadership that balances a load best, and shard -1 if there
// is none. deferred is true if a transfer would help but its nodes are at their limit. The caller
// then waits instead of copying replicas. With a positive deviation the node of at gives up a
// leadership, otherwise it gains one.
func (p *planner) bestTransfer(at nodeLoad, deviation float64) (now candidate, deferred bool) {
	now, later := noCandidate, noCandidate
	switch {
	case !at.dependsOnLeadership():
	case deviation > 0:
		p.offerTransfersFrom(at.node, &now, &later)
	default:
		p.offerTransfersTo(at.node, &now, &later)
	}
	return now, now.shard < 0 && later.shard >= 0
}

// offerTransfer stores a transfer of leadership in now if it lowers the cost enough, and more than
// the candidate there. It uses later instead if one of the two nodes is at its limit of transfers.
func (p *planner) offerTransfer(now, later *candidate, shard, from, to int) {
	if p.nodes[to].Condition != Live {
		return
	}
	if p.mayTransfer(from, to, 1) {
		later = now
	}
	sh, minGain := &p.shards[shard], minGainRatio
	if sh.client == from {
		minGain = minLeaveRatio
	}
	if change := p.transferCost(sh, from, to); -change >= minGain*p.squaredLeadershipLoad(sh) {
		later.offer(Lead, shard, from, to, change)
	}
}

// mayTransfer reports whether node to is live, and both nodes stay within their limit of transfers.
// more is the number of transfers to add.
func (p *planner) mayTransfer(from, to, more int) bool {
	limit := 4*p.options.PerNode - more
	return p.nodes[to].Condition == Live && p.nodes[from].transfers <= limit && p.nodes[to].transfers <= limit
}

// offerTransfersFrom offers to transfer the leadership of each shard that the node leads to each of
// its other replicas.
func (p *planner) offerTransfersFrom(n int, now, later *candidate) {
	for _, shard := range p.nodes[n].leading {
		if p.shards[shard].locked {
			continue
		}
		for _, to := range p.shards[shard].nodes {
			if to != n {
				p.offerTransfer(now, later, shard, n, to)
			}
		}
	}
}

// offerTransfersTo offers to transfer the leadership of each shard that the node follows to the
// node.
func (p *planner) offerTransfersTo(n int, now, later *candidate) {
	for _, shard := range p.nodes[n].following {
		if sh := &p.shards[shard]; !sh.locked && sh.leader >= 0 {
			p.offerTransfer(now, later, shard, sh.leader, n)
		}
	}
}

// exchangeLeaders plans two opposite transfers of leadership between the node of at and another
// one. That helps where both lead the right number of shards but one leads the busy ones. It
// returns false if no exchange lowers the cost.
func (p *planner) exchangeLeaders(at nodeLoad) bool {
	n := at.node
	if !at.dependsOnLeadership() || p.nodes[n].Condition != Live {
		return false
	}
	away, back := candidate{shard: -1, change: -minImprovement}, -1
	for _, s := range p.nodes[n].leading {
		if p.shards[s].locked {
			continue
		}
		for _, to := range p.shards[s].nodes {
			if to != n && p.mayTransfer(n, to, 2) {
				p.offerExchange(s, n, to, &away, &back)
			}
		}
	}
	if away.shard < 0 {
		return false
	}
	why := "balance " + loadNames[at.dim]
	p.addMove(Lead, away.shard, n, away.to, why)
	p.addMove(Lead, back, away.to, n, why)
	return true
}

// offerExchange considers transferring shard from n to node to, in exchange for each shard that to
// leads and n has a replica of. If that lowers the cost more than away does, it stores the transfer
// in away and the other shard in back.
func (p *planner) offerExchange(shard, n, to int, away *candidate, back *int) {
	own := p.shards[shard].leadershipLoad()
	for _, other := range p.nodes[to].leading {
		sh := &p.shards[other]
		if sh.locked || !slices.Contains(sh.nodes, n) {
			continue
		}
		more, less := own, sh.leadershipLoad()
		more.add(&less, -1)
		if change := p.nodes[n].costChange(&more, -1) + p.nodes[to].costChange(&more, 1); change < away.change {
			*away, *back = candidate{Lead, shard, n, to, change}, other
		}
	}
}
