package consensus

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// sessionWindow is the number of latest sequence numbers that a session remembers. It bounds the
// commands that a session may have in flight.
const sessionWindow = 16

// A sessionTable stores the results of recent commands, so that a retried command is applied once
// (Raft thesis, section 6.3). It is replicated state: it depends on the log alone, not on a clock
// or an option of this node. Its rows are stored in the machine.
type sessionTable struct {
	byID  map[uint64]*session // nil until the first session
	order []uint64            // Invariant: the keys of byID, ascending.
}

// A session is the window of one client. Slot s%sessionWindow holds sequence s.
type session struct {
	lastUsed       uint64 // index of its last command
	highest        uint64 // highest sequence applied
	maxResultBytes uint64 // limit of a stored result; 0 only while rows are loaded
	slots          [sessionWindow]sessionSlot
}

type sessionSlot struct {
	sequence uint64 // 0: empty
	size     uint64 // of the result, which is stored only up to maxResultBytes
	result   []byte
}

// Rows of sessions. The key is sessionRow | id u64 big endian for the session, followed by one byte
// of slot for a result. The values are
//
//	lastUsed uvarint | maxResultBytes uvarint
//	sequence uvarint | index uvarint | size uvarint | result, unless it is too large
const sessionRow = 's'

func sessionKey(id uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{sessionRow}, id)
}

// open adds a session and returns its row. The limits come with the command, because a replica's
// own options must not influence replicated state: limit bounds the number of sessions, and
// maxResult the bytes of a stored result. index is that of the command. Ids ascend.
func (s *sessionTable) open(id, index, limit, maxResult uint64) (Row, error) {
	if uint64(len(s.byID)) >= limit {
		return Row{}, fmt.Errorf("%w: %d of %d", ErrTooManySessions, len(s.byID), limit)
	}
	ses := s.getOrCreate(id)
	ses.lastUsed, ses.maxResultBytes = index, maxResult
	v := binary.AppendUvarint(nil, index)
	return Row{Key: sessionKey(id), Value: binary.AppendUvarint(v, maxResult)}, nil
}

// getOrCreate returns the session with that id. If there is none, it adds an empty one at the end of the order.
func (s *sessionTable) getOrCreate(id uint64) *session {
	if s.byID == nil {
		s.byID = map[uint64]*session{}
	}
	ses := s.byID[id]
	if ses == nil {
		ses = &session{}
		s.byID[id] = ses
		s.order = append(s.order, id)
	}
	return ses
}

// lookup decides what to do with a command: apply it (fresh), answer with the stored result of the
// first attempt, or refuse it. maxResult is the session's limit of a result.
func (s *sessionTable) lookup(id, sequence uint64) (fresh bool, kept sessionSlot, maxResult uint64, err error) {
	ses := s.byID[id]
	if ses == nil {
		return false, sessionSlot{}, 0, ErrNoSession
	}
	if sequence+sessionWindow <= ses.highest {
		return false, sessionSlot{}, 0, ErrSequenceExpired
	}
	if slot := ses.slots[sequence%sessionWindow]; slot.sequence == sequence {
		return false, slot, ses.maxResultBytes, nil
	}
	return true, sessionSlot{}, ses.maxResultBytes, nil
}

// reserve marks a command as applied before its result is known, so that a retry in the same batch
// is detected.
func (s *sessionTable) reserve(id, sequence, index uint64) {
	ses := s.byID[id]
	ses.lastUsed, ses.highest = index, max(ses.highest, sequence)
	ses.slots[sequence%sessionWindow] = sessionSlot{sequence: sequence}
}

// record stores the result of a reserved command, or only its size if it is too large, and returns
// its row. It returns false if a later command of the same batch has taken the slot. It copies the
// result, which may be part of a larger buffer of the machine.
func (s *sessionTable) record(id, sequence, index uint64, result []byte) (Row, bool) {
	ses := s.byID[id]
	if ses == nil || ses.slots[sequence%sessionWindow].sequence != sequence {
		return Row{}, false
	}
	size := uint64(len(result))
	if size > ses.maxResultBytes {
		result = nil
	}
	v := make([]byte, 0, 3*binary.MaxVarintLen64+len(result))
	v = binary.AppendUvarint(v, sequence)
	v = binary.AppendUvarint(v, index)
	v = binary.AppendUvarint(v, size)
	head := len(v)
	v = append(v, result...)
	ses.slots[sequence%sessionWindow] = sessionSlot{sequence: sequence, size: size, result: v[head:len(v):len(v)]}
	return Row{Key: append(sessionKey(id), byte(sequence%sessionWindow)), Value: v}, true
}

// expire examines the next limit sessions, in the order of ids starting with from, and ends those
// last used before an index. It returns the rows to delete and the id to continue with, 0 if none
// is left. The order is the same on all replicas, whether they applied the log or restored a
// snapshot.
func (s *sessionTable) expire(before, from, limit uint64) (rows []Row, next uint64) {
	at, _ := slices.BinarySearch(s.order, from)
	kept := s.order[:at]
	for ; at < len(s.order); at++ {
		id := s.order[at]
		if id/maxEntryCommands >= before { // opened later, as are all that follow
			break
		}
		if limit == 0 {
			next = id
			break
		}
		limit--
		ses := s.byID[id]
		if ses.lastUsed >= before {
			kept = append(kept, id)
			continue
		}
		delete(s.byID, id)
		rows = append(rows, Row{Key: sessionKey(id)})
		for i := range ses.slots {
			if ses.slots[i].sequence != 0 {
				rows = append(rows, Row{Key: append(sessionKey(id), byte(i))})
			}
		}
	}
	s.order = append(kept, s.order[at:]...)
	return rows, next
}

// loadRow restores a row. finishLoad must follow the last one.
func (s *sessionTable) loadRow(row Row) error {
	k := row.Key
	if len(k) != 9 && len(k) != 10 || k[0] != sessionRow {
		return fmt.Errorf("unknown row")
	}
	ses := s.getOrCreate(binary.BigEndian.Uint64(k[1:]))
	d := codec.Read(row.Value)
	if len(k) == 9 {
		ses.lastUsed, ses.maxResultBytes = max(ses.lastUsed, d.Uvarint()), d.Uvarint()
		if d.End() != nil {
			return fmt.Errorf("malformed session")
		}
		return nil
	}
	sequence, used, size := d.Uvarint(), d.Uvarint(), d.Uvarint()
	if d.Bad || sequence == 0 || k[9] != byte(sequence%sessionWindow) || len(d.Rest) > 0 && uint64(len(d.Rest)) != size {
		return fmt.Errorf("malformed session result")
	}
	ses.lastUsed, ses.highest = max(ses.lastUsed, used), max(ses.highest, sequence)
	ses.slots[k[9]] = sessionSlot{sequence: sequence, size: size, result: append([]byte(nil), d.Rest...)}
	return nil
}

// finishLoad sorts the session ids and validates the restored rows, which may arrive in any order.
func (s *sessionTable) finishLoad() error {
	slices.Sort(s.order)
	for _, id := range s.order {
		ses := s.byID[id]
		if ses.maxResultBytes == 0 {
			return fmt.Errorf("session %d: results without a session row", id)
		}
		for i := range ses.slots {
			if slot := &ses.slots[i]; slot.size <= ses.maxResultBytes != (uint64(len(slot.result)) == slot.size) {
				return fmt.Errorf("session %d: result of %d bytes is stored as %d bytes, with a limit of %d",
					id, slot.size, len(slot.result), ses.maxResultBytes)
			}
		}
	}
	return nil
}
