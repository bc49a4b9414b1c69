package cluster

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
)

const serviceHeartbeat = "cluster.beat"

// The versions of a heartbeat. A reply always has the first.
const (
	heartbeatVersion = 1
	versionWithPause = 2
)

// A heartbeat is the message that each node sends to the leader of the meta group in every
// interval, unless it pauses.
type heartbeat struct {
	epoch uint64
	lag   time.Duration // how late it was sent
	loads *loadFrame    // nil if the loads have not changed

	pause     time.Duration      // see heartbeatPause
	latePeers []consensus.NodeID // only with a pause
}

// encode encodes a heartbeat. Times are in nanoseconds.
//
//	version 1 | epoch | lag | load frame, if there is one
//	version 2 | epoch | lag | pause | count | late peers | load frame, if there is one
func (beat heartbeat) encode() []byte {
	data := binary.AppendUvarint(binary.AppendUvarint([]byte{heartbeatVersion}, beat.epoch), uint64(beat.lag))
	if beat.pause > 0 {
		data[0] = versionWithPause
		data = binary.AppendUvarint(binary.AppendUvarint(data, uint64(beat.pause)), uint64(len(beat.latePeers)))
		for _, id := range beat.latePeers {
			data = binary.AppendUvarint(data, uint64(id))
		}
	}
	if beat.loads != nil {
		data = beat.loads.append(data)
	}
	return data
}

func decodeHeartbeat(data []byte) (beat heartbeat, err error) {
	r := codec.Read(data)
	version := r.Byte()
	if version != heartbeatVersion && version != versionWithPause {
		return heartbeat{}, fmt.Errorf("cluster: heartbeat of version %x, expected %d or %d", data[:min(1, len(data))], heartbeatVersion, versionWithPause)
	}
	duration := func() time.Duration {
		d := r.Uvarint()
		if d > uint64(time.Hour) {
			r.Fail()
		}
		return time.Duration(d)
	}
	beat.epoch = r.Uvarint()
	beat.lag = duration()
	if version == versionWithPause {
		beat.pause = duration()
		for count := r.Uvarint(); count > 0 && !r.Bad; count-- {
			beat.latePeers = append(beat.latePeers, consensus.NodeID(r.Uvarint()))
		}
	}
	if r.Bad {
		return heartbeat{}, fmt.Errorf("cluster: heartbeat of %d bytes is malformed", len(data))
	}
	if len(r.Rest) > 0 {
		beat.loads, err = decodeLoadFrame(r.Rest)
	}
	return beat, err
}

// A heartbeatReply confirms the node's epoch, names the leader if the receiver does not lead, and
// reports the index that the node's view should have reached.
type heartbeatReply struct {
	leader      consensus.NodeID // 0 if the receiver leads or knows no leader
	changed     uint64           // index of the latest change of the meta group's State
	status      byte
	frameStatus byte // whether the load frame was applied
}

// The status of a heartbeat, as decided by the leader of the meta group.
const (
	heartbeatConfirmed   = iota
	heartbeatUnknownNode // not watched, perhaps not yet
	heartbeatDeadNode    // declared dead under this epoch, or started under a later one
	heartbeatUnconfirmed // accepted, but without a lease another node may lead by now
)

// encode encodes a reply:
//
//	version | status | status of the load frame | leader | latest change
func (reply heartbeatReply) encode() []byte {
	b := binary.AppendUvarint([]byte{heartbeatVersion, reply.status, reply.frameStatus}, uint64(reply.leader))
	return binary.AppendUvarint(b, reply.changed)
}

func decodeHeartbeatReply(data []byte) (heartbeatReply, error) {
	if len(data) < 3 || data[0] != heartbeatVersion {
		return heartbeatReply{}, fmt.Errorf("cluster: heartbeat reply %x is malformed", data)
	}
	leader, k := binary.Uvarint(data[3:])
	changed, j := binary.Uvarint(data[3+max(k, 0):])
	if k <= 0 || j <= 0 || 3+k+j != len(data) {
		return heartbeatReply{}, fmt.Errorf("cluster: heartbeat reply %x is malformed", data)
	}
	return heartbeatReply{consensus.NodeID(leader), changed, data[1], data[2]}, nil
}

// sendHeartbeats sends a heartbeat to the leader of the meta group in every interval that is not in a pause, without
// waiting for the previous reply. In each interval it also updates the circuit breakers, checks the disk, measures
// the loads when due, and stops the node if its storage has failed.
func (n *Node) sendHeartbeats() {
	t := time.NewTimer(consensus.UntilPulse(n.o.Interval))
	defer t.Stop()
	inFlight := make(chan struct{}, maxHeartbeatsInFlight)
	for i, lastSent := 0, time.Now(); ; i++ {
		select {
		case <-t.C:
			t.Reset(consensus.UntilPulse(n.o.Interval))
		case <-n.ctx.Done():
			return
		}
		if err := n.storageError(); err != nil { // without working storage the node must not count as live
			n.fail(err)
			return
		}
		now := time.Now()
		n.updateBreakers(now)
		n.checkSpeed()
		lag := max(0, now.Sub(lastSent)-n.o.Interval)
		lastSent = now
		if sinceMeasured := now.Sub(n.loadMeter.measuredAt); sinceMeasured >= min(loadInterval, n.o.LoadWindow/4) {
			n.loadMeter.measure(now)
		}
		to, ok := n.metaGroupTarget(i)
		if !ok || n.host.Stats().Stalled {
			continue // a stalled node must not appear live
		}
		beat, isDue := n.nextHeartbeat(to, now)
		if !isDue {
			continue
		}
		select {
		case inFlight <- struct{}{}:
		default:
			continue // too many heartbeats without a reply
		}
		n.pacer.awaited.Store(uint64(to))
		n.background.Go(func() {
			beat.lag, beat.loads = lag, n.loadMeter.nextFrame(to)
			n.sendHeartbeat(n.ctx, to, beat)
			n.pacer.awaited.CompareAndSwap(uint64(to), 0)
			<-inFlight
		})
	}
}

// loadInterval is the time between two measurements of the node's loads. A LoadWindow below 4 s shortens it.
const loadInterval = time.Second

// maxHeartbeatsInFlight bounds the heartbeats without a reply.
const maxHeartbeatsInFlight = 4

// sendHeartbeat sends one heartbeat and processes the reply: it learns the leader, confirms the
// view, or stops this node if it was declared dead. The view is confirmed as of the time of
// sending, because the reply may be older than its arrival.
func (n *Node) sendHeartbeat(ctx context.Context, to consensus.NodeID, beat heartbeat) {
	began := time.Now()
	var reply heartbeatReply
	var confirmedBy consensus.NodeID
	isLost := false
	defer func() {
		n.loadMeter.frameAnswered(to, beat.loads, reply.frameStatus)
		n.pacer.confirmedBy.Store(uint64(confirmedBy))
		switch {
		case confirmedBy != 0:
			n.pacer.hadLink.Store(true)
		case isLost && n.pacer.hadLink.Swap(false) && beat.pause > 0:
			n.view.endWatch() // the link may be broken, and a long watch would not notice for a while
		}
	}()
	if to == n.id.Node {
		reply = n.monitor.receive(to, beat)
	} else {
		short, cancel := context.WithTimeout(ctx, max(2*n.o.Interval, attemptTimeout/2, min(beat.pause, attemptTimeout)))
		defer cancel()
		data, err := n.net.Call(short, to, serviceHeartbeat, beat.encode())
		if err == nil {
			reply, err = decodeHeartbeatReply(data)
		}
		if err != nil {
			if isLost = ctx.Err() == nil; isLost { // otherwise the caller has given up, which says nothing about the leader
				n.metaLeader.CompareAndSwap(uint64(to), 0)
			}
			return
		}
		// Only a leader reports changes. It may not know this node's epoch yet.
		if reply.status == heartbeatUnknownNode && reply.changed == 0 && reply.leader != to && n.host.Leader(metaGroup).Node == to {
			n.notMetaLeader.Store(uint64(to))
		} else {
			n.notMetaLeader.CompareAndSwap(uint64(to), 0)
		}
	}
	if reply.leader != 0 {
		n.metaLeader.Store(uint64(reply.leader))
		return
	}
	switch reply.status {
	case heartbeatUnknownNode:
		if reply.changed == 0 { // it neither leads nor knows the leader, and never will if its replica has stopped
			n.metaLeader.CompareAndSwap(uint64(to), 0)
		}
	case heartbeatDeadNode:
		latest, cancel := context.WithTimeout(n.ctx, attemptTimeout)
		s, err := n.Latest(latest)
		cancel()
		if err == nil && n.isSuperseded(s) {
			n.failSuperseded()
			return
		}
		n.failDead()
	case heartbeatConfirmed, heartbeatUnconfirmed:
		n.metaLeader.Store(uint64(to))
		n.view.recordLatestChange(reply.changed)
		n.view.cancelStalledWatch(reply.changed)
		if reply.status == heartbeatConfirmed && n.view.state.Load().Index >= reply.changed {
			n.view.confirm(began)
			confirmedBy = to
		}
	}
}

// isDeclaredDead reports whether a node was declared dead under an epoch, which is final.
func isDeclaredDead(s *meta.State, id consensus.NodeID, epoch uint64) bool {
	node, ok := s.Node(id)
	return ok && node.Epoch == epoch && node.Condition == meta.Dead
}

// failDead stops a node that was declared dead.
func (n *Node) failDead() {
	n.fail(fmt.Errorf("cluster: node %d under epoch %d: %w: it was declared dead: restart it", n.id.Node, n.host.Epoch(), meta.ErrEpoch))
}

// serveHeartbeat passes another node's heartbeat to the liveness monitor, and returns the encoded heartbeatReply.
func (n *Node) serveHeartbeat(_ context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
	beat, err := decodeHeartbeat(req)
	if err != nil {
		return nil, err
	}
	return n.monitor.receive(from, beat).encode(), nil
}
