package kv

import (
	"unsafe"

	"github.com/phantomdb/phantomdb/consensus"
)

// A state is the contents of a checkpoint. Keys and values are never changed in place, because
// views, scans and callers of Get share them.
type state struct {
	index, term uint64
	bytes       int64 // Invariant: the sum of len(key)+len(value) over data and rows.
	data, rows  tree
}

// clone returns a copy-on-write copy of the state, which later changes of s do not affect.
func (s *state) clone() state {
	frozen := *s
	frozen.data, frozen.rows = s.data.clone(), s.rows.clone()
	return frozen
}

// hostState returns the position and the Host's rows, which are shared.
func (s *state) hostState() consensus.State {
	p := consensus.State{Index: s.index, Term: s.term}
	if n := s.rows.Len(); n > 0 {
		p.Rows = make([]consensus.Row, 0, n)
		s.rows.Scan(func(key string, value []byte) bool {
			p.Rows = append(p.Rows, consensus.Row{Key: unsafeBytes(key), Value: value})
			return true
		})
	}
	return p
}

// put copies a pair into data and reports whether key existed.
func (s *state) put(key, value []byte) (replaced bool) {
	return s.setPair(&s.data, key, value)
}

func (s *state) delete(key []byte) (removed bool) {
	return s.deletePair(s.data, key)
}

// setRows sets rows, and deletes those with a nil value.
func (s *state) setRows(rows []consensus.Row) {
	for _, row := range rows {
		if row.Value != nil {
			s.setPair(&s.rows, row.Key, row.Value)
		} else {
			s.deletePair(s.rows, row.Key)
		}
	}
}

// setPair stores a copy of a pair in t, updates s.bytes, and reports whether key existed. Key and value share one
// allocation. The tree replaces both, so the old pair is freed as a whole.
func (s *state) setPair(t *tree, key, value []byte) (replaced bool) {
	pair := make([]byte, len(key)+len(value))
	copy(pair, key)
	copy(pair[len(key):], value)
	old, replaced := growable(t).Set(unsafeString(pair[:len(key)]), pair[len(key):])
	s.bytes += int64(len(value) - len(old))
	if !replaced {
		s.bytes += int64(len(key))
	}
	return replaced
}

// deletePair deletes key from t, which is data or rows, and updates s.bytes.
func (s *state) deletePair(t tree, key []byte) (removed bool) {
	old, removed := t.Delete(unsafeString(key))
	if removed {
		s.bytes -= int64(len(key) + len(old))
	}
	return removed
}

// unsafeString returns b as a string without copying. b must not change while the string is in use.
func unsafeString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// unsafeBytes returns s as a slice without copying. The slice must not be modified.
func unsafeBytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }
