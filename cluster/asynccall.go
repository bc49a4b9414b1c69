package cluster

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// An AsyncHandler is a Handler that never blocks, so it runs on the goroutine that has received its request. It calls done once, at
// any time and on any goroutine.
type AsyncHandler func(r *Request, done func(answer []byte, err error))

// serveAndWait is h as a Handler.
func (h AsyncHandler) serveAndWait(ctx context.Context, r *Request) ([]byte, error) {
	result := make(chan requestReply, 1)
	h(r, func(answer []byte, err error) { result <- requestReply{body: answer, err: err} })
	select {
	case reply := <-result:
		return reply.body, reply.err
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %w", consensus.ErrUnknown, context.Cause(ctx))
	}
}

// CallSpanAsync is CallSpan for a small request that is not urgent, and may run twice. It travels with other requests and replies between
// the two nodes, if these are frequent, and so takes up to 100 ms longer. done gets the result, perhaps before CallSpanAsync returns, and must
// not block. An error does not show that the request had no effect, nor that CallSpan would fail.
func (n *Node) CallSpanAsync(service string, span meta.Span, body []byte, done func(answer []byte, err error)) {
	route, _ := n.Locate(span.Start) // without a shard, the target is this node
	to := n.chooseTarget(route, 0)
	if to == n.id.Node {
		n.serveAsync(to, service, route.Shard, span, body, done)
		return
	}
	n.carrier.Start(to, service, encodeRequest(route.Shard, span, body), func(b []byte) {
		if b == nil {
			n.callInBackground(service, span, body, done)
			return
		}
		r, err := decodeReply(b)
		if err != nil || r.outcome != outcomeAnswered {
			done(nil, errNotServed)
			return
		}
		sometimes("call is piggybacked")
		done(r.body, nil)
	})
}

func (n *Node) callInBackground(service string, span meta.Span, body []byte, done func([]byte, error)) {
	n.runInBackground(done, func(ctx context.Context) { done(n.CallSpan(ctx, service, span, body)) })
}

var errNotServed = fmt.Errorf("cluster: the node has not answered the request: %w", consensus.ErrUnknown)

// serveAsync starts to serve a request. Only a handler that may block gets a goroutine.
func (n *Node) serveAsync(from consensus.NodeID, service string, id meta.ShardID, span meta.Span, body []byte, done func([]byte, error)) {
	async, blocking := n.o.AsyncServices[service], n.o.Services[service]
	switch {
	case async != nil:
		start := func(_ context.Context, r *Request) ([]byte, error) {
			async(r, done)
			return nil, nil
		}
		if n.serveRequest(n.ctx, start, false, from, id, span, body).outcome != outcomeAnswered {
			done(nil, errNotServed)
		}
	case blocking != nil:
		n.runInBackground(done, func(ctx context.Context) {
			if r := n.serveRequest(ctx, blocking, false, from, id, span, body); r.outcome == outcomeAnswered {
				done(r.body, nil)
			} else {
				done(nil, errNotServed)
			}
		})
	default:
		done(nil, errNotServed)
	}
}

// runInBackground runs a request on a goroutine of the node. If the node has stopped, it calls done with an error instead.
func (n *Node) runInBackground(done func([]byte, error), request func(context.Context)) {
	n.cancelMu.RLock()
	hasStopped := n.ctx.Err() != nil
	if !hasStopped {
		n.background.Go(func() {
			consensus.GrowStack()
			ctx, cancel := context.WithTimeout(n.ctx, attemptTimeout)
			defer cancel()
			request(ctx)
		})
	}
	n.cancelMu.RUnlock()
	if hasStopped {
		done(nil, errNotServed)
	}
}
