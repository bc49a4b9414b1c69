package meta

import (
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
)

// epochStartBits is the part of an epoch that counts the starts from one folder. The bits above
// count the folders that the node has lost.
const epochStartBits = 32

// Rejoin replaces the lost folder of a node by an empty one. The node keeps its id. Its epochs
// continue above any that the old folder can reach, so the old folder is refused if it comes back.
// The node's replicas are lost: they count as unavailable voters until the cluster has replaced
// them. The answer is the id.
type Rejoin struct {
	Cluster uint64
	Request uint64 // random and not 0; identifies the new folder
	Node    consensus.NodeID
	Profile
}

func (*Rejoin) kind() byte { return kindRejoin }
func (c *Rejoin) append(b []byte) []byte {
	return c.Profile.append(appendNumbers(b, c.Cluster, c.Request, uint64(c.Node)))
}
func (c *Rejoin) decode(r *codec.Reader) {
	c.Cluster, c.Request, c.Node = r.Uvarint(), r.Uvarint(), consensus.NodeID(r.Uvarint())
	c.Profile.decode(r)
}

// apply moves the node's epoch above those of its lost folder, and deletes the moves to the node. It
// refuses a live node, whose process may still run and vote.
func (c *Rejoin) apply(t *transition) Answer {
	if a := t.checkClusterID(c.Cluster); a.code != 0 {
		return a
	}
	if id, ok := treesOf(t.State).nodesByRequest.Get(c.Request); ok && id == c.Node {
		return accepted(uint64(id))
	} else if ok || c.Request == 0 {
		return refused(ErrInvalid, "request id %#x is 0 or belongs to another node than %d: expected a new random one", c.Request, c.Node)
	}
	n, a := t.findNode(c.Node)
	if a.code == 0 {
		a = c.check(t.Format)
	}
	if a.code != 0 {
		return a
	}
	if n.Condition == Live {
		return refused(ErrNodeID, "node %d is live at %s: stop it before it rejoins with an empty directory", n.ID, n.Address)
	}
	for _, m := range t.Moves() {
		if m.To == n.ID { // the unfinished replica is lost as well
			t.deleteMove(m.Shard)
		}
	}
	n.Request, n.Profile, n.Epoch = c.Request, c.Profile, (n.Epoch>>epochStartBits+1)<<epochStartBits
	t.putNode(&n)
	return accepted(uint64(n.ID))
}
