package consensus

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// A peerTable exchanges one heartbeat per interval with each node that shares a group with this
// one, for any number of groups. A heartbeat says that the sender is alive in an epoch, and
// acknowledges the receiver's latest heartbeat with support.
//
// Support constrains the replicas that were fortified for a leader on the supported node, see
// fortification: until it expires they neither vote nor campaign. Expired support is never
// extended. The next support has a higher generation, and the replicas must be fortified again, so
// a vote cast between the two is never overlooked.
//
// The table references the nodes in the configurations of this node's replicas. It also answers up
// to maxUnreferencedPeers nodes that reference this one: a new replica hears from its leader's node
// before it knows a configuration, and a removed replica supports its leader until it learns of the
// removal. A peer that is referenced on neither side is forgotten when the support for it has
// expired.
type peerTable struct {
	h *Host
	// gens is the highest generation of support given by this host to any node. A node that was
	// forgotten and returns thus gets a new generation.
	gens atomic.Uint64
	// unknown is what find returns for nodes that are not in the table. It has no support in either
	// direction.
	unknown *peer

	scratch  []byte        // buffer of attachPayload; owned by the ticker
	lastTick time.Duration // time of the last tick; owned by the ticker

	mu           sync.RWMutex
	peers        map[NodeID]*peer // guarded by mu
	unreferenced int              // guarded by mu; peers with no references here
}

// maxUnreferencedPeers bounds the peers that no configuration on this node references. Every node of a cluster may monitor this
// one, and would find it silent if it were refused.
const maxUnreferencedPeers = 4096

// A peer is another node and the support in both directions.
type peer struct {
	node NodeID
	// refs counts this node's replicas whose configuration includes the peer. It changes under
	// peerTable.mu.
	refs atomic.Int32
	// supportFrom is the support that the peer gives this node.
	supportFrom     atomic.Pointer[support]
	lastUnreachable atomic.Int64 // Clock.Mono at the last Unreachable
	silentNanos     atomic.Int64 // time since its last heartbeat, without pauses of this process
	unheardNanos    atomic.Int64 // likewise since it has acknowledged a new heartbeat, and without stalls
	// heartbeatMu serializes the peer's heartbeats, hooks included. It is locked before mu.
	heartbeatMu sync.Mutex
	oversized   bool // the last payload was too large; owned by the ticker

	mu           sync.Mutex
	epoch        uint64        // guarded by mu; the peer's epoch, 0 before its first heartbeat
	gen          uint64        // guarded by mu; generation of the support for the peer
	until        time.Duration // guarded by mu; end of the support for the peer
	lastSent     uint64        // guarded by mu; the peer's clock in its latest heartbeat
	lastAck      uint64        // guarded by mu; this node's clock in the latest heartbeat that the peer has acknowledged
	supported    bool          // guarded by mu; the support was valid at the last tick
	deaf         bool          // guarded by mu; its latest heartbeat has not extended the support: see noteContact
	referencesUs bool          // guarded by mu; its latest heartbeat referenced this node
	probe        linkProbe     // guarded by mu
	latency      peerLatency   // guarded by mu
	link         account.Link
}

// support is what another node gives this one: while that node is in epoch and its support in
// generation gen, the replicas there that are fortified neither vote nor campaign until this node's
// clock shows until.
type support struct {
	epoch, gen uint64
	until      time.Duration
}

func newPeerTable(h *Host) *peerTable {
	return &peerTable{h: h, unknown: &peer{}, peers: map[NodeID]*peer{}}
}

// find returns the peer for a node, or t.unknown.
func (t *peerTable) find(node NodeID) *peer {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if p := t.peers[node]; p != nil {
		return p
	}
	return t.unknown
}

// admit returns the peer that a heartbeat came from. It adds an unreferenced one, or returns nil if
// there are too many.
func (t *peerTable) admit(node NodeID) *peer {
	if p := t.find(node); p != t.unknown {
		return p
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.peers[node]; p != nil {
		return p
	}
	if t.unreferenced >= maxUnreferencedPeers {
		return nil
	}
	t.unreferenced++
	p := &peer{node: node}
	t.peers[node] = p
	return p
}

// updateRefs counts the nodes of a replica's new configuration up, and those of its old one down.
// Either may be nil.
func (t *peerTable) updateRefs(up, down *config) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if up != nil {
		for _, m := range up.members {
			t.addRef(m.Node, 1)
		}
	}
	if down != nil {
		for _, m := range down.members {
			t.addRef(m.Node, -1)
		}
	}
}

// addRef adds by to the references to a node, and creates its peer if needed. It ignores this node. t.mu must be held.
func (t *peerTable) addRef(node NodeID, by int32) {
	if node == t.h.opts.Node {
		return
	}
	p := t.peers[node]
	if p == nil {
		p = &peer{node: node}
		t.peers[node] = p
		t.unreferenced++
	}
	was := p.refs.Load()
	p.refs.Store(was + by)
	switch {
	case was == 0:
		t.unreferenced--
		// It has owed this node no heartbeats so far.
		p.silentNanos.Store(0)
		p.unheardNanos.Store(0)
	case was+by == 0:
		t.unreferenced++
	}
}

// forget removes a peer unless it is referenced or the support for it is valid.
func (t *peerTable) forget(p *peer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, _, ok := p.supportFor(t.h.opts.Clock.Mono()); ok || p.refs.Load() > 0 {
		return
	}
	delete(t.peers, p.node)
	t.unreferenced--
}

// all returns the peers ordered by node, so that a replayed test sends its heartbeats in the same
// order.
func (t *peerTable) all() []*peer {
	t.mu.RLock()
	defer t.mu.RUnlock()
	list := make([]*peer, 0, len(t.peers))
	for _, p := range t.peers {
		list = append(list, p)
	}
	slices.SortFunc(list, func(a, b *peer) int { return cmp.Compare(a.node, b.node) })
	return list
}

// supportFor returns epoch and generation of the support for p, and whether it is valid at now.
func (p *peer) supportFor(now time.Duration) (epoch, gen uint64, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.epoch, p.gen, p.epoch != 0 && now <= p.until
}

// tick sends the heartbeats, reports expired support to the workers and forgets unreferenced peers.
// An unreferenced peer gets a heartbeat only in answer to its own, or two nodes without a common
// group would keep each other in their tables for ever. n is the number of the tick: heartbeats leave every HeartbeatTicks
// ticks, unless the node is stalled. Each tick also adds to the silence of all peers.
func (t *peerTable) tick(n int) {
	o := &t.h.opts
	now := o.Clock.Mono()
	passed := min(now-t.lastTick, 2*o.TickInterval) // as in watchdog.check
	t.lastTick = now
	for _, p := range t.all() {
		p.silentNanos.Add(int64(passed))
		if !t.h.watchdog.stalled.Load() {
			p.unheardNanos.Add(int64(passed))
		}
		referenced := p.refs.Load() > 0
		p.mu.Lock()
		ended := p.epoch == 0 || now > p.until
		lost := p.supported && ended
		if lost {
			p.supported = false
		}
		respond := p.referencesUs && !ended
		hb := nodeHeartbeat{
			epoch: o.Epoch, sent: uint64(now) + 1, ackEpoch: p.epoch, ackSent: p.lastSent, ackGen: p.gen,
			supportNanos: uint64(o.LeaseDuration), references: referenced,
		}
		if p.deaf {
			hb.supportNanos = 1 // the acknowledgement promises nothing, but shows the peer that it is heard
		}
		isDue := n%o.HeartbeatTicks == 0 && (referenced || respond) && !t.h.watchdog.stalled.Load()
		if isDue {
			t.h.attachLatency(p, &hb)
		}
		p.mu.Unlock()
		if lost {
			t.postToWorkers(inputSupportEnded, p.node)
		}
		if ended && !referenced {
			t.forget(p)
			continue
		}
		if isDue {
			hb.payload = t.attachPayload(p)
			m := [1]transport.Message{p.heartbeatMessage(&hb)}
			t.h.net.Send(p.node, transport.Control, m[:])
		}
	}
}

// postToWorkers posts an input about a node to all workers.
func (t *peerTable) postToWorkers(what inputKind, node NodeID) {
	for _, w := range t.h.pool.workers {
		w.post(input{kind: what, h: t.h, n: int(node)})
	}
}

// shouldReportUnreachable reports whether to tell the workers that node is unreachable, at most
// once per tick. It returns false for a node that is not in the table.
func (t *peerTable) shouldReportUnreachable(node NodeID) bool {
	now := int64(t.h.opts.Clock.Mono()) + 1
	p := t.find(node)
	if p == t.unknown {
		return false // no leader here sends to it
	}
	last := p.lastUnreachable.Load()
	return (last == 0 || now-last > int64(t.h.opts.TickInterval)) && p.lastUnreachable.CompareAndSwap(last, now)
}

// isSupported reports whether this node supported p at the last tick, or has received a heartbeat
// from it since.
func (p *peer) isSupported() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.supported
}

// A node counts as silent after silentLeases lease durations, and at least minSilence. Its leaders
// are replaced after one lease duration. Callers give up on it later, because repeating their calls
// costs time that a busy machine does not have.
const (
	silentLeases = 3
	minSilence   = time.Second
)

// Silence returns how long no heartbeat has arrived from a node that shares a group with this one
// or that MonitorNode named: its process may be stopped, its disk stalled or the network broken. Heartbeats of a node
// that receives none from this one do not count. Time in which this process did not run does not count. For other nodes, and for this one, it is 0.
//
// late reports that other nodes may have taken over the node's leaderships. silent reports that
// callers should not wait for the node.
func (h *Host) Silence(node NodeID) (silentFor time.Duration, late, silent bool) {
	p := h.peers.find(node)
	if p.refs.Load() == 0 {
		return 0, false, false
	}
	// An acknowledgement takes longer than a heartbeat, so it gets a lease duration more.
	silentFor = max(time.Duration(p.silentNanos.Load()), time.Duration(p.unheardNanos.Load())-h.opts.LeaseDuration)
	return silentFor, silentFor > h.opts.LeaseDuration, silentFor >= max(silentLeases*h.opts.LeaseDuration, minSilence)
}

// HearsFrom reports whether a heartbeat has arrived from a node within about a lease duration.
func (h *Host) HearsFrom(node NodeID) bool { return h.peers.find(node).isSupported() }

// MonitorNode starts (on) or stops the exchange of heartbeats with a node that need not share a group
// with this one. Calls are counted: each start needs a stop.
func (h *Host) MonitorNode(node NodeID, on bool) {
	h.peers.mu.Lock()
	defer h.peers.mu.Unlock()
	if on {
		h.peers.addRef(node, 1)
	} else {
		h.peers.addRef(node, -1)
	}
}
