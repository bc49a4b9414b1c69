package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// If only the link between two nodes fails, both keep their majorities and their leaderships, so no failover helps their clients.
// They call each other through a third node instead, as in CockroachDB's partial partition proxy. A node only uses a relay
// through which a probe has just reached the target, so that calls to a dead node still fail at once.

const (
	serviceRelay   = "cluster.relay"   // sent to the relay, and names the target
	serviceRelayed = "cluster.relayed" // sent on to the target, and names the caller
)

const (
	// relayProbeInterval is the pause between two probes of a silent node.
	relayProbeInterval = 250 * time.Millisecond
	maxServiceName     = 1 << 10
)

// The first byte of a relay's reply.
const (
	relayAnswered = iota // the target's reply follows
	relayFailed          // the text of the handler's error follows
	relayNotSent
	relayBroken
)

// Silence is consensus.Host.Silence for callers of a node: one that they reach through a relay is not silent.
func (n *Node) Silence(id consensus.NodeID) (silentFor time.Duration, late, silent bool) {
	if c, ok := n.breakers.all.Load(id); ok && c.(*circuitBreaker).relay.Load() != 0 {
		return 0, false, false
	}
	return n.host.Silence(id)
}

// findRelay probes a silent node through its present relay, or through a random node that this one hears, and records the result.
func (n *Node) findRelay(c *circuitBreaker, id consensus.NodeID) {
	defer c.probing.Store(false)
	defer sleep(n.ctx, relayProbeInterval)
	state := n.view.state.Load()
	target, ok := state.Node(id)
	others := slices.DeleteFunc(slices.Clone(state.Nodes()), func(o *meta.Node) bool {
		return o.ID == id || o.ID == n.id.Node || o.Condition != meta.Live || n.isLate(o.ID)
	})
	if !ok || target.Condition == meta.Dead || len(others) == 0 {
		c.relay.Store(0)
		return
	}
	via := consensus.NodeID(c.relay.Load())
	if via == 0 {
		via = others[rand.N(len(others))].ID
	}
	ctx, cancel := context.WithTimeout(n.ctx, attemptTimeout)
	defer cancel()
	if _, err := n.callVia(ctx, via, id, servicePing, nil); err != nil {
		c.relay.Store(0)
	} else if c.relay.Swap(uint64(via)) == 0 {
		n.logger.Warn("cluster: the link to a peer is broken; requests go through another node", "peer", uint64(id), "via", uint64(via))
	}
}

// callVia calls a service of a node through another one. Its errors are those of transport.Transport.Call.
func (n *Node) callVia(ctx context.Context, via, to consensus.NodeID, service string, req []byte) ([]byte, error) {
	b, err := n.callDirectly(ctx, via, serviceRelay, encodeRelayed(to, service, req))
	switch {
	case isNotSent(err):
		return nil, fmt.Errorf("%w: node %d through node %d: %w", transport.ErrUnreachable, to, via, err)
	case err != nil && !errors.As(err, new(*transport.RemoteError)):
		return nil, err
	case len(b) > 0 && b[0] == relayAnswered:
		return b[1:], nil
	case len(b) > 0 && b[0] == relayFailed:
		return nil, &transport.RemoteError{Node: to, Service: service, Message: string(b[1:])}
	case len(b) > 0 && b[0] == relayNotSent:
		return nil, fmt.Errorf("%w: node %d through node %d", transport.ErrUnreachable, to, via)
	}
	return nil, fmt.Errorf("%w: call of %q on node %d through node %d", transport.ErrBroken, service, to, via)
}

// serveRelay passes a call on to its target.
func (n *Node) serveRelay(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
	to, service, body, err := decodeRelayed(req)
	if err != nil {
		return nil, err
	}
	sometimes("call is relayed")
	b, err := n.callDirectly(ctx, to, serviceRelayed, encodeRelayed(from, service, body))
	switch {
	case err == nil:
		return b, nil
	case isNotSent(err):
		return []byte{relayNotSent}, nil
	}
	return []byte{relayBroken}, nil
}

// serveRelayed runs the handler of a relayed call as if it had come directly.
func (n *Node) serveRelayed(ctx context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	from, service, body, err := decodeRelayed(req)
	if err != nil {
		return nil, err
	}
	s, ok := n.services.Load(service)
	if !ok {
		return []byte{relayNotSent}, nil
	}
	b, err := s.(*countedService).serve(ctx, from, body)
	if err != nil {
		return append([]byte{relayFailed}, err.Error()...), nil
	}
	return append([]byte{relayAnswered}, b...), nil
}

// encodeRelayed encodes a call on either part of its way:
//
//	the target or the caller | service | request
func encodeRelayed(node consensus.NodeID, service string, req []byte) []byte {
	return append(codec.AppendText(binary.AppendUvarint(nil, uint64(node)), service), req...)
}

func decodeRelayed(b []byte) (node consensus.NodeID, service string, req []byte, err error) {
	r := codec.Reader{Rest: b}
	if node, service = consensus.NodeID(r.Uvarint()), r.Text(maxServiceName); r.Bad {
		return 0, "", nil, errors.New("cluster: a relayed call is malformed")
	}
	return node, service, r.Rest, nil
}
