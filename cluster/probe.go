package cluster

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/phantomdb/phantomdb/cluster/internal/liveness"
	"github.com/phantomdb/phantomdb/consensus"
)

const (
	servicePing  = "cluster.ping"
	serviceProbe = "cluster.probe"
)

// probe pings a node directly and asks the nodes in a.Via to do the same. It passes each result to the failure
// detector, and returns when all have answered or timed out.
func (m *livenessMonitor) probe(a liveness.Action) {
	ctx, cancel := context.WithTimeout(m.n.ctx, attemptTimeout)
	defer cancel()
	var work sync.WaitGroup
	work.Go(func() { m.recordProbe(a.Node, 0, m.n.ping(ctx, a.Node, a.Epoch)) })
	for _, via := range a.Via {
		work.Go(func() {
			req := binary.AppendUvarint(binary.AppendUvarint(nil, uint64(a.Node)), a.Epoch)
			if b, err := m.n.net.Call(ctx, via, serviceProbe, req); err == nil && len(b) == 1 {
				m.recordProbe(a.Node, via, b[0] == 1)
			}
		})
	}
	work.Wait()
}

// recordProbe passes the result of a probe to the detector, unless this node no longer leads the
// meta group.
func (m *livenessMonitor) recordProbe(id, via consensus.NodeID, reached bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.detector != nil {
		m.detector.ProbeResult(id, via, reached, m.now())
	}
}

// ping reports whether a node answers under the given epoch.
func (n *Node) ping(ctx context.Context, id consensus.NodeID, epoch uint64) bool {
	b, err := n.net.Call(ctx, id, servicePing, nil)
	if err != nil {
		return false
	}
	at, k := binary.Uvarint(b)
	return k == len(b) && at == epoch
}

// servePing answers with the node's epoch. A stalled node answers with an error: it could not serve
// requests either.
func (n *Node) servePing(context.Context, consensus.NodeID, []byte) ([]byte, error) {
	if n.host.Stats().Stalled {
		return nil, fmt.Errorf("cluster: node %d is stalled", n.id.Node)
	}
	return binary.AppendUvarint(nil, n.host.Epoch()), nil
}

// serveProbe pings a node for another one, and answers with 1 if it replied.
func (n *Node) serveProbe(ctx context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	id, k := binary.Uvarint(req)
	epoch, j := binary.Uvarint(req[max(k, 0):])
	if k <= 0 || j <= 0 || k+j != len(req) {
		return nil, fmt.Errorf("cluster: %s: request %x is malformed", serviceProbe, req)
	}
	// The result must arrive within the detector's ProbeTimeout of two intervals, or the observer
	// blames itself.
	ctx, cancel := context.WithTimeout(ctx, n.o.Interval)
	defer cancel()
	if n.ping(ctx, consensus.NodeID(id), epoch) {
		return []byte{1}, nil
	}
	return []byte{0}, nil
}
