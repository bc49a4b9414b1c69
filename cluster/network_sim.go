package cluster

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// Sim is a Wire for nodes in one process, over a simulated network. The address of node 7 is sim:7.
type Sim struct {
	Network *transport.Network

	mu       sync.Mutex
	clusters map[consensus.NodeID]uint64
}

const simPrefix = "sim:"

// Who implements Wire. It returns the cluster ID and the node ID of the running node at addr.
func (w *Sim) Who(_ context.Context, addr string) (uint64, consensus.NodeID, error) {
	digits, ok := strings.CutPrefix(addr, simPrefix)
	id, err := strconv.ParseUint(digits, 10, 64)
	w.mu.Lock()
	defer w.mu.Unlock()
	cluster, up := w.clusters[consensus.NodeID(id)]
	if !ok || err != nil || !up {
		return 0, 0, fmt.Errorf("%w: no node has address %q", transport.ErrUnreachable, addr)
	}
	return cluster, consensus.NodeID(id), nil
}

// Open implements Wire. It attaches a node to the network, and returns its transport and address.
func (w *Sim) Open(cluster uint64, node consensus.NodeID, _ func(consensus.NodeID) (string, error)) (transport.Transport, string, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.clusters == nil {
		w.clusters = map[consensus.NodeID]uint64{}
	}
	if _, up := w.clusters[node]; up {
		return nil, "", fmt.Errorf("cluster: node %d already runs", node)
	}
	w.clusters[node] = cluster
	return &simTransport{Sim: w.Network.Node(node), w: w}, simPrefix + strconv.FormatUint(uint64(node), 10), nil
}

// A simTransport is a node's transport over a Sim. It removes its address when it is closed.
type simTransport struct {
	*transport.Sim
	w *Sim
}

// Close removes the node from the network's table of clusters, and closes its simulated transport.
func (e *simTransport) Close() error {
	e.w.mu.Lock()
	delete(e.w.clusters, e.Node())
	e.w.mu.Unlock()
	return e.Sim.Close()
}
