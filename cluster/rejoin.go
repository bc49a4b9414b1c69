package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/folder"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// A node that lost its folder rejoins with an empty one and keeps its id, which is known from its
// certificate or its address. A replica whose log is lost must never vote again, because its
// earlier votes are unknown. So the node creates none of its former replicas and reports them as
// stopped, and the cluster replaces them.

// A lostFolder describes what the node lost with an earlier folder.
type lostFolder struct {
	// Epoch is the last epoch that the node may have used. Later starts use higher ones.
	Epoch uint64
	// Replicas is the highest replica id of each shard that existed at the time.
	Replicas map[meta.ShardID]consensus.ReplicaID
}

const lostFolderName = "lost.json"

// write replaces lost.json in dir by l.
func (l *lostFolder) write(fs vfs.FS, dir string) error {
	b, err := json.Marshal(l)
	if err == nil {
		err = folder.ReplaceFile(fs, dir, lostFolderName, append(b, '\n'))
	}
	if err != nil {
		return fmt.Errorf("cluster: store the list of lost replicas: %w", err)
	}
	return nil
}

// readLostFolder reads lost.json in dir. Without that file it returns an empty lostFolder.
func readLostFolder(fs vfs.FS, dir string) (*lostFolder, error) {
	l := new(lostFolder)
	b, err := folder.ReadFile(fs, fs.PathJoin(dir, lostFolderName))
	if errors.Is(err, os.ErrNotExist) {
		return l, nil
	}
	if err == nil {
		err = json.Unmarshal(b, l)
	}
	if err != nil {
		return nil, fmt.Errorf("cluster: %s: %w", fs.PathJoin(dir, lostFolderName), err)
	}
	return l, nil
}

// newLostFolder returns what node id lost, given the state after its Rejoin.
func newLostFolder(s *meta.State, id consensus.NodeID) *lostFolder {
	l := &lostFolder{Replicas: map[meta.ShardID]consensus.ReplicaID{}}
	if n, ok := s.Node(id); ok {
		l.Epoch = n.Epoch
	}
	for _, sh := range s.Shards() {
		l.Replicas[sh.ID] = sh.Replicas // also for shards without the node: its replica may have voted before the cluster recorded it as a member
	}
	return l
}

// includesReplica reports whether the node's replica of a shard was lost. If the shard was split off
// later, its id limit is that of its parent, because the folder may have been lost after the split
// was applied.
func (l *lostFolder) includesReplica(sh *meta.Shard, id consensus.ReplicaID) bool {
	highest, ok := l.Replicas[sh.ID]
	if !ok {
		highest = l.Replicas[sh.Parent]
	}
	return id <= highest
}

// isSuperseded reports whether the node has started from another folder under a later epoch. This
// folder is then a copy, or was lost and has come back. The node must create no replicas and stop.
func (n *Node) isSuperseded(s *meta.State) bool {
	me, ok := s.Node(n.id.Node)
	return ok && me.Epoch > n.host.Epoch()
}

// failSuperseded stops a node that runs from a superseded folder.
func (n *Node) failSuperseded() {
	n.fail(n.staleFolder("it runs in epoch %d, but the cluster has recorded a later epoch", n.host.Epoch()))
}

// lostReplicas returns the lost or destroyed replicas that the cluster has not replaced yet.
func (n *Node) lostReplicas() map[consensus.GroupID]consensus.ReplicaID {
	list := map[consensus.GroupID]consensus.ReplicaID{}
	for g, id := range n.destroyedReplicas.Range {
		g, id := g.(consensus.GroupID), id.(consensus.ReplicaID)
		if sh, ok := n.view.state.Load().Shard(meta.ShardID(g)); ok {
			if m, on := sh.On(n.id.Node); on && m.Replica == id {
				list[g] = id
			}
		}
	}
	if len(n.lost.Replicas) == 0 {
		return list
	}
	for _, sh := range n.view.state.Load().Shards() {
		if m, ok := sh.On(n.id.Node); ok && n.lost.includesReplica(sh, m.Replica) {
			list[consensus.GroupID(sh.ID)] = m.Replica
		}
	}
	return list
}

// serviceLatestState returns the whole latest state. A node that took a member's view could join as a new node when it must rejoin.
const serviceLatestState = "cluster.state"

func (n *Node) serveLatestState(ctx context.Context, _ consensus.NodeID, _ []byte) ([]byte, error) {
	s, err := n.Latest(ctx)
	if err != nil {
		return nil, err
	}
	d := s.Whole()
	return d.Append(nil), nil
}

// previousNodeID asks member for the cluster's state, and returns the id that this node had before
// it lost its folder: that of a node with its certificate's id or its address. It returns 0 for a
// new node.
func (n *Node) previousNodeID(ctx context.Context, tr transport.Transport, member consensus.NodeID, address string) (consensus.NodeID, error) {
	b, err := tr.Call(ctx, member, serviceLatestState, nil)
	if errors.Is(err, transport.ErrNoService) {
		return 0, fmt.Errorf("node %d is still starting, or runs release 0.2.0 or earlier, which this version cannot join: %w", member, err)
	}
	if err != nil {
		return 0, err
	}
	d, err := meta.ParseDelta(b)
	if err != nil {
		return 0, err
	}
	s, err := new(meta.State).Follow(d)
	if err != nil {
		return 0, err
	}
	var candidates []*meta.Node
	for _, other := range s.Nodes() {
		// A node with epoch 0 has joined but never started. It may be this node, repeating its
		// request.
		started := other.Epoch > 0 || other.Request != n.id.Request
		if started && other.ID == n.o.Node || n.o.Node == 0 && other.Epoch > 0 && other.Address == address {
			candidates = append(candidates, other)
		}
	}
	// If several nodes had the address last, this one joins as a new node. A wrong guess would void an intact directory.
	if len(candidates) == 1 {
		n.formerAddress = candidates[0].Address
		return candidates[0].ID, nil
	}
	return 0, nil
}
