package kv

import (
	"context"
	"fmt"
	"io"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/stream"
)

// magic identifies the streams of this package.
const magic = "PHKVSNP1"

// writeTo writes the state as a stream. It stops when ctx ends.
func (s *state) writeTo(ctx context.Context, w io.Writer) (int64, error) {
	c := stream.NewWriter(w, magic)
	s.encode(ctx, c)
	return c.Close()
}

// encode writes the index, the term, the Host's rows and the pairs to c. If ctx ends, it makes c fail.
func (s *state) encode(ctx context.Context, c *stream.Writer) {
	c.Uint64(s.index)
	c.Uint64(s.term)
	c.Uint64(uint64(s.rows.Len()))
	c.Uint64(uint64(s.data.Len()))
	record := func(key string, value []byte) bool {
		c.Uvarint(uint64(len(key)))
		c.Bytes(unsafeBytes(key))
		c.Uvarint(uint64(len(value)))
		c.Fail(context.Cause(ctx))
		return c.Bytes(value)
	}
	s.rows.Scan(record)
	s.data.Scan(record)
}

// readState reads a stream to its end and not further. If keep is false, it only verifies the
// pairs, and returns position and rows.
func readState(r io.Reader, keep bool) (state, error) {
	c, err := stream.NewReader(r, magic)
	if err != nil {
		return state{}, err
	}
	var s state
	var rows, pairs uint64
	for _, field := range []*uint64{&s.index, &s.term, &rows, &pairs} {
		if *field, err = c.Uint64(); err != nil {
			return state{}, err
		}
	}
	if s.rows, err = s.readTree(c, rows, true); err != nil {
		return state{}, err
	}
	if s.data, err = s.readTree(c, pairs, keep); err != nil {
		return state{}, err
	}
	return s, c.End()
}

// readTree reads n records into a new tree, or only verifies them if keep is false, and adds their
// size to s.bytes. It requires ascending keys, because a duplicate would make the counts wrong.
func (s *state) readTree(c *stream.Reader, n uint64, keep bool) (tree, error) {
	var t tree
	var last []byte
	for i := range n {
		keyLen, err := c.Length("key", MaxKeyBytes)
		if err != nil {
			return tree{}, err
		}
		key, err := c.Append(make([]byte, 0, keyLen), keyLen, true)
		if err != nil {
			return tree{}, err
		}
		if i > 0 && string(key) <= string(last) {
			return tree{}, fmt.Errorf("%w: key %q after %q, expected ascending keys", stream.ErrDamaged, key, last)
		}
		last = key
		valueLen, err := c.Length("value", MaxValueBytes)
		if err != nil {
			return tree{}, err
		}
		s.bytes += int64(keyLen + valueLen)
		value := make([]byte, 0, min(valueLen, stream.ChunkBytes))
		if value, err = c.Append(value, valueLen, keep); err != nil {
			return tree{}, err
		}
		if keep {
			growable(&t).Load(unsafeString(key), value)
		}
	}
	return t, nil
}

// View implements consensus.StateMachine.
func (m *Machine) View() (consensus.View, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.open {
		return nil, fmt.Errorf("kv: view: %w", ErrClosed)
	}
	return &machineView{state: m.state.clone()}, nil
}

// A machineView is a consensus.View.
type machineView struct{ state state }

func (v *machineView) State() consensus.State { return v.state.hostState() }

func (v *machineView) Position() (index, term uint64) { return v.state.index, v.state.term }

// Row returns the value of a row, which is shared.
func (v *machineView) Row(key []byte) []byte {
	value, _ := v.state.rows.Get(unsafeString(key))
	return value
}

// WriteTo writes the stream that Stage reads. It needs the memory of one chunk.
func (v *machineView) WriteTo(w io.Writer) (int64, error) {
	n, err := v.state.writeTo(context.Background(), w)
	if err != nil {
		return n, fmt.Errorf("kv: snapshot at index %d: byte %d: %w", v.state.index, n, err)
	}
	return n, nil
}

func (v *machineView) Close() error {
	v.state = state{}
	return nil
}

// Digest returns the machine's index and a checksum of its state: position, rows and pairs. Equal
// machines have equal digests.
func (m *Machine) Digest() (index uint64, sum uint32) {
	s := m.cloneState()
	c := stream.NewWriter(io.Discard, magic)
	s.encode(context.Background(), c)
	// io.Discard never fails.
	_, _ = c.Close()
	return s.index, c.Sum()
}
