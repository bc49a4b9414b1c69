package cluster

import (
	"fmt"
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// metaGroup is the Raft group of meta.MetaShard.
const metaGroup = consensus.GroupID(meta.MetaShard)

// createMetaGroup creates the meta group of a new cluster with this node as its only voter, and campaigns. It does
// nothing if the replica exists.
func (n *Node) createMetaGroup() error {
	first := consensus.Member{Replica: 1, Node: n.id.Node}
	if _, err := n.host.Status(metaGroup); err == nil {
		return nil // created by an earlier start that crashed
	}
	if err := n.host.Create(metaGroup, first.Replica, consensus.Initial{Voters: []consensus.Member{first}}); err != nil {
		return fmt.Errorf("cluster: create cluster %#x: %w", n.id.Cluster, err)
	}
	return n.host.Campaign(metaGroup)
}

// metaMachine returns the machine of the meta group if this node has an initialized replica.
func (n *Node) metaMachine() (*meta.Machine, bool) {
	sm, err := n.host.Machine(metaGroup)
	if err != nil {
		return nil, false
	}
	m, ok := sm.(*meta.Machine)
	return m, ok && m.State().Cluster != 0 // else the replica is still empty
}

// metaGroupTarget returns the node to ask for the meta group: its leader if known, else a candidate
// that changes with i, the number of the attempt. It returns false if it knows no node.
func (n *Node) metaGroupTarget(i int) (consensus.NodeID, bool) {
	if leader := n.followedMetaLeader(); leader != 0 {
		return leader, true
	}
	// This node knows itself whether it leads, so a hint that names it is outdated.
	if hint := consensus.NodeID(n.metaLeader.Load()); hint != 0 && hint != n.id.Node && uint64(hint) != n.notMetaLeader.Load() {
		return hint, true
	}
	return n.metaGroupCandidate(i)
}

// metaGroupCandidate is metaGroupTarget without regard to who leads.
func (n *Node) metaGroupCandidate(i int) (consensus.NodeID, bool) {
	state := n.view.state.Load()
	sh, ok := state.Shard(meta.MetaShard)
	_, noReplica := n.host.Machine(metaGroup)
	var members, others []consensus.NodeID
	for _, node := range state.Nodes() {
		member := false
		if ok {
			_, member = sh.On(node.ID)
		}
		switch {
		case node.ID == n.id.Node && noReplica != nil: // this node has no replica, even if the view says so
		case member:
			members = append(members, node.ID)
		default:
			others = append(others, node.ID)
		}
	}
	n.view.mu.Lock()
	defer n.view.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(n.view.addresses)) {
		if _, listed := state.Node(id); !listed && !state.Removed(id) { // it has joined after the view
			others = append(others, id)
		}
	}
	return alternateTarget(i, members, others)
}

// followedMetaLeader returns the leader that this node's replica of the meta group follows. It returns 0 if there is none, or if
// that node has denied it.
func (n *Node) followedMetaLeader() consensus.NodeID {
	if leader := n.host.Leader(metaGroup).Node; uint64(leader) != n.notMetaLeader.Load() {
		return leader
	}
	return 0
}

// reachesMetaLeader reports whether this node's replica of the meta group follows a leader that hears it. A replica whose
// answers are lost keeps its leader, but cannot catch up.
func (n *Node) reachesMetaLeader() bool {
	leader := n.followedMetaLeader()
	return leader != 0 && !n.isLinkSilent(leader)
}

// isLinkSilent reports whether a node cannot be called directly, whether or not it has a relay.
func (n *Node) isLinkSilent(id consensus.NodeID) bool {
	if id == 0 || id == n.id.Node {
		return false
	}
	_, _, silent := n.host.Silence(id)
	return silent
}

// alternateTarget returns a member of the meta group, another one for each i. Every third time it
// returns another node, since the view may be so old that all members have changed.
func alternateTarget(i int, members, others []consensus.NodeID) (consensus.NodeID, bool) {
	if len(others) > 0 && (i%3 == 2 || len(members) == 0) {
		return others[i/3%len(others)], true
	}
	if len(members) == 0 {
		return 0, false
	}
	if len(others) > 0 {
		i -= i / 3 // the turns of the others
	}
	return members[i%len(members)], true
}
