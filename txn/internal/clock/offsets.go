package clock

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
)

// A clockReport is what a node tells about its cluster time, beyond the time itself.
type clockReport struct {
	shift       clockShift
	serving     bool          // see Monitor.isServing
	floor, void hlc.Timestamp // see align.go; the floor is 0 while the node serves
}

// ServeClock returns cluster time.
func (k *Monitor) ServeClock(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
	q := protocol.ParseClock(req)
	if q.Ask == protocol.AskToMeasure && k.host.Node.Load() != nil {
		k.measureAnew(ctx, uint64(from))
	}
	serving := k.isServing() // first, because a node corrects its time before it serves
	now, shift := k.clock.read()
	reply := protocol.ClockReply{Time: now, Slowest: k.slowest.Load(), HasReport: q.WantsReport, Shift: shift, Serving: serving}
	if q.WantsReport && !serving {
		reply.Floor = k.clockFloor()
	}
	reply.Void = hlc.Timestamp(k.void.Load())
	return reply.Encode(q), nil
}

// forget drops the readings of a peer's clock. The caller holds readingsMu.
func (k *Monitor) forget(peer uint64) {
	k.offsets.Forget(peer)
	delete(k.reports, peer)
}

// forgetAll drops all readings. The caller holds readingsMu.
func (k *Monitor) forgetAll() {
	for peer := range k.reports {
		k.forget(peer)
	}
}

// findSlowest sets slowest and outlier from the latest measurements. It leaves out a clock beyond the bound, whose node serves nothing.
// The caller holds readingsMu.
func (k *Monitor) findSlowest() {
	now := k.hybrid.Wall()
	var lag time.Duration
	var slowest consensus.NodeID
	var buf [8]clockOffset
	certain := buf[:0]
	for _, peer := range k.targets() { // a node that starts may not be live yet
		offset, ok := k.offsets.Of(uint64(peer), now)
		if !ok {
			continue
		}
		certain = append(certain, clockOffset{uint64(peer), time.Duration(cmp.Compare(offset.Ahead, 0)) * offset.AtLeast()})
		if offset.Ahead < 0 && -offset.Ahead <= k.hybrid.Bound() && offset.AtLeast() > lag {
			lag, slowest = offset.AtLeast(), peer
		}
	}
	k.slowest.Store(uint64(slowest))
	k.outlier.Store(findOutlier(certain))
}

// measureAnew replaces the readings and the floor of a peer's clock, and follows it if need be.
func (k *Monitor) measureAnew(ctx context.Context, peer uint64) {
	k.announcer.noteStarting(peer)
	k.readingsMu.Lock()
	k.forget(peer)
	p, mono := k.track(consensus.NodeID(peer)), k.clock.mono()
	p.since = mono // this node's view may not show yet that the peer is live again
	p.voidFloor(mono)
	k.readingsMu.Unlock()
	seen, known := k.awaitReading(ctx, peer)
	k.readingsMu.Lock()
	k.publishStanding() // also with an unknown floor, because the peer takes the reply for a promise
	k.readingsMu.Unlock()
	// Otherwise the node begins no transaction before its next comparison, and its other readings may be from before a step.
	if known && k.IsTimeChecked() {
		k.alignClock(k.peers(), seen)
	}
}

// awaitReading reads a peer's clock, and returns the count of the gate before that. It retries, because calls to a node that was down are
// refused for a moment.
func (k *Monitor) awaitReading(ctx context.Context, peer uint64) (seen uint64, known bool) {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	for ; ctx.Err() == nil; tasks.Sleep(ctx, 5*time.Millisecond) {
		seen = k.gate.count()
		k.measureOffsets([]uint64{peer}, nil)
		k.readingsMu.Lock() // so that endComparison does not drop the reading before it counts
		if _, known = k.offsets.Of(peer, k.hybrid.Wall()); known {
			k.findSlowest()
		}
		k.readingsMu.Unlock()
		if known {
			break
		}
	}
	return seen, known
}

// peers returns the other live nodes that this node knows.
func (k *Monitor) peers() (list []uint64) {
	n := k.host.Node.Load()
	s, _ := n.View()
	for _, other := range s.Nodes() {
		if other.Condition == meta.Live && other.ID != n.ID() {
			list = append(list, uint64(other.ID))
		}
	}
	return list
}

// readClock asks a peer for its cluster time. Unless slowest is nil, it stores there the peer's slowest peer.
func (k *Monitor) readClock(ctx context.Context, peer consensus.NodeID, slowest *uint64) (time.Time, clockReport, error) {
	n := k.host.Node.Load()
	q := protocol.ClockRequest{WantsReport: true}
	if slowest != nil {
		q.Ask = protocol.AskForSlowest
	}
	b, err := n.CallNode(ctx, peer, protocol.ServiceClock, q.Encode())
	if err != nil {
		return time.Time{}, clockReport{}, err
	}
	reply, err := protocol.ParseClockReply(b, q)
	if slowest != nil {
		*slowest = reply.Slowest
	}
	shift := clockShift{reply.Shift, k.clock.mono()}
	return reply.Time, clockReport{shift: shift, serving: reply.Serving, floor: reply.Floor, void: reply.Void}, err
}

// addReading records a round trip to a peer, unless this node's clock has changed since it had seen that many changes. If the
// peer's shift has changed, its earlier readings are of another clock.
func (k *Monitor) addReading(peer uint64, t hlc.RoundTrip, report clockReport, seen uint64) {
	k.readingsMu.Lock()
	defer k.readingsMu.Unlock()
	if k.gate.count() != seen {
		return
	}
	if (report.shift.size - k.reports[peer].shift.at(report.shift.asOf)).Abs() > maxStep(k.hybrid)/4 {
		k.forget(peer)
	}
	k.reports[peer] = report
	if err := k.offsets.Add(peer, t); err != nil {
		k.host.Logger.Debug("txn: invalid clock reading", "peer", peer, "err", err)
	}
}

// measureOffsets reads the clock of each peer, and records its offset, its floor and the round-trip time. slowest is nil, or has an element
// for each peer, which gets the peer's slowest peer.
func (k *Monitor) measureOffsets(peers, slowest []uint64) {
	timeout := compareTimeout
	if k.IsClusterLarge() { // under overload each timeout would cost another call, and start heartbeats with that peer
		timeout = min(max(timeout, 4*k.RoundTrip()), compareInterval)
	}
	ctx, cancel := context.WithTimeout(k.host.Context, timeout)
	defer cancel()
	var work sync.WaitGroup
	slots := make(chan struct{}, maxConcurrentMeasurements)
	for i, peer := range peers {
		var hint *uint64
		if slowest != nil {
			hint = &slowest[i]
		}
		slots <- struct{}{}
		work.Go(func() {
			defer func() { <-slots }()
			k.readingsMu.Lock() // alignClock counts a change before it makes it
			seen, sent, t := k.gate.count(), k.clock.mono(), hlc.RoundTrip{Sent: k.hybrid.Wall()}
			k.readingsMu.Unlock()
			shown, report, err := k.readClock(ctx, consensus.NodeID(peer), hint)
			t.Shown, t.Received = shown, k.hybrid.Wall()
			received := k.clock.mono()
			if err != nil {
				k.noteReading(peer, sent, floor{})
				if ctx.Err() != nil {
					k.measureRoundTrip(peer)
				}
				return
			}
			k.roundTrips.recordReading(peer, received-sent)
			k.noteReading(peer, sent, floor{asOf: received, time: shown, width: received - sent, decay: max(0, report.shift.size), isServing: report.serving})
			k.addReading(peer, t, report, seen)
		})
	}
	work.Wait()
}
