package cluster

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// A knownAddress is the address of a node under an epoch, which is 0 if unknown.
type knownAddress struct {
	address string
	epoch   uint64
}

// recordAddress records a node's address, unless that of a later epoch is known. A table with
// meta.MaxNodes addresses takes no further nodes.
func (v *clusterView) recordAddress(id consensus.NodeID, c knownAddress) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if old, ok := v.addresses[id]; ok && old.epoch > c.epoch || !ok && len(v.addresses) >= meta.MaxNodes {
		return
	}
	v.addresses[id] = c
}

// resolveAddress returns the address of a node, for the transport. A node that has moved announces
// its new address itself, because the cluster may need the node's vote before it can record the
// address.
func (n *Node) resolveAddress(id consensus.NodeID) (string, error) {
	n.view.mu.Lock()
	c, known := n.view.addresses[id]
	n.view.mu.Unlock()
	if node, ok := n.view.state.Load().Node(id); ok && node.Address != "" && node.Epoch >= c.epoch {
		return node.Address, nil
	}
	if known {
		return c.address, nil
	}
	return "", fmt.Errorf("cluster: the address of node %d is unknown", id)
}

const serviceAddress = "cluster.here"

// announceAddress sends this node's address to all known nodes until the cluster has recorded it.
// Without it they could not answer, and a group that needs this node's vote would stay without a
// leader.
func (n *Node) announceAddress() {
	announcement := append(binary.AppendUvarint(nil, n.host.Epoch()), n.address...)
	for delay := 10 * time.Millisecond; n.ctx.Err() == nil; delay = min(2*delay, time.Second) {
		for _, other := range n.view.state.Load().Nodes() {
			if other.ID == n.id.Node || other.Address == "" {
				continue
			}
			n.background.Go(func() {
				ctx, cancel := context.WithTimeout(n.ctx, attemptTimeout)
				defer cancel()
				if _, err := n.net.Call(ctx, other.ID, serviceAddress, announcement); err != nil {
					n.logger.Debug("cluster: a node did not receive this node's address; retrying", "to", uint64(other.ID), "err", err)
				}
			})
		}
		select {
		case <-n.joined:
			return
		case <-n.ctx.Done():
		case <-time.After(delay):
		}
	}
}

// serveAddress records the address that another node announces. The request is the node's epoch and
// its address.
func (n *Node) serveAddress(_ context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
	epoch, k := binary.Uvarint(req)
	if k <= 0 || len(req) == k || len(req)-k > meta.MaxAddressBytes {
		return nil, fmt.Errorf("cluster: %s: malformed request of %d bytes", serviceAddress, len(req))
	}
	s := n.view.state.Load()
	// A removed node is answered too, so that it learns of its removal.
	if _, ok := s.Node(from); !ok && !s.Removed(from) {
		return nil, fmt.Errorf("cluster: %s: node %d is unknown", serviceAddress, from)
	}
	n.view.recordAddress(from, knownAddress{address: string(req[k:]), epoch: epoch})
	return nil, nil
}

// findMovedNodes looks for other nodes at the addresses in Options.Join until the cluster has
// recorded this start. If several folders were moved to other machines, each node only knows the
// old addresses, and a majority has to meet before the cluster can record the new ones. It stores each new address in this
// node's view.
func (n *Node) findMovedNodes() {
	for n.ctx.Err() == nil {
		select {
		case <-n.joined:
			return
		case <-n.ctx.Done():
			return
		case <-time.After(attemptTimeout / 4): // by then, nodes that have not moved have answered
		}
		for _, addr := range n.o.Join {
			cluster, id, err := n.identifyNode(addr)
			if err != nil || cluster != n.id.Cluster || id == n.id.Node {
				continue
			}
			known, ok := n.view.state.Load().Node(id)
			if !ok { // the stored view is older than that node, and may have no other one
				n.view.recordAddress(id, knownAddress{address: addr})
				continue
			}
			if known.Address == addr || known.Address != "" && n.answersAt(id, known.Address) {
				continue
			}
			n.logger.Info("cluster: a node has a new address", "peer", uint64(id), "from", known.Address, "to", addr)
			n.view.recordAddress(id, knownAddress{address: addr, epoch: known.Epoch + 1}) // the node has started since
		}
	}
}

// identifyNode returns the cluster and id of the node that answers at an address.
func (n *Node) identifyNode(addr string) (cluster uint64, id consensus.NodeID, err error) {
	ctx, cancel := context.WithTimeout(n.ctx, attemptTimeout)
	defer cancel()
	return n.o.Wire.Who(ctx, addr)
}

// answersAt reports whether the node answers at an address.
func (n *Node) answersAt(id consensus.NodeID, addr string) bool {
	cluster, other, err := n.identifyNode(addr)
	return err == nil && cluster == n.id.Cluster && other == id
}

// checkAddressIsFree returns an error if another member answers at this node's address, as after a copied configuration. A member that
// only had the address earlier is no obstacle: nodes may restart at each other's addresses.
func (n *Node) checkAddressIsFree() error {
	s := n.view.state.Load()
	if _, isKnown := s.Node(n.id.Node); !isKnown && !n.isFounder() { // a new node has no stored view
		ctx, cancel := context.WithTimeout(n.ctx, attemptTimeout)
		defer cancel()
		if latest, err := n.Latest(ctx); err == nil {
			s = latest
		}
	}
	for _, other := range s.Nodes() {
		if other.ID != n.id.Node && other.Address == n.address && n.answersAt(other.ID, n.address) {
			return fmt.Errorf("cluster: %w: node %d runs at %s: use another address", meta.ErrAddress, other.ID, n.address)
		}
	}
	return nil
}
