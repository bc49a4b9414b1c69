package txn

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// serviceCall runs the functions of Client.OnCall. Nodes know it from meta.FormatLockModes on.
const serviceCall = "txn.call"

// maxCallBytes bounds an answer to a call.
const maxCallBytes = 64 << 20

// A NodeID identifies the node of Client.CallNode.
type NodeID = consensus.NodeID

// A CallFunc answers Client.CallNode.
type CallFunc func(ctx context.Context, request []byte) (answer []byte, err error)

// callHandlers are the CallFuncs of a node, by topic.
type callHandlers struct {
	mu      sync.Mutex
	byTopic map[string][]callHandler
}

// A callHandler is a client's function for a topic.
type callHandler struct {
	answer   func(ctx context.Context, request []byte) ([]byte, error)
	observed *atomic.Uint64                               // the client's transactions begin above this timestamp
	now      func(context.Context) (hlc.Timestamp, error) // returns a timestamp above its commits
}

// OnCall registers fn for the calls with a topic.
func (c *Client) OnCall(topic string, fn CallFunc) {
	c.p.onCall(topic, callHandler{answer: fn, observed: &c.observed, now: c.now})
}

// onCall adds a handler for the calls with a topic.
func (p *participant) onCall(topic string, handler callHandler) {
	h := &p.calls
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byTopic == nil {
		h.byTopic = map[string][]callHandler{}
	}
	h.byTopic[topic] = append(h.byTopic[topic], handler)
}

// CallNode runs the functions that a node has registered for a topic, and returns their answers. Afterwards the clients of both sides
// see each other's commits up to then, whatever their clocks say.
func (c *Client) CallNode(ctx context.Context, node NodeID, topic string, request []byte) (answers [][]byte, err error) {
	now, err := c.now(ctx)
	if err != nil {
		return nil, err
	}
	b, err := c.n.CallNode(ctx, node, serviceCall, callRequest{at: now, topic: topic, body: request}.encode())
	if err != nil {
		return nil, fmt.Errorf("txn: node %d: %w", node, err)
	}
	reply, err := parseCallReply(b)
	if err != nil {
		return nil, err
	}
	if err := c.p.clockMonitor.observeFrom(ctx, node, reply.at); err != nil {
		return nil, err
	}
	c.observe(reply.at)
	return reply.answers, nil
}

// serveCall runs the functions for a topic, and replies with their answers and a timestamp above the commits of their clients.
func (p *participant) serveCall(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
	q, err := parseCall(req)
	if err != nil {
		return nil, err
	}
	p.calls.mu.Lock()
	handlers := p.calls.byTopic[q.topic]
	p.calls.mu.Unlock()
	if err := p.clockMonitor.observeFrom(ctx, from, q.at); err != nil { // for the clients that are created later
		return nil, err
	}
	reply := callReply{answers: make([][]byte, 0, 4), at: q.at}
	for _, h := range handlers {
		raise(h.observed, reply.at)
		answer, err := h.answer(ctx, q.body)
		if err != nil {
			return nil, err
		}
		now, err := h.now(ctx)
		if err != nil {
			return nil, err
		}
		reply.answers = append(reply.answers, answer)
		reply.at = max(reply.at, now)
	}
	return reply.encode(), nil
}
