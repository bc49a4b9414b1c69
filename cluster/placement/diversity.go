package placement

// computeDiversities sets l.diversities to the diversity of each pair of nodes, and l.noLocalities if no node has a
// locality.
func (l *layout) computeDiversities() {
	l.noLocalities = true
	for i := range l.nodes {
		l.noLocalities = l.noLocalities && len(l.nodes[i].Locality) == 0
	}
	l.diversities = make([][]float64, len(l.nodes))
	all := make([]float64, len(l.nodes)*len(l.nodes))
	for i := range l.nodes {
		l.diversities[i] = all[i*len(l.nodes) : (i+1)*len(l.nodes)]
		for j := range l.nodes {
			l.diversities[i][j] = diversity(l.nodes[i].Locality, l.nodes[j].Locality)
		}
	}
}

// diversity returns the fraction of failure domain levels in which two localities differ: 1 for
// nodes that share no domain, 0 for nodes that share all.
func diversity(a, b []string) float64 {
	n := max(len(a), len(b))
	if n == 0 {
		return 0
	}
	common := 0
	for common < min(len(a), len(b)) && a[common] == b[common] {
		common++
	}
	return float64(n-common) / float64(n)
}

// diversityScore returns the sum of the diversities of all pairs of the shard's replicas, leaving
// out the one on node without and adding one on node with. Either may be -1 for none.
func (l *layout) diversityScore(sh *layoutShard, without, with int) (sum float64) {
	if l.noLocalities {
		return 0
	}
	for i, n := range sh.nodes {
		if n == without {
			continue
		}
		if with >= 0 {
			sum += l.diversities[n][with]
		}
		for _, other := range sh.nodes[:i] {
			if other != without {
				sum += l.diversities[n][other]
			}
		}
	}
	return sum
}

// improveDiversity plans moves of followers to nodes in other failure domains, at most one per shard: the one that
// improves the score most. It skips shards that have a move already.
func (p *planner) improveDiversity() {
	if p.noLocalities {
		return
	}
	for i := range p.shards {
		sh := &p.shards[i]
		if sh.locked || p.isFull() {
			continue
		}
		from, to, bestScore := -1, -1, p.diversityScore(sh, -1, -1)+epsilon
		for _, n := range sh.nodes {
			if n == sh.leader || p.nodes[n].outgoing >= p.options.PerNode {
				continue
			}
			if t := p.bestNode(sh, n); t >= 0 {
				if score := p.diversityScore(sh, n, t); score > bestScore {
					from, to, bestScore = n, t, score+epsilon
				}
			}
		}
		if to >= 0 {
			p.addMove(Swap, i, from, to, "failure domains")
		}
	}
}
