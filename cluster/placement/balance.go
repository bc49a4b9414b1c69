package placement

import "slices"

// loadNames are the dimensions in the reasons of moves.
var loadNames = [numDims]string{"replicas", "leaders", "operations", "CPU", "bytes"}

// A nodeLoad names one dimension of a node's load.
type nodeLoad struct{ node, dim int }

// A balanceState is the progress of balance. A load that exceeds its tolerance becomes active, and
// stays so until it is well within. A load that no move improves is stuck.
type balanceState struct {
	dims          int // the number of dimensions to balance
	active, stuck map[nodeLoad]bool
	// saturated is set once an unbalanced node copies as many replicas as it may at once. The next
	// plan balances the other nodes: moves between them now would have to be undone later.
	saturated bool
}

// dimensionsToBalance returns how many of the dimensions the plan balances. The leaders of a new table tip the count of all leaders, and
// a transfer for that should not follow a window later.
func (p *planner) dimensionsToBalance(s State) int {
	lacksLeader := func(sh layoutShard) bool { return sh.leader < 0 && !sh.Anchored }
	switch {
	case !p.options.OnlyReplicas:
		return numDims
	case len(s.NewTables) > 0 && !p.isSpreading && !slices.ContainsFunc(p.shards, lacksLeader):
		return dimLeaders + 1
	}
	return dimReplicas + 1
}

// balance adds moves of leaders and replicas to the plan until no load exceeds its tolerance, and continues until those
// that did are within Options.Settle times the tolerance. It stops earlier if the plan is full or no move helps.
func (p *planner) balance(dims int) {
	state := balanceState{dims: dims, active: map[nodeLoad]bool{}, stuck: map[nodeLoad]bool{}, saturated: p.isSpreading}
	for !p.isFull() {
		at, deviation := p.mostUnbalanced(state)
		if at.node < 0 {
			return
		}
		c, deferred := p.bestTransfer(at, deviation)
		if c.shard < 0 && !deferred && !state.saturated {
			if p.relayLeaders(at) {
				continue
			}
			c = p.bestSwap(at, deviation)
		}
		if c.shard < 0 {
			state.stuck[at] = true
			n := &p.nodes[at.node]
			state.saturated = state.saturated || deviation < 0 && n.incoming >= p.options.PerNode || deviation > 0 && n.outgoing >= p.options.PerNode
			continue
		}
		p.addMove(c.kind, c.shard, c.from, c.to, "balance "+loadNames[at.dim])
	}
}

// mostUnbalanced returns the active load with the largest deviation, and node -1 if all are
// balanced. It first marks the loads beyond their tolerance as active in state. It skips stuck loads, and nodes
// that must become empty, which repair takes care of.
func (p *planner) mostUnbalanced(state balanceState) (at nodeLoad, deviation float64) {
	at.node = -1
	largest := p.options.Settle
	for i := range p.nodes {
		n := &p.nodes[i]
		if n.Condition > Suspect {
			continue
		}
		for d := range state.dims {
			o, s := n.deviation(d, n.load[d]), nodeLoad{i, d}
			distance := max(o, -o)
			if distance > 1 {
				state.active[s] = true
			}
			if distance > largest && state.active[s] && !state.stuck[s] {
				at, deviation, largest = s, o, distance
			}
		}
	}
	return at, deviation
}

// A candidate is a possible move.
type candidate struct {
	kind            Kind
	shard, from, to int
	change          float64 // of the cost; the lowest is best
}

// offer replaces the candidate by the given move if that lowers the cost more.
func (c *candidate) offer(kind Kind, shard, from, to int, change float64) {
	if change < c.change {
		*c = candidate{kind, shard, from, to, change}
	}
}

// minImprovement is the least reduction of cost that justifies a move: a hundredth of a tolerance,
// squared.
const minImprovement = 1e-4

// noCandidate is worse than any move that is worthwhile.
var noCandidate = candidate{shard: -1, change: -minImprovement}

// dependsOnLeadership reports whether the load depends mostly on which shards the node leads.
func (at nodeLoad) dependsOnLeadership() bool { return at.dim != dimReplicas && at.dim != dimBytes }
