package clock

import (
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// The hooks in this file serve the tests of package txn, which cannot see the test files of this package. No other code calls them.

// DriftMeter returns a function that measures how far a wall clock was set.
func DriftMeter(c *hlc.Clock) func() time.Duration {
	k := &clusterClock{}
	k.init(c, func(time.Duration) {})
	return func() time.Duration { return -k.rebase().shift.size }
}

// PeerLag returns how far the slowest clock is behind, as far as the node knows.
func (k *Monitor) PeerLag() time.Duration {
	return k.hybrid.Wall().Sub(k.standing.Load().lowest.at(k.clock.mono()))
}

// WakeAfter puts the node's clock in the state after a suspension, in which only the wall clock has advanced.
func (k *Monitor) WakeAfter(d time.Duration) {
	c := &k.clock
	c.mu.Lock()
	defer c.mu.Unlock()
	b := *c.base.Load()
	b.drift -= d
	c.base.Store(&b)
}

// AnnounceTargets returns the nodes that receive announcements.
func (k *Monitor) AnnounceTargets() []consensus.NodeID {
	return k.targets()
}
