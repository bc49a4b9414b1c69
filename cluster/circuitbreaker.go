package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// A call has no time limit, since a scan of a large shard may take minutes. It must not wait for a
// silent node either. A live node sends heartbeats all the time, on a separate connection (see
// consensus.Host.Silence). When they stop, because its process was paused, the network drops
// everything or its disk hangs, a circuit breaker opens: calls to the node end like those over a
// broken connection, and further calls fail at once until heartbeats arrive again.

// monitorTimeout is how long node heartbeats are exchanged with a node after the last call to it.
const monitorTimeout = 10 * time.Second

// circuitBreakers has one circuitBreaker for each node that this one calls.
type circuitBreakers struct {
	all sync.Map // consensus.NodeID to *circuitBreaker
}

// A circuitBreaker tracks the calls to one node and its silence.
type circuitBreaker struct {
	used     atomic.Bool   // there was a call since the last updateBreakers
	late     atomic.Bool   // silent for so long that others may lead its shards
	silent   atomic.Bool   // the breaker is open: calls are refused
	lastUsed time.Time     // time of the last update that found used set; only for updateBreakers
	relay    atomic.Uint64 // the node through which the silent one can be called, or 0
	probing  atomic.Bool   // findRelay runs
}

// A SilentError is the error of a call that was refused because its node is silent.
type SilentError struct {
	Node consensus.NodeID
	For  time.Duration
}

func (e *SilentError) Error() string {
	return fmt.Sprintf("cluster: node %d has been silent for %v", e.Node, e.For.Round(100*time.Millisecond))
}

// Unwrap returns transport.ErrUnreachable: the request was not sent.
func (e *SilentError) Unwrap() error { return transport.ErrUnreachable }

// call is callDirectly, unless the node is silent and has a relay.
func (n *Node) call(ctx context.Context, to consensus.NodeID, service string, req []byte) ([]byte, error) {
	b, err := n.callDirectly(ctx, to, service, req)
	if err != nil && errors.As(err, new(*SilentError)) {
		if via := n.breaker(to).relay.Load(); via != 0 {
			return n.callVia(ctx, consensus.NodeID(via), to, service, req)
		}
	}
	return b, err
}

// callDirectly calls a service of another node through its circuit breaker. It returns a *SilentError at
// once while the breaker is open, and a running call ends when the node falls silent.
func (n *Node) callDirectly(ctx context.Context, to consensus.NodeID, service string, req []byte) ([]byte, error) {
	c := n.breaker(to)
	if !c.used.Load() {
		c.used.Store(true)
	}
	if c.silent.Load() {
		quiet, _, _ := n.host.Silence(to)
		return nil, &SilentError{to, quiet}
	}
	if rarely("lose a reply") {
		_, _ = n.net.Call(ctx, to, service, req)
		return nil, transport.ErrBroken
	}
	return n.net.Call(ctx, to, service, req)
}

// breaker returns the circuitBreaker of a node, and creates it at first use.
func (n *Node) breaker(id consensus.NodeID) *circuitBreaker {
	if v, ok := n.breakers.all.Load(id); ok {
		return v.(*circuitBreaker)
	}
	c := new(circuitBreaker)
	_, late, silent := n.host.Silence(id)
	c.late.Store(late)
	c.silent.Store(silent)
	v, _ := n.breakers.all.LoadOrStore(id, c)
	return v.(*circuitBreaker)
}

// isLate reports whether a node has been silent for so long that others may lead its shards.
func (n *Node) isLate(id consensus.NodeID) bool {
	return id != 0 && id != n.id.Node && n.breaker(id).late.Load()
}

// updateBreakers opens and closes the circuit breakers, cancels the calls to silent nodes, and looks for relays to
// them. It also makes the Host exchange heartbeats with the nodes that were called within monitorTimeout. It
// is called once per heartbeat interval.
func (n *Node) updateBreakers(now time.Time) {
	for id, v := range n.breakers.all.Range {
		id, c := id.(consensus.NodeID), v.(*circuitBreaker)
		used := c.used.Swap(false)
		if used {
			if c.lastUsed.IsZero() {
				n.host.MonitorNode(id, true)
			}
			c.lastUsed = now
		} else if !c.lastUsed.IsZero() && now.Sub(c.lastUsed) > monitorTimeout {
			n.host.MonitorNode(id, false)
			c.lastUsed = time.Time{}
		}
		quiet, late, silent := n.host.Silence(id)
		if !silent {
			c.relay.Store(0)
		} else if c.probing.CompareAndSwap(false, true) {
			n.background.Go(func() { n.findRelay(c, id) })
		}
		c.late.Store(late && c.relay.Load() == 0)
		was := c.silent.Swap(silent)
		if b, ok := n.net.(transport.Breaker); ok && silent && (used || !was) { // again if used: a call may have begun just before the breaker opened
			b.Break(id)
		}
		switch {
		case silent && !was && !n.view.state.Load().Removed(id):
			n.logger.Warn("cluster: peer is unreachable; requests to it fail until its heartbeats resume", "peer", uint64(id), "for", quiet)
		case was && !silent && n.host.HearsFrom(id): // the silence also ends when the Host stops monitoring the node
			n.logger.Info("cluster: peer is reachable again", "peer", uint64(id))
		}
	}
}
