package placement

import "math"

// deviation returns how far an amount is from the node's share, in tolerances, and is positive
// above the share. Replicas and leaders are indivisible, so one more or less is no deviation.
func (node *layoutNode) deviation(d int, amount float64) float64 {
	excess := amount - node.share[d]
	if d <= dimLeaders && excess >= -1-epsilon && excess <= 1+epsilon {
		return 0
	}
	return excess * node.scale[d]
}

// costChange returns by how much the sum of squared deviations grows if factor times change is
// added to the node's load.
func (node *layoutNode) costChange(change *vector, factor float64) (sum float64) {
	for d := range numDims {
		if node.scale[d] > 0 {
			before, after := node.deviation(d, node.load[d]), node.deviation(d, node.load[d]+factor*change[d])
			sum += (after - before) * (after + before)
		}
	}
	return sum
}

// sumOfSquares returns the sum of the squares of v in tolerances.
func (node *layoutNode) sumOfSquares(v *vector) (sum float64) {
	for d := range numDims {
		sum += v[d] * node.scale[d] * v[d] * node.scale[d]
	}
	return sum
}

// Hysteresis, relative to the square of the load that a move shifts, in tolerances. A load that
// dominates its node is as unbalanced on any other one, and loads fluctuate, so without these
// ratios replicas and leaders would move to and fro.
//
// A move must lower the cost by minGainRatio. A leader follows its workload if that raises the cost
// by at most maxLossRatio, and leaves the node of its main client if that lowers the cost by
// minLeaveRatio.
const minGainRatio, maxLossRatio, minLeaveRatio = 0.2, 0.4, 1

// measurementError is the relative error of a shard's measured load. Operations are reported in steps of 10 %, and CPU
// time also depends on what else a node does.
var measurementError = vector{dimOps: 0.1, dimCPU: 0.2}

const (
	// opsPerTransaction is about how many operations a transaction has in one shard. They do not come independently.
	opsPerTransaction = 4
	// chanceSigmas applies to each of the two nodes of a move, which makes 3.5 for their difference. A large cluster has hundreds of
	// possible moves in each plan.
	chanceSigmas = 2.5
)

// negligibleOps returns by how much a node's measured operations must be off before that is evidence, and worth a move. Transactions
// arrive at random, and the exponential average of a Poisson process has the variance rate / (2 * Window).
func (o *Options) negligibleOps(rate float64) float64 {
	if o.Window == 0 {
		return o.MinOps / 2
	}
	return o.MinOps/2 + chanceSigmas*math.Sqrt(opsPerTransaction*max(rate, 0)/(2*o.Window.Seconds()))
}

// doubt returns how much of the gain of a move may be due to errors of measurement. The errors of a node's shards are
// independent, so they cancel on a node with many, and matter on one with a few large shards. Small ones are absorbed
// by the gap between Options.Settle and the tolerance. Chance is not: next to a shard that dominates the cluster, no node is within its tolerance.
func (p *planner) doubt(moved *vector, from, to int) (sum float64) {
	for _, n := range [...]int{from, to} {
		node := &p.nodes[n]
		for _, d := range [...]int{dimOps, dimCPU} {
			err := measurementError[d] * math.Sqrt(max(0, node.squares[d])) * node.scale[d]
			sum += 2 * math.Abs(moved[d]) * node.scale[d] * max(0, err-(1-p.options.Settle))
		}
		sum += 2 * math.Abs(moved[dimOps]) * p.options.negligibleOps(node.load[dimOps]) * node.scale[dimOps] * node.scale[dimOps]
	}
	return sum
}

// transferCost returns the change of cost of a transfer of leadership.
func (p *planner) transferCost(sh *layoutShard, from, to int) float64 {
	leadership := sh.leadershipLoad()
	return p.nodes[from].costChange(&leadership, -1) + p.nodes[to].costChange(&leadership, 1)
}

// squaredLeadershipLoad returns the sum of squares, in tolerances, of the load that leading the
// shard adds to its leader's node.
func (p *planner) squaredLeadershipLoad(sh *layoutShard) float64 {
	leadership := sh.leadershipLoad()
	return p.nodes[sh.leader].sumOfSquares(&leadership)
}
