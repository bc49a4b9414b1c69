package kv

import (
	"context"
	"fmt"
	"io"

	"github.com/phantomdb/phantomdb/consensus"
)

// Drop deletes all pairs with keys in [start, end) and sets rows, atomically and without changing the index. An empty end
// means no limit. Its time grows with the number of deleted pairs. It may be called while Apply runs. It then passes the
// remaining pairs to Load of the custom commands, if any.
func (m *Machine) Drop(start, end string, rows []consensus.Row) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.open {
		return fmt.Errorf("kv: drop [%q, %q): %w", start, end, ErrClosed)
	}
	if err := checkRows(m.state.index, rows); err != nil {
		return err
	}
	var keys []string
	m.state.data.Ascend(start, func(key string, _ []byte) bool {
		if end != "" && key >= end {
			return false
		}
		keys = append(keys, key)
		return true
	})
	for _, key := range keys {
		m.state.delete(unsafeBytes(key))
	}
	m.state.setRows(rows)
	return m.options.loadCommands(&m.state)
}

// Absorb applies b, which must have no commands, and atomically adds the pairs in [start, end) of from, a view of another
// Machine. They replace existing pairs. It then passes all pairs to Load of the custom commands, if any.
func (m *Machine) Absorb(b *consensus.Batch, from consensus.View, start, end string) error {
	view, ok := from.(*machineView)
	if !ok {
		return fmt.Errorf("kv: absorb a %T: expected a view of another machine of this package", from)
	}
	return m.applyBatch(b, nil, func() error {
		view.state.data.Ascend(start, func(key string, value []byte) bool {
			if end != "" && key >= end {
				return false
			}
			m.state.put(unsafeBytes(key), value)
			return true
		})
		return m.options.loadCommands(&m.state)
	})
}

// WritePart writes a snapshot that Stage can read, with the given position and rows and the pairs
// of the view in [start, end). An empty end means no limit.
func (v *machineView) WritePart(w io.Writer, start, end string, at consensus.State) error {
	part := state{index: at.Index, term: at.Term}
	part.setRows(at.Rows)
	v.state.data.Ascend(start, func(key string, value []byte) bool {
		if end != "" && key >= end {
			return false
		}
		growable(&part.data).Load(key, value)
		return true
	})
	if _, err := part.writeTo(context.Background(), w); err != nil {
		return fmt.Errorf("kv: part [%q, %q) at index %d: %w", start, end, at.Index, err)
	}
	return nil
}
