package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// There are three ways to read the cluster's State: [Node.View] returns this node's possibly
// outdated view and its age, [Node.Leased] the latest State where the node leads the meta group
// under a lease, and [Node.Latest] the latest State after a round of messages.

// Leased returns the latest State if this node leads the meta group and holds its lease. It has
// every change that was acknowledged before the call.
func (n *Node) Leased() (*meta.State, bool) {
	if _, ok := n.host.Lease(metaGroup); !ok {
		return nil, false
	}
	m, ok := n.metaMachine()
	if !ok {
		return nil, false
	}
	return m.State(), true
}

const serviceLatest = "cluster.latest"

// Latest returns a State that has every change acknowledged before the call. A node with a replica of the meta group uses
// ReadIndex if it knows the leader. Otherwise, and in every second attempt, the node asks a member for the latest index
// and waits until its view has it. Latest retries until ctx ends or the node stops.
func (n *Node) Latest(ctx context.Context) (*meta.State, error) {
	delay := firstPollInterval
	for i := 0; ; i++ {
		var err error
		if m, ok := n.metaMachine(); ok && i%2 == 0 && n.reachesMetaLeader() {
			attempt, cancel := context.WithTimeout(ctx, attemptTimeout) // the link to the leader may be broken
			err = n.host.ReadIndex(attempt, metaGroup)
			if cancel(); err == nil {
				return m.State(), nil
			}
		} else {
			var index uint64
			if index, err = n.requestLatestIndex(ctx, i); err == nil {
				return n.Await(ctx, func(s *meta.State) bool { return s.Index >= index })
			}
		}
		sleepForOthers(ctx, delay)
		delay = min(2*delay, pollInterval)
		if ctx.Err() != nil || n.ctx.Err() != nil {
			return nil, fmt.Errorf("cluster: node %d: latest state: %w", n.id.Node, n.retryError(ctx, err))
		}
	}
}

// requestLatestIndex asks a member of the meta group for the index of the latest change. i is the number of the
// attempt, which selects the member.
func (n *Node) requestLatestIndex(ctx context.Context, i int) (uint64, error) {
	to, ok := n.metaGroupTarget(i)
	if !ok {
		return 0, errors.New("no member of the meta group is known")
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	b, err := n.call(ctx, to, serviceLatest, nil)
	if err != nil {
		n.metaLeader.CompareAndSwap(uint64(to), 0)
		return 0, err
	}
	index, k := binary.Uvarint(b)
	if k <= 0 || k != len(b) {
		return 0, fmt.Errorf("cluster: %s: malformed answer of %d bytes", serviceLatest, len(b))
	}
	return index, nil
}

// serveLatest returns the index of the latest change.
func (n *Node) serveLatest(ctx context.Context, _ consensus.NodeID, _ []byte) ([]byte, error) {
	s, ok := n.Leased()
	if !ok {
		m, here := n.metaMachine()
		if !here {
			return nil, fmt.Errorf("cluster: %s: node %d has no replica of the meta group", serviceLatest, n.id.Node)
		}
		if err := n.host.ReadIndex(ctx, metaGroup); err != nil {
			return nil, err
		}
		s = m.State()
	}
	return binary.AppendUvarint(nil, s.Changed), nil
}
