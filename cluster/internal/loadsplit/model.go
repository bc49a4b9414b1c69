package loadsplit

import (
	"cmp"
	"slices"
	"sort"
)

// The cost model, in microseconds of CPU time. The figures are rounded from profiles of pgbench and from the costs in
// harness/scale. Only their ratios matter. They are constants so that a decision can be replayed; a trial catches
// their errors.
const (
	clientCost = 25 // on the client's node, for the statement that reads a key
	serveCost  = 8  // on the leader, for a request
	remoteCost = 20 // on both nodes, if those two differ
	leadCost   = 40 // on the leader, for a command
	followCost = 25 // on each follower, for a command
	rowCost    = 5  // on each replica, for a written key

	followers = 2
	// partRounds is the number of requests and of commands in each shard of a commit in several: intents, and their resolution.
	partRounds = 2
)

// A demand is what the transactions ask of one shard, per second.
type demand struct {
	requests, commands, rows float64
	// hosted is the work of the transactions that are forwarded to the shard's leader, with their requests to this shard.
	hosted float64
}

func (d demand) leaderWork() float64 {
	return d.requests*(serveCost+remoteCost) + d.commands*leadCost + d.rows*rowCost + d.hosted
}

func (d demand) followerWork() float64 { return d.commands*followCost + d.rows*rowCost }

// A replay is the result of a window's transactions on shards with given boundaries.
type replay struct {
	shards []demand
	// For each node, per second: the reads of its clients, and their requests.
	reads, requests []float64
	// Transactions per second: all, and those that commit in several shards.
	transactions, distributed float64
	// forwarded counts those that run at the leader of one of their shards.
	forwarded float64
}

// A coordinator is where a transaction runs: at the leader of the shard home, or at node if home is negative.
type coordinator struct{ node, home int }

// shardOf returns the index of the shard that contains key, given the start of each shard.
func shardOf(starts []string, key string) int {
	return max(0, sort.Search(len(starts), func(i int) bool { return starts[i] > key })-1)
}

// replayWindow counts the requests and commands of a window's transactions on shards that begin at starts.
func replayWindow(w window, starts []string) *replay {
	r := &replay{shards: make([]demand, len(starts)), reads: make([]float64, len(w)), requests: make([]float64, len(w))}
	var read, written []int // shards of a transaction
	for n := range w {
		for i := range w[n].Transactions {
			t := &w[n].Transactions[i]
			read, written = read[:0], written[:0]
			c := r.place(n, t, starts)
			for _, a := range t.Accesses {
				first := shardOf(starts, a.Start)
				if a.Write {
					r.shards[first].rows += t.AccessWeight
					written = append(written, first)
					continue
				}
				r.statement(c, t.AccessWeight)
				for s := first; s == first || s < len(starts) && starts[s] < a.End; s++ {
					r.request(c, s, t.AccessWeight)
					read = append(read, s)
				}
			}
			slices.Sort(read)
			r.commit(c, t.Weight, slices.Compact(read), slices.Compact(written))
		}
	}
	return r
}

// place returns the coordinator of a transaction that a node has sampled, and counts the request that forwards it.
func (r *replay) place(node int, t *Transaction, starts []string) coordinator {
	i := slices.IndexFunc(t.Accesses, func(a Access) bool { return a.Home })
	if i < 0 {
		return coordinator{node, -1}
	}
	home := shardOf(starts, t.Accesses[i].Start)
	r.forwarded += t.Weight
	r.shards[home].hosted += t.Weight * remoteCost
	return coordinator{node, home}
}

// statement counts statements that read a key.
func (r *replay) statement(c coordinator, count float64) {
	if c.home < 0 {
		r.reads[c.node] += count
	} else {
		r.shards[c.home].hosted += count * clientCost
	}
}

func (r *replay) request(c coordinator, shard int, count float64) {
	switch {
	case c.home == shard:
		r.shards[shard].hosted += count * serveCost
		return
	case c.home >= 0:
		r.shards[c.home].hosted += count * remoteCost
	default:
		r.requests[c.node] += count
	}
	r.shards[shard].requests += count
}

// commit counts the commit of a transaction that has read and written in some shards.
func (r *replay) commit(c coordinator, weight float64, read, written []int) {
	r.transactions += weight
	if len(written) == 0 {
		return
	}
	rounds := weight
	if len(written) > 1 {
		r.distributed += weight
		rounds *= partRounds
	}
	for _, s := range written {
		r.request(c, s, rounds)
		r.shards[s].commands += rounds
	}
	for _, s := range read {
		if !slices.Contains(written, s) { // its reads are validated by a request of their own
			r.request(c, s, weight)
		}
	}
}

// An estimate is the work of a cluster's nodes, per second and relative to their capacity.
type estimate struct {
	busiest, mean float64
	distributed   float64 // share of the transactions that commit in several shards
}

// estimateWork returns the work that a window's transactions cause on shards that begin at starts, if the rebalancer
// places these well. It gives the largest shard to the idlest node first (longest processing time; Graham, 1969). So
// an imbalance that moves alone can remove is no reason for a split.
func estimateWork(w window, starts []string) estimate {
	r := replayWindow(w, starts)
	work, all := make([]float64, len(w)), 0.0
	for n := range w {
		// A sample does not say where a forwarded transaction came from, so all nodes share that side of it.
		work[n] = r.reads[n]*clientCost + r.requests[n]*remoteCost + r.forwarded*(clientCost+remoteCost)/float64(len(w))
		all += r.requests[n]
	}
	busy := slices.DeleteFunc(r.shards, func(d demand) bool { return d.requests+d.hosted == 0 })
	slices.SortStableFunc(busy, func(a, b demand) int { return cmp.Compare(b.leaderWork(), a.leaderWork()) })
	leaders := make([]int, len(busy))
	for i, d := range busy {
		leaders[i] = addToIdlest(w, work, nil, func(n int) float64 {
			if all == 0 {
				return d.leaderWork()
			}
			local := d.requests * r.requests[n] / all
			return d.leaderWork() - 2*remoteCost*local
		})
	}
	for i, d := range busy {
		replicas := append(make([]int, 0, 1+followers), leaders[i])
		for len(replicas) < min(1+followers, len(w)) {
			replicas = append(replicas, addToIdlest(w, work, replicas, func(int) float64 { return d.followerWork() }))
		}
	}
	var e estimate
	capacity := 0.0
	for n := range w {
		e.busiest = max(e.busiest, work[n]/w[n].Capacity)
		e.mean += work[n]
		capacity += w[n].Capacity
	}
	e.mean /= capacity
	if r.transactions > 0 {
		e.distributed = r.distributed / r.transactions
	}
	return e
}

// addToIdlest adds cost to the work of the node that has the least afterwards, and returns that node. It skips the
// nodes of except.
func addToIdlest(w window, work []float64, except []int, cost func(node int) float64) int {
	best, least := -1, 0.0
	for n := range w {
		if after := (work[n] + cost(n)) / w[n].Capacity; (best < 0 || after < least) && !slices.Contains(except, n) {
			best, least = n, after
		}
	}
	work[best] += cost(best)
	return best
}

// minRelief is by how much a split or a merge must lower the estimated work of the busiest node. It is the same in both
// directions, so the load has to change by twice as much before a decision is reversed.
const minRelief = 0.15

// relief returns by how much the busiest node's work falls if shards begin at after instead of before: the least over
// the windows, so that a passing load changes nothing.
func relief(windows []window, before, after []string) float64 {
	least := 1.0
	for _, w := range windows {
		work := estimateWork(w, before).busiest
		if work == 0 {
			return 0
		}
		least = min(least, 1-estimateWork(w, after).busiest/work)
	}
	return least
}
