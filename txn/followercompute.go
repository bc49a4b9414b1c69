package txn

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// A nodeCalls is a set of calls that one node runs on its replicas.
type nodeCalls struct {
	node    consensus.NodeID
	calls   []Call
	indexes []int // indexes among all calls
}

// A callResults has the results of calls. fromFollowers counts those that replicas other than the
// leaseholder have run.
type callResults struct {
	answers       [][]byte
	fromFollowers int
	err           error
}

// computeOnFollowers is Compute for a transaction with Followers. Replicas that have closed the
// read timestamp run the calls, and the leaseholders run the rest.
func (t *Tx) computeOnFollowers(ctx context.Context, program string, calls []Call) ([][]byte, error) {
	c := t.computeOnReplicas(ctx, program, calls, 0)
	if c.err != nil {
		return nil, t.abortIfRefused(ctx, c.err)
	}
	t.followerReads += int32(c.fromFollowers)
	return c.answers, nil
}

// computeOnReplicas runs calls on the nearest replicas. slow is a node to avoid when its calls are
// hedged, otherwise 0.
func (t *Tx) computeOnReplicas(ctx context.Context, program string, calls []Call, slow consensus.NodeID) callResults {
	byNode := t.c.assignCalls(calls, slow)
	list, stragglers := make([]callResults, len(byNode)), newStragglerTimer(len(byNode))
	defer stragglers.stop()
	t.c.p.Parallel().ForEach(len(byNode), func(i int) {
		if v := &byNode[i]; v.node == 0 || v.node == t.c.n.ID() || slow != 0 {
			list[i] = t.callNode(ctx, program, v)
		} else {
			list[i] = t.callNodeHedged(ctx, program, v, stragglers)
		}
		stragglers.done()
	})
	all := callResults{answers: make([][]byte, len(calls))}
	for i, c := range list {
		if c.err != nil {
			return c
		}
		all.fromFollowers += c.fromFollowers
		for j, b := range c.answers {
			all.answers[byNode[i].indexes[j]] = b
		}
	}
	return all
}

// callNode runs calls on a node, and on the leaseholders where the node returns no result.
func (t *Tx) callNode(ctx context.Context, program string, v *nodeCalls) callResults {
	q := protocol.NodeComputeRequest{ReadView: t.readView(), Program: program, Calls: v.calls}
	var c callResults
	switch v.node {
	case 0:
		c.answers = make([][]byte, len(v.calls))
	case t.c.n.ID():
		c.answers = t.c.p.ComputeLocally(ctx, &q)
	default:
		c.answers = t.c.computeOnNode(ctx, v.node, &q)
	}
	var remaining []Call
	var indexes []int
	for i, b := range c.answers {
		if b == nil {
			remaining, indexes = append(remaining, v.calls[i]), append(indexes, i)
		}
	}
	if c.fromFollowers = len(v.calls) - len(remaining); len(remaining) == 0 {
		return c
	}
	var fromLeaseholders [][]byte
	fromLeaseholders, _, c.err = t.compute(ctx, program, remaining, nil, false) // the read timestamp is fixed, so nothing is late
	for i, b := range fromLeaseholders {
		c.answers[indexes[i]] = b
	}
	return c
}

// assignCalls assigns calls to nodes: to this node if it has a replica, and the others to as few
// nodes as possible, without slow. Node 0 stands for the leaseholders.
func (c *Client) assignCalls(calls []Call, slow consensus.NodeID) (list []nodeCalls) {
	own, atLeaseholders := nodeCalls{node: c.n.ID()}, nodeCalls{}
	add := func(v *nodeCalls, i int) { v.calls, v.indexes = append(v.calls, calls[i]), append(v.indexes, i) }
	state, _ := c.n.View()
	byNode := map[consensus.NodeID][]int{} // calls by node, for shards without a local replica
	for i := range calls {
		at, ok := c.n.Locate(calls[i].Start)
		if !ok {
			add(&atLeaseholders, i)
			continue
		}
		if _, err := c.n.Replica(at.Shard); err == nil {
			add(&own, i)
			continue
		}
		placed := false
		for _, m := range at.Members {
			if n, known := state.Node(m.Node); known && n.Condition == meta.Live && !m.Learner && m.Node != slow && len(calls[i].Arg) < protocol.MaxNodeComputeBytes {
				byNode[m.Node], placed = append(byNode[m.Node], i), true
			}
		}
		if !placed {
			add(&atLeaseholders, i)
		}
	}
	for len(byNode) > 0 {
		v := nodeCalls{node: c.nodeWithMostCalls(byNode)}
		bytes := 0
		for _, i := range byNode[v.node] {
			if bytes += len(calls[i].Arg); bytes < protocol.MaxNodeComputeBytes {
				add(&v, i)
			}
		}
		for n, of := range byNode {
			if of = slices.DeleteFunc(of, func(i int) bool { return slices.Contains(v.indexes, i) }); len(of) == 0 {
				delete(byNode, n)
			} else {
				byNode[n] = of
			}
		}
		list = append(list, v)
	}
	for _, v := range []nodeCalls{atLeaseholders, own} {
		if len(v.calls) > 0 {
			list = append(list, v)
		}
	}
	return list
}

// nodeWithMostCalls returns the node with the most calls. Ties go to the next id after this node's, so
// that not all clients choose the same node.
func (c *Client) nodeWithMostCalls(have map[consensus.NodeID][]int) (best consensus.NodeID) {
	for n, of := range have {
		if more := len(of) - len(have[best]); best == 0 || more > 0 || more == 0 && n-c.n.ID() < best-c.n.ID() {
			best = n
		}
	}
	return best
}

// computeOnNode runs calls on another node. It returns nil for calls without a result.
func (c *Client) computeOnNode(ctx context.Context, to consensus.NodeID, q *protocol.NodeComputeRequest) [][]byte {
	b, err := c.n.CallNode(ctx, to, protocol.ServiceComputeOnNode, q.Encode())
	if err == nil {
		var answers [][]byte
		if answers, err = protocol.ParseNodeResults(b, len(q.Calls)); err == nil {
			return answers
		}
	}
	c.p.Config().Logger.Debug("txn: follower did not run a program", "node", uint64(to), "err", err)
	return make([][]byte, len(q.Calls))
}
