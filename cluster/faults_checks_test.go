package cluster_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// checkViews checks every node's view for broken invariants and steps back.
func (c *faultTest) checkViews(ctx context.Context) {
	last := map[consensus.NodeID]*meta.State{}
	for ctx.Err() == nil {
		nodes := c.runningNodes()
		for _, n := range nodes {
			s, _ := n.View()
			if s.Cluster == 0 || s == last[n.ID()] {
				continue
			}
			if err := s.Check(); err != nil {
				c.t.Errorf("node %d: %v", n.ID(), err)
				return
			}
			if before := last[n.ID()]; before != nil && before.Index <= s.Index {
				if err := checkMonotonic(before, s); err != nil {
					c.t.Errorf("node %d, from index %d to %d: %v", n.ID(), before.Index, s.Index, err)
					return
				}
			}
			last[n.ID()] = s
		}
		time.Sleep(time.Millisecond)
	}
}

// checkMonotonic returns an error if anything in a later state has decreased.
func checkMonotonic(before, after *meta.State) error {
	for _, n := range before.Nodes() {
		now, ok := after.Node(n.ID)
		switch {
		case !ok && !after.Removed(n.ID):
			return fmt.Errorf("node %d is missing and was not removed", n.ID)
		case ok && now.Epoch < n.Epoch:
			return fmt.Errorf("node %d under epoch %d after %d", n.ID, now.Epoch, n.Epoch)
		case ok && n.Condition == meta.Dead && now.Epoch == n.Epoch && now.Condition != meta.Dead:
			return fmt.Errorf("node %d is %v after it was dead under epoch %d", n.ID, now.Condition, n.Epoch)
		}
	}
	for _, sh := range before.Shards() {
		now, ok := after.Shard(sh.ID)
		if !ok && after.Merged(sh.ID) {
			continue
		}
		if !ok || now.Version < sh.Version || now.Generation < sh.Generation {
			return fmt.Errorf("%v after %v", now, sh)
		}
	}
	return nil
}

// checkLeases looks for two simultaneous leases of one shard: one that is held before and after
// another is.
func (c *faultTest) checkLeases(ctx context.Context) {
	for ctx.Err() == nil {
		nodes := c.runningNodes()
		s, _ := nodes[0].View()
		for _, sh := range s.Shards() {
			id, g := sh.ID, consensus.GroupID(sh.ID)
			for _, a := range nodes {
				first, ok := a.Host().Lease(g)
				if !ok {
					continue
				}
				for _, b := range nodes {
					if b == a {
						continue
					}
					other, held := b.Host().Lease(g)
					if again, still := a.Host().Lease(g); held && still && again.Term == first.Term {
						c.t.Errorf("shard %d: leases of node %d in term %d and node %d in term %d", id, a.ID(), first.Term, b.ID(), other.Term)
						return
					}
				}
			}
		}
		time.Sleep(time.Millisecond)
	}
}

// verify checks that all acknowledged writes can be read.
func (c *faultTest) verify() {
	require.Positive(c.t, c.reads, "no client read anything")
	if !testing.Short() {
		require.Positive(c.t, c.splitsAndMerges, "no shard was split or merged")
	}
	acked := 0
	for key, r := range c.registers {
		if r.acked > 0 {
			acked++
		}
		require.NoError(c.t, c.readOne(within(c.t, 20*time.Second), c.rng, key), "key %s", key)
	}
	require.Positive(c.t, acked, "no write was acknowledged")
	c.t.Logf("%d faults and changes, %d splits and merges, %d of %d keys written, %d reads", len(c.log), c.splitsAndMerges, acked, len(c.registers), c.reads)
}
