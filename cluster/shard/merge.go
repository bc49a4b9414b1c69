package shard

import (
	"fmt"

	"github.com/phantomdb/phantomdb/consensus"
)

// mergedGeneration returns the generation after a Subsume. It is above those of both shards, so
// that commands proposed for either are stale.
func mergedGeneration(c *Control) uint64 { return max(c.Generation, c.OtherGeneration) + 1 }

// applySubsume merges the frozen right neighbour into the shard, copying the data from its replica on this node, and
// publishes and returns the new header. It returns nil if the shard's members or span are not those that c requires. An error
// stops the replica.
func (m *Machine) applySubsume(b *consensus.Batch, h *Header, c *Control, results []consensus.Result) (*Header, error) {
	// 1. Check the command against replicated state, so that all replicas refuse it or none does.
	own, err := m.store.View()
	if err != nil {
		return nil, err
	}
	members, err := consensus.MembershipIn(own)
	_ = own.Close()
	if err != nil {
		return nil, err
	}
	if members.Joint || members.Index != c.Members {
		// The rebalancer has found a frozen replica of the neighbour beside each member of that configuration. A newer member
		// may have nothing to copy.
		return nil, nil
	}
	if h.Span.End == "" || c.Span.Start != h.Span.End {
		// The merged span would cover keys of a third shard. An empty end is unbounded, and must not match the first shard's start.
		return nil, nil
	}

	// 2. Find the neighbour's replica on this node. From here on a failure is local. The other replicas merge, so this one must
	// stop: skipping the command would let it diverge.
	right, err := m.o.Neighbour(c.Other)
	if err != nil {
		return nil, err
	}
	r := right.Header()
	isFrozenForMove := r.Into == h.Shard && r.By == c.Move
	isExpectedState := r.Generation == c.OtherGeneration && r.Span == c.Span
	if !isFrozenForMove || !isExpectedState {
		// Only a replica that has applied this Freeze, and no Thaw, is certain to have every acknowledged write of the neighbour.
		return nil, fmt.Errorf("this node's replica of the right neighbour is %v, expected %v frozen with generation %d", r, c.Span, c.OtherGeneration)
	}

	// 3. Drop what an earlier split of the same keys has left in this store. Its rows would mix with the neighbour's, and its
	// later release would delete the merged rows.
	if err := m.dropOverlappingSplits(c.Span); err != nil {
		return nil, err
	}
	from, err := right.store.View()
	if err != nil {
		return nil, err
	}
	defer func() { _ = from.Close() }()

	// 4. Make the header. Carried tells a merge from one that was given up. So a late Fence fails, and no Thaw reaches the
	// neighbour, which would give its keys two owners.
	next := *h
	next.Span.End = c.Span.End
	next.Right = c.Right
	next.Generation = mergedGeneration(c)
	next.Over = c.Move
	next.Carried = c.Move
	next.readLimit = "" // a split of the old generation can no longer be applied
	if next.Generation <= max(h.Generation, r.Generation) || !next.acceptsCommands() {
		// Commands that were proposed for either shard must be stale, and a frozen shard must not change under its own merge.
		return nil, fmt.Errorf("invariant violated: the merge of %v and %v results in %v", h, r, &next)
	}
	results[0].Data = encodeHeaderAnswer(answerApplied, &next)

	// 5. Store the rows and the header atomically, and only then publish the header. A read that found the wider span earlier
	// would miss the neighbour's rows.
	if err := m.store.Absorb(m.withoutCommand(b, results, &next), from, c.Span.Start, c.Span.End); err != nil {
		return nil, err
	}
	m.setHeader(&next, b.Index)
	return &next, nil
}
