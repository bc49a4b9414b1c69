package loadsplit

import (
	"cmp"
	"slices"
	"time"
)

// idleWindows is for how long two shards must be idle before they are merged.
const idleWindows = 60

// mergeIdle merges one pair of small shards whose load has long been half of what a split would give a single one. Large
// shards stay: a merge copies their data, and they would soon be split by size.
func (m *Machine) mergeIdle(j *Journal, o *Observation) bool {
	idle := make(map[string]int, len(j.Keys))
	for _, key := range j.Keys {
		if left, right, _ := o.neighbours(key); left.Rate+right.Rate < m.minShardRate()/2 {
			idle[key] = m.idle[key] + 1
		}
	}
	m.idle = idle
	for _, key := range j.Keys {
		left, right, _ := o.neighbours(key)
		if idle[key] >= idleWindows && right.Bytes <= m.o.MergeBytes/2 && left.Bytes <= 4*m.o.MergeBytes {
			j.beginMerge([]string{key})
			j.record(o.Now, Merge, "merging shard %d into shard %d: both were idle for %v", right.ID, left.ID, time.Duration(idle[key])*m.o.Window)
			return true
		}
	}
	return false
}

// mergeCrossed removes boundaries whose distributed commits cost more than the boundaries gain, as after a change of the
// workload. It tries all that are crossed, since a commit only gets cheap when the last one goes, and then the half that
// is crossed most, and so on.
func (m *Machine) mergeCrossed(j *Journal, o *Observation) bool {
	starts, latest := o.starts(), m.windows[len(m.windows)-1]
	for keys := crossedKeys(latest, union(j.Keys, nil)); len(keys) > 0; keys = keys[:len(keys)/2] {
		remaining := without(starts, keys)
		if relief([]window{latest}, starts, remaining) < minRelief {
			continue
		}
		if gain := relief(m.windows, starts, remaining); gain >= minRelief {
			j.beginMerge(keys)
			j.record(o.Now, Merge, "merging %d shards into their neighbours: %.0f %% of the transactions commit in several shards, "+
				"and the busiest node's work should fall by %.0f %%; no split for %v",
				len(keys), 100*estimateWork(latest, starts).distributed, 100*gain, j.Hold.extend(o, m.o.Window))
			return true
		}
	}
	return false
}

// crossedKeys returns those of the sorted keys that have writes of one transaction on both sides, the most crossed first.
func crossedKeys(w window, keys []string) []string {
	bounds := append([]string{""}, keys...)
	crossings := map[string]float64{}
	for n := range w {
		for _, t := range w[n].Transactions {
			previous := len(bounds)
			for _, a := range t.Accesses {
				if !a.Write {
					continue
				}
				at := shardOf(bounds, a.Start)
				for i := previous + 1; i <= at; i++ {
					crossings[bounds[i]] += t.Weight
				}
				previous = at
			}
		}
	}
	keys = slices.DeleteFunc(keys, func(key string) bool { return crossings[key] == 0 })
	slices.SortStableFunc(keys, func(a, b string) int { return cmp.Compare(crossings[b], crossings[a]) })
	return keys
}

// without returns the keys that are not among some.
func without(keys, some []string) []string {
	some = union(some, nil)
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		_, found := slices.BinarySearch(some, key)
		return found
	})
}
