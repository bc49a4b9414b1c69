package clock

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
)

// A commit returns only when each node would begin its next transaction above it. So a node keeps a floor for each peer's clock: the time
// that the peer has shown, plus the monotonic time since that reading arrived. A slow reply only lowers it. Usually all floors have passed
// a commit's timestamp when its replication ends. Otherwise the commit waits for them, or announces the timestamp to the slowest peers.
//
// A floor stays true while its peer is stalled or cut off, because the peer's clock goes on. It does not survive a restart or a step of that
// clock: standing.go has the peer's duties then.
//
// The drift between two readings needs no allowance while it is below a round trip. A floor is lower than its clock by the trip of the
// reply, and the news of a commit needs the opposite trip to reach the peer.

const (
	// floorDrift lowers a floor by 100 µs per second when it is carried beyond its next reading.
	floorDrift = 10_000
	// maxAnnounced bounds the peers to which a commit announces its timestamp, so that its cost does not grow with the cluster.
	maxAnnounced = maxNodesWithoutPause - 1
	// toleratedLag is the wait that a commit in a large cluster accepts without an announcement. Synchronized clocks differ by less.
	// Otherwise the slowest nodes would serve a call for each commit of all others.
	toleratedLag = 8 * time.Millisecond
)

// A floor is a lower bound of a peer's cluster time. The zero floor is unknown.
type floor struct {
	asOf  time.Duration // monotonic time
	time  time.Time     // at asOf
	width time.Duration // the clock is at most that much later
	decay time.Duration // by how much the decay of its shift can still slow the clock
	// allowance is the drift since asOf by which time is lowered already.
	allowance time.Duration

	isServing bool // by the peer's report
}

// at returns the floor at a later monotonic time.
func (f floor) at(mono time.Duration) time.Time {
	elapsed := mono - f.asOf
	return f.time.Add(elapsed - min(f.decay, elapsed/shiftDecay))
}

// carriedTo returns the floor at a monotonic time, less the drift that no reading has ruled out.
func (f floor) carriedTo(mono time.Duration) floor {
	elapsed := mono - f.asOf
	if f.time.IsZero() || elapsed <= 0 {
		return f
	}
	drift := max(0, elapsed/floorDrift-f.allowance)
	return floor{asOf: mono, time: f.at(mono).Add(-drift), width: f.width + 2*drift, decay: max(0, f.decay-elapsed/shiftDecay), isServing: f.isServing}
}

// lessDrift returns the floor, less the drift that is possible between two monotonic times and after its reading.
func (f floor) lessDrift(from, to time.Duration) floor {
	if drift := (to - max(from, f.asOf)) / floorDrift; drift > 0 && !f.time.IsZero() {
		f.time = f.time.Add(-drift)
		f.width += 2 * drift
		f.allowance += drift
	}
	return f
}

// with returns the better of the floor and a new reading. A reading that contradicts the floor replaces it.
func (f floor) with(reading floor) floor {
	if reading.asOf < f.asOf { // concurrent readings can be recorded in either order
		return f
	}
	if gain := f.carriedTo(reading.asOf).time.Sub(reading.time); gain > 0 && gain <= reading.width {
		reading.time, reading.width = reading.time.Add(gain), reading.width-gain
	}
	return reading
}

// A trackedPeer is a node on which transactions may begin.
type trackedPeer struct {
	id consensus.NodeID

	announcing chan struct{} // has a token during an announcement
	announced  hlc.Timestamp // guarded by announcing; the latest timestamp that the peer has confirmed

	// Guarded by Monitor.readingsMu.
	floor      floor
	voidedAt   time.Duration // readings that began before this monotonic time are of another clock
	membership               // see standing.go
}

// voidFloor forgets a peer's floor, and makes the readings in progress not count.
func (p *trackedPeer) voidFloor(mono time.Duration) { p.floor, p.voidedAt = floor{}, mono }

// noteReading records a reading of a peer's clock that began at the monotonic time sent. reading is zero if the peer has not answered.
func (k *Monitor) noteReading(peer uint64, sent time.Duration, reading floor) {
	k.readingsMu.Lock()
	defer k.readingsMu.Unlock()
	switch p := k.tracked[consensus.NodeID(peer)]; {
	case p == nil || sent < p.voidedAt:
	case reading.time.IsZero():
		p.floor = p.floor.carriedTo(k.clock.mono())
	default:
		p.floor = p.floor.with(reading)
	}
}

// A peerFloor is the floor of a peer in a standing.
type peerFloor struct {
	floor
	peer *trackedPeer
}

// sortedFloors returns the floors that a commit must respect, the lowest first. The caller holds readingsMu.
func (k *Monitor) sortedFloors() (list []peerFloor) {
	mono, slowest := k.clock.mono(), k.hybrid.Wall().Add(-k.hybrid.Bound())
	for _, p := range k.tracked {
		f := p.floor
		switch beyondBound := slowest.Sub(f.at(mono).Add(f.width)); {
		case f.time.IsZero():
		case beyondBound > k.hybrid.Bound(), beyondBound > 0 && !f.isServing:
			continue // it is fenced, or about to be: no majority is close to both clocks
		case beyondBound > 0, f.at(mono).After(slowest):
			list = append(list, peerFloor{f, p})
			continue
		}
		// Only the bound is known. This node's shift may be decaying, and the other clocks follow it.
		list = append(list, peerFloor{floor{asOf: mono, time: slowest, decay: max(0, k.clock.shift())}, p})
	}
	slices.SortFunc(list, func(a, b peerFloor) int {
		return cmp.Or(a.at(mono).Compare(b.at(mono)), cmp.Compare(a.peer.id, b.peer.id))
	})
	return list
}

// lowestFloor returns a floor of all clocks in a sorted list, from a monotonic time on.
func lowestFloor(list []peerFloor, mono time.Duration) floor {
	lowest := floor{asOf: mono, time: list[0].at(mono)}
	for _, f := range list {
		lowest.decay = max(lowest.decay, f.decay-(mono-f.asOf)/shiftDecay)
	}
	return lowest
}

// AwaitVisible returns when all transactions that begin later, on any node, see a commit at ts.
func (k *Monitor) AwaitVisible(ctx context.Context, ts hlc.Timestamp) error {
	// First, so that a peer that this standing does not cover gets ts when it asks for this node's clock: see introduceTo.
	if err := k.ObserveAnnounced(ctx, ts); err != nil {
		return err
	}
	s := k.standing.Load()
	switch {
	case ts > s.until:
		sometimes("a node that is out of touch commits")
		return k.AwaitStrict(ctx, ts)
	case len(s.floors) == 0 || k.timeUntil(ts, s.lowest) <= 0:
		return nil
	}
	defer k.endWait(account.Begin(ctx))
	return k.awaitFloors(account.Without(ctx), ts, s.floors) // the round trips are only needed because clocks differ, so their parts do not count
}

// timeUntil returns how long a floor takes to reach a timestamp.
func (k *Monitor) timeUntil(ts hlc.Timestamp, f floor) time.Duration {
	left := ts.Sub(hlc.At(f.at(k.clock.mono())))
	if left <= 0 {
		return 0
	}
	return left + min(f.decay, left/(shiftDecay-1))
}

// awaitFloors returns when each peer has confirmed ts, or its floor has passed it.
func (k *Monitor) awaitFloors(ctx context.Context, ts hlc.Timestamp, floors []peerFloor) error {
	beyond := ts.Add(time.Microsecond) // clocks do not show the logical counter
	// An announcement must halve the wait, and save more than its own round trip: a peer may only seem slow because it is far away.
	var wait time.Duration
	var slow []peerFloor
	var tolerated time.Duration
	if len(floors) > maxAnnounced {
		tolerated = toleratedLag
	}
	for i, f := range slices.Backward(floors) {
		if left := k.timeUntil(beyond, f.floor); i < maxAnnounced && left > max(2*wait, f.width, tolerated) {
			slow = append(slow, f)
		} else {
			wait = max(wait, left)
		}
	}
	passed := time.Now().Add(wait)
	var interrupted atomic.Bool
	k.host.Parallel.ForEach(len(slow), func(i int) {
		untilPassed, cancel := context.WithTimeout(ctx, k.timeUntil(beyond, slow[i].floor))
		defer cancel()
		if k.announceTo(untilPassed, slow[i], ts) {
			return
		}
		sometimes("a commit waits for the clock of a silent node")
		<-untilPassed.Done()
		if ctx.Err() != nil {
			interrupted.Store(true)
		}
	})
	if left := time.Until(passed); left > 0 {
		tasks.Sleep(ctx, left)
		interrupted.Store(ctx.Err() != nil)
	}
	if interrupted.Load() {
		return context.Cause(ctx)
	}
	return nil
}

// announceTo advances a peer's clock to ts, unless an earlier announcement has. It reports whether the peer has confirmed that.
func (k *Monitor) announceTo(ctx context.Context, to peerFloor, ts hlc.Timestamp) bool {
	p := to.peer
	select {
	case p.announcing <- struct{}{}:
	case <-ctx.Done():
		return false
	}
	defer func() { <-p.announcing }()
	if ts <= p.announced {
		return true
	}
	// Above the commits that wait for the token, but not so far that the peer has to wait for them.
	at := max(ts, min(k.hybrid.Last(), hlc.At(to.at(k.clock.mono())).Add(k.hybrid.Bound())))
	if _, err := k.host.Node.Load().CallNode(ctx, p.id, protocol.ServiceAnnounce, protocol.AnnounceRequest{At: at}.Encode()); err != nil {
		return false
	}
	p.announced = at
	return true
}
