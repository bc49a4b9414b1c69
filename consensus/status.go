package consensus

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
)

// Status is the state of one replica.
type Status struct {
	Group   GroupID
	Replica ReplicaID
	Role    string // follower, candidate, leader, precandidate, stopped
	Term    uint64
	Leader  ReplicaID // 0: unknown
	Commit  uint64
	Applied uint64
	First   uint64 // of the log
	Last    uint64
	Durable uint64 // of the machine
	// LogBytes is the size of the live log.
	LogBytes int64
	Asleep   bool // the group is quiesced
	Voters   []Member
	Learners []Member
	Joint    bool
	// ConfigIndex is the index of the entry that made this configuration. Of two configurations,
	// the one with the higher index is the later one.
	ConfigIndex uint64
	// Highest is the highest replica id that was ever a member.
	Highest ReplicaID
	// Match is, on the leader, the index up to which each member's log matches.
	Match map[ReplicaID]uint64
	// Err is the error that stopped the replica, or nil: one of its machine, or a message that contradicts its log.
	// A stopped replica takes no part in its group until the host restarts or the replica is destroyed.
	Err error
}

func (s Status) String() string {
	text := fmt.Sprintf("group %d replica %d %s term=%d leader=%d commit=%d applied=%d log=[%d,%d]",
		s.Group, s.Replica, s.Role, s.Term, s.Leader, s.Commit, s.Applied, s.First, s.Last)
	if s.Err != nil {
		text += ": " + s.Err.Error()
	}
	return text
}

var roleNames = map[raft.StateType]string{
	raft.StateFollower: "follower", raft.StateCandidate: "candidate",
	raft.StateLeader: "leader", raft.StatePreCandidate: "precandidate",
}

// Status returns the state of this node's replica of g.
func (h *Host) Status(g GroupID) (Status, error) {
	r, err := h.replica(g)
	if err != nil {
		return Status{}, err
	}
	var s Status
	err = rejected(g, ErrClosed)
	h.runOn(r.worker, func() {
		if !r.stopped || r.failed.Load() != nil {
			s, err = r.status(), nil
		}
	})
	return s, err
}

// status returns the replica's Status. It must run on the replica's worker.
func (r *replica) status() Status {
	b := r.rn.Status()
	s := Status{
		Group: r.group, Replica: r.id, Role: roleNames[b.RaftState], Term: b.GetTerm(), Leader: ReplicaID(b.Lead),
		Commit: b.GetCommit(), Applied: r.applied.Load(), Durable: r.sm.Durable(), LogBytes: r.log.Bytes(),
		Asleep: !r.awake, ConfigIndex: r.config.index, Highest: r.config.highest,
	}
	m := r.config.membership()
	s.Voters, s.Learners, s.Joint = m.Voters, m.Learners, m.Joint
	if err := r.failed.Load(); err != nil {
		s.Role, s.Leader, s.Err = "stopped", 0, *err
	}
	s.First, _ = r.log.FirstIndex()
	s.Last, _ = r.log.LastIndex()
	if len(b.Progress) > 0 {
		s.Match = map[ReplicaID]uint64{}
		for id, p := range b.Progress {
			s.Match[ReplicaID(id)] = p.Match
		}
	}
	return s
}

// Leader returns the leader of g that this node knows of, or the zero Member.
func (h *Host) Leader(g GroupID) Member {
	v, ok := h.replicas.Load(g)
	if !ok {
		return Member{}
	}
	r := v.(*replica)
	id := ReplicaID(r.leader.Load())
	if id == 0 {
		return Member{}
	}
	return Member{Replica: id, Node: r.publishedConfig.Load().node(id)}
}

// Groups returns the groups that have a replica on this node, in ascending order.
func (h *Host) Groups() []GroupID {
	var list []GroupID
	h.replicas.Range(func(k, _ any) bool {
		list = append(list, k.(GroupID))
		return true
	})
	slices.Sort(list)
	return list
}
