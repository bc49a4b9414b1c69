package txn

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
)

// A CallFunc answers Client.CallNode.
type CallFunc func(ctx context.Context, request []byte) (answer []byte, err error)

// OnCall registers fn for the calls with a topic.
func (c *Client) OnCall(topic string, fn CallFunc) {
	c.p.OnCall(topic, server.CallHandler{Answer: fn, Observed: &c.observed, Now: c.now})
}

// CallNode runs the functions that a node has registered for a topic, and returns their answers. Afterwards the clients of both sides
// see each other's commits up to then, whatever their clocks say.
func (c *Client) CallNode(ctx context.Context, node NodeID, topic string, request []byte) (answers [][]byte, err error) {
	now, err := c.now(ctx)
	if err != nil {
		return nil, err
	}
	b, err := c.n.CallNode(ctx, node, protocol.ServiceCall, protocol.CallRequest{At: now, Topic: []byte(topic), Body: request}.Encode())
	if err != nil {
		return nil, fmt.Errorf("txn: node %d: %w", node, err)
	}
	reply, err := protocol.ParseCallReply(b)
	if err != nil {
		return nil, err
	}
	if err := c.p.Monitor().ObserveFrom(ctx, node, reply.At); err != nil {
		return nil, err
	}
	c.observe(reply.At)
	return reply.Answers, nil
}

// A NodeID identifies the node of Client.CallNode.
type NodeID = consensus.NodeID
