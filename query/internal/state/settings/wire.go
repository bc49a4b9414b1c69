package settings

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// Append encodes the state that remains if the transaction and the pending changes commit, for another node.
func (s *State) Append(b []byte) []byte {
	b = s.custom.append(s.initial.append(b))
	changed := !s.afterCommit.Is(s.initial)
	if b = codec.AppendBool(b, changed); changed {
		b = s.afterCommit.append(b)
	}
	return b
}

// ReadState decodes the result of Append. The state is outside of a transaction.
func ReadState(r *codec.Reader) State {
	s := State{initial: readValues(r), custom: readValues(r)}
	if s.afterCommit = s.initial; r.Bool() {
		s.afterCommit = readValues(r)
	}
	s.current = s.afterCommit
	return s
}

// DiffersFrom reports whether Append may give another result than for an earlier copy of the state.
func (s *State) DiffersFrom(earlier *State) bool {
	return !s.afterCommit.Is(earlier.afterCommit) || !s.custom.Is(earlier.custom)
}

func (s Values) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(s)))
	for name, text := range s {
		b = codec.AppendText(codec.AppendText(b, name), text)
	}
	return b
}

func readValues(r *codec.Reader) (s Values) {
	n := r.Count(len(r.Rest))
	if n > 0 {
		s = make(Values, n)
	}
	for range n {
		name := r.Text(len(r.Rest))
		s[name] = r.Text(len(r.Rest))
	}
	return s
}
