package placement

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
	moved := sh.leadershipLoad()
	c := candidate{Lead, shard, from, to, p.transferCost(sh, from, to)}
	if c.change >= later.change || -c.change < minGain*p.squaredLeadershipLoad(sh)+p.doubt(&moved, from, to) {
		return
	}
	if p.keepsSpread(c) || p.relievesHotSpot(c) {
		*later = c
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

// A relay is two transfers of leadership: the node that gets the first shard gives up the second.
type relay struct {
	first, second candidate
	change        float64 // of the cost
}

// relayLeaders plans a transfer of leadership away from the node of at, and another one away from the node that gets it.
// Back to the first node, that helps where both lead the right number of shards but one leads the busy ones. On to a
// third node, it helps where an idle node shares no shard with a busy one. It returns false if no relay lowers the cost.
func (p *planner) relayLeaders(at nodeLoad) bool {
	n := at.node
	if !at.dependsOnLeadership() || p.nodes[n].Condition != Live || len(p.Moves)+2 > p.options.MaxMoves {
		return false
	}
	best := relay{first: noCandidate, change: -minImprovement}
	for _, s := range p.nodes[n].leading {
		if p.shards[s].locked {
			continue
		}
		for _, to := range p.shards[s].nodes {
			if to != n && p.mayTransfer(n, to, 2) {
				p.offerRelays(candidate{kind: Lead, shard: s, from: n, to: to}, &best)
			}
		}
	}
	if best.first.shard < 0 {
		return false
	}
	for _, c := range [...]candidate{best.first, best.second} {
		p.addMove(Lead, c.shard, c.from, c.to, "balance "+loadNames[at.dim])
	}
	return true
}

// offerRelays stores in best the relay that begins with first and lowers the cost most, if that is more than best does.
func (p *planner) offerRelays(first candidate, best *relay) {
	start, middle := &p.nodes[first.from], &p.nodes[first.to]
	received := p.shards[first.shard].leadershipLoad()
	relief := start.costChange(&received, -1)
	for _, other := range middle.leading {
		sh := &p.shards[other]
		if sh.locked {
			continue
		}
		passed, kept := sh.leadershipLoad(), received
		kept.add(&passed, -1)
		for _, end := range sh.nodes {
			if end == first.to || !p.mayTransfer(first.to, end, 1) {
				continue
			}
			var change, least float64
			if end == first.from {
				change = start.costChange(&kept, -1)
			} else {
				change, least = relief+p.nodes[end].costChange(&passed, 1), minGainRatio*middle.sumOfSquares(&passed)
			}
			if change += middle.costChange(&kept, 1); change >= best.change {
				continue
			}
			for _, moved := range [...]*layoutShard{&p.shards[first.shard], sh} {
				if moved.client == moved.leader { // or it would follow its workload back
					least += minLeaveRatio * p.squaredLeadershipLoad(moved)
				}
			}
			// The difference of two similar loads is mostly error, so the doubt is that of the whole loads.
			if -change < least+(p.doubt(&received, first.from, first.to)+p.doubt(&passed, first.to, end))/2 {
				continue
			}
			second := candidate{kind: Lead, shard: other, from: first.to, to: end}
			if p.pairKeepsSpread(first, second) || p.relievesHotSpot(first, second) {
				*best = relay{first, second, change}
			}
		}
	}
}
