package shard

import (
	"fmt"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// mergedGeneration returns the generation after a Subsume. It is above those of both shards, so
// that commands proposed for either are stale.
func mergedGeneration(c *Control) uint64 { return max(c.Generation, c.OtherGeneration) + 1 }

// applySubsume merges the frozen right neighbour into the shard, copying the data from its replica on this node, and
// publishes and returns the new header. It first drops pending splits that overlap the neighbour. It returns nil if the
// shard's members or span are not those that c requires. It returns an error, which stops the replica, if the neighbour's
// replica is not in the expected state: skipping the command would let the replicas diverge.
func (m *Machine) applySubsume(b *consensus.Batch, h *Header, c *Control, results []consensus.Result) (*Header, error) {
	own, err := m.store.View()
	if err != nil {
		return nil, err
	}
	members, err := consensus.MembershipIn(own)
	_ = own.Close()
	if err != nil || members.Joint || members.Index != c.Members || c.Span.Start != h.Span.End || h.Span.End == "" {
		return nil, err
	}
	right, err := m.o.Neighbour(c.Other)
	if err != nil {
		return nil, err
	}
	r := right.Header()
	if r.Into != h.Shard || r.By != c.Move || r.Generation != c.OtherGeneration || r.Span != c.Span {
		return nil, fmt.Errorf("this node's replica of the right neighbour is %v, expected %v frozen with generation %d", r, c.Span, c.OtherGeneration)
	}
	// Data left from an earlier split of the same span must not mix with the neighbour's.
	if err := m.dropOverlappingSplits(c.Span); err != nil {
		return nil, err
	}
	from, err := right.store.View()
	if err != nil {
		return nil, err
	}
	defer func() { _ = from.Close() }()
	next := *h
	next.readLimit = ""
	next.Span, next.Right = meta.Span{Start: h.Span.Start, End: c.Span.End}, c.Right
	next.Generation, next.Over, next.Carried = mergedGeneration(c), c.Move, c.Move
	results[0].Data = encodeHeaderAnswer(answerApplied, &next)
	if err := m.store.Absorb(m.withoutCommand(b, results, &next), from, c.Span.Start, c.Span.End); err != nil {
		return nil, err
	}
	m.setHeader(&next, b.Index)
	return &next, nil
}
