package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// A call has no time limit, since a scan of a large shard may take minutes. It must not wait for a
// silent node either. A live node sends heartbeats all the time, on a separate connection (see
// consensus.Host.Silence). When they stop, because its process was paused, the network drops
// everything or its disk hangs, a circuit breaker opens: calls to the node end like those over a
// broken connection, and further calls fail at once until heartbeats arrive again.
//
// Nodes that share a group always exchange heartbeats. In a small cluster a node also monitors each node that it calls. In a
// large one that would be a heartbeat between all pairs of nodes, so a prompt answer counts as a sign of life: a node is
// only monitored after a call has failed or has run for an interval and the callPatience, or when the meta group begins to suspect it.

// monitorTimeout is how long node heartbeats are exchanged with a node after the last reason for it. In a large cluster it is
// shortMonitorTimeout if the node's heartbeats arrive: a moment of overload makes the calls between all nodes slow.
const (
	monitorTimeout      = 10 * time.Second
	shortMonitorTimeout = 500 * time.Millisecond
)

// overdueCall is the duration of a call from which its link is probed: it may pass heartbeats, and drop large requests or replies.
const overdueCall = time.Second

// maxNodesMonitoringAll is the size of a cluster up to which each call is a reason to monitor its node.
const maxNodesMonitoringAll = 8

// circuitBreakers has one circuitBreaker for each node that this one has called lately.
type circuitBreakers struct {
	all   sync.Map    // consensus.NodeID to *circuitBreaker
	large atomic.Bool // the cluster has more than maxNodesMonitoringAll nodes
	view  *meta.State // of the last noteViewChange
	// patience is only for updateBreakers.
	patience callPatience
}

// A circuitBreaker tracks the calls to one node and its silence.
type circuitBreaker struct {
	calls   runningCalls
	used    atomic.Bool   // there was a call since the last updateBreakers
	doubted atomic.Bool   // since then a call has failed, a request has waited for a shard of the node, or it became suspect
	late    atomic.Bool   // silent for so long that others may lead its shards
	silent  atomic.Bool   // the breaker is open: calls are refused
	relay   atomic.Uint64 // the node through which the silent one can be called, or 0
	probing atomic.Bool   // findRelay runs

	// Only for updateBreakers.
	lastUsed   time.Time // time of the last update that found it in use, or of the first one
	lastPrompt time.Time // of the last update that found no slow call
	wasSlow    bool      // the last update found one
	lastNeeded time.Time // of the last reason to monitor the node; zero unless the Host monitors it for this breaker
}

// runningCalls counts the calls in progress in two generations, which shows whether one is slow without a clock reading per call.
type runningCalls struct {
	mu      sync.Mutex
	counts  [2]int // guarded by mu
	current int    // guarded by mu; generation of new calls
	retired bool   // guarded by mu
}

// begin counts a call and returns its generation, or false after retire.
func (r *runningCalls) begin() (generation int, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[r.current]++
	return r.current, !r.retired
}

func (r *runningCalls) end(generation int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[generation]--
}

// age reports whether a call is still running that began before the previous call of age.
func (r *runningCalls) age() (slow bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slow = r.counts[1-r.current] > 0; !slow {
		r.current = 1 - r.current
	}
	return slow
}

// retire refuses further calls unless one is running, and reports whether it does.
func (r *runningCalls) retire() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.retired = r.retired || r.counts == [2]int{}
	return r.retired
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
	generation, ok := c.calls.begin()
	if !ok { // no update would end the call
		n.breakers.all.CompareAndDelete(to, c)
		return n.callDirectly(ctx, to, service, req)
	}
	defer c.calls.end(generation)
	if !c.used.Load() {
		c.used.Store(true)
	}
	if c.silent.Load() {
		c.doubted.Store(true)
		quiet, _, _ := n.host.Silence(to)
		return nil, &SilentError{to, quiet}
	}
	if rarely("lose a reply") {
		_, _ = n.net.Call(ctx, to, service, req)
		return nil, transport.ErrBroken
	}
	b, err := n.net.Call(ctx, to, service, req)
	if err != nil && !errors.As(err, new(*transport.RemoteError)) {
		c.doubted.Store(true)
		if errors.Is(err, context.DeadlineExceeded) { // with short timeouts no call is ever overdue
			n.host.ProbeLink(to)
		}
	}
	return b, err
}

// breaker returns the circuitBreaker of a node, and creates it at first use.
func (n *Node) breaker(id consensus.NodeID) *circuitBreaker {
	if v, ok := n.breakers.all.Load(id); ok {
		return v.(*circuitBreaker)
	}
	c := new(circuitBreaker)
	_, late, silent := n.host.Silence(id)
	c.late.Store(late || n.isSuspected(id))
	c.silent.Store(silent)
	v, _ := n.breakers.all.LoadOrStore(id, c)
	return v.(*circuitBreaker)
}

// isLate reports whether a node has been silent for so long that others may lead its shards.
func (n *Node) isLate(id consensus.NodeID) bool {
	return id != 0 && id != n.id.Node && n.breaker(id).late.Load()
}

// isSuspected reports whether, in a large cluster, the meta group has found a node unreachable and this node does not hear it either.
func (n *Node) isSuspected(id consensus.NodeID) bool {
	if !n.breakers.large.Load() {
		return false
	}
	node, ok := n.view.state.Load().Node(id)
	return ok && (node.Condition == meta.Suspect || node.Condition == meta.Dead) && !n.host.HearsFrom(id)
}

// updateBreakers starts and stops the monitoring of nodes, updates their circuit breakers, and removes the unused ones. It is
// called once per heartbeat interval.
func (n *Node) updateBreakers(now time.Time) {
	n.noteViewChange()
	isLarge, patience := n.breakers.large.Load(), &n.breakers.patience
	patience.decay(now)
	for id, v := range n.breakers.all.Range {
		id, c := id.(consensus.NodeID), v.(*circuitBreaker)
		used, doubted, slow := c.used.Swap(false), c.doubted.Swap(false), c.calls.age()
		if used || c.lastUsed.IsZero() {
			c.lastUsed = now
		}
		if isAnswered := c.wasSlow && !slow && !doubted; isAnswered && isLarge {
			patience.noteAnswer(now.Sub(c.lastPrompt), n.o.Interval)
		}
		c.wasSlow = slow
		if !slow || c.lastPrompt.IsZero() {
			c.lastPrompt = now
		}
		overdueFor := now.Sub(c.lastPrompt) - patience.length
		n.updateMonitoring(id, c, now, doubted || (slow && overdueFor >= 0) || (used && !isLarge))
		n.updateBreaker(id, c, used || slow)
		if overdueFor > overdueCall {
			n.host.ProbeLink(id)
		}
		if now.Sub(c.lastUsed) > monitorTimeout {
			n.retireBreaker(id, c)
		}
	}
}

// noteViewChange notes the size of the cluster. In a large one it starts to monitor the nodes that are no longer live, so that
// the first request to one of them does not have to wait for its silence.
func (n *Node) noteViewChange() {
	s, before := n.view.state.Load(), n.breakers.view
	if s == before {
		return
	}
	nodes := s.Nodes()
	n.breakers.view = s
	n.breakers.large.Store(len(nodes) > maxNodesMonitoringAll)
	if before == nil || !n.breakers.large.Load() {
		return
	}
	for _, node := range nodes {
		if node.Condition == meta.Live || node.ID == n.id.Node {
			continue
		}
		if was, ok := before.Node(node.ID); ok && was.Condition == meta.Live {
			n.breaker(node.ID).doubted.Store(true)
		}
	}
}

// updateMonitoring makes the Host exchange heartbeats with a node for a while after each update with needed set.
func (n *Node) updateMonitoring(id consensus.NodeID, c *circuitBreaker, now time.Time, needed bool) {
	switch monitored, since := !c.lastNeeded.IsZero(), now.Sub(c.lastNeeded); {
	case needed:
		if !monitored {
			n.host.MonitorNode(id, true)
		}
		c.lastNeeded = now
	case !monitored:
	case since > monitorTimeout, since > shortMonitorTimeout && n.breakers.large.Load() && n.host.HearsFrom(id):
		n.host.MonitorNode(id, false)
		c.lastNeeded = time.Time{}
	}
}

// updateBreaker opens or closes the circuit breaker of a node. If the node is silent, it cancels the calls to it and looks for a relay.
func (n *Node) updateBreaker(id consensus.NodeID, c *circuitBreaker, used bool) {
	quiet, late, silent := n.host.Silence(id)
	if !silent {
		c.relay.Store(0)
	} else if c.probing.CompareAndSwap(false, true) {
		n.background.Go(func() { n.findRelay(c, id) })
	}
	c.late.Store((late || n.isSuspected(id)) && c.relay.Load() == 0)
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

// retireBreaker removes a closed breaker without calls, so that an update does not visit every node that was ever called.
func (n *Node) retireBreaker(id consensus.NodeID, c *circuitBreaker) {
	if c.lastNeeded.IsZero() && !c.silent.Load() && c.calls.retire() {
		n.breakers.all.CompareAndDelete(id, c)
	}
}
