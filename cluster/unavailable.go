package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

const (
	// unavailableAfter is how long a majority of a shard's nodes may be silent before requests to
	// it fail. It covers a restart of all of them.
	unavailableAfter = 3 * time.Second
	// unreachableAfter is how long a request may look for a leader while a majority can be heard but
	// some member cannot: that one may be the leader, cut off from this node only.
	unreachableAfter = 10 * time.Second
)

// An UnavailableError means that this node cannot reach enough of a shard's nodes to find its leader. The request
// certainly had no effect.
type UnavailableError struct {
	Shard meta.ShardID
	// Nodes are the nodes of all the shard's voters. Missing are the silent ones.
	Nodes, Missing []MissingNode
}

// A MissingNode is a node with its address. In UnavailableError.Nodes it need not be missing.
type MissingNode struct {
	ID      consensus.NodeID
	Address string
}

func (e *UnavailableError) Error() string {
	var names []string
	for _, n := range e.Missing {
		names = append(names, fmt.Sprintf("node %d at %s", n.ID, n.Address))
	}
	if 2*len(e.Missing) < len(e.Nodes) {
		return fmt.Sprintf("shard %d is unavailable: no leader found, and this node cannot reach %s", e.Shard, strings.Join(names, ", "))
	}
	return fmt.Sprintf("shard %d is unavailable: %d of its %d nodes do not answer: %s", e.Shard, len(e.Missing), len(e.Nodes), strings.Join(names, ", "))
}

// Unwrap returns consensus.ErrRejected.
func (e *UnavailableError) Unwrap() error { return consensus.ErrRejected }

// checkAvailable returns an *UnavailableError if too many voters of a shard have been silent for
// unavailableAfter to leave a majority, or if some voter is silent and the request has waited for
// unreachableAfter. This node counts as silent while it is stalled.
func (n *Node) checkAvailable(id meta.ShardID, members []meta.Member, waited time.Duration) error {
	var quiet []time.Duration
	var all, missing []MissingNode
	state := n.view.state.Load()
	for _, m := range members {
		if m.Learner {
			continue
		}
		node := MissingNode{ID: m.Node}
		if known, ok := state.Node(m.Node); ok {
			node.Address = known.Address
		}
		q, _, silent := n.Silence(m.Node)
		if m.Node == n.id.Node && n.host.Stalled() {
			q, silent = unavailableAfter, true
		}
		quiet, all = append(quiet, q), append(all, node)
		if silent {
			missing = append(missing, node)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(quiet)
	// The median silence is how long the shard has lacked a majority.
	if quiet[len(quiet)/2] < unavailableAfter && waited < unreachableAfter {
		return nil
	}
	return &UnavailableError{Shard: id, Nodes: all, Missing: missing}
}

// whileAvailable returns a context that is cancelled when the shard becomes unavailable, with the *UnavailableError
// as its cause. A goroutine polls the shard until the context ends.
func (n *Node) whileAvailable(ctx context.Context, id meta.ShardID) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for waiting := false; ctx.Err() == nil && n.ctx.Err() == nil; waiting = true {
			if waiting { // most calls end sooner, and cause no heartbeats
				n.monitorShard(id)
			}
			if err := n.checkShardAvailable(id); err != nil {
				cancel(err)
			}
			sleep(ctx, n.o.Interval)
		}
	}()
	return ctx, func() { cancel(context.Canceled) }
}

// checkShardAvailable is checkAvailable for the members in this node's view. It returns nil for an unknown shard.
func (n *Node) checkShardAvailable(id meta.ShardID) error {
	if sh, ok := n.view.state.Load().Shard(id); ok {
		return n.checkAvailable(id, sh.Members, 0)
	}
	return nil
}

// monitorShard is monitorMembers for the members in this node's view.
func (n *Node) monitorShard(id meta.ShardID) {
	if sh, ok := n.view.state.Load().Shard(id); ok {
		n.monitorMembers(sh.Members)
	}
}

// monitorMembers exchanges heartbeats with the nodes of a shard for a while, as a failed call to them would. Otherwise this node
// only notices the silence of those with which it shares a group.
func (n *Node) monitorMembers(members []meta.Member) {
	for _, m := range members {
		if m.Node != n.id.Node {
			n.breaker(m.Node).doubted.Store(true)
		}
	}
}

// awaitShard is Await for a change that needs a majority of a shard's nodes. It returns an *UnavailableError without one.
func (n *Node) awaitShard(ctx context.Context, id meta.ShardID, ok func(*meta.State) bool) (*meta.State, error) {
	if s := n.view.state.Load(); ok(s) {
		return s, nil
	}
	ctx, cancel := n.whileAvailable(ctx, id)
	defer cancel()
	return n.Await(ctx, ok)
}

// Available returns an *UnavailableError if this node cannot read or write a key, because too few
// nodes of its shard can be heard. It sends no messages.
func (n *Node) Available(key string) error {
	route, ok := n.Locate(key)
	if !ok { // creating its shard requires the meta group
		own, _ := n.view.state.Load().Shard(meta.MetaShard)
		if own == nil {
			return nil
		}
		route = Route{Shard: own.ID, Members: own.Members}
	}
	return n.checkAvailable(route.Shard, route.Members, 0)
}
