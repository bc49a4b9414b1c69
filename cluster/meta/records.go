package meta

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
)

// The first byte of a record's key. Eight bytes with the id follow.
const (
	recordCluster = 'c' // the single record with the cluster's identity, format and last ids
	recordJournal = 'j' // the single SplitJournal, from format 3
	recordMove    = 'm'
	recordNode    = 'n'
	recordShard   = 's'
	recordUnused  = 'u' // a range of node ids that were skipped
)

const recordVersion = 1

func recordKey(kind byte, id uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{kind}, id)
}

func (s *State) appendClusterRecord(b []byte) []byte {
	b = appendNumbers(append(b, recordVersion), s.Cluster, s.Format, s.lastIDs.node, s.lastIDs.shard, s.lastIDs.move)
	if s.Replicas != 0 { // since format 4
		b = appendNumbers(b, uint64(s.Replicas))
	}
	return b
}

// append appends the stored form of the node's record to b: recordVersion, and then its fields.
func (n *Node) append(b []byte) []byte {
	b = appendNumbers(append(b, recordVersion), uint64(n.ID), n.Epoch, n.Nonce, uint64(n.Condition), n.Told, boolToUint(n.Draining), n.Turns, n.Request)
	return n.Profile.append(codec.AppendText(b, n.Address))
}

func (p *Profile) append(b []byte) []byte {
	return appendNumbers(appendTexts(b, p.Locality), p.Weight, p.Formats.Min, p.Formats.Max)
}

func (p *Profile) decode(r *codec.Reader) {
	p.Locality = readTexts(r, MaxLocality, MaxLocalityBytes)
	p.Weight, p.Formats.Min, p.Formats.Max = r.Uvarint(), r.Uvarint(), r.Uvarint()
}

// readNode reads what Node.append writes after the version byte. Fields are in the order of the
// format and must not be reordered.
func readNode(r *codec.Reader) *Node {
	n := &Node{
		ID: consensus.NodeID(r.Uvarint()), Epoch: r.Uvarint(), Nonce: r.Uvarint(), Condition: Condition(readUpTo(r, uint64(Dead))), Told: r.Uvarint(),
		Draining: r.Bool(), Turns: r.Uvarint(),
		Request: r.Uvarint(), Address: r.Text(MaxAddressBytes),
	}
	n.Profile.decode(r)
	return n
}

// append appends the encoding of the shard's record, which begins with recordVersion.
func (sh *Shard) append(b []byte) []byte {
	b = appendNumbers(append(b, recordVersion), uint64(sh.ID), sh.Generation, sh.Version, uint64(sh.Want), uint64(sh.Replicas), sh.Request)
	b = appendNumbers(b, uint64(sh.Parent), sh.Born, uint64(sh.Into))
	b = appendTexts(codec.AppendText(codec.AppendText(b, sh.Span.Start), sh.Span.End), sh.Require)
	b = appendMembers(b, sh.Members)
	if sh.Pinned { // since format 5
		b = codec.AppendBool(b, true)
	}
	return b
}

// readShard reads what Shard.append writes, in the same order.
func readShard(r *codec.Reader) *Shard {
	return &Shard{
		ID: ShardID(r.Uvarint()), Generation: r.Uvarint(), Version: r.Uvarint(), Want: int(readUpTo(r, MaxMembers)),
		Replicas: consensus.ReplicaID(r.Uvarint()), Request: r.Uvarint(), Parent: ShardID(r.Uvarint()), Born: r.Uvarint(), Into: ShardID(r.Uvarint()), Span: readSpan(r),
		Require: readTexts(r, MaxLocality, MaxLocalityBytes), Members: readMembers(r), Pinned: len(r.Rest) > 0 && r.Bool(),
	}
}

func readSpan(r *codec.Reader) Span { return Span{r.Text(MaxKeyBytes), r.Text(MaxKeyBytes)} }

func appendMembers(b []byte, list []Member) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, m := range list {
		b = appendNumbers(b, uint64(m.Replica), uint64(m.Node), boolToUint(m.Learner))
	}
	return b
}

func readMembers(r *codec.Reader) []Member {
	n := int(readUpTo(r, MaxMembers))
	var list []Member
	for range n {
		m := consensus.Member{Replica: consensus.ReplicaID(r.Uvarint()), Node: consensus.NodeID(r.Uvarint())}
		list = append(list, Member{m, r.Bool()})
	}
	return list
}

func (m *Move) append(b []byte) []byte {
	b = appendNumbers(append(b, recordVersion), m.ID, uint64(m.Shard), uint64(m.Kind), uint64(m.From), uint64(m.To), uint64(m.Replica), uint64(m.Other))
	return codec.AppendText(codec.AppendText(b, m.Key), m.Why)
}

// readMove reads what Move.append writes, in the same order.
func readMove(r *codec.Reader) *Move {
	return &Move{
		ID: r.Uvarint(), Shard: ShardID(r.Uvarint()), Kind: MoveKind(readUpTo(r, uint64(MoveMerge))),
		From: consensus.NodeID(r.Uvarint()), To: consensus.NodeID(r.Uvarint()), Replica: consensus.ReplicaID(r.Uvarint()),
		Other: ShardID(r.Uvarint()), Key: r.Text(MaxKeyBytes), Why: r.Text(MaxWhyBytes),
	}
}
