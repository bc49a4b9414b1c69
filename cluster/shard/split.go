package shard

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// applySplit ends the span at c.Key, keeps the rest as a pendingSplit, and returns the new header. It writes both to the
// store, and the answer to results[0]. It then calls Options.Fork and publishes the header. It returns nil if c names no
// new shard, if c.Key is not strictly inside the span, or if the group is in a joint configuration.
func (m *Machine) applySplit(b *consensus.Batch, h *Header, c *Control, results []consensus.Result) (*Header, error) {
	if c.Other == 0 || c.Key <= h.Span.Start || !h.Span.Contains(c.Key) {
		return nil, nil
	}
	before, err := m.store.View()
	if err != nil {
		return nil, err
	}
	members, err := consensus.MembershipIn(before)
	at := before.State()
	var storeState []byte
	if h, ok := before.(StatefulPart); ok && err == nil {
		storeState, err = h.Held()
	}
	_ = before.Close()
	if err != nil || members.Joint {
		return nil, err
	}
	next, child := *h, *h
	next.readLimit, child.readLimit = "", ""
	next.Span.End, next.Right = c.Key, c.Other
	next.Over, next.Carried, child.Over, child.Carried = c.Move, c.Move, c.Move, c.Move
	next.Generation++
	child.Shard, child.Span.Start = c.Other, c.Key
	child.Generation, child.Parent, child.Born = next.Generation, h.Shard, next.Generation
	results[0].Data = encodeHeaderAnswer(answerApplied, &next)
	pending := &pendingSplit{header: &child, index: b.Index, term: b.Term, rows: hostRows(at.Rows), storeState: storeState, released: make(chan struct{})}
	inner := m.withoutCommand(b, results, &next)
	inner.Rows = append(inner.Rows, pending.encode()...)
	if store, ok := m.store.(dividingStore); ok {
		err = store.ApplySplit(inner, c.Key)
	} else {
		err = m.store.Apply(inner, nil)
	}
	if err != nil {
		return nil, err
	}
	// The header comes last: other nodes conclude from it that the split was applied here, and
	// whether a replica of the new shard may start empty.
	pending.published.Add(1)
	defer pending.published.Done()
	if err := m.addPendingSplit(pending); err != nil {
		return nil, err
	}
	m.setHeader(&next, b.Index)
	return &next, nil
}

// A dividingStore has state that a split divides, such as its size.
type dividingStore interface {
	// ApplySplit is Apply for a batch without commands that ends the shard's span at a key.
	ApplySplit(b *consensus.Batch, key string) error
}

// A sharingPart is a Part whose keys can pass to another Store without a copy.
type sharingPart interface {
	// Share has the effect of WritePart and Install on an empty Store, but is not durable yet. The view's Store then no longer reads
	// the span. It has no keys from limit on, unless that is empty. If ok is false, nothing has changed.
	Share(with Store, span meta.Span, limit string, at consensus.State) (ok bool, err error)
}

// ShareWith gives the new shard's machine its initial state without a copy, if the store can. The Host tries it before Fork.Write.
func (v *preSplitView) ShareWith(ctx context.Context, sm consensus.StateMachine, at consensus.State) (ok bool, err error) {
	part, canShare := v.Part.(sharingPart)
	child, isShard := sm.(*Machine)
	if !canShare || !isShard {
		return false, nil
	}
	v.split.published.Wait() // until then, reads of the span count as valid
	if ok, err = v.m.sharePendingSplit(v.split, part, child.store, at); !ok || err != nil {
		return false, err
	}
	if err := child.Flush(ctx, at.Index); err != nil {
		return false, err
	}
	child.header.Store(v.split.header)
	return true, nil
}

// sharePendingSplit shares the data of a split unless it was dropped. A merge may then have made its span the shard's own again.
func (m *Machine) sharePendingSplit(p *pendingSplit, part sharingPart, with Store, at consensus.State) (ok bool, err error) {
	m.dropMu.Lock()
	defer m.dropMu.Unlock()
	m.mu.Lock()
	list := slices.Clone(m.pendingSplits)
	m.mu.Unlock()
	if !slices.Contains(list, p) {
		return false, nil
	}
	// The oldest split has the highest keys: the shard cannot grow past it without dropping it.
	return part.Share(with, p.header.Span, list[0].header.Span.End, p.withHeader(at))
}
