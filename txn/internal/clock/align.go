package clock

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// The shift of cluster time is not stored, and no node decides on it. Two rules make the nodes agree:
//
//   - A node follows the serving peers whose wall clocks agree with its own. So a node that starts or was suspended gets the time
//     of the others, and a wrong wall clock leads no other node.
//   - Cluster time is above the floor: the latest time that the node has stored or used. Each command of a shard has a closed
//     timestamp, so the logs of all releases show when they were last written. If no serving peer has reached the floor, all nodes
//     have restarted with an earlier clock, and skip ahead.
//
// A node learns the floor of a shard only once that has a quorum. Transactions may have begun before, at a time that hides the
// shard's latest rows. Leaseholders refuse their reads: see CheckBegunInTime.

// coldStartTimeout bounds how long a node without a serving peer waits for its replicas to apply their logs.
const coldStartTimeout = 2 * time.Second

// A peerClock is the latest knowledge of a peer's clock.
type peerClock struct {
	clockReport
	node   uint64
	offset hlc.Offset    // of cluster time
	extra  time.Duration // by how much its shift exceeds this node's
}

// wallOffset returns the offset of the peer's wall clock.
func (c peerClock) wallOffset() hlc.Offset {
	return hlc.Offset{Ahead: c.offset.Ahead - c.extra, Error: c.offset.Error}
}

// lead returns how far this node must move toward the peer: to its shift, but never beyond its time. So a step of one wall clock
// does not move the other nodes away from each other, and errors of measurement do not add up.
func (c peerClock) lead() time.Duration {
	return max(min(c.offset.Ahead, c.extra), min(0, max(c.offset.Ahead, c.extra)))
}

// An alignment is what a node knows when it decides on its cluster time.
type alignment struct {
	now, floor, void hlc.Timestamp
	serving          bool
	peers            []peerClock
	bound            time.Duration // of clock offsets
	overshoot        time.Duration // how far a node skips beyond the floor
}

// leader returns the peer to follow: the one with the latest time among those whose wall clocks agree. Peers that do not serve
// lead only each other, and only while no other does.
func (a alignment) leader() (leader peerClock, ok bool) {
	for _, serving := range []bool{true, a.serving} {
		for _, c := range a.peers {
			if c.serving == serving && !isFar(c.wallOffset(), a.bound) && (!ok || c.lead() > leader.lead()) {
				leader, ok = c, true
			}
		}
		if ok {
			break
		}
	}
	return leader, ok
}

// decide returns by how much cluster time must move, and the timestamp below which transactions have begun too early.
func (a alignment) decide() (move time.Duration, void hlc.Timestamp) {
	floor, reached := a.floor, hlc.Timestamp(0)
	for _, c := range a.peers {
		if c.serving {
			reached = max(reached, a.now.Add(c.offset.Ahead))
		}
		if !isFar(c.wallOffset(), a.bound) {
			floor = max(floor, c.floor)
		}
	}
	isBehind := func(now hlc.Timestamp) bool { return floor > now.Add(a.bound) }
	void = a.void
	switch leader, ok := a.leader(); {
	case !ok:
	case leader.serving && !a.serving && !isBehind(a.now.Add(leader.lead())):
		move, void = leader.lead(), leader.void // also back: the node has not used the time in between
	case leader.lead() > 0:
		if move = leader.lead(); a.now < leader.void { // otherwise the cluster was never behind, only that peer
			void = max(void, leader.void)
		}
	}
	if isBehind(a.now.Add(move)) && isBehind(reached) {
		return floor.Add(a.overshoot).Sub(a.now), floor
	}
	return move, void
}

// isFar reports whether an offset is too large for both nodes to serve, as in hlc.Verdict.
func isFar(o hlc.Offset, bound time.Duration) bool { return o.AtLeast() > bound*4/5 }

// knownClocks returns the clocks of those peers that have a recent reading. The caller holds readingsMu.
func (k *Monitor) knownClocks(peers []uint64) (list []peerClock) {
	now, shift := k.clock.read()
	for _, peer := range peers {
		if offset, ok := k.offsets.Of(peer, now); ok {
			r := k.reports[peer]
			list = append(list, peerClock{r, peer, offset, r.shift.at(k.clock.mono()) - shift})
		}
	}
	return list
}

// alignClock moves cluster time as the latest readings of the peers' clocks demand. It does nothing if there were more changes
// than the caller has seen, because these invalidate the readings.
func (k *Monitor) alignClock(peers []uint64, seen uint64) {
	bound := k.hybrid.Bound()
	k.readingsMu.Lock()
	defer k.readingsMu.Unlock()
	a := alignment{
		now: k.Wall(), floor: k.clockFloor(), void: hlc.Timestamp(k.void.Load()), serving: k.isServing(), peers: k.knownClocks(peers), bound: bound,
		// Versions are up to two bounds ahead of their command. The cluster may have gone on without a command, until
		// its next closed timestamp was due.
		overshoot: 3*bound + k.host.MaxIdleTime,
	}
	move, void := a.decide()
	if k.gate.count() != seen {
		return
	}
	k.void.Store(uint64(void))
	switch {
	case move.Abs() <= maxStep(k.hybrid)/4:
		return
	case move.Abs() <= bound:
		k.gate.noteChange(nil)
	default:
		sometimes("cluster time skips")
		k.gate.noteChange(&protocol.SkewedError{Offset: move.Abs(), Limit: bound, Bound: bound}) // the peers must know before a transaction begins
		k.host.Logger.Warn("txn: timestamps continue from those of the cluster, not from the wall clock", "ahead", k.clock.shift()+move)
	}
	k.clock.move(move)
	k.forgetAll()
}

// clockFloor returns a time that the cluster has reached. The hybrid clock may be ahead of that by the bound.
func (k *Monitor) clockFloor() hlc.Timestamp {
	return max(hlc.Timestamp(k.stored.Load()), k.hybrid.Last().Add(-k.hybrid.Bound()))
}

// NoteStoredTime raises the floor to a time that a shard has reached, and reports whether the node's clock is behind that. It
// then closes the gate.
func (k *Monitor) NoteStoredTime(written hlc.Timestamp) (behind bool) {
	bound := k.hybrid.Bound()
	Raise(&k.stored, written)
	ahead := written.Sub(k.Wall())
	if ahead > bound && k.IsTimeChecked() {
		k.gate.noteChange(&protocol.SkewedError{Offset: ahead, Limit: bound, Bound: bound})
	}
	return ahead > bound
}

// AwaitStoredTime returns when the node's clock is not behind the last command of a shard, or with the error of AwaitClockCheck.
func (k *Monitor) AwaitStoredTime(ctx context.Context, written hlc.Timestamp) error {
	for k.NoteStoredTime(written) {
		if err := k.AwaitClockCheck(ctx); err != nil {
			return err
		}
	}
	return k.AwaitClockCheck(ctx)
}

// recoverClockFloor learns the floor from the logs of the node's replicas, before its first transaction. Only a node without a
// serving peer needs that. Without a quorum, it has only what the replicas have applied.
func (k *Monitor) recoverClockFloor(hasQuorum bool) {
	if hasQuorum {
		ctx, cancel := context.WithTimeout(k.host.Context, coldStartTimeout)
		defer cancel()
		if err := k.host.Node.Load().CatchUp(ctx); err != nil {
			k.host.Logger.Debug("txn: some shards do not show yet when they were last written", "err", err)
		}
	}
	k.host.VisitStoredTimes(func(written hlc.Timestamp) { k.NoteStoredTime(written) })
}

// CheckBegunInTime refuses the read of a transaction that began while cluster time was behind the floor. A later one that reads at
// an old timestamp is in order, and so is one that has advanced its timestamp.
func (k *Monitor) CheckBegunInTime(v *protocol.ReadView) error {
	if uint64(max(v.Txn.Start, v.At)) >= k.void.Load() {
		return nil
	}
	return &protocol.Refusal{Reason: protocol.Expired, Text: "the nodes' clocks were behind the stored data when it began"}
}
