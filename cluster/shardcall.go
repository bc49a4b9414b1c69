package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// Call sends a request to the leader of the shard that contains key, and returns the answer of the
// service's handler there. It retries while the request certainly had no effect: the leader or the
// span has changed, or the node is overloaded. The error wraps consensus.ErrUnknown if an attempt
// may have had an effect, and consensus.ErrRejected if ctx ended or this node stopped without one. It is an
// *UnavailableError if too few of the shard's nodes can be heard, and otherwise the handler's own.
// From another node that has only its text and those of Options.Errors that it wraps.
func (n *Node) Call(ctx context.Context, service, key string, body []byte) ([]byte, error) {
	return n.CallSpan(ctx, service, meta.Span{Start: key, End: key + "\x00"}, body)
}

// CallSpan is a Call of the shard that contains all of span. If there is none, the error wraps
// ErrSplit, and Parts returns how to divide the span.
func (n *Node) CallSpan(ctx context.Context, service string, span meta.Span, body []byte) ([]byte, error) {
	var last error
	var asked consensus.NodeID // the node of the last attempt
	var waited time.Duration
	for i, delay := 0, time.Millisecond; ; i++ {
		route, ok := n.Locate(span.Start)
		switch {
		case !ok:
			last = fmt.Errorf("no shard contains %q", span.Start)
		case route.Span.End != "" && (span.End == "" || span.End > route.Span.End):
			return nil, fmt.Errorf("cluster: %s: %w: %v", service, ErrSplit, span)
		default:
			if route.mergedInto != 0 && i%2 == 1 {
				// Try the merge target: while the meta group is down, it cannot record the merge.
				route.Shard = route.mergedInto
			}
			to := n.chooseTarget(route, i)
			r := n.callShardAt(ctx, to, service, route.Shard, span, body)
			asked = to
			switch last = r.err; r.outcome {
			case outcomeAnswered:
				n.routeCache.setLeader(route.Shard, to)
				return r.body, nil
			case outcomeFailed:
				return nil, r.err
			case outcomeUnknown:
				n.routeCache.setLeader(route.Shard, route.nextMember(to)) // the leader may hang, and another one lead by now
				return nil, fmt.Errorf("cluster: %s of shard %d at node %d: %w: %w", service, route.Shard, to, consensus.ErrUnknown, r.err)
			case outcomeStaleSpan:
				last = &shard.StaleError{Header: r.header}
				if n.routeCache.recordHeader(r.header) && i < 3 {
					continue
				}
			case outcomeNotLeader:
				last = fmt.Errorf("node %d does not lead shard %d", to, route.Shard)
				n.routeCache.setLeader(route.Shard, r.leader)
				if r.leader != 0 && i < 3 {
					continue
				}
			default:
				n.routeCache.setLeader(route.Shard, 0)
			}
		}
		if ok && n.ctx.Err() == nil && ctx.Err() == nil {
			if waited >= n.o.Interval { // a stalled node may refuse requests promptly
				n.monitorMembers(route.Members)
			}
			if err := n.checkAvailable(route.Shard, route.Members, waited); err != nil {
				return nil, fmt.Errorf("cluster: %s of %q: %w", service, span.Start, err)
			}
		}
		n.view.hurry()
		pause := account.Begin(ctx)
		sleep(ctx, delay)
		pause.EndAt(account.OtherNodes, uint64(cmp.Or(asked, n.id.Node)))
		waited += delay
		// Back off with the time waited, since many waiting clients are a load too.
		if delay = min(2*delay, max(20*time.Millisecond, waited/8)); ctx.Err() != nil || n.ctx.Err() != nil {
			return nil, fmt.Errorf("cluster: %s of %q: %w: %w", service, span.Start, consensus.ErrRejected, n.retryError(ctx, last))
		}
	}
}

// ErrSplit is the error of a request for a span that is in more than one shard.
var ErrSplit = errors.New("the span is in more than one shard")

// LeaderOf returns the node to which Call would first send a request for a key, and the span of that shard. The node is 0 if no shard
// contains the key.
func (n *Node) LeaderOf(key string) (consensus.NodeID, meta.Span) {
	route, ok := n.Locate(key)
	if !ok {
		return 0, meta.Span{Start: key, End: key + "\x00"}
	}
	return n.chooseTarget(route, 0), route.Span
}

// chooseTarget returns the node to ask for a shard: its last known leader unless that is silent,
// else its members in turn. i counts the attempts from 0; every fourth goes to the members in turn
// even if a leader is known.
func (n *Node) chooseTarget(route Route, i int) consensus.NodeID {
	leader := n.host.Leader(consensus.GroupID(route.Shard)).Node
	if leader == 0 {
		leader = n.routeCache.leader(route.Shard)
	}
	if n.isLate(leader) {
		leader = 0
	}
	switch {
	case len(route.Members) == 0:
		return n.id.Node
	case leader == 0:
		for j := range route.Members {
			if m := route.Members[(i+j)%len(route.Members)].Node; !n.isLate(m) {
				return m
			}
		}
		return route.Members[i%len(route.Members)].Node
	case i%4 == 3: // try others now and then, since the known leader may be outdated
		return route.Members[i/4%len(route.Members)].Node
	}
	return leader
}

// nextMember returns the member after a node, cyclically.
func (r *Route) nextMember(n consensus.NodeID) consensus.NodeID {
	if len(r.Members) == 0 {
		return 0
	}
	i := slices.IndexFunc(r.Members, func(m meta.Member) bool { return m.Node == n })
	return r.Members[(i+1)%len(r.Members)].Node
}

// callShardAt sends a request for a shard to one node, which may be this one, and returns the
// outcome. It does not retry.
func (n *Node) callShardAt(ctx context.Context, to consensus.NodeID, service string, id meta.ShardID, span meta.Span, body []byte) requestReply {
	if to == n.id.Node {
		h := n.o.Services[service]
		if h == nil {
			return requestReply{outcome: outcomeFailed, err: fmt.Errorf("cluster: %w: %s", transport.ErrNoService, service)}
		}
		return n.serveRequest(ctx, h, false, to, id, span, body) // ctx has the caller's meter
	}
	meter := MeterOf(ctx)
	before := meter.Cost()
	b, err := n.callCarrying(ctx, to, service, encodeRequest(id, span, body))
	if err == nil {
		var r requestReply
		r, err = decodeReply(b)
		meter.Add(before, r.cost.Plus(Cost{RoundTrips: 1}))
		switch {
		case err != nil:
		case r.outcome != outcomeFailed:
			return r
		default:
			return requestReply{outcome: outcomeFailed, err: n.restoreFailure(r.err)}
		}
	}
	if isNotSent(err) {
		return requestReply{outcome: outcomeRejected, err: err}
	}
	return requestReply{outcome: outcomeUnknown, err: err}
}
