package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A stagedSnapshot is a staged snapshot with its decoded Host rows. They are decoded on the
// goroutine that staged it, because a full session table takes too long for a worker.
type stagedSnapshot struct {
	Staged
	state machineState
}

// verifyStaged decodes the rows of s and compares them with the metadata of the MsgSnap. It
// discards s if they do not match.
func (r *replica) verifyStaged(s Staged, meta *pb.SnapshotMetadata) (*stagedSnapshot, error) {
	state, err := r.decodeRows(s.State())
	switch {
	case err != nil:
	case len(state.config.state.GetVoters()) == 0:
		err = fmt.Errorf("group %d: no configuration at index %d", r.group, state.index)
	case !proto.Equal(state.config.state, meta.GetConfState()):
		err = fmt.Errorf("group %d: snapshot at index %d has configuration %v, its message has %v",
			r.group, state.index, state.config.state, meta.GetConfState())
	case state.index != meta.GetIndex() || state.term != meta.GetTerm():
		err = fmt.Errorf("group %d: snapshot at index %d of term %d, its message has index %d of term %d",
			r.group, state.index, state.term, meta.GetIndex(), meta.GetTerm())
	default:
		return &stagedSnapshot{Staged: s, state: state}, nil
	}
	return nil, errors.Join(err, s.Discard())
}

// receive stages a snapshot that another node streams, within SnapshotTimeout, and closes conn. It replies with the
// byte 1 if staging fails or all receive slots are in use.
func (s *snapshotter) receive(ctx context.Context, from NodeID, conn io.ReadWriteCloser) {
	defer func() { _ = conn.Close() }()
	if rarely("refuse a snapshot") || !tryAcquire(s.receiveSlots) {
		_, _ = conn.Write([]byte{1})
		return
	}
	defer func() { <-s.receiveSlots }()
	ctx, end := s.watch(ctx, from)
	defer end()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	if err := s.stage(from, conn); err != nil {
		s.h.logger.Warn("consensus: receiving a snapshot failed; the leader retries", "from", uint64(from), "err", errors.Join(err, context.Cause(ctx)))
		_, _ = conn.Write([]byte{1})
	}
}

// stage receives a snapshot into the machine's staging area, and passes it to Raft, which decides
// whether to install it. On success it replies with the byte 0.
func (s *snapshotter) stage(from NodeID, conn io.ReadWriteCloser) error {
	g, m, err := readSnapshotHeader(conn)
	if err != nil {
		return err
	}
	r, err := s.h.replica(g)
	if err != nil {
		return err
	}
	if r.id != ReplicaID(m.GetTo()) {
		return fmt.Errorf("group %d: snapshot is for replica %d, this node has replica %d", g, m.GetTo(), r.id)
	}
	if !validRaftMessage(m, r.id) {
		s.h.stats.refused.Add(1)
		return fmt.Errorf("group %d: snapshot from replica %d in term %d, expected another replica, a term and no entries",
			g, m.GetFrom(), m.GetTerm())
	}
	if !r.beginStaging() {
		return rejected(g, errors.New("the replica has stopped or is receiving another snapshot"))
	}
	var staged *stagedSnapshot
	contents, err := r.sm.Stage(conn)
	if err == nil {
		staged, err = r.verifyStaged(contents, m.GetSnapshot().GetMetadata())
	}
	if err == nil {
		s.h.stats.snapshotsReceived.Add(1)
	}
	r.runOnWorker(func() {
		r.staging = false
		if staged != nil {
			r.stepStaged(m, from, staged)
		}
		r.releaseMachine()
	})
	if err != nil {
		return err
	}
	_, err = conn.Write([]byte{0})
	return err
}

// readSnapshotHeader reads the group and the MsgSnap with which a snapshot stream begins.
func readSnapshotHeader(r io.Reader) (GroupID, *pb.Message, error) {
	var head [12]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, nil, fmt.Errorf("snapshot header: %w", err)
	}
	n := binary.LittleEndian.Uint32(head[8:])
	if n > maxSnapshotHeader {
		return 0, nil, fmt.Errorf("snapshot header of %d bytes, expected at most %d", n, maxSnapshotHeader)
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(r, b); err != nil {
		return 0, nil, fmt.Errorf("snapshot header: %w", err)
	}
	m := &pb.Message{}
	if err := proto.Unmarshal(b, m); err != nil {
		return 0, nil, fmt.Errorf("snapshot header: %w", err)
	}
	if m.GetType() != pb.MsgSnap || m.GetSnapshot().GetMetadata().GetIndex() == 0 {
		return 0, nil, fmt.Errorf("snapshot header holds a %v at index %d", m.GetType(), m.GetSnapshot().GetMetadata().GetIndex())
	}
	return GroupID(binary.LittleEndian.Uint64(head[:8])), m, nil
}

// stepStaged steps Raft with the MsgSnap of a staged snapshot, and handles the Ready, which may start to install it. It
// discards the snapshot if Raft does not need it, the term is out of range, or the replica has stopped or installs another.
func (r *replica) stepStaged(m *pb.Message, from NodeID, staged *stagedSnapshot) {
	if r.stopped || r.installing != nil {
		r.discard(staged)
		return
	}
	if !r.termInRange(m) {
		r.host.stats.refused.Add(1)
		r.discard(staged)
		return
	}
	r.learnAddress(ReplicaID(m.GetFrom()), from)
	r.leaderSilentTicks = 0
	r.wakeFor(ReplicaID(m.GetFrom()))
	r.staged = staged
	_ = r.stepRaft(m, from)
	r.handleReady()
	if r.staged != nil { // Raft did not need it
		r.discard(r.staged)
		r.staged = nil
	}
	r.markDirty()
}

// discard deletes a staged snapshot in the background. No other is staged until then.
func (r *replica) discard(s Staged) {
	r.staging = true
	r.runInBackground("discard snapshot", s.Discard, func() { r.staging = false })
}
