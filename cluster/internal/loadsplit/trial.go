package loadsplit

import (
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
)

// A Trial is a split that has yet to prove itself.
type Trial struct {
	Keys   Keys
	Began  time.Time
	Before Measurement
}

const (
	// A trial is kept after keepWindows consecutive good windows, and undone after undoWindows bad ones. Undoing is
	// expensive, and the rebalancer may take two windows to move the leaders.
	keepWindows, undoWindows = 2, 4
	// maxSettleWindows is how long a trial waits for its shards to stop moving.
	maxSettleWindows = 180
	// minMeasuredRelief is by how much the measured work of the busiest node must fall.
	minMeasuredRelief = 0.05
	// maxSlowdown is by how much throughput may fall while latency rises.
	maxSlowdown = 0.15
)

// A trialProgress is what a Machine has seen of a Trial.
type trialProgress struct {
	leaders   []consensus.NodeID // of its shards, in the last window
	good, bad int                // consecutive windows
}

// judgeTrial keeps or undoes the Journal's Trial, once its shards have settled and enough windows agree.
func (m *Machine) judgeTrial(j *Journal, o *Observation) {
	t, p := j.Trial, &m.trial
	if !p.hasSettled(t, o) && o.Now.Sub(t.Began) < maxSettleWindows*m.o.Window {
		p.good, p.bad = 0, 0
		return
	}
	if len(o.Nodes) == 0 && m.o.isBusy(o.Shards) { // a node has not answered
		return
	}
	after := measure(o.Nodes)
	harm := harmOf(t.Before, after)
	if harm == "" {
		p.good, p.bad = p.good+1, 0
	} else {
		p.good, p.bad = 0, p.bad+1
	}
	switch {
	case p.bad >= undoWindows:
		j.Trial, j.Merging = nil, slices.DeleteFunc(t.Keys, func(key string) bool { return !o.isBoundary(key) })
		j.record(o.Now, Undo, "undoing the split: %s; no split for %v", harm, j.Hold.extend(o, m.o.Window))
	case p.good < keepWindows:
	case after.Throughput == 0:
		j.keepTrial()
		j.record(o.Now, Keep, "kept the split: the load has ended")
	default:
		j.keepTrial()
		j.record(o.Now, Keep, "kept the split: the busiest node's work per transaction fell by %.0f %%", 100*(1-after.Work/t.Before.Work))
	}
}

// hasSettled reports whether all shards of a trial exist, do not move, and have the leaders of the last window.
func (p *trialProgress) hasSettled(t *Trial, o *Observation) bool {
	previous := p.leaders
	p.leaders = nil
	for _, key := range t.Keys {
		left, right, ok := o.neighbours(key)
		if !ok || left.Moving || right.Moving {
			p.leaders = nil
			return false
		}
		p.leaders = append(p.leaders, left.Leader, right.Leader)
	}
	return slices.Equal(previous, p.leaders)
}

// harmOf describes how a split has made things worse or failed to help. It returns "" if the split has helped, or if
// there is no load to tell. Lower throughput alone is no harm: with the same latency, clients have asked for less.
func harmOf(before, after Measurement) string {
	switch {
	case after.Throughput == 0:
		return ""
	case after.Throughput < (1-maxSlowdown)*before.Throughput && float64(after.Latency) > (1+maxSlowdown)*float64(before.Latency):
		return fmt.Sprintf("transactions fell from %.0f to %.0f per second, and their latency rose from %v to %v",
			before.Throughput, after.Throughput, before.Latency.Round(time.Microsecond), after.Latency.Round(time.Microsecond))
	case after.Work > (1-minMeasuredRelief)*before.Work:
		return fmt.Sprintf("the busiest node's work per transaction is %.0f %% of what it was", 100*after.Work/before.Work)
	}
	return ""
}

// A Hold prevents splits for a while after one has proved harmful, so that shards do not oscillate.
type Hold struct {
	Until time.Time
	Count int // harmful splits in a row
	Nodes int // a cluster that has grown beyond this may split again
}

const (
	// The first Hold lasts firstHoldWindows, and each further one four times as long, up to maxHoldWindows. With windows
	// of 10 s that is 5 minutes to 21 hours.
	firstHoldWindows = 30
	maxHoldWindows   = firstHoldWindows << 8
)

func (h *Hold) applies(o *Observation) bool { return o.Now.Before(h.Until) && len(o.Nodes) <= h.Nodes }

// extend begins the next Hold and returns its length.
func (h *Hold) extend(o *Observation, window time.Duration) time.Duration {
	if o.Now.Sub(h.Until) > maxHoldWindows*window {
		h.Count = 0
	}
	length := time.Duration(min(firstHoldWindows<<(2*min(h.Count, 8)), maxHoldWindows)) * window
	*h = Hold{Until: o.Now.Add(length), Count: h.Count + 1, Nodes: len(o.Nodes)}
	return length
}
