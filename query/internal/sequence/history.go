package sequence

import (
	"encoding/binary"
	"maps"

	"github.com/phantomdb/phantomdb/query/internal/wire"
)

// A History holds the last number that one session obtained from each sequence, for currval and lastval. The zero value is empty.
type History struct {
	numbers map[int64]int64 // by the OID of the sequence
	latest  int64           // the OID of the last call of nextval, 0 if there was none
}

// NoteNext records a result of nextval.
func (h *History) NoteNext(oid, n int64) {
	h.NoteSet(oid, n)
	h.latest = oid
}

// NoteSet records the number of setval, which changes currval, but not the sequence that lastval refers to.
func (h *History) NoteSet(oid, n int64) {
	if h.numbers == nil {
		h.numbers = map[int64]int64{}
	}
	h.numbers[oid] = n
}

// Current returns currval of a sequence, and false if there is none yet.
func (h *History) Current(oid int64) (n int64, ok bool) {
	n, ok = h.numbers[oid]
	return n, ok
}

// LastSequence returns the OID of the sequence that lastval refers to, 0 if there is none yet.
func (h *History) LastSequence() int64 { return h.latest }

// Discard runs DISCARD SEQUENCES.
func (h *History) Discard() { *h = History{} }

// Clone returns a copy.
func (h *History) Clone() History { return History{maps.Clone(h.numbers), h.latest} }

// Append encodes the history.
func (h *History) Append(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendVarint(b, h.latest), uint64(len(h.numbers)))
	for oid, n := range h.numbers {
		b = binary.AppendVarint(binary.AppendVarint(b, oid), n)
	}
	return b
}

// ReadHistory decodes the result of Append.
func ReadHistory(r *wire.Reader) History {
	h := History{latest: r.Varint()}
	for range r.Count() {
		h.NoteSet(r.Varint(), r.Varint())
	}
	return h
}
