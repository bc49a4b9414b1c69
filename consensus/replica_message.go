package consensus

import (
	"errors"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus/transport"
)

// nodeOf returns the node of a replica, from the configuration or else from learnAddress. It returns 0 if neither knows it.
func (r *replica) nodeOf(id ReplicaID) NodeID {
	if n := r.config.node(id); n != 0 {
		return n
	}
	for _, m := range r.addressHints {
		if m.Replica == id {
			return m.Node
		}
	}
	return 0
}

const maxAddressHints = 8

// learnAddress remembers on which node the sender of a message is, if the configuration does not have that
// replica yet. It keeps the latest maxAddressHints addresses.
func (r *replica) learnAddress(id ReplicaID, node NodeID) {
	if id == 0 || r.nodeOf(id) == node || r.config.node(id) != 0 {
		return
	}
	if len(r.addressHints) == maxAddressHints {
		r.addressHints = append(r.addressHints[:0], r.addressHints[1:]...)
	}
	r.addressHints = append(r.addressHints, Member{id, node})
}

// send sends a Raft message. It streams a snapshot in the background, defers an append without
// entries, and drops requests while the node is stalled. A MsgTimeoutNow ends the lease.
func (r *replica) send(m *pb.Message) {
	switch m.GetType() {
	case pb.MsgSnap:
		r.sendSnapshot(m)
		return
	case pb.MsgApp, pb.MsgHeartbeat, pb.MsgPreVote, pb.MsgVote:
		if r.host.watchdog.stalled.Load() {
			return // as if the network had lost it
		}
		if r.busyFollowers.needsNo(m) {
			return
		}
		if m.GetType() != pb.MsgApp {
			break
		}
		if len(m.GetEntries()) == 0 {
			r.deferCommit(m)
			return
		}
		r.dropDeferredCommit(m.GetTo())
		if r.times.meteredUpTo != 0 {
			r.askForReport(m)
		}
	case pb.MsgTimeoutNow:
		r.endLease() // before another replica may campaign
	}
	r.post(r.nodeOf(ReplicaID(m.GetTo())), m)
}

// post queues a Raft message for a node, in the traffic class of its type. It leaves at the end of
// the pass.
func (r *replica) post(to NodeID, m *pb.Message) {
	class := transport.Control
	if t := m.GetType(); t == pb.MsgApp || t == pb.MsgAppResp {
		class = transport.Data
	}
	r.hostWorker.send(to, class, transport.Message{Group: r.group, From: r.id, To: ReplicaID(m.GetTo()), Kind: kindRaft, Raft: m})
}

// step gives a received message to Raft and wakes the replica. It drops an implausible message, a vote request from a
// removed replica or against a supported leader, a forwarded read that it cannot accept, and a MsgTimeoutNow during a
// replay. A vote request may also schedule a campaign.
func (r *replica) step(in *input) {
	m := in.msg.(*pb.Message)
	from := ReplicaID(m.GetFrom())
	if !r.termInRange(m) {
		r.host.stats.refused.Add(1)
		return
	}
	r.learnAddress(from, NodeID(in.n))
	switch m.GetType() {
	case pb.MsgVote, pb.MsgPreVote:
		if r.replyIfRemoved(from, NodeID(in.n)) {
			return
		}
		if r.mustRefuseVote(m) {
			r.wakeFor(from) // a quiesced replica would never ask its silent leader
			return
		}
		r.forgetUnsupportedLeader(r.now())
	case pb.MsgApp, pb.MsgHeartbeat:
		r.leaderSilentTicks = 0
		if m.Vote != nil {
			r.noteMeteredAppend()
		}
	case pb.MsgReadIndex:
		if !r.acceptsForwardedRead() {
			return
		}
	case pb.MsgAppResp:
		if r.acksBeyondLog(m) {
			r.host.stats.refused.Add(1)
			return
		}
		r.noteAppendResponse(m)
		if r.times.meteredUpTo != 0 || m.Vote != nil {
			r.noteAcknowledged(m, NodeID(in.n))
		}
	case pb.MsgTimeoutNow:
		if r.replaying() {
			return // it could not lead before the replay ends; the transfer fails
		}
		if m.GetTerm() == r.fortification.term && from == r.fortification.leader {
			r.withdrawSupport() // the leader gave up its lease before it sent this
		}
	}
	if m.GetType() != pb.MsgAppResp || m.GetReject() {
		r.deferredCommits.urgent = true // the follower reads, or the next append without entries probes its log
	}
	if !r.isResponseFromBeforeQuiesce(m) {
		r.wakeFor(from)
	}
	if err := r.stepRaft(m, NodeID(in.n)); err != nil && !errors.Is(err, raft.ErrStepPeerNotFound) && !errors.Is(err, raft.ErrProposalDropped) {
		r.host.stats.refused.Add(1)
	}
	switch m.GetType() {
	case pb.MsgVote, pb.MsgPreVote:
		r.afterVoteRequest(m)
	case pb.MsgApp, pb.MsgHeartbeat:
		r.forgetReleasedLeader()
	}
}
