package transport

import (
	"encoding/binary"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// appendBody appends the body of a frame of messages with the total size sum.
func appendBody(dst []byte, m []Message, sum messageSize) []byte {
	dst = appendCounts(dst, len(m), sum)
	for i := range m {
		dst = appendMessage(dst, &m[i])
	}
	return dst
}

// appendCounts appends the numbers of messages, Raft messages, entries and uint64s with which a frame's body begins,
// so that the decoder can allocate them at once.
func appendCounts(dst []byte, count int, sum messageSize) []byte {
	dst = binary.AppendUvarint(dst, uint64(count))
	dst = binary.AppendUvarint(dst, uint64(sum.messages))
	dst = binary.AppendUvarint(dst, uint64(sum.entries))
	return binary.AppendUvarint(dst, uint64(sum.numbers))
}

// The encoding of a message. Numbers are uvarints unless a width is given:
//
//	group | from | to | kind u8 | body
//	body of kind 0: fields u16 | the fields present, in the order of the bits
//	body of others: length, payload
//
// A missing field costs a bit, and one that is present but zero a byte more, so that the decoded
// message equals the sent one in the sense of proto.Equal, which distinguishes them. The flags of
// an entry can say "same term" and "next index", so that an entry of a batch costs three bytes
// besides its data.

// Bits of a Raft message's fields.
const (
	hasType = 1 << iota
	hasTo
	hasFrom
	hasTerm
	hasLogTerm
	hasIndex
	hasCommit
	hasVote
	hasRejectHint
	hasReject
	rejectTrue
	hasContext
	hasEntries
	hasSnapshot
	knownFields = 1<<iota - 1
)

// Flags of an entry: two bits each for type, term and index, one for data.
const (
	entryTypeMask     = 3 // 0: absent, else type + 1
	entryTermSame     = 1 << 2
	entryTermGiven    = 2 << 2
	entryTermMask     = 3 << 2
	entryIndexNext    = 1 << 4
	entryIndexGiven   = 2 << 4
	entryIndexMask    = 3 << 4
	entryHasData      = 1 << 6
	knownEntryFlags   = 1<<7 - 1
	maxEntryType      = pb.EntryConfChangeV2
	maxMessageType    = pb.MsgForgetLeader
	snapshotHasData   = 1 << 0
	snapshotHasMeta   = 1 << 1
	snapshotHasConf   = 1 << 2
	snapshotHasIndex  = 1 << 3
	snapshotHasTerm   = 1 << 4
	snapshotHasAuto   = 1 << 5
	snapshotAutoLeave = 1 << 6
	knownSnapshotBits = 1<<7 - 1
)

// A messageSize is the encoded size of messages and the number of values that decoding them
// allocates. Sizes can be added.
type messageSize struct {
	bytes    int // encoded length
	messages int // Raft messages
	entries  int
	numbers  int // uint64s referenced by decoded messages and entries
	refBytes int // data, contexts and payloads, which alias the frame
}

func (s *messageSize) add(t messageSize) {
	s.bytes += t.bytes
	s.messages += t.messages
	s.entries += t.entries
	s.numbers += t.numbers
	s.refBytes += t.refBytes
}

// sizeOf returns the exact size of m. It panics if m cannot be sent: its Raft message is missing or
// local to the node.
func sizeOf(m *Message) messageSize {
	s := messageSize{bytes: codec.UvarintLen(uint64(m.Group)) + codec.UvarintLen(uint64(m.From)) + codec.UvarintLen(uint64(m.To)) + 1}
	if m.Kind != 0 {
		s.bytes += codec.UvarintLen(uint64(len(m.Payload))) + len(m.Payload)
		s.refBytes = len(m.Payload)
		return s
	}
	r := m.Raft
	if r == nil || len(r.Responses) > 0 {
		panic(fmt.Sprintf("transport: message of group %d from replica %d to %d cannot be sent: %v", m.Group, m.From, m.To, r))
	}
	s.messages = 1
	s.bytes += 2
	if r.Type != nil {
		s.bytes += codec.UvarintLen(uint64(*r.Type))
	}
	for _, p := range [...]*uint64{r.To, r.From, r.Term, r.LogTerm, r.Index, r.Commit, r.Vote, r.RejectHint} {
		if p != nil {
			s.bytes += codec.UvarintLen(*p)
			s.numbers++
		}
	}
	if r.Context != nil {
		s.bytes += codec.UvarintLen(uint64(len(r.Context))) + len(r.Context)
		s.refBytes += len(r.Context)
	}
	if len(r.Entries) > 0 {
		s.entries = len(r.Entries)
		s.bytes += codec.UvarintLen(uint64(len(r.Entries)))
		addEntriesSize(&s, r)
	}
	if r.Snapshot != nil {
		addSnapshotSize(&s, r.Snapshot)
	}
	return s
}

// addEntriesSize adds the size of r's encoded log entries to s, without the count that precedes them.
func addEntriesSize(s *messageSize, r *pb.Message) {
	term, index := r.LogTerm, r.GetIndex()
	for _, e := range r.Entries {
		s.bytes++
		if e.Term != nil {
			if term == nil || *e.Term != *term {
				s.bytes += codec.UvarintLen(*e.Term)
				s.numbers++
			}
			term = e.Term
		}
		if e.Index != nil {
			s.numbers++
			if *e.Index != index+1 {
				s.bytes += codec.UvarintLen(*e.Index)
			}
			index = *e.Index
		}
		if e.Data != nil {
			s.bytes += codec.UvarintLen(uint64(len(e.Data))) + len(e.Data)
			s.refBytes += len(e.Data)
		}
	}
}

func addSnapshotSize(s *messageSize, p *pb.Snapshot) {
	s.bytes++
	if p.Data != nil {
		s.bytes += codec.UvarintLen(uint64(len(p.Data))) + len(p.Data)
		s.refBytes += len(p.Data)
	}
	meta := p.Metadata
	if meta == nil {
		return
	}
	for _, n := range [...]*uint64{meta.Index, meta.Term} {
		if n != nil {
			s.bytes += codec.UvarintLen(*n)
			s.numbers++
		}
	}
	if c := meta.ConfState; c != nil {
		for _, list := range [...][]uint64{c.Voters, c.Learners, c.VotersOutgoing, c.LearnersNext} {
			s.bytes += codec.UvarintLen(uint64(len(list)))
			s.numbers += len(list)
			for _, id := range list {
				s.bytes += codec.UvarintLen(id)
			}
		}
	}
}

// appendMessage appends the encoding of m, which has sizeOf(m).bytes.
func appendMessage(dst []byte, m *Message) []byte {
	dst = binary.AppendUvarint(dst, uint64(m.Group))
	dst = binary.AppendUvarint(dst, uint64(m.From))
	dst = binary.AppendUvarint(dst, uint64(m.To))
	dst = append(dst, m.Kind)
	if m.Kind != 0 {
		return codec.AppendBytes(dst, m.Payload)
	}
	return appendRaft(dst, m.Raft)
}

// appendRaft appends a Raft message: a mask of the present fields in two bytes, and then those fields.
func appendRaft(dst []byte, r *pb.Message) []byte {
	at := len(dst)
	dst = append(dst, 0, 0)
	var fields uint16
	if r.Type != nil {
		fields |= hasType
		dst = binary.AppendUvarint(dst, uint64(*r.Type))
	}
	for i, p := range [...]*uint64{r.To, r.From, r.Term, r.LogTerm, r.Index, r.Commit, r.Vote, r.RejectHint} {
		if p != nil {
			fields |= hasTo << i
			dst = binary.AppendUvarint(dst, *p)
		}
	}
	if r.Reject != nil {
		fields |= hasReject
		if *r.Reject {
			fields |= rejectTrue
		}
	}
	if r.Context != nil {
		fields |= hasContext
		dst = codec.AppendBytes(dst, r.Context)
	}
	if len(r.Entries) > 0 {
		fields |= hasEntries
		dst = appendEntries(dst, r)
	}
	if r.Snapshot != nil {
		fields |= hasSnapshot
		dst = appendSnapshot(dst, r.Snapshot)
	}
	binary.LittleEndian.PutUint16(dst[at:], fields)
	return dst
}

// appendEntries appends the number of r's log entries, and each entry after a byte of flags. It omits a term that repeats
// and an index that is the next one. It panics for an unknown type of entry.
func appendEntries(dst []byte, r *pb.Message) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(r.Entries)))
	term, index := r.LogTerm, r.GetIndex()
	for _, e := range r.Entries {
		at := len(dst)
		var flags byte
		dst = append(dst, 0)
		if e.Type != nil {
			if *e.Type < 0 || *e.Type > maxEntryType {
				panic(fmt.Sprintf("transport: entry %d has type %d, known are 0 to %d", e.GetIndex(), *e.Type, maxEntryType))
			}
			flags |= byte(*e.Type) + 1
		}
		if e.Term != nil {
			if term != nil && *e.Term == *term {
				flags |= entryTermSame
			} else {
				flags |= entryTermGiven
				dst = binary.AppendUvarint(dst, *e.Term)
			}
			term = e.Term
		}
		if e.Index != nil {
			if *e.Index == index+1 {
				flags |= entryIndexNext
			} else {
				flags |= entryIndexGiven
				dst = binary.AppendUvarint(dst, *e.Index)
			}
			index = *e.Index
		}
		if e.Data != nil {
			flags |= entryHasData
			dst = codec.AppendBytes(dst, e.Data)
		}
		dst[at] = flags
	}
	return dst
}

func appendSnapshot(dst []byte, p *pb.Snapshot) []byte {
	at := len(dst)
	var flags byte
	dst = append(dst, 0)
	if p.Data != nil {
		flags |= snapshotHasData
		dst = codec.AppendBytes(dst, p.Data)
	}
	if meta := p.Metadata; meta != nil {
		flags |= snapshotHasMeta
		if meta.Index != nil {
			flags |= snapshotHasIndex
			dst = binary.AppendUvarint(dst, *meta.Index)
		}
		if meta.Term != nil {
			flags |= snapshotHasTerm
			dst = binary.AppendUvarint(dst, *meta.Term)
		}
		if c := meta.ConfState; c != nil {
			flags |= snapshotHasConf
			if c.AutoLeave != nil {
				flags |= snapshotHasAuto
				if *c.AutoLeave {
					flags |= snapshotAutoLeave
				}
			}
			for _, list := range [...][]uint64{c.Voters, c.Learners, c.VotersOutgoing, c.LearnersNext} {
				dst = binary.AppendUvarint(dst, uint64(len(list)))
				for _, id := range list {
					dst = binary.AppendUvarint(dst, id)
				}
			}
		}
	}
	dst[at] = flags
	return dst
}
