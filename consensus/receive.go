package consensus

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus/transport"
)

// Receive processes the node heartbeats among msgs, and posts Raft and control messages to the workers of their groups. It
// drops Raft messages for unknown replicas, and messages for a full inbox. It implements transport.Receiver.
func (h *Host) Receive(from NodeID, msgs []transport.Message) {
	if h.dead.Load() {
		return
	}
	isCutOff := h.isCutOff(from)
	for i := range msgs {
		m := &msgs[i]
		if m.Group == 0 {
			h.receiveForNode(from, m)
			continue
		}
		var r *replica
		if v, ok := h.replicas.Load(m.Group); ok {
			if rep := v.(*replica); rep.id == m.To {
				r = rep
			}
		}
		if m.Kind == kindRaft {
			if r != nil && !(isCutOff && claimsLeadership(m.Raft)) {
				h.receiveRaft(from, r, m)
			}
			continue
		}
		cm := &controlMessage{
			from: from, group: m.Group, fromReplica: m.From, toReplica: m.To,
			kind: m.Kind, payload: m.Payload,
		}
		w := h.pool.workerOf(m.Group)
		hw := h.workers[w.id]
		if !hw.admitControl(cm.bytes()) {
			continue
		}
		if !w.postMessage(input{kind: inputControl, h: h, r: r, msg: cm}) {
			hw.inboxBytes.Add(-cm.bytes())
			h.stats.dropped.Add(1)
		}
	}
}

// receiveForNode processes a message that belongs to no group.
func (h *Host) receiveForNode(from NodeID, m *transport.Message) {
	switch m.Kind {
	case kindPaddedHeartbeat:
		h.peers.receivePaddedHeartbeat(from, m.Payload)
	default:
		h.peers.receiveHeartbeat(from, m.Payload)
	}
}

// allowedFromWire are the Raft messages that another node may send. The others are local to a
// RawNode or arrive by another path, and would do harm: a snapshot that is not staged, or the
// completion of a write to another disk.
var allowedFromWire = func() (ok [64]bool) {
	for _, t := range []pb.MessageType{
		pb.MsgApp, pb.MsgAppResp, pb.MsgHeartbeat, pb.MsgHeartbeatResp, pb.MsgVote, pb.MsgVoteResp,
		pb.MsgPreVote, pb.MsgPreVoteResp, pb.MsgTimeoutNow, pb.MsgReadIndex, pb.MsgReadIndexResp,
	} {
		ok[t] = true
	}
	return ok
}()

// receiveRaft validates a Raft message and posts it to the replica's worker. It drops the message
// if the inbox is full.
func (h *Host) receiveRaft(from NodeID, r *replica, m *transport.Message) {
	t := int(m.Raft.GetType())
	if t < 0 || t >= len(allowedFromWire) || !allowedFromWire[t] || m.Raft.GetFrom() != uint64(m.From) || m.Raft.GetTo() != uint64(r.id) || !validRaftMessage(m.Raft, r.id) {
		h.stats.refused.Add(1)
		return
	}
	size := dataBytes(m.Raft)
	switch {
	case size == 0:
	case m.Raft.GetType() == pb.MsgApp:
		if !r.hostWorker.admitData(size) {
			return
		}
	case !r.hostWorker.admitControl(size):
		return
	}
	if !r.worker.postMessage(input{kind: inputMessage, n: int(from), h: h, r: r, msg: m.Raft}) {
		r.hostWorker.inboxBytes.Add(-size)
		h.stats.dropped.Add(1)
	}
}

// Unreachable tells all workers that messages to a node were dropped, so that their leaders probe the followers there. It
// does so at most once per tick and node. It implements transport.Receiver.
func (h *Host) Unreachable(to NodeID) {
	if h.dead.Load() || !h.peers.shouldReportUnreachable(to) {
		return
	}
	for _, w := range h.pool.workers {
		w.post(input{kind: inputUnreachable, h: h, n: int(to)})
	}
}

// dataBytes returns the size with which a message counts against the inbox: its context, and its
// entries with 32 bytes of overhead each.
func dataBytes(m *pb.Message) int64 {
	n := int64(len(m.GetContext()))
	for _, e := range m.GetEntries() {
		n += int64(len(e.GetData())) + 32
	}
	return n
}

// reportUnreachable reports a lost message to the awake leaders of this worker, so that Raft probes the follower on node
// instead of waiting for its response.
func (hw *hostWorker) reportUnreachable(node NodeID) {
	for _, bucket := range hw.buckets {
		for _, r := range bucket {
			if r.stopped || r.role != raft.StateLeader {
				continue
			}
			for _, m := range r.config.members {
				if m.Node == node && m.Replica != r.id {
					r.rn.ReportUnreachable(uint64(m.Replica))
					r.markDirty()
				}
			}
		}
	}
}
