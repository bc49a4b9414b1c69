package txn_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// sampledNodes is a size at which a node reads fewer than half of the clocks.
const sampledNodes = 24

// What one node knows reaches all others along their neighbours within log4(N) steps, rounded up.
func TestClockNeighboursReachAllNodes(t *testing.T) {
	for nodes, steps := range map[int]int{12: 2, 16: 2, 17: 3, 64: 3, 65: 4, 200: 4, 1000: 5} {
		var ids []uint64
		for i := range nodes {
			ids = append(ids, uint64(3*i+1))
		}
		readers := map[uint64][]uint64{}
		for i, id := range ids {
			for _, other := range txn.ClockNeighboursOf(id, slices.Delete(slices.Clone(ids), i, i+1)) {
				readers[other] = append(readers[other], id)
			}
		}
		for i := 0; i < nodes; i += 1 + nodes/50 {
			require.InDelta(t, 3.5, len(readers[ids[i]]), 0.5)
			knows := []uint64{ids[i]}
			for range steps {
				for _, id := range knows {
					knows = append(knows, readers[id]...)
				}
				slices.Sort(knows)
				knows = slices.Compact(knows)
			}
			require.Len(t, knows, nodes)
		}
	}
}

// All nodes learn of the slowest clock although few read it by themselves, and never count on less than the lag of the next one.
func TestSlowestClockIsGossiped(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		var c clocks
		w := c.boot(t, sampledNodes, 0)
		const slowest, next = 800 * time.Microsecond, 400 * time.Microsecond
		requireLag := func(lag time.Duration) {
			for i, p := range w.parts[2:sampledNodes] {
				require.GreaterOrEqual(t, p.PeerLag(), lag, "node %d", i+3)
			}
		}
		time.Sleep(2 * time.Second)
		const seconds = 20 // a step would make the nodes introduce themselves
		for i := range time.Duration(seconds) {
			c.set(1, -slowest*(i+1)/seconds)
			c.set(2, -next*(i+1)/seconds)
			time.Sleep(time.Second) // one comparison of clocks for each step
		}
		time.Sleep(11 * time.Second) // until the neighbours' earlier readings no longer count
		requireLag(slowest)
		require.Less(t, w.parts[2].ClockOffsets().Known, sampledNodes*2/3)
		w.crash(1)
		for range 30 {
			time.Sleep(500 * time.Millisecond) // to check twice in each comparison of clocks
			requireLag(next)
		}
		require.Equal(t, next, w.parts[2].PeerLag())
	})
}

// Where round trips are slow, a node reads as few clocks as in a cluster of three. Its floors then allow for a drift that it has not seen yet.
func TestSparseSampleAllowsForDrift(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		c := clocks{queueing: 5 * time.Millisecond} // before the reading, so the floors have no slack
		w := c.boot(t, sampledNodes, 0)
		readings := func() (sum uint64) {
			for _, n := range w.Nodes() {
				sum += n.ServedCalls()["txn.clock"]
			}
			return sum
		}
		time.Sleep(3 * time.Second) // until the nodes have met
		// Comparisons are a little over a second apart, so two changes can fall between them. Together they must not count as a step.
		const seconds, drift = 10, 20 * time.Microsecond
		before := readings()
		for i := range time.Duration(seconds) {
			c.set(1, -drift*(i+1))
			time.Sleep(time.Second) // one comparison of clocks for each step
			for node, p := range w.parts[1:sampledNodes] {
				require.GreaterOrEqual(t, p.PeerLag(), drift*(i+1), "node %d", node+2)
			}
		}
		require.LessOrEqual(t, readings()-before, uint64(sampledNodes*2*(seconds+1)))
	})
}

// A minority whose clocks drift away together is fenced, although each sample has only a few of the other clocks.
func TestDriftingMinorityIsFenced(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		var c clocks
		const minority = sampledNodes/2 - 1
		setMinority := func(d time.Duration) {
			for node := 1; node <= minority; node++ {
				c.set(node, d)
			}
		}
		setMinority(skewBound * 78 / 100)
		w := c.boot(t, sampledNodes, 0)
		time.Sleep(2 * time.Second)
		setMinority(skewBound * 82 / 100) // too little for a step
		time.Sleep(10 * time.Second)
		for i, p := range w.parts[:sampledNodes] {
			require.Equal(t, i < minority, p.CheckClock() != nil, "node %d", i+1)
		}
	})
}
