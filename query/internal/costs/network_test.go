package costs_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"
)

// A network is a sockets.Network in memory. Reads and writes allocate nothing once the buffers have grown.
type network struct {
	mu        sync.Mutex // also guards all pipes
	listeners map[string]*listener
	pipes     []*pipe // the open ones, in the order of their creation
	holding   bool    // written bytes wait for deliverNext
	writes    int64
	delays    map[int]time.Duration // of a blocking read, by the port of the listener
}

// A pipe is one direction of a connection.
type pipe struct {
	changed sync.Cond
	buf     []byte
	read    int  // buf[:read] has been read
	arrived int  // buf[read:arrived] can be read
	closed  bool // by either end
	expired bool // the reader's deadline has passed
}

// pipeBytes is the initial size of a pipe's buffer: enough for the messages of a new session.
const pipeBytes = 1 << 10

// Listen implements sockets.Network. The address needs a port.
func (n *network) Listen(addr string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	l := &listener{n: n, addr: net.TCPAddrFromAddrPort(at), incoming: make(chan net.Conn), closed: make(chan struct{})}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listeners[addr] = l
	return l, nil
}

// Dial implements sockets.Network.
func (n *network) Dial(ctx context.Context, addr string) (net.Conn, error) {
	l, near, far, err := n.newConnection(addr)
	if err != nil {
		return nil, err
	}
	return near, l.offer(ctx, far)
}

// newConnection returns the listener at an address, and both ends of a connection that it has yet to be offered.
func (n *network) newConnection(addr string) (l *listener, near, far *conn, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if l = n.listeners[addr]; l == nil {
		return nil, nil, nil, fmt.Errorf("nothing listens at %s", addr)
	}
	out, back := &pipe{buf: make([]byte, 0, pipeBytes)}, &pipe{buf: make([]byte, 0, pipeBytes)}
	out.changed.L, back.changed.L = &n.mu, &n.mu
	n.pipes = append(n.pipes, out, back)
	return l, &conn{n: n, addr: l.addr, in: back, out: out}, &conn{n: n, addr: l.addr, in: out, out: back}, nil
}

// hold sets whether written bytes wait for deliverNext.
func (n *network) hold(on bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.holding = on
}

// deliverNext delivers the held bytes of one pipe, and reports whether there were any.
func (n *network) deliverNext() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.pipes {
		if p.arrived < len(p.buf) {
			p.deliver()
			return true
		}
	}
	return false
}

// deliverAll delivers the held bytes of all pipes, and reports whether there were any.
func (n *network) deliverAll() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return deliverHeld(n.pipes...)
}

// deliver is deliverAll for one connection.
func (c *conn) deliver() bool {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	return deliverHeld(c.in, c.out)
}

func deliverHeld(pipes ...*pipe) (hadAny bool) {
	for _, p := range pipes {
		if p.arrived < len(p.buf) {
			p.deliver()
			hadAny = true
		}
	}
	return hadAny
}

// countWrites returns the number of calls of Write.
func (n *network) countWrites() int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.writes
}

func (p *pipe) deliver() {
	p.arrived = len(p.buf)
	p.changed.Broadcast()
}

type listener struct {
	n        *network
	addr     net.Addr
	incoming chan net.Conn
	closed   chan struct{}
	once     sync.Once
}

// offer waits until the listener accepts c.
func (l *listener) offer(ctx context.Context, c net.Conn) error {
	select {
	case l.incoming <- c:
		return nil
	case <-l.closed:
		return net.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.incoming:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *listener) Addr() net.Addr { return l.addr }

// A conn is one end of a connection. Writes never block. Of deadlines it only honours those that have passed when they are
// set, which interrupt a read: no peer here is slow.
type conn struct {
	n       *network
	addr    net.Addr
	in, out *pipe
	// uncounted omits the writes of this end from countWrites.
	uncounted bool
	// nonblocking makes Read fail instead of waiting.
	nonblocking bool
}

// SetNonblock lets the SQL server read the rest of a pipeline, as it does from a socket.
func (c *conn) SetNonblock(on bool) { c.nonblocking = on }

func (c *conn) Read(b []byte) (int, error) {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	p := c.in
	for p.read == p.arrived {
		switch {
		case p.closed:
			return 0, io.EOF
		case p.expired || c.nonblocking:
			return 0, os.ErrDeadlineExceeded
		}
		p.changed.Wait()
	}
	if !c.nonblocking {
		sleepUnlocked(&c.n.mu, c.n.delays[c.addr.(*net.TCPAddr).Port])
	}
	return p.take(b), nil
}

// poll is Read without waiting.
func (c *conn) poll(b []byte) int {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	return c.in.take(b)
}

// take moves bytes that have arrived to b, and returns their number.
func (p *pipe) take(b []byte) int {
	n := copy(b, p.buf[p.read:p.arrived])
	if p.read += n; p.read == len(p.buf) {
		p.buf, p.read, p.arrived = p.buf[:0], 0, 0
	}
	return n
}

func (c *conn) Write(b []byte) (int, error) {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	if c.out.closed {
		return 0, net.ErrClosed
	}
	if !c.uncounted {
		c.n.writes++
	}
	c.out.buf = append(c.out.buf, b...)
	if !c.n.holding {
		c.out.deliver()
	}
	return len(b), nil
}

func (c *conn) Close() error {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	c.in.closed, c.out.closed = true, true
	c.in.deliver()
	c.out.deliver()
	c.n.pipes = slices.DeleteFunc(c.n.pipes, func(p *pipe) bool { return p.closed })
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	if c.in.expired = !t.IsZero() && !t.After(time.Now()); c.in.expired {
		c.in.changed.Broadcast()
	}
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return c.addr }
func (c *conn) RemoteAddr() net.Addr             { return c.addr }
