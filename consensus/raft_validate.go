package consensus

import (
	"fmt"
	"math"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Raft trusts its peers: it panics on messages that no correct replica sends, which would end the
// process with all its nodes. A message that is invalid by itself is rejected on arrival. A message
// that contradicts the replica's log or state, such as a commit index above its last index, may
// come from a faulty peer or mean that the local disk lost synced data. It stops the replica, which
// then neither votes nor acknowledges. The node's other groups continue.

// maxTermStep bounds how far one message may raise a term. Each election raises it by one, so no
// replica lags that far. Without a limit a message could raise the term to the maximum, after which
// Raft overflows to 0 and panics at the next campaign.
const maxTermStep = 1 << 32

// readContextBytes is the size of a read's request context, see sendReadIndex.
const readContextBytes = 16

// validRaftMessage reports whether a correct replica could have sent m to self. Raft treats a
// message without a term as local. From the network only a forwarded read has none.
func validRaftMessage(m *pb.Message, self ReplicaID) bool {
	switch from := m.GetFrom(); from {
	case raft.None, uint64(self), raft.LocalAppendThread, raft.LocalApplyThread:
		return false
	}
	if (m.GetTerm() == 0) != (m.GetType() == pb.MsgReadIndex) {
		return false
	}
	switch m.GetType() {
	case pb.MsgApp:
		return contiguousEntries(m)
	case pb.MsgReadIndex, pb.MsgReadIndexResp:
		return len(m.GetEntries()) == 1 && len(m.GetEntries()[0].GetData()) == readContextBytes
	case pb.MsgHeartbeatResp:
		if n := len(m.GetContext()); n != 0 && n != 8 { // Raft decodes it as a number
			return false
		}
	}
	return len(m.GetEntries()) == 0
}

// termInRange reports whether m's term is plausible for this replica, see maxTermStep.
func (r *replica) termInRange(m *pb.Message) bool {
	return m.GetTerm() <= r.term || m.GetTerm()-r.term <= maxTermStep
}

// acksBeyondLog reports whether m acknowledges entries that this leader does not have. Raft would
// search its log for the entries after them.
func (r *replica) acksBeyondLog(m *pb.Message) bool {
	if r.role != raft.StateLeader || m.GetTerm() != r.term || m.GetReject() {
		return false
	}
	last, err := r.log.LastIndex()
	return err == nil && m.GetIndex() > last
}

// contiguousEntries reports whether the entries of a MsgApp continue each other and the entry
// before them, in index and term.
func contiguousEntries(m *pb.Message) bool {
	index, term := m.GetIndex(), m.GetLogTerm()
	if index > math.MaxUint64-uint64(len(m.GetEntries()))-1 || term > m.GetTerm() {
		return false
	}
	for _, e := range m.GetEntries() {
		index++
		if e.GetIndex() != index || e.GetTerm() == 0 || e.GetTerm() < term || e.GetTerm() > m.GetTerm() {
			return false
		}
		term = e.GetTerm()
	}
	return true
}

// stepRaft gives Raft a message from the network. If Raft panics, it stops the replica.
func (r *replica) stepRaft(m *pb.Message, from NodeID) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = nil
			r.fail(fmt.Errorf("%v of term %d from replica %d on node %d contradicts this replica's log or state: %v",
				m.GetType(), m.GetTerm(), m.GetFrom(), from, p))
		}
	}()
	return r.rn.Step(m)
}

// applyRaftConfChange applies a configuration change to Raft. Raft panics if the change does not
// fit the configuration, and leaves that unchanged. applyRaftConfChange returns the panic as an error.
func (r *replica) applyRaftConfChange(cc *pb.ConfChangeV2) (conf *pb.ConfState, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("configuration change %v: %v", cc, p)
		}
	}()
	return r.rn.ApplyConfChange(cc), nil
}
