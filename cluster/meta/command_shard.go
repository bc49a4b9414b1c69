package meta

import (
	"encoding/binary"
	"slices"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
)

// Create creates a shard with a replica on each of the nodes. It chooses which of them leads first.
// The answer is the shard's id.
type Create struct {
	Request uint64 // random and not 0; identifies the command
	Span    Span
	Want    int
	Require []string
	Nodes   []consensus.NodeID
}

func (*Create) kind() byte { return kindCreate }

func (c *Create) append(b []byte) []byte {
	b = codec.AppendText(codec.AppendText(appendNumbers(b, c.Request, uint64(c.Want)), c.Span.Start), c.Span.End)
	b = binary.AppendUvarint(appendTexts(b, c.Require), uint64(len(c.Nodes)))
	for _, n := range c.Nodes {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

func (c *Create) decode(r *codec.Reader) {
	c.Request, c.Want, c.Span = r.Uvarint(), int(readUpTo(r, MaxMembers)), readSpan(r)
	c.Require = readTexts(r, MaxLocality, MaxLocalityBytes)
	for range readUpTo(r, MaxMembers) {
		c.Nodes = append(c.Nodes, consensus.NodeID(r.Uvarint()))
	}
}

// apply creates the shard's record. The nodes create their replicas when they see it in the State. A repeated Request gets
// the same id. It refuses a span that overlaps another shard, and a node that cannot get a replica.
func (c *Create) apply(t *transition) Answer {
	if a := t.checkClusterID(0); a.code != 0 {
		return a
	}
	if id, ok := treesOf(t.State).shardsByRequest.Get(c.Request); ok && c.Request != 0 {
		return accepted(uint64(id))
	}
	switch {
	case c.Request == 0 || c.Want == 0 || len(c.Nodes) == 0 || len(c.Nodes) > c.Want || !allDistinctAndNonzero(c.Nodes):
		return refused(ErrInvalid, "create a shard by request %d on nodes %v with %d replicas: expected a request above 0, distinct nodes, and at least as many replicas as nodes",
			c.Request, c.Nodes, c.Want)
	case c.Span.End != "" && c.Span.End <= c.Span.Start:
		return refused(ErrInvalid, "span %v: expected an end above its start", c.Span)
	case treesOf(t.State).shards.Len() >= MaxShards:
		return refused(ErrFull, "%d shards, at most %d", treesOf(t.State).shards.Len(), MaxShards)
	}
	if overlapping := t.In(c.Span); len(overlapping) > 0 {
		return refused(ErrOverlap, "%v overlaps shard %d, %v", c.Span, overlapping[0].ID, overlapping[0].Span)
	}
	sh := &Shard{ID: ShardID(t.lastIDs.shard + 1), Span: c.Span, Want: c.Want, Require: c.Require, Request: c.Request}
	for _, id := range t.balanceFirstLeader(c.Nodes) {
		n, ok := t.Node(id)
		if !ok || !n.acceptsReplicas() {
			return refused(ErrNoNode, "node %d cannot get a replica: it does not exist, is not live, or is draining", id)
		}
		sh.Replicas++
		sh.Members = append(sh.Members, Member{Member: consensus.Member{Replica: sh.Replicas, Node: id}})
	}
	t.lastIDs.shard++
	t.putClusterRecord()
	t.putShard(sh)
	return accepted(uint64(sh.ID))
}

// recentShards is the number of shards that balanceFirstLeader considers.
const recentShards = 256

// balanceFirstLeader returns nodes with the first leader in front: the one that got fewest of the
// recently created shards. Proposers cannot balance this themselves when many shards are created at
// once, since they do not see each other's commands.
func (t *transition) balanceFirstLeader(nodes []consensus.NodeID) []consensus.NodeID {
	leading, examined := make([]int, len(nodes)), 0
	treesOf(t.State).shards.Reverse(func(id ShardID, sh *Shard) bool {
		if len(sh.Members) > 0 && id != MetaShard {
			if i := slices.Index(nodes, sh.Members[0].Node); i >= 0 {
				leading[i]++
			}
		}
		examined++
		return examined < recentShards
	})
	fewest := 0
	for i, n := range leading {
		if n < leading[fewest] {
			fewest = i
		}
	}
	nodes = slices.Clone(nodes)
	nodes[0], nodes[fewest] = nodes[fewest], nodes[0]
	return nodes
}

// Report records the span and members of a shard, as reported by its leader. An outdated report
// changes nothing.
type Report struct {
	Shard               ShardID
	Generation, Version uint64
	Span                Span
	Members             []Member
}

func (*Report) kind() byte { return kindReport }

func (c *Report) append(b []byte) []byte {
	b = appendNumbers(b, uint64(c.Shard), c.Generation, c.Version)
	return appendMembers(codec.AppendText(codec.AppendText(b, c.Span.Start), c.Span.End), c.Members)
}

func (c *Report) decode(r *codec.Reader) {
	c.Shard, c.Generation, c.Version = ShardID(r.Uvarint()), r.Uvarint(), r.Uvarint()
	c.Span, c.Members = readSpan(r), readMembers(r)
}

// apply records the shard's members and generation, and a split or merge that changed its span. It
// ignores reports that are older than the record: leaders change, and their reports may arrive in
// any order.
func (c *Report) apply(t *transition) Answer {
	sh, a := t.findShard(c.Shard)
	switch {
	case a.code != 0:
		return a
	case c.Version == 0 || len(c.Members) == 0:
		return refused(ErrInvalid, "report of shard %d with %d members and version %d: expected both above 0", sh.ID, len(c.Members), c.Version)
	case c.Version < sh.Version || c.Generation < sh.Generation || c.Version == sh.Version && c.Generation == sh.Generation:
		return accepted(uint64(sh.ID))
	}
	if a := t.checkMembers(&sh, c.Members); a.code != 0 {
		return a
	}
	if c.Generation > sh.Generation && c.Span != sh.Span {
		if a := t.applySpanChange(&sh, c); a.code != 0 {
			return a
		}
	}
	sh.Generation, sh.Version, sh.Members = c.Generation, c.Version, c.Members
	t.putShard(&sh)
	return accepted(uint64(sh.ID))
}

// applySpanChange updates the records of the shards after a split or merge in the shard's own log. It refuses a report whose
// span the shard's pending Move does not explain.
func (t *transition) applySpanChange(sh *Shard, c *Report) Answer {
	m, _ := t.Move(sh.ID)
	switch {
	case m != nil && m.Kind == MoveSplit && c.Span == Span{sh.Span.Start, m.Key}:
		child := &Shard{
			ID: m.Other, Span: Span{m.Key, sh.Span.End}, Generation: c.Generation, Version: 1, Members: slices.Clone(c.Members),
			Want: sh.Want, Require: sh.Require, Replicas: sh.Replicas, Parent: sh.ID, Born: c.Generation,
			Pinned: t.pins(m.Why),
		}
		sh.Span = c.Span
		t.putShard(sh) // first, since the child takes over a part of its span
		t.putShard(child)
		return Answer{}
	case m != nil && m.Kind == MoveMerge:
		right, ok := t.Shard(m.Other)
		if !ok || c.Span != (Span{sh.Span.Start, right.Span.End}) {
			break
		}
		_ = t.deleteRecord(recordShard, uint64(right.ID)) // fails for other kinds of record only
		t.recordChanged(recordShard, uint64(right.ID), nil)
		t.deleteMove(right.ID)
		sh.Span = c.Span
		return Answer{}
	}
	return refused(ErrInvalid, "report of shard %d with span %v: its span is %v, and no split or merge explains the change", sh.ID, c.Span, sh.Span)
}

// checkMembers refuses members that no move could have led to.
func (t *transition) checkMembers(sh *Shard, list []Member) Answer {
	var nodes []consensus.NodeID
	var replicas []consensus.ReplicaID
	for _, m := range list {
		nodes, replicas = append(nodes, m.Node), append(replicas, m.Replica)
		if m.Replica > sh.Replicas {
			return refused(ErrInvalid, "report of shard %d with replica %d: only ids up to %d were given out", sh.ID, m.Replica, sh.Replicas)
		}
		if _, ok := t.Node(m.Node); !ok {
			return refused(ErrNoNode, "report of shard %d with a member on unknown node %d", sh.ID, m.Node)
		}
	}
	if !allDistinctAndNonzero(nodes) || !allDistinctAndNonzero(replicas) {
		return refused(ErrInvalid, "report of shard %d with members %v: expected distinct replicas on distinct nodes", sh.ID, list)
	}
	return Answer{}
}

// Want sets the number of replicas of a shard and its constraints.
type Want struct {
	Shard   ShardID
	Want    int
	Require []string
}

func (*Want) kind() byte { return kindWant }

func (c *Want) append(b []byte) []byte {
	return appendTexts(appendNumbers(b, uint64(c.Shard), uint64(c.Want)), c.Require)
}

func (c *Want) decode(r *codec.Reader) {
	c.Shard, c.Want = ShardID(r.Uvarint()), int(readUpTo(r, MaxMembers))
	c.Require = readTexts(r, MaxLocality, MaxLocalityBytes)
}

// apply records the shard's number of replicas and its constraints. It refuses to raise the number
// above that of eligible nodes.
func (c *Want) apply(t *transition) Answer {
	sh, a := t.findShard(c.Shard)
	switch {
	case a.code != 0:
		return a
	case sh.Want == c.Want && slices.Equal(sh.Require, c.Require):
		return accepted(uint64(sh.ID))
	case c.Want == 0:
		return refused(ErrInvalid, "shard %d cannot have 0 replicas", sh.ID)
	}
	if eligible := t.countEligibleNodes(); c.Want > eligible && c.Want > sh.Want {
		return refused(ErrTooFew, "shard %d cannot have %d replicas: only %d nodes are live and not draining", sh.ID, c.Want, eligible)
	}
	sh.Want, sh.Require = c.Want, c.Require
	t.putShard(&sh)
	return accepted(uint64(sh.ID))
}

// SetReplicas sets State.Replicas.
type SetReplicas struct{ Replicas int }

func (*SetReplicas) kind() byte { return kindSetReplicas }

func (c *SetReplicas) append(b []byte) []byte { return appendNumbers(b, uint64(c.Replicas)) }

func (c *SetReplicas) decode(r *codec.Reader) { c.Replicas = int(readUpTo(r, MaxMembers)) }

// apply refuses more replicas than the meta group can have, whose loss would stop the cluster anyway.
func (c *SetReplicas) apply(t *transition) Answer {
	if a := t.checkClusterID(0); a.code != 0 {
		return a
	}
	if c.Replicas != 3 && c.Replicas != 5 {
		return refused(ErrInvalid, "%d replicas: expected 3 or 5", c.Replicas)
	}
	if t.Replicas != c.Replicas {
		t.Replicas = c.Replicas
		t.putClusterRecord()
	}
	return accepted(uint64(c.Replicas))
}
