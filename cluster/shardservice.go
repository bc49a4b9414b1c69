package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
)

// A Request is a request to the leader of a shard.
type Request struct {
	From consensus.NodeID
	// Replica is this node's replica, which leads as far as it knows. Generation is that of its
	// header when it contained all of Span.
	Replica    *Replica
	Generation uint64
	Span       meta.Span
	Body       []byte // valid during the call
}

// A Handler handles requests to shards that this node leads. It may block. If it returns an error
// of a method of Replica, the caller's node knows how to continue; see Call. The node may modify
// the returned answer.
type Handler func(ctx context.Context, r *Request) ([]byte, error)

const shardService = "shard."

// handleShardService registers the handler of a service for requests from other nodes.
func (n *Node) handleShardService(service string, h Handler) {
	isMetered := slices.Contains(n.o.Metered, service)
	serve := func(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
		id, span, body, err := decodeRequest(req)
		if err != nil {
			return nil, err
		}
		return n.loadReply(from, n.serveRequest(ctx, h, isMetered, from, id, span, body).encode()), nil
	}
	names := n.serviceNames[service]
	n.handle(names.plain, serve)
	n.handle(names.loaded, func(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
		req, err := n.carrier.Unload(from, req)
		if err != nil {
			return nil, err
		}
		return serve(ctx, from, req)
	})
}

// A servedRequest has the parts of a request in one allocation.
type servedRequest struct {
	Request
	replica Replica
}

// newServedRequest returns an empty request, and if asked a meter in the same allocation.
func newServedRequest(isMetered bool) (*servedRequest, *Meter) {
	if !isMetered {
		return new(servedRequest), nil
	}
	both := new(struct {
		request servedRequest
		meter   Meter
	})
	return &both.request, &both.meter
}

// serveRequest runs a handler if this node leads the shard and the shard contains the span. With isMetered its answer has its cost.
func (n *Node) serveRequest(ctx context.Context, h Handler, isMetered bool, from consensus.NodeID, id meta.ShardID, span meta.Span, body []byte) requestReply {
	q, meter := newServedRequest(isMetered)
	r := &q.replica
	if err := n.initReplica(id, r); err != nil {
		return requestReply{outcome: outcomeNotLeader}
	}
	if leader := n.host.Leader(consensus.GroupID(id)).Node; leader != n.id.Node {
		return requestReply{outcome: outcomeNotLeader, leader: leader}
	}
	header := r.Header()
	if !header.Covers(span) {
		return requestReply{outcome: outcomeStaleSpan, header: header}
	}
	if rarely("reject a request to a shard") {
		return requestReply{outcome: outcomeNotLeader}
	}
	r.counted = true
	r.countOperation(n.clientOf(ctx, from))
	q.Request = Request{From: from, Replica: r, Generation: header.Generation, Span: span, Body: body}
	if meter != nil {
		ctx = meter.Attach(ctx)
	}
	answer, err := h(ctx, &q.Request)
	if err == nil {
		return requestReply{outcome: outcomeAnswered, body: answer, cost: meter.Cost()}
	}
	var stale *shard.StaleError
	var other *consensus.NotLeaderError
	switch {
	case errors.Is(err, consensus.ErrUnknown): // first, whatever other errors it wraps
		return requestReply{outcome: outcomeUnknown, body: []byte(err.Error()), err: err}
	case errors.As(err, &stale):
		return requestReply{outcome: outcomeStaleSpan, header: stale.Header}
	case errors.As(err, &other):
		return requestReply{outcome: outcomeNotLeader, leader: other.Node}
	case errors.Is(err, consensus.ErrRejected):
		return requestReply{outcome: outcomeRejected, body: []byte(err.Error()), err: err}
	case from != n.id.Node && n.kindForRemote(ctx, err) != nil: // interrupted
		return requestReply{outcome: outcomeUnknown, body: []byte(err.Error()), err: err}
	}
	return requestReply{outcome: outcomeFailed, body: []byte(err.Error()), err: err}
}

// clientKey is the key of the argument of OnBehalfOf in a context.
type clientKey struct{}

// OnBehalfOf returns a context for work that runs here for a client at another node. Its requests to shards that this node leads count
// as that node's. Otherwise a leader would seem to be its own main client wherever it is, and never move to the real one.
func OnBehalfOf(ctx context.Context, client consensus.NodeID) context.Context {
	return context.WithValue(ctx, clientKey{}, client)
}

// clientOf returns the node to which a request is attributed.
func (n *Node) clientOf(ctx context.Context, from consensus.NodeID) consensus.NodeID {
	if from == n.id.Node {
		if client, ok := ctx.Value(clientKey{}).(consensus.NodeID); ok {
			return client
		}
	}
	return from
}

// A requestReply is the outcome of a request at a node.
type requestReply struct {
	outcome byte
	body    []byte           // the answer, or the text of an error
	cost    Cost             // for outcomeAnswered at another node
	leader  consensus.NodeID // for outcomeNotLeader
	header  *shard.Header    // for outcomeStaleSpan
	err     error            // for outcomeRejected, outcomeUnknown and outcomeFailed; only its text if from another node
}

// The outcomes of a request that a proposal does not have.
const (
	outcomeStaleSpan = outcomeUnknown + 1 + iota // the shard has another span; certainly no effect
	outcomeFailed                                // error of the handler
	outcomeWithCost                              // only encoded: outcomeAnswered with a cost
)

// encode encodes the reply as a payload and one byte for the outcome. The payload is the leader, the shard's header or
// r.body, depending on the outcome. The outcome comes last, so that r.body need not be copied.
func (r requestReply) encode() []byte {
	switch r.outcome {
	case outcomeAnswered:
		if r.cost != (Cost{}) {
			r.body, r.outcome = appendCost(r.body, r.cost), outcomeWithCost
		}
	case outcomeNotLeader:
		r.body = binary.AppendUvarint(nil, uint64(r.leader))
	case outcomeStaleSpan:
		r.body = r.header.Append(nil)
	}
	return append(r.body, r.outcome)
}

// decodeReply decodes the reply to a shard request. The last byte is the outcome, which says whether the rest is a result,
// the leader's node, the shard's header or an error text.
func decodeReply(b []byte) (requestReply, error) {
	last := len(b) - 1
	if last < 0 || b[last] > outcomeWithCost {
		return requestReply{}, fmt.Errorf("cluster: reply %x is malformed", b[max(last, 0):])
	}
	r := requestReply{outcome: b[last], body: b[:last:last]}
	switch r.outcome {
	case outcomeWithCost:
		var ok bool
		if r.body, r.cost, ok = cutCost(r.body); !ok {
			return r, fmt.Errorf("cluster: the cost in a reply of %d bytes is malformed", len(b))
		}
		r.outcome = outcomeAnswered
	case outcomeNotLeader:
		leader, _ := binary.Uvarint(r.body)
		r.leader = consensus.NodeID(leader)
	case outcomeStaleSpan:
		var err error
		r.header, err = shard.ParseHeader(r.body)
		return r, err
	case outcomeRejected, outcomeUnknown, outcomeFailed:
		r.err = errors.New(string(r.body))
	}
	return r, nil
}

// encodeRequest encodes a request to a shard:
//
//	shard | length of start | length of end | start | end | body
func encodeRequest(id meta.ShardID, span meta.Span, body []byte) []byte {
	b := binary.AppendUvarint(make([]byte, 0, 32+len(span.Start)+len(span.End)+len(body)), uint64(id))
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(len(span.Start))), uint64(len(span.End)))
	return append(append(append(b, span.Start...), span.End...), body...)
}

// decodeRequest decodes a request. The body is a part of b, not a copy.
func decodeRequest(b []byte) (id meta.ShardID, span meta.Span, body []byte, err error) {
	var head [3]uint64
	for i := range head {
		v, k := binary.Uvarint(b)
		if k <= 0 || i > 0 && v > meta.MaxKeyBytes {
			return 0, span, nil, errRequest
		}
		head[i], b = v, b[k:]
	}
	start, end := int(head[1]), int(head[1]+head[2])
	if end > len(b) {
		return 0, span, nil, errRequest
	}
	both := string(b[:end])
	return meta.ShardID(head[0]), meta.Span{Start: both[:start], End: both[start:]}, b[end:], nil
}

var errRequest = errors.New("cluster: a request to a shard is malformed")
