package meta

import (
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
)

// Begin starts a move and reserves the ids that it needs. The answer is the move's id. A Requested split at the start of the shard
// needs no move: it only pins the shard, and the answer is 0.
type Begin struct {
	Shard    ShardID
	Kind     MoveKind
	From, To consensus.NodeID
	Key      string  // where to split
	Other    ShardID // the right neighbour to merge
	Why      string
}

func (*Begin) kind() byte { return kindBegin }

func (c *Begin) append(b []byte) []byte {
	b = appendNumbers(b, uint64(c.Shard), uint64(c.Kind), uint64(c.From), uint64(c.To), uint64(c.Other))
	return codec.AppendText(codec.AppendText(b, c.Key), c.Why)
}

func (c *Begin) decode(r *codec.Reader) {
	c.Shard, c.Kind = ShardID(r.Uvarint()), MoveKind(readUpTo(r, uint64(MoveMerge)))
	c.From, c.To, c.Other = consensus.NodeID(r.Uvarint()), consensus.NodeID(r.Uvarint()), ShardID(r.Uvarint())
	c.Key, c.Why = r.Text(MaxKeyBytes), r.Text(MaxWhyBytes)
}

// apply records the move and reserves the id of its new replica or shard; for a merge it marks the right neighbour. It
// refuses an invalid move, a second move of a shard, and one that hinders a merge into the left neighbour. A Begin with
// the same arguments as the current move is a repeated proposal, and returns that move's id.
func (c *Begin) apply(t *transition) Answer {
	sh, a := t.findShard(c.Shard)
	if a.code != 0 {
		return a
	}
	if c.Kind == MoveSplit && c.Key == sh.Span.Start && t.pins(c.Why) {
		return t.pin(&sh)
	}
	if m, ok := t.Move(sh.ID); ok {
		if m.Kind == c.Kind && m.From == c.From && m.To == c.To && m.Key == c.Key && (m.Other == c.Other || c.Other == 0) {
			return accepted(m.ID)
		}
		return refused(ErrMoving, "shard %d: %v", sh.ID, m)
	}
	if sh.Into != 0 && (c.Kind == MoveSplit || c.Kind == MoveMerge) { // its replicas are moving to the left neighbour's nodes
		return refused(ErrMoving, "shard %d is being merged into shard %d", sh.ID, sh.Into)
	}
	if left, ok := t.Shard(sh.Into); ok {
		_, sourceOnLeft := left.On(c.From)
		if _, targetOnLeft := left.On(c.To); c.To != 0 && !targetOnLeft || c.From != 0 && sourceOnLeft {
			return refused(ErrMoving, "shard %d is being merged into shard %d: until then its replicas only move to the nodes of that shard", sh.ID, sh.Into)
		}
	}
	check := t.checkReplicaMove
	switch c.Kind {
	case MoveSplit:
		check = t.checkSplit
	case MoveMerge:
		check = t.checkMerge
	}
	if a := check(&sh, c); a.code != 0 {
		return a
	}
	t.lastIDs.move++
	m := &Move{ID: t.lastIDs.move, Shard: sh.ID, Kind: c.Kind, From: c.From, To: c.To, Key: c.Key, Other: c.Other, Why: c.Why}
	switch c.Kind {
	case MoveAdd, MoveSwap:
		sh.Replicas++
		m.Replica = sh.Replicas
		t.putShard(&sh)
	case MoveSplit:
		t.lastIDs.shard++
		m.Other = ShardID(t.lastIDs.shard)
	case MoveMerge:
		right, _ := t.findShard(c.Other)
		right.Into = sh.ID
		t.putShard(&right)
	}
	t.putClusterRecord()
	t.setMove(m)
	t.recordChanged(recordMove, uint64(sh.ID), m.append(nil))
	return accepted(m.ID)
}

// pins reports whether a split for this reason pins the new shard.
func (t *transition) pins(why string) bool { return why == Requested && t.Format >= formatPinnedShards }

// pin pins a shard, unless its merge has begun.
func (t *transition) pin(sh *Shard) Answer {
	if sh.Into != 0 {
		return refused(ErrMoving, "shard %d is being merged into shard %d", sh.ID, sh.Into)
	}
	sh.Pinned = true
	t.putShard(sh)
	return accepted(0)
}

// checkReplicaMove refuses a move that adds a replica to a node that has one or accepts none, removes a missing replica
// or the last one, makes the shard too large, or has fields that do not suit its kind.
func (t *transition) checkReplicaMove(sh *Shard, c *Begin) Answer {
	_, from := sh.On(c.From)
	_, to := sh.On(c.To)
	adds, removes := c.Kind == MoveAdd || c.Kind == MoveSwap, c.Kind == MoveRemove || c.Kind == MoveSwap
	n, ok := t.Node(c.To)
	switch {
	case !adds && !removes || c.Key != "" || c.Other != 0:
		return refused(ErrInvalid, "shard %d: %v does not take key %q or shard %d", sh.ID, c.Kind, c.Key, c.Other)
	case removes != (c.From != 0) || adds != (c.To != 0):
		return refused(ErrInvalid, "shard %d: %v from node %d to node %d: one of them is missing or superfluous", sh.ID, c.Kind, c.From, c.To)
	case removes && !from:
		return refused(ErrInvalid, "shard %d has no replica on node %d", sh.ID, c.From)
	case adds && to:
		return refused(ErrInvalid, "shard %d already has a replica on node %d", sh.ID, c.To)
	case adds && (!ok || !n.acceptsReplicas()):
		return refused(ErrNoNode, "node %d cannot get a replica: it does not exist, is not live, or is draining", c.To)
	case c.Kind == MoveRemove && len(sh.Members) == 1:
		return refused(ErrInvalid, "shard %d has only one replica: replace it instead of removing it", sh.ID)
	case adds && len(sh.Members) >= MaxMembers-1:
		return refused(ErrFull, "shard %d has %d members, at most %d", sh.ID, len(sh.Members), MaxMembers-1)
	}
	return Answer{}
}

// checkSplit refuses a split outside of the span, beyond MaxShards or with fields of another kind of move. It also
// refuses one before the shard's first report: until then its log may not have the span yet.
func (t *transition) checkSplit(sh *Shard, c *Begin) Answer {
	switch {
	case c.From != 0 || c.To != 0 || c.Other != 0:
		return refused(ErrInvalid, "shard %d: a split takes no nodes and no other shard, got nodes %d and %d and shard %d", sh.ID, c.From, c.To, c.Other)
	case sh.ID == MetaShard || !sh.Span.Contains(c.Key) || c.Key == sh.Span.Start:
		return refused(ErrInvalid, "shard %d: split at %q: expected a key inside %v, above its start", sh.ID, c.Key, sh.Span)
	case sh.Generation == 0:
		return refused(ErrInvalid, "shard %d: split at %q: the shard has no leader yet: try again", sh.ID, c.Key)
	case treesOf(t.State).shards.Len() >= MaxShards:
		return refused(ErrFull, "%d shards, at most %d", treesOf(t.State).shards.Len(), MaxShards)
	}
	return Answer{}
}

// checkMerge refuses shards that are not adjacent or have not reported yet, a right neighbour that is missing or has a
// move of its own, and fields of another kind of move.
func (t *transition) checkMerge(sh *Shard, c *Begin) Answer {
	right, a := t.findShard(c.Other)
	if a.code != 0 {
		return a
	}
	m, moving := t.Move(right.ID)
	switch {
	case c.From != 0 || c.To != 0 || c.Key != "":
		return refused(ErrInvalid, "shard %d: a merge takes no nodes and no key, got nodes %d and %d and key %q", sh.ID, c.From, c.To, c.Key)
	case sh.ID == MetaShard || right.ID == MetaShard || sh.Span.End == "" || sh.Span.End != right.Span.Start:
		return refused(ErrInvalid, "shard %d, %v: merge with shard %d, %v: expected its right neighbour", sh.ID, sh.Span, right.ID, right.Span)
	case sh.Generation == 0 || right.Generation == 0:
		return refused(ErrInvalid, "shard %d: merge with shard %d: one of them has no leader yet: try again", sh.ID, right.ID)
	case right.Pinned && c.Why != Requested:
		return refused(ErrInvalid, "shard %d: merge with shard %d: a user has asked for their boundary", sh.ID, right.ID)
	case moving:
		return refused(ErrMoving, "shard %d: %v", right.ID, m)
	}
	return Answer{}
}

// End ends a move, whether it was carried out or given up. A Report has recorded the result before.
type End struct {
	Shard ShardID
	Move  uint64
}

func (*End) kind() byte { return kindEnd }

func (c *End) append(b []byte) []byte { return appendNumbers(b, uint64(c.Shard), c.Move) }

func (c *End) decode(r *codec.Reader) { c.Shard, c.Move = ShardID(r.Uvarint()), r.Uvarint() }

// apply deletes the move, and releases the right neighbour of a merge that was given up. After a successful merge that
// shard no longer exists. An End of a move that is over already is accepted and changes nothing; one with a later id than
// the shard's move is refused.
func (c *End) apply(t *transition) Answer {
	m, ok := t.Move(c.Shard)
	switch {
	case !ok || m.ID > c.Move:
		return accepted(c.Move) // a repeated command
	case m.ID != c.Move:
		return refused(ErrMoving, "shard %d: %v, not %d", c.Shard, m, c.Move)
	}
	if right, ok := t.Shard(m.Other); ok && m.Kind == MoveMerge { // the merge was given up
		free := *right
		free.Into = 0
		t.putShard(&free)
	}
	t.deleteMove(c.Shard)
	return accepted(c.Move)
}
