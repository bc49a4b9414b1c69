package shard

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// View implements consensus.StateMachine. It returns a snapshot of the store, limited to the shard's span.
func (m *Machine) View() (consensus.View, error) {
	m.mu.Lock()
	hasPendingSplits := len(m.pendingSplits) > 0 // read first, since the view may include a split that is released meanwhile
	m.mu.Unlock()
	v, err := m.store.View()
	if err != nil {
		return nil, err
	}
	part, ok := v.(Part)
	if !ok {
		return nil, fmt.Errorf("shard %d: the store's view, a %T, is not a shard.Part", m.o.Shard, v)
	}
	return &view{Part: part, span: m.Header().Span, hasPendingSplits: hasPendingSplits}, nil
}

// A view is a store's view without the data of pending splits and without the machine's own rows.
type view struct {
	Part
	span             meta.Span
	hasPendingSplits bool // the store may hold keys outside span
}

// State returns the position and the Host's rows, without the machine's own rows.
func (v *view) State() consensus.State {
	s := v.Part.State()
	s.Rows = hostRows(s.Rows)
	return s
}

// WriteTo writes the snapshot. While splits are pending, it leaves out their rows and the keys outside the shard's span.
func (v *view) WriteTo(w io.Writer) (int64, error) {
	if !v.hasPendingSplits {
		return v.Part.WriteTo(w)
	}
	s := v.Part.State()
	s.Rows = slices.DeleteFunc(slices.Clone(s.Rows), func(r consensus.Row) bool {
		return strings.HasPrefix(string(r.Key), string(pendingSplitPrefix))
	})
	counted := &countingWriter{w: w}
	err := v.WritePart(counted, v.span.Start, v.span.End, s)
	return counted.n, err
}

// A countingWriter counts the bytes written to w.
type countingWriter struct {
	w io.Writer
	n int64
}

func (c *countingWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.n += int64(n)
	return n, err
}

// Stage implements consensus.StateMachine. It has the store stage a received snapshot, and extracts the shard's header from it.
// If that fails, it discards the snapshot.
func (m *Machine) Stage(r io.Reader) (consensus.Staged, error) {
	s, err := m.store.Stage(r)
	if err != nil {
		return nil, err
	}
	st := &stagedSnapshot{Staged: s, m: m, state: s.State()}
	if st.header, err = m.extractHeader(&st.state); err != nil {
		return nil, fmt.Errorf("%w (%w)", err, s.Discard())
	}
	return st, nil
}

// A stagedSnapshot is a snapshot that was received and not installed yet. It hides the header's row
// from the Host.
type stagedSnapshot struct {
	consensus.Staged
	m      *Machine
	state  consensus.State
	header *Header
}

func (s *stagedSnapshot) State() consensus.State { return s.state }

// Install replaces the store's data and the shard's header by those of the snapshot. It first waits until no split is
// pending, because the store holds their data.
func (s *stagedSnapshot) Install(ctx context.Context) error {
	if err := s.m.awaitNoPendingSplits(ctx); err != nil {
		return err
	}
	// An empty header rejects all reads while the span and the data do not match.
	s.m.header.Store(&Header{Shard: s.m.o.Shard})
	if err := s.Staged.Install(ctx); err != nil {
		return err
	}
	s.m.header.Store(s.header)
	return nil
}
