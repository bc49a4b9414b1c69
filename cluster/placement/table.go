package placement

import (
	"math"
	"slices"
)

// A load usually has one table as its target, and is uniform over that table's shards. So even counts of all shards do not make a
// cluster even: each table needs its share of replicas and of leaders on each node.

// The reasons of the moves that spread a table.
const (
	SpreadReplicas = "balance a table's replicas"
	SpreadLeaders  = "balance a table's leaders"
)

// A table has the counts of its shards, in the dimensions dimReplicas and dimLeaders.
type table struct {
	id        uint64
	shards    []int
	count     [dimLeaders + 1][]int   // by node
	perWeight [dimLeaders + 1]float64 // the share of a node of capacity 1
	isNew     bool
	// followsLoad says that a hot spot may make the table uneven. It is not spread then, or each step could undo the other. It holds for a
	// table that is not new, and has more operations or CPU time than one node's tolerance.
	followsLoad bool
}

// findTables groups the shards by their tables, and counts them.
func (l *layout) findTables(newTables []uint64) {
	byID := map[uint64]*table{}
	for i := range l.shards {
		sh := &l.shards[i]
		for _, id := range sh.Tables {
			t := byID[id]
			if id == 0 || slices.Contains(sh.tables, t) {
				continue
			}
			if t == nil {
				t = &table{id: id, count: [...][]int{make([]int, len(l.nodes)), make([]int, len(l.nodes))}}
				byID[id], l.tables = t, append(l.tables, t)
			}
			t.shards, sh.tables = append(t.shards, i), append(sh.tables, t)
		}
		for _, n := range sh.nodes {
			sh.countInTables(n, 1)
		}
	}
	for _, t := range l.tables {
		var activity vector
		for _, shard := range t.shards {
			activity[dimOps] += l.shards[shard].Load.Ops
			activity[dimCPU] += l.shards[shard].Load.LeaderCPU
		}
		t.isNew = slices.Contains(newTables, t.id)
		capacity, replicas := 0.0, 0
		for n := range l.nodes {
			t.followsLoad = t.followsLoad || (!t.isNew && l.nodes[n].sumOfSquares(&activity) > 1)
			capacity += l.weightFor(t, n)
			replicas += t.count[dimReplicas][n]
		}
		if capacity > 0 {
			t.perWeight = [...]float64{float64(replicas) / capacity, float64(len(t.shards)) / capacity}
		}
	}
}

// countInTables adds the shard's replica on a node to the counts of its tables, or removes it if by is -1.
func (sh *layoutShard) countInTables(n, by int) {
	for _, t := range sh.tables {
		t.count[dimReplicas][n] += by
		if sh.leader == n {
			t.count[dimLeaders][n] += by
		}
	}
}

// owns reports whether the table may move one of its shards. If both tables of a shard did, each could undo the moves of the other.
func (t *table) owns(sh *layoutShard) bool { return len(sh.tables) > 0 && sh.tables[0] == t }

func (sh *layoutShard) isInNewTable() bool { return len(sh.tables) > 0 && sh.tables[0].isNew }

// weightFor returns the weight of a node, or 0 if the table's constraints forbid it. The shards of a table inherit these in splits.
func (l *layout) weightFor(t *table, n int) float64 {
	if !l.meetsConstraints(&l.shards[t.shards[0]], n) {
		return 0
	}
	return l.nodes[n].weight()
}

// excess returns by how many replicas or leaders of a table a node exceeds its share.
func (l *layout) excess(t *table, d, n int) float64 {
	return float64(t.count[d][n]) - t.perWeight[d]*l.weightFor(t, n)
}

// bounds returns the least and the most replicas or leaders of a table that a node should have: its share rounded down and up, or
// further apart if Options.Count permits.
func (l *layout) bounds(t *table, d, n int) (least, most int) {
	share := t.perWeight[d] * l.weightFor(t, n)
	least = int(min(math.Floor(share+epsilon), math.Ceil(share*(1-l.options.Count))))
	most = int(max(math.Ceil(share-epsilon), math.Floor(share*(1+l.options.Count))))
	return least, most
}

// isEven reports whether all nodes are within their bounds.
func (l *layout) isEven(t *table, d int) bool {
	for n, count := range t.count[d] {
		if least, most := l.bounds(t, d, n); count < least || count > most {
			return false
		}
	}
	return true
}

// beyondBounds returns how far node from is above its bounds plus how far node to is below, and 0 unless a move between them makes the table
// more even.
func (l *layout) beyondBounds(t *table, d, from, to int) int {
	if l.excess(t, d, from)-l.excess(t, d, to) < 1+epsilon {
		return 0
	}
	_, most := l.bounds(t, d, from)
	least, _ := l.bounds(t, d, to)
	return max(t.count[d][from]-most, 0) + max(least-t.count[d][to], 0)
}

// needsSwap reports whether a table needs the move of a replica. One replica on one node is not worth more peers: some numbers of shards do not fit into
// the cells.
func (l *layout) needsSwap(t *table, sh *layoutShard, from, to int) bool {
	beyond := l.beyondBounds(t, dimReplicas, from, to)
	return beyond > 1 || (beyond == 1 && l.excessPeers(sh, from, to) == 0)
}

// keepsSpread reports whether a move leaves the tables of its shard within their bounds, or no less even.
func (l *layout) keepsSpread(c candidate) bool {
	sh := &l.shards[c.shard]
	for _, t := range sh.tables {
		for d, changes := range [...]bool{dimReplicas: c.kind == Swap, dimLeaders: sh.leader == c.from} {
			least, _ := l.bounds(t, d, c.from)
			_, most := l.bounds(t, d, c.to)
			staysWithin := t.count[d][c.from] > least && t.count[d][c.to] < most
			if changes && !staysWithin && l.excess(t, d, c.from)-l.excess(t, d, c.to) < 1-epsilon {
				return false
			}
		}
	}
	return true
}

// pairKeepsSpread is keepsSpread for two moves of one kind, of which the second begins where the first ends.
func (l *layout) pairKeepsSpread(first, second candidate) bool {
	if l.shards[first.shard].Tables != l.shards[second.shard].Tables {
		return l.keepsSpread(first) && l.keepsSpread(second)
	}
	first.to = second.to
	return first.from == first.to || l.keepsSpread(first)
}

// relievesHotSpot reports whether the operations and the CPU time alone justify the moves, and the tables that they make uneven permit that.
func (p *planner) relievesHotSpot(moves ...candidate) bool {
	for _, c := range moves {
		sh := &p.shards[c.shard]
		isLight := sh.Load.Ops < p.options.MinOps && sh.Load.LeaderCPU == 0 // it would hardly relieve its node
		if !p.keepsSpread(c) && (isLight || slices.ContainsFunc(sh.tables, func(t *table) bool { return !t.followsLoad })) {
			return false
		}
	}
	change, margin := p.activityChange(moves)
	return -change >= margin
}

// causesHotSpot reports whether the moves concentrate operations or CPU time.
func (p *planner) causesHotSpot(moves ...candidate) bool {
	change, margin := p.activityChange(moves)
	return change > margin
}

// activityChange returns by how much the moves change the cost of operations and CPU time, and how much of that is no evidence.
func (p *planner) activityChange(moves []candidate) (change, margin float64) {
	margin = minImprovement
	for i, c := range moves {
		moved := p.activityOf(c)
		margin += minGainRatio*p.nodes[c.from].sumOfSquares(&moved) + p.doubt(&moved, c.from, c.to)
		for side, n := range [...]int{c.from, c.to} {
			node := p.nodes[n] // a copy, which gets the earlier moves
			for _, earlier := range moves[:i] {
				switch load := p.activityOf(earlier); n {
				case earlier.from:
					node.load.add(&load, -1)
				case earlier.to:
					node.load.add(&load, 1)
				}
			}
			change += node.costChange(&moved, float64(2*side-1))
		}
	}
	return change, margin
}

// activityOf returns the operations and the CPU time that a move shifts.
func (p *planner) activityOf(c candidate) vector {
	sh := &p.shards[c.shard]
	load := *sh.loadOn(c.from)
	if c.kind == Lead {
		load = sh.leadershipLoad()
	}
	return vector{dimOps: load[dimOps], dimCPU: load[dimCPU]}
}
