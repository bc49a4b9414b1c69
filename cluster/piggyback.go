package cluster

import (
	"context"

	"github.com/phantomdb/phantomdb/consensus"
)

// Requests to shards and their replies carry the calls of package piggyback. A request that does so goes to a service of its own,
// and a reply has a flag in its last byte.
const (
	loadedService = "loaded."
	replyIsLoaded = 0x80
)

// maxCarrierBytes bounds the requests and replies that carry calls, which could otherwise exceed the size of a frame.
const maxCarrierBytes = 64 << 10

// servePiggybacked is the piggyback.Server of the node.
func (n *Node) servePiggybacked(from consensus.NodeID, service string, request []byte, reply func([]byte)) {
	id, span, body, err := decodeRequest(request)
	if err != nil {
		return // the direct call that follows gets the error
	}
	n.serveAsync(from, service, id, span, body, func(answer []byte, err error) {
		if err != nil {
			reply(requestReply{outcome: outcomeUnknown}.encode())
		} else {
			reply(requestReply{outcome: outcomeAnswered, body: answer}.encode())
		}
	})
}

// callCarrying calls a service for shards at another node, and lets the request and its reply carry piggybacked calls.
func (n *Node) callCarrying(ctx context.Context, to consensus.NodeID, service string, request []byte) ([]byte, error) {
	names, ok := n.serviceNames[service]
	if !ok {
		names = namesOf(service)
	}
	name, loaded := names.plain, false
	if len(request) <= maxCarrierBytes {
		request, loaded = n.carrier.Load(to, request)
	}
	if loaded {
		name = names.loaded
	}
	b, err := n.call(ctx, to, name, request)
	if last := len(b) - 1; err == nil && last >= 0 && b[last] == replyIsLoaded {
		return n.carrier.Unload(to, b[:last])
	}
	return b, err
}

// loadReply adds the piggybacked calls for a node to an encoded requestReply.
func (n *Node) loadReply(to consensus.NodeID, reply []byte) []byte {
	if len(reply) > maxCarrierBytes {
		return reply
	}
	reply, loaded := n.carrier.Load(to, reply)
	if loaded {
		return append(reply, replyIsLoaded)
	}
	return reply
}

// wireNames are the names of a service for shards in the transport.
type wireNames struct{ plain, loaded string }

func namesOf(service string) wireNames {
	return wireNames{shardService + service, loadedService + service}
}
