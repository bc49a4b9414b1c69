package sequence

import (
	"encoding/binary"
	"slices"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// A History holds the last number that one session obtained from each sequence, for currval and lastval. The zero value is empty. A
// copy is a snapshot, which each attempt of a statement takes.
type History struct {
	recent [4]number // the sequences in use, so that they need no allocation; free places have the OID 0
	older  *[]number // immutable; recent overrides it; may be nil
	latest int64     // the OID of the last call of nextval, 0 if there was none
}

type number struct{ oid, value int64 }

func indexOf(list []number, oid int64) int {
	return slices.IndexFunc(list, func(n number) bool { return n.oid == oid })
}

// appendAll appends the number of each sequence.
func (h *History) appendAll(list []number) []number {
	for _, n := range h.recent {
		if n.oid != 0 {
			list = append(list, n)
		}
	}
	for _, n := range h.olderNumbers() {
		if indexOf(h.recent[:], n.oid) < 0 {
			list = append(list, n)
		}
	}
	return list
}

func (h *History) olderNumbers() []number {
	if h.older == nil {
		return nil
	}
	return *h.older
}

// NoteNext records a result of nextval.
func (h *History) NoteNext(oid, n int64) {
	h.NoteSet(oid, n)
	h.latest = oid
}

// NoteSet records the number of setval, which changes currval, but not the sequence that lastval refers to.
func (h *History) NoteSet(oid, n int64) {
	i := slices.IndexFunc(h.recent[:], func(r number) bool { return r.oid == oid || r.oid == 0 })
	if i < 0 {
		h.older = new(h.appendAll(make([]number, 0, len(h.recent)+len(h.olderNumbers()))))
		clear(h.recent[:])
		i = 0
	}
	h.recent[i] = number{oid, n}
}

// Current returns currval of a sequence, and false if there is none yet.
func (h *History) Current(oid int64) (n int64, ok bool) {
	for _, list := range [...][]number{h.recent[:], h.olderNumbers()} {
		if i := indexOf(list, oid); i >= 0 && oid != 0 {
			return list[i].value, true
		}
	}
	return 0, false
}

// LastSequence returns the OID of the sequence that lastval refers to, 0 if there is none yet.
func (h *History) LastSequence() int64 { return h.latest }

// Discard runs DISCARD SEQUENCES.
func (h *History) Discard() { *h = History{} }

// Append encodes the history.
func (h *History) Append(b []byte) []byte {
	all := h.appendAll(make([]number, 0, 32))
	b = binary.AppendUvarint(binary.AppendVarint(b, h.latest), uint64(len(all)))
	for _, n := range all {
		b = binary.AppendVarint(binary.AppendVarint(b, n.oid), n.value)
	}
	return b
}

// ReadHistory decodes the result of Append.
func ReadHistory(r *codec.Reader) History {
	h := History{latest: r.Varint()}
	count, list := r.Count(len(r.Rest)), h.recent[:]
	if count > len(list) {
		h.older = new(make([]number, count))
		list = *h.older
	}
	for i := range count {
		list[i] = number{r.Varint(), r.Varint()}
	}
	return h
}
