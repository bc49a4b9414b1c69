package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// A ChangeKind is a kind of ChangeStep.
type ChangeKind uint8

// The kinds of ChangeStep.
const (
	// AddLearner adds a new replica without a vote.
	AddLearner ChangeKind = iota + 1
	// AddVoter adds a new replica with a vote.
	AddVoter
	// Promote makes a learner a voter.
	Promote
	// Demote makes a voter a learner.
	Demote
	// Remove removes a member. Its replica destroys itself.
	Remove
)

var changeTypes = map[ChangeKind]pb.ConfChangeType{
	AddLearner: pb.ConfChangeAddLearnerNode,
	AddVoter:   pb.ConfChangeAddNode,
	Promote:    pb.ConfChangeAddNode,
	Demote:     pb.ConfChangeAddLearnerNode,
	Remove:     pb.ConfChangeRemoveNode,
}

// A ChangeStep changes one member.
type ChangeStep struct {
	Kind   ChangeKind
	Member Member // Node is used by AddLearner and AddVoter only
}

// A Change changes the members of a group in one step. It uses a joint configuration if it has
// several steps or could break a quorum.
type Change struct {
	// Request identifies the change: repeating the last applied one succeeds without effect. 0: no
	// id.
	Request uint64
	Steps   []ChangeStep
}

// Reconfigure changes the members of g and returns when this node has applied the final
// configuration. This node must lead the group. A change that removes or demotes the leader first
// transfers the leadership and returns a *NotLeaderError; repeat it on the new leader.
//
// Two members never share a node, not even if the same change removes one and adds the other: a
// node holds one replica of a group.
//
// The outcome is that of a proposal: nil, an error that wraps ErrRejected (with ErrReconfiguring:
// retry later; with ErrInvalidChange: it contradicts the configuration), or one that wraps
// ErrUnknown.
func (h *Host) Reconfigure(ctx context.Context, g GroupID, c Change) error {
	r, err := h.replica(g)
	if err != nil {
		return err
	}
	var b *batch
	if !h.runOn(r.worker, func() {
		r.handleReady()
		b, err = r.reconfigure(&c)
		r.markDirty()
	}) {
		return rejected(g, ErrClosed)
	}
	var self *errLeaderLeaves
	if errors.As(err, &self) {
		if err := h.Transfer(ctx, g, self.to); err != nil {
			// The change was not proposed, whatever the outcome of the transfer.
			return rejected(g, fmt.Errorf("transfer leadership to replica %d before the change: %s", self.to, err.Error()))
		}
		return r.notLeaderError()
	}
	if err != nil || b == nil {
		return err
	}
	select {
	case <-b.done:
		return b.err
	case <-ctx.Done():
		return unknown(g, context.Cause(ctx))
	}
}

// errLeaderLeaves requires a transfer of leadership before the change.
type errLeaderLeaves struct{ to ReplicaID }

func (e *errLeaderLeaves) Error() string { return fmt.Sprintf("leader leaves, transfer to %d", e.to) }

// A pendingChange is a change that this leader has proposed.
type pendingChange struct {
	batch   *batch // done is closed at the end of the change
	applied bool   // the first entry is applied; the configuration may still be joint
}

// reconfigure validates and proposes a change. It returns a nil batch if the change was applied
// before. If the change takes this leader's vote, it proposes nothing and returns an *errLeaderLeaves.
func (r *replica) reconfigure(c *Change) (*batch, error) {
	if err := r.checkRunning(); err != nil {
		return nil, err
	}
	if r.role != raft.StateLeader {
		return nil, r.notLeaderError()
	}
	if c.Request != 0 && r.config.request == c.Request && r.change == nil && !r.config.joint() {
		return nil, nil
	}
	if r.change != nil || r.config.joint() || !r.leaderReady {
		return nil, rejected(r.group, ErrReconfiguring)
	}
	cc, err := r.config.toConfChange(c)
	if err != nil {
		return nil, rejected(r.group, fmt.Errorf("%w: %w", ErrInvalidChange, err))
	}
	if to, leaves := r.replacementLeader(c); leaves {
		if to == 0 {
			return nil, rejected(r.group, fmt.Errorf("%w: no other voter can lead", ErrInvalidChange))
		}
		return nil, &errLeaderLeaves{to: to}
	}
	r.wake()
	b := &batch{done: make(chan struct{})}
	if err := r.rn.ProposeConfChange(cc); err != nil {
		return nil, rejected(r.group, fmt.Errorf("raft: %w", err))
	}
	r.proposed = append(r.proposed, b)
	r.handleReady()
	if len(r.proposed) > 0 { // Raft replaced it with an empty entry
		r.proposed = nil
		return nil, rejected(r.group, ErrReconfiguring)
	}
	r.change = &pendingChange{batch: b}
	return b, nil
}

// toConfChange validates a change against the configuration and converts it for Raft.
func (c *config) toConfChange(ch *Change) (*pb.ConfChangeV2, error) {
	if len(ch.Steps) == 0 {
		return nil, errors.New("no steps")
	}
	cc := &pb.ConfChangeV2{}
	var added []Member
	seen := map[ReplicaID]bool{}
	voters := len(c.state.GetVoters())
	for _, s := range ch.Steps {
		id := s.Member.Replica
		if seen[id] {
			return nil, fmt.Errorf("replica %d appears twice", id)
		}
		seen[id] = true
		member, voter := c.contains(id), c.isVoter(id)
		switch s.Kind {
		case AddLearner, AddVoter:
			if id <= c.highest || s.Member.Node == 0 {
				return nil, fmt.Errorf("new replica %d on node %d: expected an id above %d, the highest ever used, and a node", id, s.Member.Node, c.highest)
			}
			for _, m := range slices.Concat(c.members, added) {
				if m.Node == s.Member.Node {
					return nil, fmt.Errorf("new replica %d on node %d: the node already holds replica %d", id, m.Node, m.Replica)
				}
			}
			added = append(added, s.Member)
			if s.Kind == AddVoter {
				voters++
			}
		case Promote:
			if !member || voter {
				return nil, fmt.Errorf("promote replica %d: expected a learner", id)
			}
			voters++
		case Demote, Remove:
			if !member || s.Kind == Demote && !voter {
				return nil, fmt.Errorf("replica %d: expected a voter to demote or a member to remove", id)
			}
			if voter {
				voters--
			}
		default:
			return nil, fmt.Errorf("unknown kind of change %d", s.Kind)
		}
		cc.Changes = append(cc.Changes, &pb.ConfChangeSingle{Type: changeTypes[s.Kind].Enum(), NodeId: new(uint64(id))})
	}
	if voters == 0 {
		return nil, errors.New("the group would have no voter")
	}
	cc.Context = appendMembers(binary.AppendUvarint([]byte{configVersion}, ch.Request), added)
	return cc, nil
}

// replacementLeader reports whether the change takes the vote of this leader, and returns the remaining voter with the
// longest log to replace it, 0 if there is none. It prefers voters whose nodes send heartbeats, and among those the fast ones.
func (r *replica) replacementLeader(c *Change) (to ReplicaID, leaves bool) {
	leaving := map[ReplicaID]bool{}
	for _, s := range c.Steps {
		if s.Kind == Remove || s.Kind == Demote {
			leaving[s.Member.Replica] = true
		}
	}
	if !leaving[r.id] {
		return 0, false
	}
	var best uint64
	bestHandicap := math.MaxInt
	r.rn.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) { // in the order of ids
		v := ReplicaID(id)
		if leaving[v] || p.IsLearner || p.Match == 0 {
			return
		}
		handicap := 0
		if r.isLate(v) {
			handicap = 2
		} else if r.host.WasSlow(r.nodeOf(v)) {
			handicap = 1
		}
		if handicap < bestHandicap || (handicap == bestHandicap && p.Match > best) {
			best, bestHandicap, to = p.Match, handicap, v
		}
	})
	return to, true
}

// applyConfChange applies a committed change to Raft and stores the new configuration with the
// task. A leader also sends the removed replicas a notice of their removal.
func (r *replica) applyConfChange(t *applyTask, e *pb.Entry) error {
	var cc pb.ConfChangeV2
	if e.GetType() != pb.EntryConfChangeV2 {
		return fmt.Errorf("entry of type %v", e.GetType())
	}
	if err := proto.Unmarshal(e.GetData(), &cc); err != nil {
		return err
	}
	next := r.config.clone()
	next.index = e.GetIndex()
	if len(cc.GetContext()) > 0 {
		d := codec.Read(cc.GetContext())
		v := d.Byte()
		request, added := d.Uvarint(), decodeMembers(&d)
		if v != configVersion || d.End() != nil {
			return errors.New("malformed context of a configuration change")
		}
		next.request = request
		for _, m := range added {
			next.add(m)
		}
	}
	var err error
	if next.state, err = r.applyRaftConfChange(&cc); err != nil {
		return err
	}
	before := next.members
	next = next.clone()
	next.dropRemovedMembers()
	if r.role == raft.StateLeader {
		for _, m := range before {
			if !next.contains(m.Replica) && m.Replica != r.id {
				r.sendRemoved(m.Replica, next)
			}
		}
	}
	r.setConfig(next)
	// Not with the next tick: the entry that leaves a joint configuration may commit before it, and
	// then the incoming half alone can elect a leader.
	r.fortify()
	t.configRows = []Row{{Key: rowConfig, Value: next.encode()}}
	if r.change != nil && t.ownBatches != nil {
		for _, b := range t.ownBatches {
			if b == r.change.batch {
				r.change.applied = true
			}
		}
	}
	return nil
}

// finishChange completes the change once the final configuration is applied, or its entry is lost.
func (r *replica) finishChange() {
	c := r.change
	if c == nil {
		return
	}
	if c.batch.isDone() { // its entry is lost
		r.change = nil
		return
	}
	if c.applied && !r.config.joint() {
		r.change = nil
		c.batch.finish(nil)
		r.fortify()
	}
}

// leaveJoint proposes to leave a joint configuration where Raft did not. Raft proposes that only
// when it applies an entry, and not during a transfer.
func (r *replica) leaveJoint() {
	if !r.config.joint() || !r.config.state.GetAutoLeave() || r.rn.BasicStatus().LeadTransferee != 0 {
		return
	}
	if last, err := r.log.LastIndex(); err == nil && r.applied.Load() == last {
		_ = r.rn.ProposeConfChange(&pb.ConfChangeV2{}) // rejected if a change is in progress
	}
}
