package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// isOutdated reports whether a node may still run a program that lacks the cluster's format: it last started with one, and has not
// reported that its directory has migrated. Such a node was absent during the migration, or had no replicas during a Raise.
func (n *Node) isOutdated(id consensus.NodeID) bool {
	s := n.view.state.Load()
	format := s.Format
	if n.isOldFormat(format) {
		format = n.migration.format.Load()
	}
	node, ok := s.Node(id)
	if !ok || node.Formats.Max >= format || id == n.id.Node {
		return false
	}
	reported, ok := n.migration.directories.Load(id)
	return !ok || reported.(uint64) < format
}

// outdatedNodes returns the nodes for which isOutdated is true.
func (n *Node) outdatedNodes() []*meta.Node {
	return slices.DeleteFunc(slices.Clone(n.view.state.Load().Nodes()), func(node *meta.Node) bool { return !n.isOutdated(node.ID) })
}

// watchOutdatedNodes asks the outdated nodes whether they have migrated, until none is left. The cluster may need the vote of such a node
// before it can record the node's start.
func (n *Node) watchOutdatedNodes() {
	for delay := migrationRetryDelay; n.ctx.Err() == nil; delay = min(2*delay, time.Second) {
		nodes := n.outdatedNodes()
		if len(nodes) == 0 {
			return
		}
		n.askFormats(n.ctx, nodes)
		sleep(n.ctx, delay)
	}
}

// An outdatedFilter is a transport that treats outdated nodes as down. An older program would misapply the log entries of the new
// format, and its transactions would ignore the new rules. Only the calls pass by which such a node migrates, or learns that it must stop.
//
// A node has the filter only if it migrates, or may have an outdated peer at its start. A Raise needs no filter: it waits for all nodes
// that have replicas.
type outdatedFilter struct {
	transport.Transport
	n *Node
}

func (f outdatedFilter) refusal(id consensus.NodeID) error {
	return fmt.Errorf("cluster: node %d has not migrated to the cluster's storage format: start it with this version: %w", id, transport.ErrUnreachable)
}

// isMigrationService reports whether a node needs a service before the others know that it has migrated.
func isMigrationService(service string) bool {
	return service == serviceFormats || service == serviceAddress || service == serviceLastStart
}

// Send implements transport.Transport.
func (f outdatedFilter) Send(to consensus.NodeID, c transport.Class, m []transport.Message) {
	if !f.n.isOutdated(to) {
		f.Transport.Send(to, c, m)
	}
}

// Call implements transport.Transport.
func (f outdatedFilter) Call(ctx context.Context, to consensus.NodeID, service string, req []byte) ([]byte, error) {
	if f.n.isOutdated(to) && !isMigrationService(service) && service != serviceWatch {
		return nil, f.refusal(to)
	}
	return f.Transport.Call(ctx, to, service, req)
}

// Stream implements transport.Transport.
func (f outdatedFilter) Stream(ctx context.Context, to consensus.NodeID, service string) (io.ReadWriteCloser, error) {
	if f.n.isOutdated(to) {
		return nil, f.refusal(to)
	}
	return f.Transport.Stream(ctx, to, service)
}

// Handle implements transport.Transport.
func (f outdatedFilter) Handle(service string, h transport.Handler) {
	f.Transport.Handle(service, func(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
		if !f.n.isOutdated(from) || isMigrationService(service) {
			return h(ctx, from, req)
		}
		if f.n.isOldFormat(f.n.view.state.Load().Format) { // the meta group would still accept an older program
			return nil, f.refusal(from)
		}
		switch service {
		case servicePropose: // the meta group refuses the start of an older program, which then stops and says why
			c, _ := meta.Decode(req) // nil if malformed
			if _, starts := c.(*meta.Start); starts {
				return h(ctx, from, req)
			}
		case serviceLatestState, serviceJoin: // it rejoins with an empty directory, which the meta group refuses to an older program
			return h(ctx, from, req)
		case serviceHeartbeat: // a process that has run through the migration stops if it hears that it is dead
			beat, err := decodeHeartbeat(req)
			if node, ok := f.n.view.state.Load().Node(from); ok && err == nil && beat.epoch == node.Epoch {
				return heartbeatReply{status: heartbeatDeadNode}.encode(), nil
			}
		}
		return nil, f.refusal(from)
	})
}

// HandleStream implements transport.Transport.
func (f outdatedFilter) HandleStream(service string, h transport.StreamHandler) {
	f.Transport.HandleStream(service, func(ctx context.Context, from consensus.NodeID, s io.ReadWriteCloser) {
		if !f.n.isOutdated(from) {
			h(ctx, from, s)
		}
	})
}

// Receive implements transport.Transport.
func (f outdatedFilter) Receive(r transport.Receiver) { f.Transport.Receive(filteredReceiver{r, f.n}) }

// Break implements transport.Breaker.
func (f outdatedFilter) Break(to consensus.NodeID) {
	if b, ok := f.Transport.(transport.Breaker); ok {
		b.Break(to)
	}
}

// A filteredReceiver drops the messages of outdated nodes.
type filteredReceiver struct {
	transport.Receiver
	n *Node
}

// Receive implements transport.Receiver.
func (r filteredReceiver) Receive(from consensus.NodeID, m []transport.Message) {
	if !r.n.isOutdated(from) {
		r.Receiver.Receive(from, m)
	}
}
