package clock

import (
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/atomicptr"
)

// If every node read every clock each second, an idle cluster would cost the square of its size. A node of a large cluster
// reads a sample instead, as long as it has no doubt about its own clock. It needs two results:
//
//   - Whether its clock agrees with a majority. If a single clock in the sample is far, the node reads all clocks. The sample
//     has fixed neighbours, whose repeated readings filter out slow round trips, and others in rotation.
//   - The slowest clock, for AnnounceToLive. Each reply names the slowest peer of its sender, and the node reads that clock too.
//     The neighbours form a de Bruijn graph, so the name reaches N nodes within log4(N) comparisons. Only names are gossiped:
//     offsets would add up their errors on the way. A clock is only named if it is certainly behind. Among clocks that agree, each node
//     would otherwise name the one with its most lopsided round trip.
//
// A node that starts, whose clock was set, or that is fenced, always reads all clocks.

const (
	clockNeighbours = 4
	rotatingClocks  = 1
	// maxRereads bounds the further readings of a clock that seems slower than all known ones. One slow round trip
	// would otherwise make the node announce all its commits.
	maxRereads = 2
	// negligibleLag is not worth a further reading: a commit takes longer.
	negligibleLag = 250 * time.Microsecond
	// heldComparisons is for how many comparisons the lag of the slowest clock still counts after that clock was corrected or its
	// node has failed. The name of the next slowest needs that long to arrive.
	heldComparisons = 5
)

// A clockSample is the state of the comparisons with a sample.
type clockSample struct {
	count int                            // of comparisons
	lags  [heldComparisons]time.Duration // the highest lag during each of the latest ones
}

// hold records a measured lag, and returns the highest of the latest comparisons.
func (s *clockSample) hold(lag time.Duration) time.Duration {
	at := &s.lags[s.count%len(s.lags)]
	*at = max(*at, lag)
	return slices.Max(s.lags[:])
}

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
	view, _ := atomicptr.Load(k.host.Node).View()
	return len(peers) > clockNeighbours+rotatingClocks && view.Format >= meta.FormatClockSample && k.confirmed.Load() && atomicptr.Load(&k.failure) == nil &&
		atomicptr.Load(&k.suspicion) == nil
}

// measureSample reads the clocks of a sample of the peers, and those that they name as the slowest. It returns false if
// the sample has a clock that is far from this node's.
func (k *Monitor) measureSample(peers []uint64) bool {
	self := uint64(atomicptr.Load(k.host.Node).ID())
	lag, slowest := time.Duration(k.peerLag.Load()), k.slowest.Load()
	sample := NeighboursOf(self, peers)
	for range rotatingClocks {
		k.nextSampled++
		sample = append(sample, peers[(self+k.nextSampled)%uint64(len(peers))])
	}
	slices.Sort(sample)
	sample = slices.Compact(sample)
	named := make([]uint64, len(sample), len(sample)+1)
	k.measureOffsets(sample, named)
	if times, walls := k.judgeClocks(sample); times.Far+walls.Far > 0 {
		return false
	}
	named = append(named, slowest)
	slices.Sort(named)
	named = slices.DeleteFunc(slices.Compact(named), func(peer uint64) bool { return !k.compared[peer] || slices.Contains(sample, peer) })
	k.measureOffsets(named, nil)
	suspects := slices.Concat(sample, named)
	for range maxRereads {
		suspects = slices.DeleteFunc(suspects, func(peer uint64) bool {
			offset, ok := k.offsets.Of(peer, k.hybrid.Wall())
			return !ok || -offset.Ahead <= lag+negligibleLag
		})
		k.measureOffsets(suspects, nil)
	}
	return true
}

// endComparison updates peerLag. After a sample it drops the readings that the next one would not repeat: a single reading
// with a large error would count for as long as it is recent.
func (k *Monitor) endComparison(peers []uint64, sampled bool) {
	k.readingsMu.Lock()
	defer k.readingsMu.Unlock()
	if !sampled {
		k.sample = clockSample{} // all clocks are known
		k.updatePeerLag()
		return
	}
	k.sample.count++
	k.sample.lags[k.sample.count%heldComparisons] = 0
	k.updatePeerLag()
	kept := append(NeighboursOf(uint64(atomicptr.Load(k.host.Node).ID()), peers), k.slowest.Load())
	for _, peer := range peers {
		if !slices.Contains(kept, peer) {
			k.forget(peer)
		}
	}
}
