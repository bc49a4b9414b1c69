package txn

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// serviceClock returns a node's cluster time: see clockRequest.
const serviceClock = "txn.clock"

// What a clockRequest asks for.
const (
	askForTime    = 0
	askToMeasure  = 1 // the node measures the caller's clock anew
	askForSlowest = 2 // the reply also names the peer with the slowest clock
)

// A clockReport is what a node tells about its cluster time, beyond the time itself.
type clockReport struct {
	shift       clockShift
	serving     bool          // see clockMonitor.isServing
	floor, void hlc.Timestamp // see clockalign.go; the floor is 0 while the node serves
	legacy      bool          // the node has sent no report: its release has no shift
}

// serveClock returns cluster time.
func (k *clockMonitor) serveClock(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
	q := parseClock(req)
	if q.ask == askToMeasure && k.host.node.Load() != nil {
		k.measureAnew(ctx, uint64(from))
	}
	serving := k.isServing() // first, because a node corrects its time before it serves
	now, shift := k.clock.read()
	reply := clockReply{time: now, slowest: k.slowest.Load(), hasReport: q.wantsReport, shift: shift, serving: serving}
	if q.wantsReport && !serving {
		reply.floor = k.clockFloor()
	}
	reply.void = hlc.Timestamp(k.void.Load())
	return reply.encode(q), nil
}

// forget drops the readings of a peer's clock. The caller holds readingsMu.
func (k *clockMonitor) forget(peer uint64) {
	k.offsets.Forget(peer)
	delete(k.reports, peer)
}

// forgetAll drops all readings. The caller holds readingsMu.
func (k *clockMonitor) forgetAll() {
	for peer := range k.reports {
		k.forget(peer)
	}
}

// updatePeerLag sets peerLag from the latest measurements. It leaves out their errors: those are below the time in which any message
// reaches the peer, also one of a client. It also leaves out a clock beyond the bound, whose node serves nothing. The caller holds readingsMu.
func (k *clockMonitor) updatePeerLag() {
	now := k.hybrid.Wall()
	lag, slowest := time.Duration(0), consensus.NodeID(0)
	for _, peer := range k.announceTargets(true) { // a node that starts may not be live yet
		if offset, ok := k.offsets.Of(uint64(peer), now); ok && -offset.Ahead <= k.hybrid.Bound() && -offset.Ahead > lag {
			lag, slowest = -offset.Ahead, peer
		}
	}
	k.slowest.Store(uint64(slowest))
	k.peerLag.Store(int64(k.sample.hold(lag)))
}

// requestMeasurements makes the peers that answer measure this node's clock, before it serves after a start or a step. Until then they
// might not announce their commits to it. Those that are far may follow this node, so it reads their clocks again.
func (k *clockMonitor) requestMeasurements(peers []uint64) {
	ctx, cancel := context.WithTimeout(k.host.context, compareTimeout)
	defer cancel()
	far := make([]uint64, len(peers))
	k.host.parallel.forEach(len(peers), func(i int) {
		offset, answers := k.offsets.Of(peers[i], k.hybrid.Wall())
		if !answers {
			return
		}
		_, _ = k.host.node.Load().CallNode(ctx, consensus.NodeID(peers[i]), serviceClock, clockRequest{ask: askToMeasure}.encode()) // or at their next comparison
		if isFar(offset, k.hybrid.Bound()) {
			far[i] = peers[i]
		}
	})
	k.measureOffsets(slices.DeleteFunc(far, func(peer uint64) bool { return peer == 0 }), nil)
}

// measureAnew replaces the readings of a peer's clock, and follows it if need be. It retries, because calls to a node that was down
// are refused for a moment.
func (k *clockMonitor) measureAnew(ctx context.Context, peer uint64) {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	k.announcer.noteStarting(peer)
	k.readingsMu.Lock()
	k.forget(peer)
	k.readingsMu.Unlock()
	for ; ctx.Err() == nil; sleep(ctx, 5*time.Millisecond) {
		seen := k.gate.count()
		k.measureOffsets([]uint64{peer}, nil)
		k.readingsMu.Lock() // so that endComparison does not drop the reading before it counts
		_, known := k.offsets.Of(peer, k.hybrid.Wall())
		if known {
			k.updatePeerLag()
		}
		k.readingsMu.Unlock()
		if !known {
			continue
		}
		// Otherwise the node begins no transaction before its next comparison, and its other readings may be from before a step.
		if k.isTimeChecked() {
			k.alignClock(k.peers(), seen)
		}
		return
	}
}

// peers returns the other live nodes that this node knows.
func (k *clockMonitor) peers() (list []uint64) {
	n := k.host.node.Load()
	s, _ := n.View()
	for _, other := range s.Nodes() {
		if other.Condition == meta.Live && other.ID != n.ID() {
			list = append(list, uint64(other.ID))
		}
	}
	return list
}

// readClock asks a peer for its cluster time. Unless slowest is nil, it stores there the peer's slowest peer.
func (k *clockMonitor) readClock(ctx context.Context, peer consensus.NodeID, slowest *uint64) (time.Time, clockReport, error) {
	n := k.host.node.Load()
	view, _ := n.View()
	other, known := view.Node(peer)
	q := clockRequest{wantsReport: view.Format >= meta.FormatClockSample || (known && other.Formats.Max >= meta.FormatClockSample)}
	if slowest != nil {
		q = clockRequest{ask: askForSlowest, wantsReport: true}
	}
	b, err := n.CallNode(ctx, peer, serviceClock, q.encode())
	if err != nil {
		return time.Time{}, clockReport{}, err
	}
	reply, err := parseClockReply(b, q)
	if slowest != nil {
		*slowest = reply.slowest
	}
	if !reply.hasReport {
		return reply.time, clockReport{serving: true, legacy: true}, err
	}
	shift := clockShift{reply.shift, k.clock.mono()}
	return reply.time, clockReport{shift: shift, serving: reply.serving, floor: reply.floor, void: reply.void}, err
}

// addReading records a round trip to a peer, unless this node's clock has changed since it had seen that many changes. If the
// peer's shift has changed, its earlier readings are of another clock.
func (k *clockMonitor) addReading(peer uint64, t hlc.RoundTrip, report clockReport, seen uint64) {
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
		k.host.logger.Debug("txn: invalid clock reading", "peer", peer, "err", err)
	}
}

// measureOffsets reads the clock of each peer, and records its offset and the round-trip time. slowest is nil, or has an element
// for each peer, which gets the peer's slowest peer.
func (k *clockMonitor) measureOffsets(peers, slowest []uint64) {
	ctx, cancel := context.WithTimeout(k.host.context, compareTimeout)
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
			seen, began, t := k.gate.count(), time.Now(), hlc.RoundTrip{Sent: k.hybrid.Wall()}
			k.readingsMu.Unlock()
			shown, report, err := k.readClock(ctx, consensus.NodeID(peer), hint)
			t.Shown, t.Received = shown, k.hybrid.Wall()
			if err != nil {
				if ctx.Err() != nil {
					k.measureRoundTrip(peer)
				}
				return
			}
			k.roundTrips.record(peer, time.Since(began))
			k.addReading(peer, t, report, seen)
		})
	}
	work.Wait()
}
