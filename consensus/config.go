package consensus

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// A config is a group's configuration at an applied index: Raft's ConfState, the node of each
// member and the highest replica id ever used. The machine stores it as a row.
type config struct {
	state   *pb.ConfState
	members []Member // ordered by replica
	highest ReplicaID
	// request is the Change.Request that was applied last, and index the index of its entry.
	request, index uint64
}

const configVersion = 2

// initialConfig validates init and returns the first configuration of replica id on node: that of
// the fork, one of init.Voters, or an empty one for a replica that joins.
func initialConfig(g GroupID, node NodeID, id ReplicaID, init Initial) (*config, error) {
	if init.Fork != nil {
		if len(init.Voters) > 0 {
			return nil, fmt.Errorf("consensus: create group %d: both Voters and Fork, expected one of them", g)
		}
		return init.Fork.config(g, node, id)
	}
	c := &config{state: &pb.ConfState{}}
	if len(init.Voters) > 0 {
		c.index = initialIndex
	}
	self := len(init.Voters) == 0
	for _, m := range init.Voters {
		if m.Replica == 0 || m.Node == 0 || c.node(m.Replica) != 0 {
			return nil, fmt.Errorf("consensus: create group %d: voter %d on node %d: expected distinct ids above 0", g, m.Replica, m.Node)
		}
		for _, o := range c.members {
			if o.Node == m.Node {
				return nil, fmt.Errorf("consensus: create group %d: voters %d and %d share node %d", g, o.Replica, m.Replica, m.Node)
			}
		}
		self = self || m.Replica == id && m.Node == node
		c.add(m)
		c.state.Voters = append(c.state.Voters, uint64(m.Replica))
	}
	if !self {
		return nil, fmt.Errorf("consensus: create group %d: replica %d on node %d is not among the voters %v", g, id, node, init.Voters)
	}
	slices.Sort(c.state.Voters)
	return c, nil
}

// node returns the node of a member, 0 if id is not a member.
func (c *config) node(id ReplicaID) NodeID {
	for _, m := range c.members {
		if m.Replica == id {
			return m.Node
		}
	}
	return 0
}

// add inserts or replaces a member and raises the highest id. It leaves the ConfState unchanged.
func (c *config) add(m Member) {
	i, found := slices.BinarySearchFunc(c.members, m, func(a, b Member) int { return cmp.Compare(a.Replica, b.Replica) })
	if found {
		c.members[i] = m
	} else {
		c.members = slices.Insert(c.members, i, m)
	}
	c.highest = max(c.highest, m.Replica)
}

// dropRemovedMembers removes the replicas that are no longer in the ConfState.
func (c *config) dropRemovedMembers() {
	c.members = slices.DeleteFunc(c.members, func(m Member) bool { return !c.contains(m.Replica) })
}

// contains reports whether id is a voter or a learner, in either half of a joint configuration.
func (c *config) contains(id ReplicaID) bool {
	v := uint64(id)
	s := c.state
	return slices.Contains(s.GetVoters(), v) || slices.Contains(s.GetVotersOutgoing(), v) ||
		slices.Contains(s.GetLearners(), v) || slices.Contains(s.GetLearnersNext(), v)
}

// isVoter reports whether id is a voter in either half of a joint configuration.
func (c *config) isVoter(id ReplicaID) bool {
	return slices.Contains(c.state.GetVoters(), uint64(id)) || slices.Contains(c.state.GetVotersOutgoing(), uint64(id))
}

func (c *config) joint() bool { return len(c.state.GetVotersOutgoing()) > 0 }

// clone returns a copy whose members may be changed. It shares the ConfState, which is immutable.
func (c *config) clone() *config {
	d := *c
	d.members = slices.Clone(c.members)
	return &d
}

func (c *config) encode() []byte {
	b := []byte{configVersion}
	for _, ids := range [][]uint64{
		c.state.GetVoters(), c.state.GetLearners(), c.state.GetVotersOutgoing(), c.state.GetLearnersNext(),
	} {
		b = binary.AppendUvarint(b, uint64(len(ids)))
		for _, id := range ids {
			b = binary.AppendUvarint(b, id)
		}
	}
	b = codec.AppendBool(b, c.state.GetAutoLeave())
	b = binary.AppendUvarint(b, uint64(c.highest))
	b = binary.AppendUvarint(b, c.request)
	b = binary.AppendUvarint(b, c.index)
	b = appendMembers(b, c.members)
	return b
}

func appendMembers(b []byte, members []Member) []byte {
	b = binary.AppendUvarint(b, uint64(len(members)))
	for _, m := range members {
		b = binary.AppendUvarint(b, uint64(m.Replica))
		b = binary.AppendUvarint(b, uint64(m.Node))
	}
	return b
}

func decodeMembers(d *codec.Reader) []Member {
	var members []Member
	for range d.Count(math.MaxInt) {
		members = append(members, Member{Replica: ReplicaID(d.Uvarint()), Node: NodeID(d.Uvarint())})
	}
	return members
}

func decodeConfig(b []byte) (*config, error) {
	d := codec.Read(b)
	if v := d.Byte(); v != configVersion {
		return nil, fmt.Errorf("configuration of version %d, expected %d", v, configVersion)
	}
	c := &config{state: &pb.ConfState{}}
	for _, ids := range []*[]uint64{&c.state.Voters, &c.state.Learners, &c.state.VotersOutgoing, &c.state.LearnersNext} {
		for range d.Count(math.MaxInt) {
			*ids = append(*ids, d.Uvarint())
		}
	}
	if d.Byte() == 1 {
		c.state.AutoLeave = new(true)
	}
	c.highest, c.request, c.index = ReplicaID(d.Uvarint()), d.Uvarint(), d.Uvarint()
	c.members = decodeMembers(&d)
	if d.End() != nil {
		return nil, fmt.Errorf("malformed configuration of %d bytes", len(b))
	}
	return c, nil
}

// maxSharedConfigs bounds a configCache.
const maxSharedConfigs = 1024

// A configCache lets equal configurations share memory: thousands of groups on the same nodes have
// only a few. It is safe for concurrent use.
type configCache struct {
	mu      sync.Mutex
	decoded map[string]*config // guarded by mu
}

// decode returns the configuration that b encodes. The result is shared and must not be changed.
func (c *configCache) decode(b []byte) (*config, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if conf := c.decoded[string(b)]; conf != nil {
		return conf, nil
	}
	conf, err := decodeConfig(b)
	if err != nil {
		return nil, err
	}
	if c.decoded == nil || len(c.decoded) >= maxSharedConfigs {
		c.decoded = map[string]*config{}
	}
	c.decoded[string(b)] = conf
	return conf, nil
}

// A Membership lists the members of a group.
type Membership struct {
	Voters, Learners []Member
	Joint            bool
	// Index is the index of the entry that made this configuration. Of two, the one with the higher
	// index is the later one.
	Index uint64
}

// MembershipIn returns the members of a group that a view of its machine stores.
func MembershipIn(v View) (Membership, error) {
	c, err := decodeConfig(v.Row(rowConfig))
	if err != nil {
		return Membership{}, fmt.Errorf("consensus: %w", err)
	}
	return c.membership(), nil
}

// membership returns the configuration in its exported form. While it is joint, voters of only the
// outgoing half count as learners.
func (c *config) membership() Membership {
	m := Membership{Joint: c.joint(), Index: c.index}
	for _, at := range c.members {
		if slices.Contains(c.state.GetVoters(), uint64(at.Replica)) {
			m.Voters = append(m.Voters, at)
		} else {
			m.Learners = append(m.Learners, at)
		}
	}
	return m
}
