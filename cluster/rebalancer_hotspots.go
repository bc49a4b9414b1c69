package cluster

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/placement"
)

// Under a uniform load the reported loads of a table's shards still differ, and by more than chance: nodes report at different moments of a
// rising or falling load, and a node that waits for a processor counts that as CPU time. So a plan gets the table's median for each shard,
// unless a cumulative sum test (CUSUM: Page, 1954) has shown that the shard differs. The test runs once per load window, on the logarithm of
// the ratio between the shard's load and the median.
const (
	// opsAllowance and cpuAllowance are the logarithms that are no evidence: a factor of 1.22, which is two steps of a gauge, and of 2.
	opsAllowance, cpuAllowance = 0.2, 0.7
	// A shard differs from the sum of enoughEvidence on, until that is 0 again. One window is never enough.
	enoughEvidence, maxEvidence, maxEvidencePerWindow = 1, 2, 0.6
	// These are added to both sides of a ratio, so that tiny loads are equal.
	tinyOps, tinyCPU = 5, 0.005
)

// A hotSpotFilter tells the shards whose load really differs from that of their table. The zero value has no evidence.
type hotSpotFilter struct {
	evidence map[placement.ShardID]loadEvidence
	totals   map[uint64]placement.Load // of each table, in the last window
}

// loadEvidence has the sums of one shard.
type loadEvidence struct {
	above, below float64
	differs      bool
}

// apply replaces the operations and CPU times of a table's shards by its medians, except where they differ. It first adds the loads to the
// evidence if a window has ended.
func (f *hotSpotFilter) apply(p *placement.State, endsWindow bool) {
	medians, totals := tableLoads(p)
	evidence := f.evidence
	if endsWindow {
		evidence = make(map[placement.ShardID]loadEvidence, len(f.evidence))
	}
	for i := range p.Shards {
		sh := &p.Shards[i]
		if sh.Tables == [2]uint64{} {
			continue
		}
		expected, trend := placement.Load{Bytes: sh.Load.Bytes}, 0.0
		for _, id := range sh.Tables {
			expected = addActivity(expected, medians[id])
			trend = max(trend, math.Abs(logRatio(totals[id].Ops, f.totals[id].Ops, tinyOps)))
		}
		if endsWindow {
			evidence[sh.ID] = f.evidence[sh.ID].after(sh.Load, expected, trend)
		}
		if !evidence[sh.ID].differs {
			sh.Load = expected
		}
	}
	if endsWindow {
		f.evidence, f.totals = evidence, totals
	}
}

// after returns the evidence after a window. trend is the logarithm of the factor by which the table's load has changed in it: reports
// from different moments may differ by as much.
func (e loadEvidence) after(load, expected placement.Load, trend float64) loadEvidence {
	ops := logRatio(load.Ops, expected.Ops, tinyOps)
	// Expensive writes cost time on all replicas, and a starved node only on its own.
	leader, follower := logRatio(load.LeaderCPU, expected.LeaderCPU, tinyCPU), logRatio(load.FollowerCPU, expected.FollowerCPU, tinyCPU)
	add := func(sum, ops, cpu float64) float64 {
		step := max(ops-opsAllowance, cpu-cpuAllowance)
		if step > 0 {
			step = min(max(step-trend, 0), maxEvidencePerWindow)
		}
		return min(max(sum+step, 0), maxEvidence)
	}
	e.above, e.below = add(e.above, ops, min(leader, follower)), add(e.below, -ops, -max(leader, follower))
	sum := max(e.above, e.below)
	e.differs = sum >= enoughEvidence || (e.differs && sum > 0)
	return e
}

func logRatio(a, b, tiny float64) float64 { return math.Log((a + tiny) / (b + tiny)) }

// tableLoads returns the medians and the totals of the tables. The medians omit the shards that also have rows of another table.
func tableLoads(p *placement.State) (medians, totals map[uint64]placement.Load) {
	loads := map[uint64][]placement.Load{}
	medians, totals = map[uint64]placement.Load{}, map[uint64]placement.Load{}
	for i := range p.Shards {
		sh := &p.Shards[i]
		for j, id := range sh.Tables {
			if id == 0 {
				continue
			}
			totals[id] = addActivity(totals[id], sh.Load)
			if sh.Tables[1-j] == 0 {
				loads[id] = append(loads[id], sh.Load)
			}
		}
	}
	for id, list := range loads {
		medians[id] = placement.Load{
			Ops:         medianOf(list, func(l placement.Load) float64 { return l.Ops }),
			LeaderCPU:   medianOf(list, func(l placement.Load) float64 { return l.LeaderCPU }),
			FollowerCPU: medianOf(list, func(l placement.Load) float64 { return l.FollowerCPU }),
		}
	}
	return medians, totals
}

func medianOf(list []placement.Load, field func(placement.Load) float64) float64 {
	values := make([]float64, len(list))
	for i, l := range list {
		values[i] = field(l)
	}
	slices.Sort(values)
	return values[(len(values)-1)/2]
}

// addActivity returns a with the operations and CPU times of b added.
func addActivity(a, b placement.Load) placement.Load {
	a.Ops += b.Ops
	a.LeaderCPU += b.LeaderCPU
	a.FollowerCPU += b.FollowerCPU
	return a
}
