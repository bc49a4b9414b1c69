package shard

import (
	"context"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// applySplit ends the span at c.Key, keeps the rest as a pendingSplit, and returns the new header. It writes both to the
// store, and the answer to results[0]. It then calls Options.Fork and publishes the header. It returns nil if the split does
// not fit. That verdict depends only on replicated state, so all replicas agree on it.
func (m *Machine) applySplit(b *consensus.Batch, h *Header, c *Control, results []consensus.Result) (*Header, error) {
	// 1. Check the command.
	if c.Other == 0 {
		// A header uses 0 for no neighbour, so no shard would own the upper keys.
		return nil, nil
	}
	if c.Key <= h.Span.Start || !h.Span.Contains(c.Key) {
		// One half would be empty, or would take keys of another shard.
		return nil, nil
	}

	// 2. Save the members, the sessions and the store's state as of this entry. A node may create its replica of the new shard
	// after a restart, when this store has applied later commands, and all replicas must begin alike.
	before, err := m.store.View()
	if err != nil {
		return nil, err
	}
	members, err := consensus.MembershipIn(before)
	at := before.State()
	var storeState []byte
	if part, ok := before.(StatefulPart); ok && err == nil {
		storeState, err = part.Held()
	}
	_ = before.Close()
	if err != nil {
		return nil, err
	}
	if members.Joint {
		// The new group inherits the configuration, and a consensus.Fork refuses a joint one. The keys would have no shard.
		return nil, nil
	}

	// 3. Make both headers. In the new generation this shard refuses commands that were proposed for the whole span, which could
	// write keys that it no longer owns. Both shards refuse late controls of this move and of earlier ones.
	next := *h
	next.Generation++
	next.Over = c.Move
	next.Carried = c.Move
	next.readLimit = "" // from now on the span itself keeps reads from the upper keys

	child := next
	child.Shard = c.Other
	child.Span.Start = c.Key
	child.Parent = h.Shard
	child.Born = next.Generation

	next.Span.End = c.Key
	next.Right = c.Other
	if !child.acceptsCommands() || !isApplied(&next, c) {
		// No merge would thaw a frozen half, and a repeated proposal would be told that the split has failed.
		return nil, fmt.Errorf("invariant violated: the split of %v at generation %d results in %v and %v", h, c.Generation, &next, &child)
	}
	results[0].Data = encodeHeaderAnswer(answerApplied, &next)

	// 4. Store the narrowed span and the pending split in one batch. If a crash kept only the span, this node would never create
	// its replica of the upper keys.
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

	// 5. Offer the new replica, and publish the header last: other nodes conclude from it that the split was applied here, and
	// whether a replica of the new shard may start empty. Until then reads of the upper keys count as valid, so ShareWith waits
	// before it takes these keys from the store.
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
