package loadsplit

import (
	"slices"
	"time"
)

// Options configures a Machine. All fields are required.
type Options struct {
	// Window is the time between two Observations.
	Window time.Duration
	// Rate is the number of requests per second, in the whole cluster, below which no shard is split.
	Rate float64
	// MergeBytes is the size up to which a shard can be merged in one step.
	MergeBytes int64
}

// decisionWindows is for how many consecutive windows a load must last before it changes any shard.
const decisionWindows = 3

// A Machine decides on splits and merges. Its own state is only recent history: a new Machine continues any Journal.
type Machine struct {
	o       Options
	windows []window       // the latest consecutive busy ones
	idle    map[string]int // for each key of the Journal, the consecutive windows in which its shards were idle
	trial   trialProgress

	busyWindows int // so far
}

// New returns a Machine that has observed nothing.
func New(o Options) *Machine { return &Machine{o: o} }

// minShardRate is the least load of a shard that a split creates, in accesses per second.
func (m *Machine) minShardRate() float64 { return m.o.Rate / 10 }

// Step updates the Journal after a window. The caller stores it, splits at the keys of its Trial, and merges at the keys
// of Merging, in that order. It may fail to: the Journal asks again.
func (m *Machine) Step(j *Journal, o *Observation) {
	isGone := func(key string) bool { return !o.isBoundary(key) }
	j.Keys, j.Merging = slices.DeleteFunc(j.Keys, isGone), slices.DeleteFunc(j.Merging, isGone)
	if j.Trial != nil || len(j.Merging) > 0 {
		m.windows, m.idle = nil, nil
		if j.Trial != nil {
			m.judgeTrial(j, o)
		}
		return
	}
	m.trial = trialProgress{}
	if m.mergeIdle(j, o) {
		return
	}
	w := window(o.Nodes)
	if len(w) < 2 || len(o.Shards) == 0 || w.served() < m.o.Rate {
		m.windows = nil
		return
	}
	if m.windows = append(m.windows, w); len(m.windows) > decisionWindows {
		m.windows = slices.Delete(m.windows, 0, 1)
	}
	if len(m.windows) == decisionWindows && !m.mergeCrossed(j, o) && !j.Hold.applies(o) {
		m.considerSplit(j, o)
	}
}
