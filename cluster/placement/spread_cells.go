package placement

import (
	"cmp"
	"slices"
)

// The shards of a new table all begin on the same nodes. Moving each replica to the best node of the moment would make all nodes peers. So
// the nodes are divided into cells, and a shard that has to move goes into one cell with all its replicas. That takes a plan for each
// replica. The cells depend only on the nodes and their scatter width, so each plan finds the same destination without remembering it.

// divideIntoCells returns cells of one node more than the scatter width, each in as many failure domains as possible. The nodes that are
// left over join the last cells.
func (l *layout) divideIntoCells(t *table) (cells [][]int) {
	free := slices.DeleteFunc(l.liveNodes(), func(n int) bool { return l.weightFor(t, n) == 0 })
	size := l.shards[t.shards[0]].replicationFactor()
	for _, n := range free {
		size = max(size, l.nodes[n].scatterWidth+1)
	}
	size = min(size, len(free))
	for len(free) >= size && size > 0 {
		cell := l.mostDiverse(free, size)
		cells, free = append(cells, cell), slices.DeleteFunc(free, func(n int) bool { return slices.Contains(cell, n) })
	}
	for i, n := range free {
		cell := &cells[len(cells)-1-i%len(cells)]
		*cell = append(*cell, n)
	}
	return cells
}

// mostDiverse returns count of the nodes, in as many failure domains as a greedy choice finds. It prefers the earlier nodes.
func (l *layout) mostDiverse(nodes []int, count int) []int {
	if l.noLocalities {
		return slices.Clone(nodes[:count])
	}
	var chosen layoutShard
	for range count {
		best, bestScore := -1, -1.0
		for _, n := range nodes {
			if score := l.diversityScore(&chosen, -1, n); score > bestScore+epsilon && !slices.Contains(chosen.nodes, n) {
				best, bestScore = n, score
			}
		}
		chosen.nodes = append(chosen.nodes, best)
	}
	return chosen.nodes
}

// A deal assigns the shards of a table to cells. Its counts are by node, and include all replicas that are still to move.
type deal struct {
	*planner
	replicaCounts
	table  *table
	cells  [][]int
	cellOf []int // -1 for a node that gets no replicas
	inCell []int // of the shards whose replicas are all in one cell
}

// replicaCounts are the replicas of a table and their bounds, by node.
type replicaCounts struct{ count, least, most []int }

// A relocation takes a shard into a cell. The nodes that need it most are first.
type relocation struct {
	shard             int
	nodes             []int // afterwards
	leaving, arriving []int
}

func (r relocation) fullestTarget() int { return r.arriving[len(r.arriving)-1] }

// A dealPass selects relocations. None makes the table less even, and by default one of its nodes must be beyond its bounds.
type dealPass struct {
	helpsBoth  bool // all of its nodes must be
	gathers    bool // none has to be
	withinCell bool // the shard is in its cell already
}

// dealToCells plans the next swap of each shard that has to move into a cell for the table to be even, as far as the limits permit. It
// reports whether any shard has to. No replica leaves a node that needs it, so a deal copies no more than single moves would.
func (p *planner) dealToCells(t *table) (isNeeded bool) {
	d := p.newDeal(t)
	// The newest shards move: the last shard of a growing table has the least data.
	shards := slices.DeleteFunc(slices.Clone(t.shards), func(shard int) bool { return !t.owns(&p.shards[shard]) })
	slices.SortFunc(shards, func(a, b int) int { return cmp.Compare(p.shards[b].ID, p.shards[a].ID) })
	// Moves between nodes that are both beyond their bounds come first, since they help twice. Moves within a cell wait until it has its
	// shards, or they would take the room for those. In each pass the shards that are under way come first.
	for _, pass := range [...]dealPass{{helpsBoth: true}, {helpsBoth: true, withinCell: true}, {withinCell: true}, {}, {gathers: true}} {
		if pass.gathers {
			// The table may have become even while some shards were under way. If most are in no cell, it has never been dealt.
			shards = slices.DeleteFunc(shards, func(shard int) bool { return d.isInOneCell(p.shards[shard].nodes) })
			if !t.isNew || len(shards) > len(t.shards)/2+1 {
				break
			}
		}
		for copies := 1; copies <= p.shards[t.shards[0]].replicationFactor(); copies++ {
			shards = slices.DeleteFunc(shards, func(shard int) bool {
				r, ok := d.bestRelocation(shard, copies, pass)
				if ok {
					d.begin(r, pass)
					isNeeded = true
				}
				return ok
			})
		}
	}
	return isNeeded
}

// levelCells plans moves within the cells of a new table, and reports whether it needs any. After the splits of one shard, a larger cell has
// its room on too few nodes for another shard.
func (p *planner) levelCells(t *table) bool {
	if !t.isNew {
		return false
	}
	d := p.newDeal(t)
	return p.spreadReplicas(t, func(t *table, sh *layoutShard, from, to int) bool {
		return d.cellOf[from] == d.cellOf[to] && d.isInOneCell(sh.nodes) && p.beyondBounds(t, dimReplicas, from, to) > 0
	})
}

func (p *planner) newDeal(t *table) *deal {
	nodes := len(p.nodes)
	d := &deal{
		planner: p, table: t, cells: p.divideIntoCells(t), cellOf: slices.Repeat([]int{-1}, nodes),
		replicaCounts: replicaCounts{slices.Clone(t.count[dimReplicas]), make([]int, nodes), make([]int, nodes)}, inCell: make([]int, nodes),
	}
	for i, cell := range d.cells {
		for _, n := range cell {
			d.cellOf[n] = i
			d.least[n], d.most[n] = p.bounds(t, dimReplicas, n)
		}
	}
	for _, shard := range t.shards {
		d.countInCell(p.shards[shard].nodes, 1)
	}
	return d
}

func (d *deal) isInOneCell(nodes []int) bool {
	return !slices.ContainsFunc(nodes, func(n int) bool { return d.cellOf[n] != d.cellOf[nodes[0]] })
}

func (d *deal) countInCell(nodes []int, by int) {
	if d.isInOneCell(nodes) {
		for _, n := range nodes {
			d.inCell[n] += by
		}
	}
}

// roomIn returns how many more replicas a cell may have, besides those of the shards that are in it.
func (d *deal) roomIn(cell []int) (room int) {
	for _, n := range cell {
		room += d.most[n] - d.inCell[n]
	}
	return room
}

// mayLose and mayGain report whether a node stays within its bounds, or with mustHelp, whether it is beyond them.
func (c *replicaCounts) mayLose(n int, mustHelp bool) bool {
	return c.count[n] > c.most[n] || (!mustHelp && c.count[n] > c.least[n])
}

func (c *replicaCounts) mayGain(n int, mustHelp bool) bool {
	return c.count[n] < c.least[n] || (!mustHelp && c.count[n] < c.most[n])
}

// compareRoom orders nodes by their room for the table's replicas, and then for any replicas. The node with the most room is first.
func (d *deal) compareRoom(a, b int) int {
	others := func(n int) float64 {
		return d.nodes[n].load[dimReplicas] - float64(d.table.count[dimReplicas][n]) - d.nodes[n].share[dimReplicas]
	}
	return cmp.Or(cmp.Compare(d.count[a]-d.most[a], d.count[b]-d.most[b]), cmp.Compare(others(a), others(b)))
}

// bestRelocation returns the relocation of a shard to the nodes with the most room, among those that copy at most so many replicas.
func (d *deal) bestRelocation(shard, copies int, pass dealPass) (best relocation, found bool) {
	sh, helpsBoth := &d.shards[shard], pass.helpsBoth
	if !slices.ContainsFunc(sh.nodes, func(n int) bool { return d.mayLose(n, helpsBoth) }) {
		return best, false
	}
	for i, cell := range d.cells {
		if copies < len(sh.nodes) && !slices.ContainsFunc(sh.nodes, func(n int) bool { return d.cellOf[n] == i }) {
			continue
		}
		isOwn := d.cellOf[sh.nodes[0]] == i && d.isInOneCell(sh.nodes)
		if isOwn != pass.withinCell || (!isOwn && d.roomIn(cell) < len(sh.nodes)) {
			continue
		}
		r, ok := d.relocationTo(shard, cell, pass)
		if !ok || len(r.arriving) > copies || (found && d.compareRoom(r.fullestTarget(), best.fullestTarget()) >= 0) {
			continue
		}
		if d.isPermitted(r, pass) {
			best, found = r, true
		}
	}
	return best, found
}

// relocationTo chooses the nodes of a shard in a cell. It returns false unless the pass permits that.
func (d *deal) relocationTo(shard int, cell []int, pass dealPass) (r relocation, ok bool) {
	sh, helpsBoth := &d.shards[shard], pass.helpsBoth
	has := func(n int) bool { return slices.Contains(sh.nodes, n) }
	// 1. Find the nodes that may have a replica. Each shard begins at another one, so that all nodes of a large cell become peers.
	var nodes []int
	for i := range cell {
		n := cell[(uint64(i)+uint64(sh.ID))%uint64(len(cell))]
		if has(n) || (d.mayGain(n, helpsBoth) && d.meetsConstraints(sh, n)) {
			nodes = append(nodes, n)
		}
	}
	if len(nodes) < len(sh.nodes) {
		return r, false
	}
	// 2. Keep the replicas that their nodes need. Choose the others in turn, or the last shards would find room on too few nodes.
	rank := func(n int) int {
		switch {
		case has(n) && (pass.gathers || !d.mayLose(n, true)):
			return -d.most[n]*2 - 2
		case has(n):
			return (d.inCell[n]-d.most[n])*2 - 1
		}
		return (d.inCell[n] - d.most[n]) * 2
	}
	slices.SortStableFunc(nodes, func(a, b int) int { return cmp.Compare(rank(a), rank(b)) })
	r = relocation{shard: shard, nodes: d.mostDiverse(nodes, len(sh.nodes))}
	r.arriving = slices.DeleteFunc(slices.Clone(r.nodes), has)
	r.leaving = slices.DeleteFunc(slices.Clone(sh.nodes), func(n int) bool { return slices.Contains(r.nodes, n) })
	slices.SortStableFunc(r.leaving, func(a, b int) int { return d.compareRoom(b, a) })
	slices.SortStableFunc(r.arriving, d.compareRoom)
	return r, len(r.leaving) > 0 && d.suits(r, pass)
}

// suits reports whether a pass selects a relocation.
func (c *replicaCounts) suits(r relocation, pass dealPass) bool {
	helps := pass.gathers
	for i, from := range r.leaving {
		to := r.arriving[i]
		if !c.mayLose(from, pass.helpsBoth) || !c.mayGain(to, pass.helpsBoth) {
			return false
		}
		helps = helps || c.mayLose(from, true) || c.mayGain(to, true)
	}
	return helps
}

// isPermitted reports whether a relocation keeps the shard's diversity, also in its next swap, and causes no hot spot.
func (d *deal) isPermitted(r relocation, pass dealPass) bool {
	sh := &d.shards[r.shard]
	if d.diversityScore(&layoutShard{nodes: r.nodes}, -1, -1) < d.diversityScore(sh, -1, -1)-epsilon {
		return false
	}
	swaps := make([]candidate, len(r.leaving))
	for i := range swaps {
		swaps[i] = candidate{kind: Swap, shard: r.shard, from: r.leaving[i], to: r.arriving[i]}
	}
	_, ok := d.nextSwap(r, func(from, to int) bool { return pass.gathers || d.mayLose(from, true) || d.mayGain(to, true) })
	return ok && !d.causesHotSpot(swaps...)
}

// nextSwap returns the first swap of a relocation that keeps the shard's diversity and is possible.
func (d *deal) nextSwap(r relocation, isPossible func(from, to int) bool) (candidate, bool) {
	for _, from := range r.leaving {
		for _, to := range r.arriving {
			if isPossible(from, to) && d.permitsSwap(&d.shards[r.shard], from, to) {
				return candidate{kind: Swap, shard: r.shard, from: from, to: to}, true
			}
		}
	}
	return noCandidate, false
}

// begin counts a relocation as done, and plans its next swap unless the shard or the nodes are busy.
func (d *deal) begin(r relocation, pass dealPass) {
	sh := &d.shards[r.shard]
	d.countInCell(sh.nodes, -1)
	d.countInCell(r.nodes, 1)
	for i := range r.leaving {
		d.count[r.leaving[i]]--
		d.count[r.arriving[i]]++
	}
	// The swap must suit by itself, without the relocations that are only counted. So each one makes the table more even, or gathers
	// a shard and leaves the table as even as it was, and the plans come to rest.
	actual := replicaCounts{d.table.count[dimReplicas], d.least, d.most}
	isPossible := func(from, to int) bool {
		swap := relocation{leaving: []int{from}, arriving: []int{to}}
		return d.mayCopy(from, to) && actual.suits(swap, dealPass{gathers: pass.gathers})
	}
	if c, ok := d.nextSwap(r, isPossible); ok && !sh.locked {
		d.addMove(Swap, c.shard, c.from, c.to, SpreadReplicas)
	}
}
