package shard

import (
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
	if err := m.store.Apply(inner, nil); err != nil {
		return nil, err
	}
	// The header comes last: other nodes conclude from it that the split was applied here, and
	// whether a replica of the new shard may start empty.
	if err := m.addPendingSplit(pending); err != nil {
		return nil, err
	}
	m.setHeader(&next, b.Index)
	return &next, nil
}
