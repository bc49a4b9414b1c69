package transport

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// NetworkOptions configures a Network. A zero field selects its default.
type NetworkOptions struct {
	// Seed determines all random draws. Each link has its own sequence, so equal messages on a link
	// have equal fates.
	Seed uint64
	// Default is the link between nodes without a SetLink.
	Default Link
	// Marshal encodes and decodes each message like TCP, to show that nodes share nothing.
	Marshal bool
	// Manual holds each message of Send until Deliver, one at a time and in the order sent. Delays
	// and bandwidth are ignored; loss, duplication and reordering are drawn when a message is sent.
	// Calls and streams are not held.
	Manual bool
	// Precise makes deliveries arrive on time also in an idle process, whose timers are up to a
	// millisecond late. It costs up to 1.5 ms of processor time per delivery. It does not affect
	// the bandwidth of streams.
	Precise bool
	// QueueBytes bounds the messages in transit per link and class. Beyond it messages are dropped.
	// Default: 64 MiB.
	QueueBytes int64
	_          struct{}
}

// withDefaults returns o with the default for QueueBytes, and an error if QueueBytes or the default link is invalid.
func (o NetworkOptions) withDefaults() (NetworkOptions, error) {
	if o.QueueBytes == 0 {
		o.QueueBytes = 64 << 20
	}
	if o.QueueBytes < 0 {
		return o, fmt.Errorf("transport: QueueBytes %d must not be negative", o.QueueBytes)
	}
	return o, o.Default.validate()
}

// A Network connects simulated nodes in one process. It is safe for concurrent use. It runs one
// goroutine while messages are in transit on links with a delay.
type Network struct {
	opts       NetworkOptions
	base       time.Time
	deliveries deliveryQueue
	manual     manualQueue

	closed      atomic.Bool
	mu          sync.Mutex
	nodes       map[NodeID]*Sim
	simLinks    map[direction]*simLink
	linkOptions map[direction]Link
	cuts        map[direction]bool
	pipes       map[*pipe]struct{} // open streams, which break when a link is cut
}

type direction struct{ from, to NodeID }

// NewNetwork returns a network without nodes. It panics if the options are invalid.
func NewNetwork(o NetworkOptions) *Network {
	o, err := o.withDefaults()
	if err != nil {
		panic(err)
	}
	return &Network{
		opts:        o,
		base:        time.Now(),
		deliveries:  deliveryQueue{wake: make(chan struct{}, 1), precise: o.Precise},
		nodes:       make(map[NodeID]*Sim),
		simLinks:    make(map[direction]*simLink),
		linkOptions: make(map[direction]Link),
		cuts:        make(map[direction]bool),
		pipes:       make(map[*pipe]struct{}),
	}
}

// Node creates a node. After its Close the same id can be created again, like a restart; messages
// in transit to the old node are lost. It panics if id is zero or exists, or if the network is
// closed.
func (n *Network) Node(id NodeID) *Sim {
	n.mu.Lock()
	defer n.mu.Unlock()
	if id == 0 || n.nodes[id] != nil || n.closed.Load() {
		panic(fmt.Sprintf("transport: create node %d: the id is 0 or in use, or the network is closed", id))
	}
	s := newSim(n, id)
	n.nodes[id] = s
	for d, link := range n.simLinks {
		if d.to == id {
			link.dest.Store(s)
		}
	}
	return s
}

// SetLink configures one direction between two nodes, which may be down. Messages in transit keep
// their time of arrival. It panics if l is invalid.
func (n *Network) SetLink(from, to NodeID, l Link) {
	if err := l.validate(); err != nil {
		panic(err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	d := direction{from, to}
	n.linkOptions[d] = l
	n.updateLink(d)
}

// Cut drops all messages from one node to another, including those in transit. The other direction
// is not affected. Streams between the two break. Calls that need the link wait until Heal.
func (n *Network) Cut(from, to NodeID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cutLink(direction{from, to})
}

// Partition cuts all links between nodes of different groups, in addition to earlier cuts. Nodes in
// no group are not affected.
func (n *Network) Partition(groups ...[]NodeID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i, group := range groups {
		for j, other := range groups {
			if i == j {
				continue
			}
			for _, from := range group {
				for _, to := range other {
					n.cutLink(direction{from, to})
				}
			}
		}
	}
}

// Heal ends all cuts. Links keep their configuration. Calls that waited for a cut link continue.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for d := range n.cuts {
		delete(n.cuts, d)
		n.updateLink(d)
	}
}

// Close closes all nodes and waits for the network's goroutine.
func (n *Network) Close() error {
	n.mu.Lock()
	n.closed.Store(true)
	nodes := make([]*Sim, 0, len(n.nodes))
	for _, s := range n.nodes {
		nodes = append(nodes, s)
	}
	n.mu.Unlock()
	for _, s := range nodes {
		s.Close()
	}
	n.deliveries.close()
	return nil
}

// cutLink cuts one direction between two nodes and breaks their streams. The caller holds n.mu.
func (n *Network) cutLink(d direction) {
	if d.from == d.to || n.cuts[d] {
		return
	}
	n.cuts[d] = true
	n.updateLink(d)
	for p := range n.pipes {
		if p.crosses(d) {
			p.breakWith(fmt.Errorf("%w: link from node %d to %d was cut", ErrBroken, d.from, d.to))
		}
	}
}

// updateLink applies the current options and cuts to a link that is in use. The caller holds n.mu.
func (n *Network) updateLink(d direction) {
	if link := n.simLinks[d]; link != nil {
		l, ok := n.linkOptions[d]
		if !ok {
			l = n.opts.Default
		}
		link.setState(l, n.cuts[d])
	}
}

// simLink returns the link from one node to another, and creates it at first use.
func (n *Network) simLink(from, to NodeID) *simLink {
	n.mu.Lock()
	defer n.mu.Unlock()
	d := direction{from, to}
	link := n.simLinks[d]
	if link == nil {
		link = newSimLink(n, from, to)
		n.simLinks[d] = link
		n.updateLink(d)
		link.dest.Store(n.nodes[to])
	}
	return link
}

// removeNode removes a closed node and breaks its streams.
func (n *Network) removeNode(s *Sim) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.nodes[s.id] != s {
		return
	}
	delete(n.nodes, s.id)
	for d, link := range n.simLinks {
		if d.to == s.id {
			link.dest.Store(nil)
		}
	}
	for p := range n.pipes {
		if p.a == s.id || p.b == s.id {
			p.breakWith(fmt.Errorf("%w: node %d closed", ErrBroken, s.id))
		}
	}
}

// elapsed returns the time since the network was created.
func (n *Network) elapsed() time.Duration { return time.Since(n.base) }

// copyMessages copies the slice of messages and, with Marshal, everything the messages point to.
func (n *Network) copyMessages(m []Message) []Message {
	if !n.opts.Marshal {
		return slices.Clone(m)
	}
	items := make([]queuedMessage, len(m))
	for i := range m {
		items[i] = queuedMessage{m: m[i], size: sizeOf(&m[i])}
	}
	copied := make([]Message, 0, len(m))
	for len(m) > 0 {
		n, sum := nextFrameBatch(items, math.MaxInt)
		var err error
		if copied, _, err = decodeBody(copied, appendBody(nil, m[:n], sum)); err != nil {
			panic(fmt.Sprintf("transport: cannot read back what was encoded: %v", err))
		}
		m, items = m[n:], items[n:]
	}
	return copied
}
