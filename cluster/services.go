package cluster

import (
	"context"
	"strings"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// A countedService answers the calls of other nodes.
type countedService struct {
	handler transport.Handler
	calls   atomic.Uint64
}

func (s *countedService) serve(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
	s.calls.Add(1)
	return s.handler(ctx, from, req)
}

// handle registers the handler of a service, for direct calls and relayed ones.
func (n *Node) handle(service string, h transport.Handler) {
	s := &countedService{handler: h}
	n.services.Store(service, s)
	n.net.Handle(service, s.serve)
}

// ServedCalls returns how many calls other nodes have made to each service of this node. It omits services without any, and calls that
// have travelled with others.
func (n *Node) ServedCalls() map[string]uint64 {
	counts := map[string]uint64{}
	for key, s := range n.services.Range {
		name := key.(string)
		for _, prefix := range [...]string{nodeService, shardService, loadedService} {
			name = strings.TrimPrefix(name, prefix)
		}
		if calls := s.(*countedService).calls.Load(); calls > 0 {
			counts[name] += calls
		}
	}
	return counts
}
