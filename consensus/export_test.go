package consensus

import (
	"context"
	"io"
	"math"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// KindNames names the kinds of control message.
var KindNames = map[uint8]string{
	kindFortify: "Fortify", kindFortified: "Fortified", kindRelease: "Release", kindAskLeader: "AskLeader",
	kindQuiesce: "Quiesce", kindWake: "Wake", kindRemoved: "Removed", kindNodeHeartbeat: "NodeHeartbeat",
}

// ControlMessage returns a control message with the given numbers.
func ControlMessage(g GroupID, from, to ReplicaID, kind string, values ...uint64) transport.Message {
	m := transport.Message{Group: g, From: from, To: to, Payload: appendUvarints(nil, values...)}
	for k, name := range KindNames {
		if name == kind {
			m.Kind = k
		}
	}
	return m
}

// NodeHeartbeat returns a node heartbeat.
func NodeHeartbeat(epoch, sent, ackEpoch, ackSent, ackGen uint64, payload ...byte) transport.Message {
	f := nodeHeartbeat{epoch: epoch, sent: sent, ackEpoch: ackEpoch, ackSent: ackSent, ackGen: ackGen, supportNanos: math.MaxInt64, references: true, payload: payload}
	return transport.Message{Kind: kindNodeHeartbeat, Payload: f.encode()}
}

// PayloadNumbers returns the numbers in a control message or node heartbeat.
func PayloadNumbers(m transport.Message) []uint64 {
	d := codec.Read(m.Payload)
	if m.Kind == kindNodeHeartbeat {
		d.Byte()
	}
	var list []uint64
	for len(d.Rest) > 0 && !d.Bad {
		list = append(list, d.Uvarint())
	}
	return list
}

// MaxEarlyForwarded is maxEarlyForwarded.
const MaxEarlyForwarded = maxEarlyForwarded

// RaftMessage returns a Raft message of group g.
func RaftMessage(g GroupID, m *pb.Message) transport.Message {
	return transport.Message{Group: g, From: ReplicaID(m.GetFrom()), To: ReplicaID(m.GetTo()), Raft: m}
}

// ConfigRow returns the row that stores a configuration.
func ConfigRow(conf *pb.ConfState) Row {
	return Row{Key: rowConfig, Value: (&config{state: conf}).encode()}
}

// SupportsLeader reports whether h's replica of g supports a leader now.
func (h *Host) SupportsLeader(g GroupID) bool {
	r, err := h.replica(g)
	return err == nil && r.supportsLeader(r.now())
}

// ReportSupportEnded tells h's workers that the support for a node has ended.
func (h *Host) ReportSupportEnded(node NodeID) { h.peers.postToWorkers(inputSupportEnded, node) }

// NoVotesUntil returns when h may vote and campaign after a restart.
func (h *Host) NoVotesUntil() time.Duration { return h.noVotesUntil }

// UnstableBatches returns how many batches of g Raft holds, and how many are not yet durable.
func (h *Host) UnstableBatches(g GroupID) (own, unstable int) {
	r, err := h.replica(g)
	if err != nil {
		return 0, 0
	}
	h.runOn(r.worker, func() { own, unstable = len(r.proposed), r.unstable })
	return own, unstable
}

// TransferInRaft starts a transfer without the Host's checks.
func (h *Host) TransferInRaft(g GroupID, to ReplicaID) {
	if r, err := h.replica(g); err == nil {
		h.runOn(r.worker, func() { r.rn.TransferLeader(uint64(to)); r.markDirty() })
	}
}

// SnapshotVoters requests a snapshot of g as Raft does, while the present configuration has the
// given voters. It returns the voters in the snapshot's metadata, nil if there is no snapshot.
func (h *Host) SnapshotVoters(g GroupID, inForce ...uint64) (voters []uint64) {
	r, err := h.replica(g)
	if err != nil {
		return nil
	}
	h.runOn(r.worker, func() {
		conf := r.config
		r.config = &config{state: &pb.ConfState{Voters: inForce}}
		if s, err := r.snapshotMetadata(); err == nil {
			voters = s.GetMetadata().GetConfState().GetVoters()
		}
		r.config = conf
	})
	return voters
}

// OutgoingSnapshots returns the number of snapshot slots in use.
func (h *Host) OutgoingSnapshots() int { return len(h.snapshots.sendSlots) }

// RunInstall does what every user of g's machine does when it has finished: it starts a pending
// installation.
func (h *Host) RunInstall(g GroupID) {
	if r, err := h.replica(g); err == nil {
		h.runOn(r.worker, r.runInstall)
	}
}

// Limits of a worker's inbox, in messages and in bytes.
const (
	MaxInboxMessages = maxInboxMessages
	MaxInboxBytes    = maxInboxBytes
)

// InboxBytes returns the size of the messages that wait for g's worker.
func (h *Host) InboxBytes(g GroupID) int64 { return h.workers[h.pool.workerOf(g).id].inboxBytes.Load() }

// LimitRate returns a writer to w with the rate limit of a snapshot.
func LimitRate(ctx context.Context, w io.Writer, perSecond int64) io.Writer {
	s := &snapshotter{h: &Host{opts: Options{SnapshotBytesPerSecond: perSecond}}}
	return s.rateLimit(ctx, w)
}

// Bucket returns the slice of a tick in which g ticks.
func Bucket(g GroupID) int { return bucketOf(g) }

// HasReady reports whether Raft has something of g to write or send.
func (h *Host) HasReady(g GroupID) (moves bool) {
	r, err := h.replica(g)
	if err == nil {
		h.runOn(r.worker, func() { moves = r.rn.HasReady() })
	}
	return moves
}

// WakesPerTick is wakesPerTick.
const WakesPerTick = wakesPerTick

// MaxUnreferencedPeers is maxUnreferencedPeers.
const MaxUnreferencedPeers = maxUnreferencedPeers

// Peers returns the nodes in h's peer table, in order.
func (h *Host) Peers() (nodes []NodeID) {
	for _, p := range h.peers.all() {
		nodes = append(nodes, p.node)
	}
	return nodes
}
