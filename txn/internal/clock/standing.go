package clock

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// Commits cannot wait for a failed node for ever, and a floor is wrong once its clock is set back. So a node may rely on the commit waits
// of its peers only while it is in good standing:
//
//   - It is a member: the meta group has called it live within a term. Peers keep its floor for longer than that after they have seen it
//     fail. A node that is no member may not know all others, so it commits as at the strict level.
//   - It is known: each peer has read its clock anew since it has started, was suspect or fenced, or its clock has changed.
//
// Otherwise its transactions have an uncertainty interval, as at the strict level, which needs no other node.

// Terms of membership. They outlast an election of the meta group, and in a large cluster the pause between two heartbeats.
const (
	smallClusterTerm = 4 * time.Second
	largeClusterTerm = 10 * time.Second
)

func termFor(nodes int) time.Duration {
	if nodes > maxNodesWithoutPause {
		return largeClusterTerm
	}
	return smallClusterTerm
}

// A standing is the result of the latest comparison for transactions. It is immutable.
type standing struct {
	from    hlc.Timestamp // an earlier reading of the clock may precede the last introduction
	until   hlc.Timestamp // end of the node's term
	isKnown bool          // until the next change of the clock
	changes uint64        // count of the gate

	floors []peerFloor // the lowest first
	lowest floor       // of all of them
}

// A condition identifies a version of a node's record in the meta group. It is zero for a node without one.
type condition struct {
	epoch, told uint64
	isLive      bool
}

func conditionIn(view *meta.State, id consensus.NodeID) condition {
	n, ok := view.Node(id)
	if !ok {
		return condition{}
	}
	return condition{n.Epoch, n.Told, n.Condition == meta.Live}
}

// A membership is what this node knows about the standing of a peer, and about its own standing there.
type membership struct {
	condition condition
	since     time.Duration // monotonic time at which this node has first seen the condition, or the peer has introduced itself
	isUnaware bool          // its floor of this node's clock may be wrong
}

// ownStanding is the node's part of the next standing. Monitor.readingsMu guards it.
type ownStanding struct {
	condition condition     // the latest live one
	termEnd   time.Duration // monotonic time
	changes   uint64        // count of the gate when the peers were last marked as unaware
	caughtUp  hlc.Timestamp // the clock after the last introduction
	steppedAt time.Duration // monotonic time of the last change of the clock after the start, 0 if none
}

// IsInStanding reports whether all acknowledged commits are below a timestamp that the node's clock has just returned.
func (k *Monitor) IsInStanding(now hlc.Timestamp) bool {
	s := k.standing.Load()
	return s.isKnown && s.from <= now && now <= s.until && s.changes == k.gate.count()
}

// publishStanding makes the present knowledge count for transactions. The caller holds readingsMu.
func (k *Monitor) publishStanding() {
	now, mono := k.Wall(), k.clock.mono()
	s := &standing{from: k.own.caughtUp, isKnown: !k.IsFenced(), changes: k.own.changes, floors: k.sortedFloors()}
	if k.own.termEnd > mono {
		s.until = now.Add(k.own.termEnd - mono)
	}
	for _, p := range k.tracked {
		s.isKnown = s.isKnown && !p.isUnaware
	}
	if len(s.floors) > 0 {
		s.lowest = lowestFloor(s.floors, k.clock.mono())
	}
	k.standing.Store(s)
}

// track returns the state of a peer, whose floor counts from the next standing on. The caller holds readingsMu.
func (k *Monitor) track(id consensus.NodeID) *trackedPeer {
	p := k.tracked[id]
	if p == nil {
		mono := k.clock.mono()
		p = &trackedPeer{id: id, announcing: make(chan struct{}, 1)}
		// A node that appears reads all clocks by itself. But it may have read this one just before a step.
		p.since, p.isUnaware = mono, k.own.steppedAt != 0 && mono-k.own.steppedAt < smallClusterTerm
		k.tracked[id] = p
	}
	return p
}

// renewMembership begins a comparison. It extends the node's term, and brings the tracked peers in line with the view.
func (k *Monitor) renewMembership(clockChanged bool) {
	n := k.host.Node.Load()
	n.ConfirmView(k.host.Context, largeClusterTerm*3/5)
	k.readingsMu.Lock()
	defer k.readingsMu.Unlock()
	before := k.clock.mono()
	view, age := n.View()
	mono := k.clock.mono()
	var viewAsOf time.Duration // a view with the node's present epoch is later than the origin of monotonic time
	if age >= 0 {
		viewAsOf = max(0, before-age)
	}

	// Peers may have dropped this node while it was not live, and have not told it about their restarts and steps.
	self := conditionIn(view, n.ID())
	isMember := self.isLive && self.epoch == n.Epoch()
	hasReturned := isMember && self != k.own.condition
	if isMember {
		k.own.condition, k.own.termEnd = self, viewAsOf+termFor(view.NodeCount())
	}
	for _, other := range view.Nodes() {
		// The term of a suspect may not have ended, and this node cannot tell unless it has seen it fail.
		if other.ID != n.ID() && (other.Condition == meta.Live || (hasReturned && other.Condition == meta.Suspect)) {
			k.track(other.ID)
		}
	}
	if clockChanged && k.started.Load() {
		k.own.steppedAt = mono
	}
	k.own.changes = k.changes

	// A peer may count one node more. The commits of its term must also have passed on all clocks.
	patience := termFor(view.NodeCount()+1) + 3*k.hybrid.Bound()
	for id, p := range k.tracked {
		if c := conditionIn(view, id); c != p.condition {
			p.condition, p.since = c, mono
		}
		p.isUnaware = p.isUnaware || clockChanged || hasReturned
		switch {
		case !p.condition.isLive && viewAsOf-p.since > patience:
			sometimes("commits stop waiting for a failed node")
			delete(k.tracked, id)
		case hasReturned:
			p.voidFloor(mono)
		case !p.condition.isLive:
			p.floor = p.floor.carriedTo(mono) // no comparison reads it
		}
	}
}

// unawarePeers returns the live peers that must read this node's clock anew.
func (k *Monitor) unawarePeers() (list []uint64) {
	k.readingsMu.Lock()
	defer k.readingsMu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(k.tracked)) {
		if p := k.tracked[id]; p.isUnaware && p.condition.isLive {
			list = append(list, uint64(id))
		}
	}
	return list
}

// markAllUnaware makes the node introduce itself to all peers again.
func (k *Monitor) markAllUnaware() {
	k.readingsMu.Lock()
	defer k.readingsMu.Unlock()
	for _, p := range k.tracked {
		p.isUnaware = true
	}
}

// introduce makes the unaware peers that answer measure this node's clock. Those that are far may then follow this node, so it reads
// their clocks again.
func (k *Monitor) introduce() {
	peers := k.unawarePeers()
	if len(peers) == 0 {
		return
	}
	far := make([]uint64, len(peers))
	k.host.Parallel.ForEach(len(peers), func(i int) {
		offset, answers := k.offsets.Of(peers[i], k.hybrid.Wall())
		if !answers {
			return
		}
		k.introduceTo(consensus.NodeID(peers[i]))
		if isFar(offset, k.hybrid.Bound()) {
			far[i] = peers[i]
		}
	})
	k.measureOffsets(slices.DeleteFunc(far, func(peer uint64) bool { return peer == 0 }), nil)
}

// introduceTo makes a peer replace its floor of this node's clock. Then it advances this node's clock to the peer's, which is above
// the commits that have relied on the old floor, or on none. After a failure the peer stays unaware.
func (k *Monitor) introduceTo(peer consensus.NodeID) {
	// The peer needs a round trip of its own to measure, so there are three.
	ctx, cancel := context.WithTimeout(k.host.Context, max(compareTimeout, 2*k.roundTrips.timeout(uint64(peer))))
	defer cancel()
	if _, err := k.host.Node.Load().CallNode(ctx, peer, protocol.ServiceClock, protocol.ClockRequest{Ask: protocol.AskToMeasure}.Encode()); err != nil {
		return
	}
	if _, err := k.announce(ctx, []consensus.NodeID{peer}, protocol.AnnounceRequest{}); err != nil {
		return
	}
	k.readingsMu.Lock()
	defer k.readingsMu.Unlock()
	k.tracked[peer].isUnaware = false // only this comparison removes peers
	k.own.caughtUp = k.hybrid.Last()
}
