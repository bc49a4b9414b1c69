package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/internal/loadsplit"
	"github.com/phantomdb/phantomdb/cluster/meta"
)

// mergeRules are the SplitRules of a layer that also splits shards by size. The cluster then merges small, cold neighbours.
type mergeRules interface {
	// ShardBytes returns the size limit of shards, 0 while it is unknown.
	ShardBytes() int64
	// Unneeded returns those of the keys at which the layer needs no boundary.
	Unneeded(ctx context.Context, keys []string) (map[string]bool, error)
	// WhileUnneeded calls merge if the layer still needs no boundary at the keys, and keeps it so until merge returns.
	WhileUnneeded(ctx context.Context, keys []string, merge func() error) error
}

// A protectingStore keeps old versions for some readers. A merged shard has only the history that both of its parts have kept.
type protectingStore interface{ OldestProtection() uint64 }

// mergeSmall merges small, cold neighbours, for at most a window: then the observation is outdated.
func (s *loadSplitter) mergeSmall(state *meta.State, o *loadsplit.Observation) error {
	rules, ok := s.rules.(mergeRules)
	if !ok || rules.ShardBytes() == 0 {
		return nil
	}
	pairs := slices.DeleteFunc(s.small.Step(s.options, s.journal, o, rules.ShardBytes()), func(p loadsplit.Pair) bool {
		bytes, isIndivisible := s.indivisible[p.Right.ID]
		return !canMerge(state, p) || s.isBackingOff(p.Right.Span.Start) || (isIndivisible && p.Right.Bytes >= bytes/4*3)
	})
	if len(pairs) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.n.ctx, reshapeTimeout)
	defer cancel()
	var keys []string
	for _, p := range pairs {
		keys = append(keys, p.Left.Span.End, p.Right.Span.Start)
	}
	unneeded, err := rules.Unneeded(ctx, slices.Compact(keys))
	if err != nil {
		return err
	}
	pairs = slices.DeleteFunc(pairs, func(p loadsplit.Pair) bool { return !unneeded[p.Left.Span.End] || !unneeded[p.Right.Span.Start] })
	pairs = s.omitWritten(ctx, pairs)
	s.n.reshaping.Store(len(pairs) > 0)
	defer s.n.reshaping.Store(false)
	began := time.Now()
	for _, p := range loadsplit.Pack(pairs, rules.ShardBytes()) {
		if time.Since(began) > s.options.Window || !s.n.leadsMetaGroup() {
			break
		}
		merge := func() error { return s.mergePair(ctx, p) }
		// The later pairs may have their replicas on other nodes, so a failure does not end the loop.
		err = cmp.Or(err, rules.WhileUnneeded(ctx, []string{p.Left.Span.End, p.Right.Span.Start}, merge))
	}
	return err
}

// omitWritten removes the pairs with a tiny shard whose load includes writes. Loads do not tell writes from reads, but the log does.
func (s *loadSplitter) omitWritten(ctx context.Context, pairs []loadsplit.Pair) []loadsplit.Pair {
	ctx, cancel := context.WithTimeout(ctx, shardRequestTimeout)
	defer cancel()
	earlier := s.committed
	s.committed = map[meta.ShardID]uint64{}
	isWritten := func(sh loadsplit.Shard) bool {
		if s.options.IsCold(sh) {
			return false
		}
		if _, isKnown := s.committed[sh.ID]; !isKnown {
			reply, err := s.n.requestLeader(ctx, shardRequest{Shard: sh.ID})
			if err != nil {
				return true
			}
			s.committed[sh.ID] = reply.Status.Commit
		}
		before, wasKnown := earlier[sh.ID]
		return !wasKnown || s.committed[sh.ID] > before+s.options.MaxColdEntries()
	}
	return slices.DeleteFunc(pairs, func(p loadsplit.Pair) bool {
		left, right := isWritten(p.Left), isWritten(p.Right) // both, for the next window
		return left || right
	})
}

// canMerge reports whether no user has asked for two shards to differ, and all their replicas can take part in a merge.
func canMerge(state *meta.State, p loadsplit.Pair) bool {
	left, _ := state.Shard(p.Left.ID)
	right, _ := state.Shard(p.Right.ID)
	if right.Pinned || left.Want != right.Want || !slices.Equal(left.Require, right.Require) {
		return false
	}
	isAway := func(m meta.Member) bool {
		node, ok := state.Node(m.Node)
		return !ok || node.Condition != meta.Live || node.Draining
	}
	return !slices.ContainsFunc(left.Members, isAway) && !slices.ContainsFunc(right.Members, isAway)
}

// mergePair merges two shards, unless that could take its snapshot from a reader of one.
func (s *loadSplitter) mergePair(ctx context.Context, p loadsplit.Pair) error {
	state, err := s.n.Latest(ctx)
	if err != nil {
		return err
	}
	into, _ := state.Locate(p.Left.Span.Start) // it may have been merged just now
	left, errLeft := s.n.requestLeader(ctx, shardRequest{Shard: into.ID})
	right, errRight := s.n.requestLeader(ctx, shardRequest{Shard: p.Right.ID})
	if err := errors.Join(errLeft, errRight); err != nil || left.Protected != right.Protected {
		return err
	}
	if gap := (meta.Span{Start: p.Left.Span.End, End: p.Right.Span.Start}); gap.Start != gap.End {
		_, err := s.n.CreateShard(ctx, ShardSpec{Span: gap, Want: into.Want, Require: into.Require}) // later windows merge all three
		return err
	}
	sometimes("small shards merge")
	err = s.mergeInPieces(ctx, p.Right.Span.Start)
	if _, isLarge := errors.AsType[*TooLargeError](err); isLarge {
		s.indivisible[p.Right.ID] = p.Right.Bytes
	}
	return err
}

// mergeInPieces removes a boundary. If the shard to its right is too large for one merge, it merges its halves.
func (s *loadSplitter) mergeInPieces(ctx context.Context, key string) error {
	err := s.tryMerge(ctx, key, "small")
	large, isLarge := errors.AsType[*TooLargeError](err)
	if !isLarge {
		return err
	}
	reply, err := s.n.requestLeader(ctx, shardRequest{Shard: large.Shard, FindMiddle: true})
	if err != nil {
		return err
	}
	if len(reply.Middle) == 0 {
		return large
	}
	if _, err := s.n.split(ctx, string(reply.Middle), "merge"); err != nil {
		return err
	}
	if err := s.mergeInPieces(ctx, key); err != nil {
		return err
	}
	return s.mergeInPieces(ctx, string(reply.Middle))
}
