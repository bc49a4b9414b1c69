package cluster

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// If each node sent a heartbeat in each interval, the leader of the meta group would work in proportion to the cluster. So in a large
// cluster a node pauses between heartbeats while it has nothing to say, and the leader receives about as many as in a small one. Each
// purpose of a heartbeat has its own reason to end the pause:
//
//   - Failure detection. The nodes that share a shard exchange heartbeats anyway, and report a peer that falls silent. The leader then
//     disregards that peer's pause. The failure of a node without peers, which no request depends on, shows a pause later.
//   - Loads. A change of a replica or of its role is reported at once. Rates are averages, and wait.
//   - The age of the view. A caller that needs a recent one asks for it: see ConfirmView.

// heartbeatsPerInterval is how many heartbeats the leader of a large cluster receives in an interval: as many as among three nodes.
const heartbeatsPerInterval = 2

// heartbeatPause returns by how much the time between two heartbeats may exceed the interval. Several fit into the time after which a node
// is declared dead, and two into a load window.
func (n *Node) heartbeatPause(s *meta.State) time.Duration {
	nodes := s.NodeCount()
	if nodes <= maxNodesMonitoringAll {
		return 0
	}
	period := min(n.o.Interval*time.Duration(nodes)/heartbeatsPerInterval, n.o.DeadAfter/8, n.o.LoadWindow/2)
	return max(period.Truncate(n.o.Interval)-n.o.Interval, 0)
}

// A heartbeatPacer decides which intervals have a heartbeat.
type heartbeatPacer struct {
	// confirmedBy is the leader that has confirmed the latest heartbeat and the view, 0 if none has.
	confirmedBy atomic.Uint64
	// hadLink says that a heartbeat was confirmed since the last lost one. One whose caller has given up is neither.
	hadLink atomic.Bool
	// awaited is the node whose reply to the latest regular heartbeat is outstanding, 0 if none is.
	awaited atomic.Uint64

	// Only for sendHeartbeats.
	due    time.Time // of the next heartbeat at the latest
	peers  []consensus.NodeID
	placed uint64 // of the State that has these peers
}

// nextHeartbeat returns the heartbeat for the node that leads the meta group, without loads, and false if it can wait.
func (n *Node) nextHeartbeat(to consensus.NodeID, now time.Time) (heartbeat, bool) {
	p, state := &n.pacer, n.view.state.Load()
	beat := heartbeat{epoch: n.host.Epoch(), pause: n.heartbeatPause(state)}
	if beat.pause == 0 {
		return beat, true
	}
	beat.latePeers = n.latePeers(state)
	self, known := state.Node(n.id.Node)
	switch {
	case !now.Before(p.due), to == n.id.Node:
	case p.awaited.Load() == uint64(to): // further heartbeats of all nodes would keep a slow leader slow
		return beat, false
	case p.confirmedBy.Load() != uint64(to): // the last heartbeat may be lost, so the leader may know of no pause
	case !known || self.Condition != meta.Live: // it is being probed
	case len(beat.latePeers) > 0, n.loadMeter.hasNewRoles():
	default:
		return beat, false
	}
	p.due = now.Add(beat.pause + n.o.Interval/2) // the next pulse after the pause, even if its timer is early
	return beat, true
}

// latePeers returns the live nodes that share a shard with this one and have just fallen silent. It omits those that have been silent for
// long: the leader has probed them, and only the link to this node is broken.
func (n *Node) latePeers(s *meta.State) (late []consensus.NodeID) {
	p := &n.pacer
	if p.placed != s.Placed {
		p.placed, p.peers = s.Placed, p.peers[:0]
		for _, sh := range s.Shards() {
			if _, isHere := sh.On(n.id.Node); isHere {
				for _, m := range sh.Members {
					p.peers = append(p.peers, m.Node)
				}
			}
		}
		slices.Sort(p.peers)
		p.peers = slices.Compact(p.peers)
	}
	for _, id := range p.peers {
		if _, isLate, isSilent := n.host.Silence(id); isLate && !isSilent {
			if peer, known := s.Node(id); known && peer.Condition == meta.Live {
				late = append(late, id)
			}
		}
	}
	return late
}

const (
	// confirmAttempts covers a leader that has moved during the pause, and then a change that is still on its way.
	confirmAttempts = 3
	confirmTimeout  = 400 * time.Millisecond
)

// ConfirmView asks the leader of the meta group whether the node's View is the latest, if it is older than maxAge because heartbeats
// pause. The age of the View shows the result.
func (n *Node) ConfirmView(ctx context.Context, maxAge time.Duration) {
	isRecent := func() bool {
		_, age := n.View()
		return age >= 0 && age <= maxAge
	}
	pause := n.heartbeatPause(n.view.state.Load())
	if pause == 0 || isRecent() || n.host.Stats().Stalled { // a stalled node must not appear live
		return
	}
	if _, age := n.View(); age > pause+2*n.o.Interval+confirmTimeout {
		return // the regular heartbeats fail, and come in each interval now: another one would only make the caller wait
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	for i := range confirmAttempts {
		to, ok := n.metaGroupTarget(i)
		if !ok {
			return
		}
		n.sendHeartbeat(ctx, to, heartbeat{epoch: n.host.Epoch(), pause: pause})
		if isRecent() {
			return
		}
		if _, err := n.Await(ctx, func(s *meta.State) bool { return s.Index >= n.view.latestChange.Load() }); err != nil || ctx.Err() != nil {
			return
		}
	}
}
