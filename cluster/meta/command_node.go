package meta

import (
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
)

// Init creates the cluster and its first node, which has the only replica of the meta group. The
// answer is the node's id, 1.
type Init struct {
	Cluster uint64 // identity of the cluster, not 0
	Format  uint64
	Request uint64
	Profile
}

func (*Init) kind() byte { return kindInit }

func (c *Init) append(b []byte) []byte {
	return c.Profile.append(appendNumbers(b, c.Cluster, c.Format, c.Request))
}

func (c *Init) decode(r *codec.Reader) {
	c.Cluster, c.Format, c.Request = r.Uvarint(), r.Uvarint(), r.Uvarint()
	c.Profile.decode(r)
}

// apply records the cluster, node 1 and the meta group. It accepts a repeated Init of the same node,
// which did not receive the first answer.
func (c *Init) apply(t *transition) Answer {
	switch {
	case c.Cluster == 0 || c.Format == 0:
		return refused(ErrInvalid, "cluster %#x with format %d: expected values above 0", c.Cluster, c.Format)
	case t.Cluster == c.Cluster:
		if n, ok := t.Node(1); ok && n.Request == c.Request {
			return accepted(1)
		}
		fallthrough
	case t.Cluster != 0:
		return refused(ErrCluster, "this is already cluster %#x", t.Cluster)
	}
	if a := c.check(c.Format); a.code != 0 {
		return a
	}
	t.Cluster, t.Format, t.lastIDs = c.Cluster, c.Format, idCounters{node: 1, shard: uint64(MetaShard)}
	t.putClusterRecord()
	t.putNode(&Node{ID: 1, Request: c.Request, Profile: c.Profile})
	first := Member{Member: consensus.Member{Replica: 1, Node: 1}}
	t.putShard(&Shard{ID: MetaShard, Members: []Member{first}, Want: 1, Replicas: 1})
	return accepted(1)
}

// Join gives a new node an id, which is the answer.
type Join struct {
	Cluster uint64 // 0 accepts any cluster
	Request uint64 // random and not 0; identifies the node until it has an id
	// Node is the id in the node's certificate, which must be unused. 0 lets the cluster choose.
	Node consensus.NodeID
	Profile
}

func (*Join) kind() byte { return kindJoin }

func (c *Join) append(b []byte) []byte {
	return c.Profile.append(appendNumbers(b, c.Cluster, c.Request, uint64(c.Node)))
}

func (c *Join) decode(r *codec.Reader) {
	c.Cluster, c.Request, c.Node = r.Uvarint(), r.Uvarint(), consensus.NodeID(r.Uvarint())
	c.Profile.decode(r)
}

// apply allocates an id and records the new node. It finds a repeated Join by its request id, so that
// a node that crashes while it joins never gets a second id.
func (c *Join) apply(t *transition) Answer {
	if a := t.checkClusterID(c.Cluster); a.code != 0 {
		return a
	}
	if c.Request == 0 {
		return refused(ErrInvalid, "the request id of a join is 0: expected a random one")
	}
	if id, ok := treesOf(t.State).nodesByRequest.Get(c.Request); ok {
		if c.Node != 0 && c.Node != id {
			return refused(ErrNodeID, "request %#x joined as node %d, not %d", c.Request, id, c.Node)
		}
		return accepted(uint64(id))
	}
	id := t.lastIDs.node + 1
	if c.Node != 0 {
		if _, _, unused := t.unusedRange(uint64(c.Node)); !unused && uint64(c.Node) < id {
			return refused(ErrNodeID, "a new node cannot have id %d: ids up to %d were given out and are never reused; use id %d, and a new certificate if the node has one", c.Node, t.lastIDs.node, id)
		}
		id = uint64(c.Node)
	}
	if treesOf(t.State).nodes.Len() >= MaxNodes {
		return refused(ErrFull, "%d nodes, at most %d", treesOf(t.State).nodes.Len(), MaxNodes)
	}
	if a := c.check(t.Format); a.code != 0 {
		return a
	}
	t.allocateNodeID(id)
	t.putNode(&Node{ID: consensus.NodeID(id), Request: c.Request, Profile: c.Profile})
	return accepted(id)
}

// Start reports that a node has started under a new epoch, and makes it live.
type Start struct {
	Cluster uint64
	Node    consensus.NodeID
	Epoch   uint64
	Nonce   uint64 // random; distinguishes two starts under one epoch, of which one is a copied directory
	Address string
	Profile
}

func (*Start) kind() byte { return kindStart }

func (c *Start) append(b []byte) []byte {
	return c.Profile.append(codec.AppendText(appendNumbers(b, c.Cluster, uint64(c.Node), c.Epoch, c.Nonce), c.Address))
}

func (c *Start) decode(r *codec.Reader) {
	c.Cluster, c.Node, c.Epoch, c.Nonce = r.Uvarint(), consensus.NodeID(r.Uvarint()), r.Uvarint(), r.Uvarint()
	c.Address = r.Text(MaxAddressBytes)
	c.Profile.decode(r)
}

// apply records the node's new epoch, address and profile, and makes it live. It refuses an epoch
// that was used before. A copied directory starts under the same epoch as the original, so a
// repeated command is recognized by its nonce.
func (c *Start) apply(t *transition) Answer {
	if a := t.checkClusterID(c.Cluster); a.code != 0 {
		return a
	}
	n, a := t.findNode(c.Node)
	if a.code == 0 {
		a = c.check(t.Format)
	}
	if a.code != 0 {
		return a
	}
	if c.Epoch == n.Epoch && n.Epoch != 0 && c.Nonce == n.Nonce && c.Address == n.Address && n.Condition != Dead {
		return accepted(uint64(n.ID)) // a repeated command
	}
	if c.Epoch <= n.Epoch {
		return refused(ErrEpoch, "node %d starts in epoch %d, but has already run in epoch %d: its data directory is a stale copy; use the current directory or an empty one",
			n.ID, c.Epoch, n.Epoch)
	}
	if c.Address == "" {
		return refused(ErrInvalid, "node %d has no address", n.ID)
	}
	// The id is the identity: connections verify it. The other node keeps the address as its last known one until it starts again.
	if t.Format < formatSharedAddresses {
		for _, other := range t.Nodes() {
			if other.ID != n.ID && other.Address == c.Address {
				return refused(ErrAddress, "node %[2]d has address %[1]s: use another address until the cluster has format %[3]d", c.Address, other.ID, formatSharedAddresses)
			}
		}
	}
	n.Epoch, n.Nonce, n.Address, n.Condition, n.Profile = c.Epoch, c.Nonce, c.Address, Live, c.Profile
	t.putNode(&n)
	return accepted(uint64(n.ID))
}

// Declare sets the condition of a node, as the failure detector found it for an epoch of the node. Turn is the expected
// Node.Told: if the condition has changed since, the command is refused, so that a delayed duplicate cannot undo a later
// declaration.
type Declare struct {
	Node      consensus.NodeID
	Epoch     uint64
	Condition Condition // Live, Suspect or Dead
	Turn      uint64
}

func (*Declare) kind() byte { return kindDeclare }

func (c *Declare) append(b []byte) []byte {
	return appendNumbers(b, uint64(c.Node), c.Epoch, uint64(c.Condition), c.Turn)
}

func (c *Declare) decode(r *codec.Reader) {
	c.Node, c.Epoch, c.Condition, c.Turn = consensus.NodeID(r.Uvarint()), r.Uvarint(), Condition(readUpTo(r, uint64(Dead))), r.Uvarint()
}

// apply sets the node's condition. It refuses a declaration for another epoch, which says nothing
// about the current start, and any change of a dead node.
func (c *Declare) apply(t *transition) Answer {
	n, a := t.findNode(c.Node)
	switch {
	case a.code != 0:
		return a
	case c.Condition == Joining:
		return refused(ErrInvalid, "node %d cannot be declared %v", n.ID, c.Condition)
	case n.Condition == Joining:
		return refused(ErrEpoch, "node %d has never started", n.ID)
	case c.Epoch != n.Epoch:
		return refused(ErrEpoch, "node %d is %v under epoch %d, the command is for epoch %d", n.ID, n.Condition, n.Epoch, c.Epoch)
	case n.Condition == c.Condition:
		return accepted(uint64(n.ID))
	case n.Condition == Dead:
		return refused(ErrEpoch, "node %d was declared dead under epoch %d: restart it", n.ID, n.Epoch)
	case c.Turn != n.Told:
		return refused(ErrChanged, "node %d: its condition changed %d times, and the command was proposed after %d changes", n.ID, n.Told, c.Turn)
	}
	n.Condition = c.Condition
	n.Told++
	t.putNode(&n)
	return accepted(uint64(n.ID))
}

// Drain moves all replicas off a node, so that it can be removed. Off cancels that. Turn is the expected Node.Turns: if
// Draining has changed since, the command is refused, so that a delayed duplicate cannot undo a later Drain.
type Drain struct {
	Node consensus.NodeID
	Off  bool
	Turn uint64
}

func (*Drain) kind() byte { return kindDrain }

func (c *Drain) append(b []byte) []byte {
	return appendNumbers(b, uint64(c.Node), boolToUint(c.Off), c.Turn)
}

func (c *Drain) decode(r *codec.Reader) {
	c.Node, c.Off, c.Turn = consensus.NodeID(r.Uvarint()), r.Bool(), r.Uvarint()
}

// apply sets or clears the node's Draining flag. It refuses to drain a node if the remaining live
// nodes are too few for the replicas of some shard: the drain would never end.
func (c *Drain) apply(t *transition) Answer {
	n, a := t.findNode(c.Node)
	if a.code != 0 {
		return a
	}
	if n.Draining != c.Off {
		return accepted(uint64(n.ID))
	}
	if c.Turn != n.Turns {
		return refused(ErrChanged, "node %d: draining changed %d times, and the command was proposed after %d changes", n.ID, n.Turns, c.Turn)
	}
	if !c.Off {
		remaining := t.countEligibleNodes() - int(boolToUint(n.acceptsReplicas()))
		if sh := t.mostReplicatedShard(); sh != nil && sh.Want > remaining {
			return refused(ErrTooFew, "without node %d there are %d live nodes, and shard %d needs %d: add a node first",
				n.ID, remaining, sh.ID, sh.Want)
		}
		if remaining == 0 {
			return refused(ErrTooFew, "node %d is the last live node that is not draining: add a node first", n.ID)
		}
	}
	n.Draining = !c.Off
	n.Turns++
	t.putNode(&n)
	return accepted(uint64(n.ID))
}

// mostReplicatedShard returns the shard with the highest Want, nil if there is none. It skips the
// meta group, whose number of replicas follows the number of nodes.
func (t *transition) mostReplicatedShard() (widest *Shard) {
	treesOf(t.State).shards.Scan(func(id ShardID, sh *Shard) bool {
		if id == MetaShard {
			return true
		}
		if widest == nil || sh.Want > widest.Want {
			widest = sh
		}
		return true
	})
	return widest
}

// Remove removes a node for good. It must be drained and without replicas, or never have started.
type Remove struct{ Node consensus.NodeID }

func (*Remove) kind() byte { return kindRemove }

func (c *Remove) append(b []byte) []byte { return appendNumbers(b, uint64(c.Node)) }

func (c *Remove) decode(r *codec.Reader) { c.Node = consensus.NodeID(r.Uvarint()) }

// apply deletes the node's record. It refuses to remove a node that still has replicas, because their
// votes would be missing.
func (c *Remove) apply(t *transition) Answer {
	if t.Removed(c.Node) {
		return accepted(uint64(c.Node))
	}
	n, a := t.findNode(c.Node)
	switch {
	case a.code != 0:
		return a
	case !n.Draining && n.Condition != Joining:
		return refused(ErrHolds, "node %d is not draining: decommission it first", n.ID)
	}
	if sh, held := t.shardsWithNode(n.ID); held > 0 {
		return refused(ErrHolds, "node %d still has replicas or moves of %d shards, one of them shard %d: wait until it is drained", n.ID, held, sh)
	}
	_ = t.deleteRecord(recordNode, uint64(n.ID)) // fails for other kinds of record only
	t.recordChanged(recordNode, uint64(n.ID), nil)
	return accepted(uint64(n.ID))
}

// shardsWithNode counts the shards with a replica on the node or a move from or to it, and returns
// one of them.
func (s *State) shardsWithNode(n consensus.NodeID) (example ShardID, count int) {
	treesOf(s).shards.Scan(func(id ShardID, sh *Shard) bool {
		m, moving := s.Move(id)
		if _, on := sh.On(n); on || moving && (m.From == n || m.To == n) {
			example, count = id, count+1
		}
		return true
	})
	return example, count
}

// check refuses a profile that does not support the cluster's format, or has too many names of
// localities.
func (p *Profile) check(format uint64) Answer {
	if len(p.Locality) > MaxLocality {
		return refused(ErrInvalid, "locality of %d names, at most %d", len(p.Locality), MaxLocality)
	}
	if !p.Formats.Contains(format) {
		hint := "upgrade the node's binary first"
		if format < p.Formats.Min {
			hint = "raise the cluster's format first, or run an older version"
		}
		return refused(ErrFormat, "the cluster has format %d, the node's binary supports %d to %d: %s", format, p.Formats.Min, p.Formats.Max, hint)
	}
	return Answer{}
}
