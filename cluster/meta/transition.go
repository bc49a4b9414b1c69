package meta

import (
	"slices"

	"github.com/phantomdb/phantomdb/consensus"
)

// A transition applies one command to a State.
type transition struct {
	*State
	// recordChanged is called for each changed record, with a nil value if it was deleted.
	recordChanged func(kind byte, id uint64, value []byte)
}

// putNode stores a node in the State and in its record.
func (t *transition) putNode(n *Node) {
	t.setNode(n)
	t.recordChanged(recordNode, uint64(n.ID), n.append(nil))
}

// putShard stores a shard in the State and in its record.
func (t *transition) putShard(sh *Shard) {
	t.setShard(sh)
	t.recordChanged(recordShard, uint64(sh.ID), sh.append(nil))
}

// putClusterRecord stores the cluster's own fields in their record. The caller has changed them in
// the State.
func (t *transition) putClusterRecord() {
	t.recordChanged(recordCluster, 0, t.appendClusterRecord(nil))
}

// checkClusterID refuses commands for another cluster, and all commands before Init. 0 means any
// cluster.
func (t *transition) checkClusterID(cluster uint64) Answer {
	if t.Cluster == 0 {
		return refused(ErrCluster, "the cluster was not created yet")
	}
	if cluster != 0 && cluster != t.Cluster {
		return refused(ErrCluster, "this is cluster %#x, not %#x", t.Cluster, cluster)
	}
	return Answer{}
}

// findNode returns a copy of a node, which the caller may change and put back. The Answer is a refusal if there is none.
func (t *transition) findNode(id consensus.NodeID) (Node, Answer) {
	if n, ok := t.Node(id); ok {
		return *n, Answer{}
	}
	if t.Removed(id) {
		return Node{}, refused(ErrRemoved, "node %d was removed permanently: start with an empty data directory to join as a new node", id)
	}
	return Node{}, refused(ErrNoNode, "node %d", id)
}

// findShard returns a copy of a shard, which the caller may change and put back. The Answer is a refusal if there is none.
func (t *transition) findShard(id ShardID) (Shard, Answer) {
	if sh, ok := t.Shard(id); ok {
		return *sh, Answer{}
	}
	return Shard{}, refused(ErrNoShard, "shard %d", id)
}

// deleteMove deletes the move of a shard, if it has one.
func (t *transition) deleteMove(id ShardID) {
	if _, ok := t.Move(id); ok {
		_ = t.deleteRecord(recordMove, uint64(id)) // fails for other kinds of record only
		t.recordChanged(recordMove, uint64(id), nil)
	}
}

// allDistinctAndNonzero reports whether the list has neither duplicates nor a zero value.
func allDistinctAndNonzero[T comparable](list []T) bool {
	var none T
	for i, v := range list {
		if v == none || slices.Contains(list[:i], v) {
			return false
		}
	}
	return true
}
