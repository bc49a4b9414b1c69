package loadsplit

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

// A sampledKey is an access of a sampled transaction.
type sampledKey struct {
	*Access
	by *Transaction
	// writes is the number of keys that the transaction writes.
	writes int
	// The positions in the shard's keys of the transaction's previous access and its previous write, -1 if there is none.
	previous, previousWrite int
}

// shardKeys are the accesses to one shard, in key order.
type shardKeys struct {
	keys         []sampledKey
	transactions int     // sampled ones with a key here
	rate         float64 // accesses per second
}

// keysByShard sorts the accesses of some windows into the shards that begin at starts.
func keysByShard(windows []window, starts []string) []shardKeys {
	shards := make([]shardKeys, len(starts))
	for _, w := range windows {
		for n := range w {
			for i := range w[n].Transactions {
				t, writes := &w[n].Transactions[i], 0
				for _, a := range t.Accesses {
					if a.Write {
						writes++
					}
				}
				for j := range t.Accesses {
					s := &shards[shardOf(starts, t.Accesses[j].Start)]
					s.keys = append(s.keys, sampledKey{Access: &t.Accesses[j], by: t, writes: writes})
					s.rate += t.AccessWeight / float64(len(windows))
				}
			}
		}
	}
	for i := range shards {
		shards[i].sortAndLink()
	}
	return shards
}

// sortAndLink sorts the keys, and links each to the previous ones of its transaction.
func (s *shardKeys) sortAndLink() {
	slices.SortFunc(s.keys, func(a, b sampledKey) int { return cmp.Compare(a.Start, b.Start) })
	type positions struct{ access, write int }
	latest := map[*Transaction]positions{}
	for i := range s.keys {
		k := &s.keys[i]
		at, ok := latest[k.by]
		if !ok {
			at = positions{-1, -1}
		}
		k.previous, k.previousWrite = at.access, at.write
		if at.access = i; k.Write {
			at.write = i
		}
		latest[k.by] = at
	}
	s.transactions = len(latest)
}

// leaderWork returns the work that the key adds to the leader of a shard whose first key is at position from. The first
// write of a transaction in the shard pays for the commit there.
func (k *sampledKey) leaderWork(from int) float64 {
	if !k.Write {
		return demand{requests: k.by.AccessWeight}.leaderWork()
	}
	d := demand{rows: k.by.AccessWeight}
	if k.previousWrite < from {
		d.commands = k.by.Weight * float64(min(k.writes, partRounds))
		d.requests = d.commands
	}
	return d.leaderWork()
}

// leaderWork returns the work of the leader of the keys at positions [from, to).
func (s *shardKeys) leaderWork(from, to int) (sum float64) {
	for i := from; i < to; i++ {
		sum += s.keys[i].leaderWork(from)
	}
	return sum
}

// hottestShare returns the share of the shard's work that its busiest key causes.
func (s *shardKeys) hottestShare() float64 {
	var all, run, hottest float64
	for i := range s.keys {
		if i > 0 && s.keys[i].Start != s.keys[i-1].Start {
			run = 0
		}
		work := s.keys[i].leaderWork(0)
		all, run = all+work, run+work
		hottest = max(hottest, run)
	}
	return hottest / max(all, math.SmallestNonzeroFloat64)
}

// crossingCosts returns, for each position, the work that a boundary before it adds: one more shard in each commit that
// has keys on both sides, and one more request for each scan across it. Keys that are more than reach positions apart
// do not count, because another boundary separates them anyway.
func (s *shardKeys) crossingCosts(reach int) []float64 {
	const requestCost = serveCost + 2*remoteCost
	const partCost = partRounds * (requestCost + leadCost + followers*followCost)
	costs := make([]float64, len(s.keys)+1) // differences at first
	charge := func(after, upTo int, cost float64) {
		if after >= 0 && upTo-after <= reach {
			costs[after+1] += cost
			costs[upTo+1] -= cost
		}
	}
	for i := range s.keys {
		k := &s.keys[i]
		if k.Write {
			charge(k.previousWrite, i, k.by.Weight*(partCost-requestCost))
		}
		if k.writes > 0 {
			charge(k.previous, i, k.by.Weight*requestCost)
		}
		if k.End > k.Start {
			last := sort.Search(len(s.keys), func(j int) bool { return s.keys[j].Start >= k.End }) - 1
			charge(i, last, k.by.AccessWeight*requestCost)
		}
	}
	for i := 1; i < len(costs); i++ {
		costs[i] += costs[i-1]
	}
	return costs
}

// splitKeys returns keys that divide the shard into at most parts shards of about equal work, and cut few transactions.
func (s *shardKeys) splitKeys(parts int) []string {
	crossing := s.crossingCosts(len(s.keys) / parts)
	total := s.leaderWork(0, len(s.keys))
	var cuts []int
	for range 3 { // the total depends on the cuts, since each part has commits of its own
		cuts = cuts[:0]
		from, done := 0, 0.0
		for left := parts; left > 1; left-- {
			cut, ok := s.nextCut(from, total-done, left, crossing)
			if !ok {
				break
			}
			cuts, done, from = append(cuts, cut), done+s.leaderWork(from, cut), cut
		}
		total = done + s.leaderWork(from, len(s.keys))
	}
	keys := make([]string, len(cuts))
	for i, cut := range cuts {
		// The shortest key between the two is the start of the table or tenant, if one starts there.
		below, above := s.keys[cut-1].Start, s.keys[cut].Start
		keys[i] = above[:commonPrefixLen(below, above)+1]
	}
	return keys
}

// nextCut returns the position at which the first of some parts ends. They begin at position from, and have the given
// work together. The cut minimizes the part's deviation from its share plus the cost of crossing it, and leaves a third
// of a share on each side.
func (s *shardKeys) nextCut(from int, work float64, parts int, crossing []float64) (cut int, ok bool) {
	share, least, done := work/float64(parts), math.Inf(1), 0.0
	for i := from + 1; i < len(s.keys); i++ {
		done += s.keys[i-1].leaderWork(from)
		if done-share > least || work-done < share/3 {
			break
		}
		if done < share/3 || s.keys[i].Start == s.keys[i-1].Start {
			continue
		}
		if cost := math.Abs(done-share) + crossing[i]; cost < least {
			cut, least, ok = i, cost, true
		}
	}
	return cut, ok
}
