package shard

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
)

// A pendingSplit is the right half of a split whose data the shard's store still holds, above the
// end of the span, until the new shard has committed an entry. It is stored in the batch that
// narrows the span, so a crash keeps or loses both. Snapshots of the shard omit it.
type pendingSplit struct {
	header      *Header // header of the new shard
	index, term uint64  // log position of the split
	rows        []consensus.Row
	storeState  []byte         // see StatefulPart; nil if the store's view is no StatefulPart
	released    chan struct{}  // closed when the store has dropped the data
	published   sync.WaitGroup // waits until the shard's header has the narrowed span
}

// pendingSplitPrefix starts the keys of the rows that store pending splits. The new shard's id
// follows as eight bytes, and then nothing for the pendingSplit itself, rowHeader for its
// storeState, or the key of one of the Host's rows at the split. The Host uses no key that starts
// with rowHeader.
var pendingSplitPrefix = append(slices.Clone(rowHeader), '/')

// maxStateBytes bounds a row with a part of a storeState, because stores bound their rows. The keys
// of further parts end with their numbers.
const maxStateBytes = 4 << 20

// isMachineRow reports whether a row belongs to the Machine and not to the Host.
func isMachineRow(key []byte) bool { return strings.HasPrefix(string(key), string(rowHeader)) }

// hostRows returns the rows that belong to the Host.
func hostRows(rows []consensus.Row) []consensus.Row {
	return slices.DeleteFunc(slices.Clone(rows), func(r consensus.Row) bool { return isMachineRow(r.Key) })
}

// rowKey returns the key of one of the split's rows, see pendingSplitPrefix.
func (p *pendingSplit) rowKey(row []byte) []byte {
	b := binary.BigEndian.AppendUint64(slices.Clone(pendingSplitPrefix), uint64(p.header.Shard))
	return append(b, row...)
}

// encode returns the rows that store the split.
func (p *pendingSplit) encode() []consensus.Row {
	b := binary.AppendUvarint(binary.AppendUvarint(nil, p.index), p.term)
	list := []consensus.Row{{Key: p.rowKey(nil), Value: p.header.Append(b)}}
	for _, r := range p.rows {
		list = append(list, consensus.Row{Key: p.rowKey(r.Key), Value: r.Value})
	}
	if p.storeState == nil {
		return list
	}
	key := rowHeader
	for i, rest := 1, p.storeState; ; i++ {
		n := min(len(rest), maxStateBytes)
		list = append(list, consensus.Row{Key: p.rowKey(key), Value: rest[:n:n]})
		if rest = rest[n:]; len(rest) == 0 {
			return list
		}
		key = binary.BigEndian.AppendUint32(slices.Clone(rowHeader), uint32(i))
	}
}

// withHeader adds the header of the new shard to its initial state.
func (p *pendingSplit) withHeader(at consensus.State) consensus.State {
	at.Rows = append(slices.Clone(at.Rows), consensus.Row{Key: rowHeader, Value: p.header.Append(nil)})
	return at
}

// deletions returns the rows that delete what encode stored.
func (p *pendingSplit) deletions() []consensus.Row {
	list := p.encode()
	for i := range list {
		list[i].Value = nil
	}
	return list
}

// decodePendingSplits returns the pending splits among the rows of a state, oldest first.
func decodePendingSplits(rows []consensus.Row) ([]*pendingSplit, error) {
	byShard := map[uint64]*pendingSplit{}
	rows = slices.Clone(rows)
	slices.SortFunc(rows, func(a, b consensus.Row) int { return bytes.Compare(a.Key, b.Key) })
	for _, r := range rows {
		suffix, ok := strings.CutPrefix(string(r.Key), string(pendingSplitPrefix))
		if !ok {
			continue
		}
		if len(suffix) < 8 {
			return nil, fmt.Errorf("shard: row %q is %w", r.Key, codec.ErrMalformed)
		}
		id := binary.BigEndian.Uint64([]byte(suffix))
		p := byShard[id]
		if p == nil {
			p = &pendingSplit{released: make(chan struct{})}
			byShard[id] = p
		}
		var err error
		switch suffix = suffix[8:]; {
		case suffix == "":
			err = p.decode(r.Value)
		case isMachineRow([]byte(suffix)):
			p.storeState = append(append([]byte{}, p.storeState...), r.Value...)
		default:
			p.rows = append(p.rows, consensus.Row{Key: []byte(suffix), Value: r.Value})
		}
		if err != nil {
			return nil, fmt.Errorf("shard: pending split into shard %d: %w", id, err)
		}
	}
	var list []*pendingSplit
	for id, a := range byShard {
		if a.header == nil || a.header.Shard != meta.ShardID(id) {
			return nil, fmt.Errorf("shard: pending split into shard %d is %w", id, codec.ErrMalformed)
		}
		list = append(list, a)
	}
	slices.SortFunc(list, func(a, b *pendingSplit) int { return cmp.Compare(a.index, b.index) })
	return list, nil
}

// decode reads the position and header from the value of the split's main row.
func (p *pendingSplit) decode(b []byte) (err error) {
	r := codec.Read(b)
	p.index, p.term = r.Uvarint(), r.Uvarint()
	if r.Bad {
		return codec.ErrMalformed
	}
	p.header, err = ParseHeader(r.Rest)
	return err
}

// restorePendingSplits removes the Machine's rows from the state that was opened, and calls Fork
// for each pending split among them.
func (m *Machine) restorePendingSplits(s consensus.State) (consensus.State, error) {
	list, err := decodePendingSplits(s.Rows)
	if err != nil {
		return consensus.State{}, err
	}
	s.Rows = hostRows(s.Rows)
	m.mu.Lock()
	m.pendingSplits = nil
	m.mu.Unlock()
	for _, p := range list {
		if err := m.addPendingSplit(p); err != nil {
			return consensus.State{}, err
		}
	}
	return s, nil
}

// addPendingSplit registers a split and has the node create its replica of the new shard.
func (m *Machine) addPendingSplit(p *pendingSplit) error {
	v, err := m.store.View()
	if err != nil {
		return err
	}
	part, ok := v.(Part)
	if !ok {
		return fmt.Errorf("shard %d: the store's view, a %T, is not a shard.Part", m.o.Shard, v)
	}
	if h, ok := v.(StatefulPart); ok && p.storeState != nil {
		if err := h.Hold(p.storeState); err != nil {
			return errors.Join(fmt.Errorf("shard %d: pending split into shard %d: %w", m.o.Shard, p.header.Shard, err), v.Close())
		}
	}
	m.mu.Lock()
	m.pendingSplits = append(m.pendingSplits, p)
	m.mu.Unlock()
	m.o.Fork(p.header.Shard, &consensus.Fork{
		View: &preSplitView{Part: part, m: m, split: p}, Index: p.index, Term: p.term,
		Write: func(w io.Writer, at consensus.State) error {
			return part.WritePart(w, p.header.Span.Start, p.header.Span.End, p.withHeader(at))
		},
	}, sync.OnceFunc(func() { m.releasePendingSplit(p) }))
	return nil
}

// releasePendingSplit drops the data of a split. If the store fails, Open calls Fork again after
// the next start, and the release is repeated.
func (m *Machine) releasePendingSplit(p *pendingSplit) {
	m.dropMu.Lock()
	defer m.dropMu.Unlock()
	_ = m.dropPendingSplit(p)
}

// dropPendingSplit drops the data of a split unless that was done before. dropMu must be held.
func (m *Machine) dropPendingSplit(p *pendingSplit) error {
	m.mu.Lock()
	pending := slices.Contains(m.pendingSplits, p)
	m.mu.Unlock()
	if !pending {
		return nil
	}
	if err := m.store.Drop(p.header.Span.Start, p.header.Span.End, p.deletions()); err != nil {
		return fmt.Errorf("shard %d: drop the data of the split into shard %d: %w", m.o.Shard, p.header.Shard, err)
	}
	m.mu.Lock()
	m.pendingSplits = slices.DeleteFunc(m.pendingSplits, func(o *pendingSplit) bool { return o == p })
	m.mu.Unlock()
	close(p.released)
	return nil
}

// dropOverlappingSplits drops pending splits whose span a merge is about to bring back. Their new
// shard has taken over the data, or it could not be merged.
func (m *Machine) dropOverlappingSplits(span meta.Span) error {
	m.dropMu.Lock()
	defer m.dropMu.Unlock()
	m.mu.Lock()
	list := slices.Clone(m.pendingSplits)
	m.mu.Unlock()
	for _, p := range list {
		if p.header.Span.Overlaps(span) {
			if err := m.dropPendingSplit(p); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitNoPendingSplits waits until no split is pending.
func (m *Machine) awaitNoPendingSplits(ctx context.Context) error {
	for {
		m.mu.Lock()
		var p *pendingSplit
		if len(m.pendingSplits) > 0 {
			p = m.pendingSplits[0]
		}
		m.mu.Unlock()
		if p == nil {
			return nil
		}
		select {
		case <-p.released:
		case <-ctx.Done():
			return fmt.Errorf("shard %d: snapshot not installed: the split at index %d is still pending: %w", m.o.Shard, p.index, context.Cause(ctx))
		}
	}
}

// A preSplitView is the shard's state just before a split, from which the new shard's replica is
// created.
type preSplitView struct {
	Part
	m     *Machine
	split *pendingSplit
}

func (v *preSplitView) Position() (index, term uint64) { return v.split.index - 1, v.split.term }

func (v *preSplitView) State() consensus.State {
	return consensus.State{Index: v.split.index - 1, Term: v.split.term, Rows: v.split.rows}
}

// Row returns the state machine's row at a key as it was before the split, nil if there is none.
func (v *preSplitView) Row(key []byte) []byte {
	for _, r := range v.split.rows {
		if string(r.Key) == string(key) {
			return r.Value
		}
	}
	return nil
}
