package transport

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/consensus/internal/sockets"

	"github.com/phantomdb/phantomdb/consensus/internal/stacks"
)

// A TCP is a Transport over TCP. It sends messages to a node over two connections, one for Control
// and one for the other classes, which it opens at first use and reopens after a loss. Calls share
// a third connection, and each stream has its own. Messages stay in order within Control and within
// the other classes. Unreachable is called once per outage of either connection.
//
// A received entry retains the memory of its frame, at most 128 KiB unless a single message is
// larger.
type TCP struct {
	endpoint
	opts       TCPOptions
	log        *slog.Logger
	listener   net.Listener
	tlsConfigs atomic.Pointer[tlsConfigs] // nil without TLS
	ctx        context.Context
	cancel     context.CancelFunc
	wg         sync.WaitGroup

	// All connections share what a call needs only while it runs. Among many peers, the memory of one has left the CPU's caches by its next call.
	handlerStacks stacks.Pool
	idleResults   sync.Pool // of chan callResult
	idleMeters    sync.Pool // of *account.Meter

	peers   sync.Map    // NodeID -> *peerConns
	closing atomic.Bool // same as closed, without connMu

	connMu   sync.Mutex
	closed   bool
	conns    map[net.Conn]struct{}
	accepted int // Invariant: accepted <= opts.MaxConns.
	refused  int // Invariant: refused <= maxRefusals.
}

// peerConns holds the outgoing connections to one node.
type peerConns struct {
	outboxes [2]*outbox // for Control, and for the other classes
	calls    *callClient
}

// endBackoff lets the next attempt to connect to a node start at once.
func (t *TCP) endBackoff(node NodeID) {
	v, ok := t.peers.Load(node)
	if !ok {
		return
	}
	p := v.(*peerConns)
	// Calls first: once messages reach the node, a call must not fail with an earlier error.
	p.calls.endBackoff()
	for _, o := range p.outboxes {
		signal(o.peerReachable)
	}
}

// ListenTCP opens a node and accepts connections. Call Receive, Stamp and the Handle methods next;
// earlier messages and calls are dropped or rejected.
func ListenTCP(o TCPOptions) (*TCP, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	t := &TCP{
		endpoint: endpoint{id: o.Node},
		opts:     o,
		log:      o.Logger.With("node", uint64(o.Node)),
		conns:    make(map[net.Conn]struct{}),
	}
	t.idleResults.New = func() any { return make(chan callResult, 1) }
	t.idleMeters.New = func() any { return newHandlerMeter(o.Node) }
	if err := t.initTLS(); err != nil {
		return nil, err
	}
	if t.listener, err = sockets.Listen(o.Listen); err != nil {
		return nil, fmt.Errorf("transport: node %d: listen on %s: %w", o.Node, o.Listen, err)
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.wg.Go(t.acceptLoop)
	return t, nil
}

// Addr returns the address for incoming connections.
func (t *TCP) Addr() net.Addr { return t.listener.Addr() }

// Close closes the listener and all connections, cancels the handlers, and waits for all goroutines. It implements Transport.
func (t *TCP) Close() error {
	t.connMu.Lock()
	first := !t.closed
	t.closed = true
	t.closing.Store(true)
	open := make([]net.Conn, 0, len(t.conns))
	for c := range t.conns {
		open = append(open, c)
	}
	t.connMu.Unlock()
	var err error
	if first {
		// Close connections first, so that the result of a cancelled handler is not sent as a
		// response.
		err = t.listener.Close()
		for _, c := range open {
			c.Close()
		}
		t.cancel()
		t.handlerStacks.Close()
	}
	t.wg.Wait()
	return err
}

// startGoroutine runs f on a goroutine that Close waits for. It returns false if the transport is
// closed.
func (t *TCP) startGoroutine(f func()) bool {
	t.connMu.Lock()
	defer t.connMu.Unlock()
	if t.closed {
		return false
	}
	t.wg.Go(f)
	return true
}

// tryAddWork makes Close wait for wg.Done. It returns false if the transport is closed.
func (t *TCP) tryAddWork() bool {
	t.connMu.Lock()
	defer t.connMu.Unlock()
	if t.closed {
		return false
	}
	t.wg.Add(1)
	return true
}

// trackConn registers an open connection for Close. If the transport is closed it closes c and
// returns false.
func (t *TCP) trackConn(c net.Conn) bool {
	t.connMu.Lock()
	defer t.connMu.Unlock()
	if t.closed {
		c.Close()
		return false
	}
	t.conns[c] = struct{}{}
	return true
}

// dropConn closes and unregisters a connection.
func (t *TCP) dropConn(c net.Conn) {
	c.Close()
	t.connMu.Lock()
	delete(t.conns, c)
	t.connMu.Unlock()
}

// peer returns the outboxes and the call client for a node, and creates them at first use. It does
// not dial.
func (t *TCP) peer(to NodeID) *peerConns {
	if p, ok := t.peers.Load(to); ok {
		return p.(*peerConns)
	}
	p := &peerConns{calls: newCallClient(t, to)}
	p.outboxes[0] = newOutbox(t, to, purposeControl)
	p.outboxes[1] = newOutbox(t, to, purposeData)
	actual, _ := t.peers.LoadOrStore(to, p)
	return actual.(*peerConns)
}

// Send queues messages in the outbox for a node and class, or delivers them at once if the node is this one. It does not block,
// and drops the messages after Close. It implements Transport.
func (t *TCP) Send(to NodeID, c Class, m []Message) {
	if len(m) == 0 {
		return
	}
	if to == t.id {
		if t.tryAddWork() {
			t.receive(t.id, c, 0, m)
			t.wg.Done()
		}
		return
	}
	if t.closing.Load() {
		t.out[c].dropped.Add(uint64(len(m)))
		return
	}
	lane := 1
	if c == Control {
		lane = 0
	}
	t.peer(to).outboxes[lane].enqueue(c, m)
}

// MessageLimit returns the size in bytes of the largest message that fits both a frame and an outbox. It implements Transport.
func (t *TCP) MessageLimit() int64 {
	return min(int64(t.opts.MaxFrameBytes), t.opts.OutboxBytes-itemOverhead)
}
