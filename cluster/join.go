package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

const serviceJoin = "cluster.join"

// temporaryID is the lowest id that nodes use on the wire before they have one.
const temporaryID = consensus.NodeID(1) << 63

// joinWarnInterval is how often a node that cannot join logs a warning.
const joinWarnInterval = 5 * time.Second

// maxDetectionTime is how long the failure detector may take to suspect a node, unless the machine
// is overloaded.
const maxDetectionTime = 3 * time.Second

// join asks the nodes at Options.Join in turn to let this node join, and returns its new identity.
// It retries until one accepts or refuses it, or until ctx ends.
func (n *Node) join(ctx context.Context) (identity, error) {
	var warned time.Time
	began := time.Now()
	for delay := 10 * time.Millisecond; ; delay = min(2*delay, time.Second) {
		var tried []error
		for _, addr := range n.o.Join {
			id, err := n.joinAt(ctx, addr)
			var refused *meta.RefusedError
			var local *localError
			// The cluster may still believe that the former process of this node runs.
			mayBeSuspectSoon := errors.Is(err, meta.ErrNodeID) && (time.Since(began) < maxDetectionTime || n.isFormerProcessGone(ctx))
			if err == nil || errors.As(err, &refused) && !mayBeSuspectSoon || errors.As(err, &local) {
				return id, err
			}
			tried = append(tried, fmt.Errorf("%s: %w", addr, err))
		}
		if time.Since(warned) >= joinWarnInterval {
			n.logger.Warn("cluster: cannot join the cluster yet; check the join addresses; retrying", "err", errors.Join(tried...))
			warned = time.Now()
		}
		sleep(ctx, delay)
		if ctx.Err() != nil {
			return identity{}, fmt.Errorf("cluster: cannot join the cluster at any join address: %w: %w", context.Cause(ctx), errors.Join(tried...))
		}
	}
}

// isFormerProcessGone reports whether the node rejoins, and nothing answers at its former address. The failure detector then suspects
// that process sooner or later, however often the meta group changes its leader meanwhile.
func (n *Node) isFormerProcessGone(ctx context.Context) bool {
	if n.formerAddress == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	_, _, err := n.o.Wire.Who(ctx, n.formerAddress)
	return err != nil
}

// A localError is a failure of this node, which no other member can resolve.
type localError struct{ error }

func (e *localError) Unwrap() error { return e.error }

// joinAt joins through the member at an address. It uses a temporary id and transport, since the
// node's own can only be opened once its id is known.
func (n *Node) joinAt(ctx context.Context, addr string) (identity, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*attemptTimeout)
	defer cancel()
	cluster, member, err := n.o.Wire.Who(ctx, addr)
	if err != nil {
		return identity{}, err
	}
	self := n.o.Node
	switch self {
	case member:
		return identity{}, &localError{fmt.Errorf("cluster: node %d already runs at %s: a new node cannot have its id", member, addr)}
	case 0:
		self = temporaryID | consensus.NodeID(rand.Uint64())
	}
	tr, address, err := n.o.Wire.Open(cluster, self, func(id consensus.NodeID) (string, error) {
		if id != member {
			return "", fmt.Errorf("the address of node %d is unknown", id)
		}
		return addr, nil
	})
	if err != nil {
		return identity{}, &localError{fmt.Errorf("cluster: open the transport: %w", err)}
	}
	answer, err := n.requestJoin(ctx, tr, cluster, member, address)
	if err = errors.Join(err, tr.Close()); err != nil {
		return identity{}, err
	}
	n.view.recordAddress(member, knownAddress{address: addr})
	return identity{Request: n.id.Request, Cluster: cluster, Node: consensus.NodeID(answer.ID), Format: n.view.state.Load().Format}, nil
}

// requestJoin sends a Join, or a Rejoin if the node lost its folder, and copies the member's view.
// After a Rejoin it records the loss in the new folder.
func (n *Node) requestJoin(ctx context.Context, tr transport.Transport, cluster uint64, member consensus.NodeID, address string) (meta.Answer, error) {
	former, err := n.previousNodeID(ctx, tr, member, address)
	if err != nil {
		return meta.Answer{}, err
	}
	var c meta.Command = &meta.Join{Cluster: cluster, Request: n.id.Request, Node: n.o.Node, Profile: n.o.Profile}
	if former != 0 {
		c = &meta.Rejoin{Cluster: cluster, Request: n.id.Request, Node: former, Profile: n.o.Profile}
	}
	b, err := tr.Call(ctx, member, serviceJoin, meta.Encode(nil, c))
	if err != nil {
		return meta.Answer{}, err
	}
	size, k := binary.Uvarint(b)
	if k <= 0 || uint64(len(b)-k) < size {
		return meta.Answer{}, fmt.Errorf("cluster: %s: malformed answer of %d bytes", serviceJoin, len(b))
	}
	a, err := meta.ParseAnswer(b[k : k+int(size)])
	if err == nil {
		err = a.Err()
	}
	if err != nil {
		return a, err
	}
	d, err := meta.ParseDelta(b[k+int(size):])
	if err == nil {
		err = n.view.applyDelta(d)
	}
	if err == nil && former != 0 {
		n.logger.Warn("cluster: rejoining with an empty data directory; the replicas of this node will be rebuilt", "node", uint64(former))
		sometimes("node rejoins with an empty disk")
		n.lost = newLostFolder(n.view.state.Load(), former)
		err = n.lost.write(n.o.FS, n.o.Dir) // before the identity, which allows the node to start
	}
	return a, err
}

// serveJoin proposes the Join or Rejoin of another node, and returns the answer and this node's view. If the node is
// accepted, it first waits until the view has it.
func (n *Node) serveJoin(ctx context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	c, err := meta.Decode(req)
	if err != nil {
		return nil, err
	}
	if n.isOldFormat(n.view.state.Load().Format) { // a refusal would be final
		return nil, fmt.Errorf("cluster: %s: the cluster is migrating its storage format", serviceJoin)
	}
	var request uint64
	switch j := c.(type) {
	case *meta.Join:
		request = j.Request
	case *meta.Rejoin:
		request = j.Request
	default:
		return nil, fmt.Errorf("cluster: %s: unexpected command %T", serviceJoin, c)
	}
	a, err := n.Propose(ctx, c)
	var refused *meta.RefusedError
	if err != nil && !errors.As(err, &refused) {
		return nil, err
	}
	if err == nil { // the view must have the new node, which uses it to find the meta group
		if _, err := n.Await(ctx, func(s *meta.State) bool {
			node, ok := s.Node(consensus.NodeID(a.ID))
			return ok && node.Request == request
		}); err != nil {
			return nil, err
		}
	}
	answer := a.Append(nil)
	b := append(binary.AppendUvarint(nil, uint64(len(answer))), answer...)
	d := n.view.state.Load().Whole()
	return d.Append(b), nil
}
