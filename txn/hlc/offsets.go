package hlc

import (
	"fmt"
	"sync"
	"time"
)

// Offsets estimates the offsets between the wall clocks of other nodes and this node's. Use
// NewOffsets.
type Offsets struct {
	bound time.Duration
	mu    sync.Mutex
	peers map[uint64]*window // guarded by mu
}

// The estimate of a peer is the most accurate of its latest round trips. Clocks drift, so round
// trips older than staleAfter do not count.
const (
	maxRoundTrips = 8
	staleAfter    = 10 * time.Second
)

// A RoundTrip is a round trip that asked a peer for its time. Sent and Received are times of this node's
// clock; Shown is the peer's time in between.
type RoundTrip struct{ Sent, Shown, Received time.Time }

// An Offset estimates how far a peer's clock is ahead of this node's, to within Error.
type Offset struct{ Ahead, Error time.Duration }

// AtLeast returns the lower bound of the difference between the clocks.
func (o Offset) AtLeast() time.Duration { return max(0, o.Ahead.Abs()-o.Error) }

// A window holds the latest round trips to a peer.
type window struct {
	trips [maxRoundTrips]RoundTrip
	next  int
}

// NewOffsets returns an estimator. bound is the largest tolerated offset between two clocks; see Clock.
func NewOffsets(bound time.Duration) *Offsets {
	return &Offsets{bound: bound, peers: map[uint64]*window{}}
}

// Add records a round trip to a peer. It returns an error if the trip ends before it begins,
// because this node's clock was set back.
func (o *Offsets) Add(peer uint64, t RoundTrip) error {
	if t.Received.Before(t.Sent) {
		return fmt.Errorf("hlc: trip to node %d from %v to %v: it ends before it begins", peer, t.Sent, t.Received)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	w := o.peers[peer]
	if w == nil {
		w = &window{}
		o.peers[peer] = w
	}
	w.trips[w.next%maxRoundTrips] = t
	w.next++
	return nil
}

// Forget drops the round trips to a peer.
func (o *Offsets) Forget(peer uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.peers, peer)
}

// Of returns the best estimate of a peer's clock, and false if no trip to it is recent.
func (o *Offsets) Of(peer uint64, now time.Time) (Offset, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.bestEstimate(peer, now)
}

// bestEstimate returns the estimate of the shortest round trip to a peer within staleAfter of now, and false if there is
// none. The caller holds mu.
func (o *Offsets) bestEstimate(peer uint64, now time.Time) (best Offset, ok bool) {
	w := o.peers[peer]
	if w == nil {
		return Offset{}, false
	}
	for _, t := range w.trips[:min(w.next, maxRoundTrips)] {
		// This clock may have been set, in either direction.
		if now.Sub(t.Received).Abs() > staleAfter {
			continue
		}
		half := t.Received.Sub(t.Sent) / 2
		if e := (Offset{Ahead: t.Shown.Sub(t.Sent.Add(half)), Error: half}); !ok || e.Error < best.Error {
			best, ok = e, true
		}
	}
	return best, ok
}

// A Verdict is the result of comparing this node's clock with those of its peers.
type Verdict struct {
	// Peers is the number of peers. Known of them have a recent estimate, and Far of those are more
	// than four fifths of the bound away.
	Peers, Known, Far int
	// Worst is the largest difference that is certain, and Node the peer that has it.
	Worst time.Duration
	Node  uint64
}

// Fence reports whether the node must stop serving, because its clock is too far from those of a
// majority of all nodes, itself included. Two nodes alone cannot determine which clock is wrong.
func (v Verdict) Fence() bool { return 2*v.Far > v.Peers+1 }

// Judge compares this node's clock with those of all its peers.
func (o *Offsets) Judge(peers []uint64, now time.Time) Verdict {
	o.mu.Lock()
	defer o.mu.Unlock()
	v := Verdict{Peers: len(peers)}
	for _, peer := range peers {
		e, ok := o.bestEstimate(peer, now)
		if !ok {
			continue
		}
		v.Known++
		offset := e.AtLeast()
		if offset > o.bound*4/5 {
			v.Far++
		}
		if offset > v.Worst {
			v.Worst, v.Node = offset, peer
		}
	}
	return v
}
