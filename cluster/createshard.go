package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/placement"
	"github.com/phantomdb/phantomdb/consensus"
)

// A ShardSpec describes a new shard.
type ShardSpec struct {
	Span meta.Span
	// Want is the number of replicas, and Require names failure domains that the nodes of all
	// replicas must be in. With too few nodes the shard gets more replicas as nodes join. Default
	// of Want: that of SetReplicas, or 3.
	Want    int
	Require []string
	// Request identifies the request: repeating it creates no second shard. Default: random.
	Request uint64
}

// CreateShard creates a shard and returns when it has a leader.
func (n *Node) CreateShard(ctx context.Context, spec ShardSpec) (meta.ShardID, error) {
	ctx, cancel := n.whileAvailable(ctx, meta.MetaShard)
	defer cancel()
	// A node that has just started may not have any live nodes in its view.
	_, err := n.Await(ctx, func(s *meta.State) bool {
		self, ok := s.Node(n.ID())
		return ok && self.Epoch == n.Epoch() && self.Condition != meta.Joining
	})
	if err != nil {
		return 0, fmt.Errorf("cluster: create shard %v: %w: the cluster has not recorded this node's start yet: %w", spec.Span, consensus.ErrRejected, err)
	}
	if spec.Want == 0 {
		spec.Want = replicasOfNewShard(n.view.state.Load())
	}
	if spec.Request == 0 {
		spec.Request = rand.Uint64() | 1
	}
	id, err := n.placeShard(ctx, spec)
	for errors.Is(err, meta.ErrNoNode) { // a chosen node has failed meanwhile
		sleepForOthers(ctx, pollInterval)
		id, err = n.placeShard(ctx, spec)
	}
	if err != nil {
		return 0, err
	}
	_, err = n.awaitShard(ctx, id, func(s *meta.State) bool {
		sh, ok := s.Shard(id)
		return ok && sh.Version > 0
	})
	return id, err
}

// placeShard chooses the nodes of a new shard, and records it in the meta group.
func (n *Node) placeShard(ctx context.Context, spec ShardSpec) (meta.ShardID, error) {
	// With an older State the shard could begin with two replicas in a cluster of three nodes, and would need both of them.
	s, err := n.Latest(ctx)
	if err != nil {
		return 0, fmt.Errorf("cluster: create shard %v: %w: %w", spec.Span, consensus.ErrRejected, err)
	}
	p := placementOf(s)
	liveNodes := 0
	for _, node := range p.Nodes {
		if node.Condition == placement.Live {
			liveNodes++
		}
	}
	at := placement.Shard{ID: newShardID, Want: max(1, min(spec.Want, liveNodes)), Require: spec.Require}
	on, err := placement.Place(p, at, rand.New(rand.NewPCG(spec.Request, s.Index)))
	if err != nil {
		return 0, fmt.Errorf("cluster: create shard %v: %w", spec.Span, err)
	}
	c := &meta.Create{Request: spec.Request, Span: spec.Span, Want: spec.Want, Require: spec.Require}
	for _, id := range on {
		c.Nodes = append(c.Nodes, consensus.NodeID(id))
	}
	if i := slices.Index(c.Nodes, n.ID()); i > 0 { // a node that creates a shard probably uses it
		c.Nodes[0], c.Nodes[i] = c.Nodes[i], c.Nodes[0]
	}
	a, err := n.Propose(ctx, c)
	if err != nil {
		return 0, err
	}
	return meta.ShardID(a.ID), nil
}

// newShardID is the placeholder id under which a new shard is placed.
const newShardID = placement.ShardID(1) << 63
