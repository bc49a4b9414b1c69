package server

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/clock"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// callHandlers are the CallFuncs of a node, by topic.
type callHandlers struct {
	mu      sync.Mutex
	byTopic map[string][]CallHandler
}

// A CallHandler is a client's function for a topic.
type CallHandler struct {
	Answer   func(ctx context.Context, request []byte) ([]byte, error)
	Observed *atomic.Uint64                               // the client's transactions begin above this timestamp
	Now      func(context.Context) (hlc.Timestamp, error) // returns a timestamp above its commits
}

// OnCall adds a handler for the calls with a topic.
func (p *Participant) OnCall(topic string, handler CallHandler) {
	h := &p.calls
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byTopic == nil {
		h.byTopic = map[string][]CallHandler{}
	}
	h.byTopic[topic] = append(h.byTopic[topic], handler)
}

// serveCall runs the functions for a topic, and replies with their answers and a timestamp above the commits of their clients.
func (p *Participant) serveCall(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
	q, err := protocol.ParseCall(req)
	if err != nil {
		return nil, err
	}
	p.calls.mu.Lock()
	handlers := p.calls.byTopic[string(q.Topic)]
	p.calls.mu.Unlock()
	if err := p.monitor.ObserveFrom(ctx, from, q.At); err != nil { // for the clients that are created later
		return nil, err
	}
	reply := protocol.CallReply{Answers: make([][]byte, 0, 4), At: q.At}
	for _, h := range handlers {
		clock.Raise(h.Observed, reply.At)
		answer, err := h.Answer(ctx, q.Body)
		if err != nil {
			return nil, err
		}
		now, err := h.Now(ctx)
		if err != nil {
			return nil, err
		}
		reply.Answers = append(reply.Answers, answer)
		reply.At = max(reply.At, now)
	}
	return reply.Encode(), nil
}
