package clock

import (
	"slices"
	"time"
)

// If every node read every clock each second, an idle cluster would cost the square of its size. A node of a large cluster
// reads a sample instead, as long as it has no doubt about its own clock. It needs two results:
//
//   - Whether its clock agrees with a majority. If a single clock in the sample is far, the node reads all clocks. The sample
//     has fixed neighbours, whose repeated readings filter out slow round trips, and others in rotation.
//   - The slowest clock, whose floor decides how long commits wait. Each reply names the slowest peer of its sender, and the node reads that clock too.
//     The neighbours form a de Bruijn graph, so the name reaches N nodes within log4(N) comparisons. Only names are gossiped:
//     offsets would add up their errors on the way. A clock is only named if it is certainly behind. Among clocks that agree, each node
//     would otherwise name the one with its most lopsided round trip.
//
// A floor is lower than its clock by the trip of the reply, so where round trips are long, as under overload, the gossip can only reveal a drift
// of many seconds. A node then takes a sparse sample of two clocks in rotation, which costs what a cluster of three does. It does not rely on the
// gossip meanwhile, but lowers all floors by the possible drift. That delays no commit as long as one rotation adds less than a round trip.
//
// A node that is fenced, or that must introduce itself to a peer, always reads all clocks.

const (
	clockNeighbours = 4
	rotatingClocks  = 1
	sparseClocks    = 2
	// maxRereads bounds the further readings of the lowest floors. One slow round trip would otherwise delay all commits until its
	// peer is sampled again.
	maxRereads = 4
	// negligibleLag is not worth a further reading: a commit takes longer.
	negligibleLag = 250 * time.Microsecond
)

// NeighboursOf returns the fixed part of a node's sample: its predecessors in the generalized de Bruijn graph (Imase and Itoh,
// 1981) of all nodes. Each node is in the samples of clockNeighbours others. peers must be sorted.
func NeighboursOf(self uint64, peers []uint64) (list []uint64) {
	i, _ := slices.BinarySearch(peers, self)
	for j := range clockNeighbours {
		switch at := (i + j*(len(peers)+1)) / clockNeighbours; {
		case at < i:
			list = append(list, peers[at])
		case at > i:
			list = append(list, peers[at-1])
		}
	}
	return list
}

// maySample reports whether a sample can replace the comparison with all peers.
func (k *Monitor) maySample(peers []uint64) bool {
	return len(peers) > clockNeighbours+rotatingClocks && k.confirmed.Load() && k.failure.Load() == nil &&
		k.suspicion.Load() == nil
}

// maySampleSparsely reports whether clocks drift by less than a round trip until sparse samples have covered all peers.
func (k *Monitor) maySampleSparsely(peers []uint64) bool {
	return k.RoundTrip() > time.Duration(len(peers)/sparseClocks+1)*compareInterval/floorDrift
}

// nextSample returns the peers of the next sample, sorted. The rotating ones are evenly spaced, so that they are not all in one rack.
func (k *Monitor) nextSample(peers []uint64, isSparse bool) (sample []uint64) {
	self, rotating := uint64(k.host.Node.Load().ID()), sparseClocks
	if !isSparse {
		sample, rotating = NeighboursOf(self, peers), rotatingClocks
	}
	k.nextSampled++
	for i := range rotating {
		sample = append(sample, peers[(self+k.nextSampled+uint64(i*len(peers)/rotating))%uint64(len(peers))])
	}
	slices.Sort(sample)
	return slices.Compact(sample)
}

// measureSample reads the clocks of a sample of the peers, and those that they name as the slowest. It returns false if
// the sample has a clock that is far from this node's.
func (k *Monitor) measureSample(peers []uint64, isSparse bool) bool {
	sample := k.nextSample(peers, isSparse)
	named := make([]uint64, len(sample), len(sample)+1)
	k.measureOffsets(sample, named)
	if times, walls := k.judgeClocks(sample); times.Far+walls.Far > 0 {
		return false
	}
	named = append(named, k.slowest.Load())
	slices.Sort(named)
	named = slices.DeleteFunc(slices.Compact(named), func(peer uint64) bool { return !k.compared[peer] || slices.Contains(sample, peer) })
	k.measureOffsets(named, nil)
	k.measureOffsets(k.doubtfulFloors(), nil)
	return true
}

// doubtfulFloors returns the few live peers whose floors are the lowest, unless they are close to the median. It omits a clock that is known
// to lag a little: all nodes would read it each second, and learn nothing.
func (k *Monitor) doubtfulFloors() (list []uint64) {
	negligible := max(negligibleLag, k.RoundTrip())
	k.readingsMu.Lock()
	defer k.readingsMu.Unlock()
	floors, mono := k.sortedFloors(), k.clock.mono()
	for _, f := range floors[:min(len(floors), maxRereads)] {
		lag := floors[len(floors)/2].at(mono).Sub(f.at(mono))
		isKnownToLag := lag <= toleratedLag && f.carriedTo(mono).width < lag/2
		if f.peer.condition.isLive && lag > negligible && !isKnownToLag {
			list = append(list, uint64(f.peer.id))
		}
	}
	return list
}

// endComparison finds the slowest clock. After a sample it drops the readings that the next one would not repeat: a single reading
// with a large error would count for as long as it is recent. After a sparse one it lowers the floors.
func (k *Monitor) endComparison(peers []uint64, sampled, isSparse bool) {
	k.readingsMu.Lock()
	defer k.readingsMu.Unlock()
	k.findSlowest()
	last := k.comparedAt
	k.comparedAt = k.clock.mono()
	if !sampled {
		return
	}
	if isSparse {
		for _, p := range k.tracked {
			p.floor = p.floor.lessDrift(last, k.comparedAt)
		}
	}
	kept := append(NeighboursOf(uint64(k.host.Node.Load().ID()), peers), k.slowest.Load())
	for _, peer := range peers {
		if !slices.Contains(kept, peer) {
			k.forget(peer)
		}
	}
}
