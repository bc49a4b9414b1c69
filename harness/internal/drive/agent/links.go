package agent

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A Relay stands in front of a node of PhantomDB, and carries what other nodes send to it and its replies.
type Relay struct {
	// Listen is the address for other nodes. Port 0 selects a free one.
	Listen string
	// Node is the number of the node, and Target its own address.
	Node   uint64
	Target string
	// Delay is added in each direction.
	Delay time.Duration
	// Peers are the other nodes by their IP addresses. Without them the relay reads the sender from the first bytes, which TLS would hide.
	Peers map[string]uint64
}

// A Link is one direction between two nodes.
type Link struct{ From, To uint64 }

// A LinkFault is what is wrong with a link. The zero LinkFault is a healthy link. A link holds back what it does not pass, and all that
// follows on the connection, as TCP does in a network that drops packets.
type LinkFault struct {
	IsCut bool
	// MaxBytes, unless 0, is the most that passes in one piece, as on a path with a wrong MTU.
	MaxBytes int
	// Delay is added to that of the relay.
	Delay time.Duration
}

func (f LinkFault) blocks(bytes int) bool { return f.IsCut || f.MaxBytes > 0 && bytes > f.MaxBytes }

type cutRequest struct {
	Link Link
	LinkFault
}

var (
	relayTo     = operation[Relay, string]("relay")
	cutLink     = operation[cutRequest, none]("cut")
	takeBlocked = operation[none, int]("blocked")
)

// Relay starts the relay of a node, or changes it, and returns its address. A change keeps the address.
func (h *Host) Relay(ctx context.Context, r Relay) (string, error) { return relayTo.call(ctx, h, r) }

// SetFault breaks or heals a link in the host's relays.
func (h *Host) SetFault(ctx context.Context, l Link, f LinkFault) error {
	_, err := cutLink.call(ctx, h, cutRequest{l, f})
	return err
}

// TakeBlocked returns how often data has waited at a faulty link since the last call.
func (h *Host) TakeBlocked(ctx context.Context) (int, error) { return takeBlocked.call(ctx, h, none{}) }

// A linkRelay has the relays of an agent.
type linkRelay struct {
	work sync.WaitGroup

	mu        sync.Mutex // guards the following
	changed   *sync.Cond
	relays    map[uint64]Relay
	listeners map[uint64]net.Listener
	conns     map[net.Conn]bool
	faults    map[Link]LinkFault
	blocked   int
	isClosed  bool
}

func newLinkRelay() *linkRelay {
	l := &linkRelay{relays: map[uint64]Relay{}, listeners: map[uint64]net.Listener{}, conns: map[net.Conn]bool{}, faults: map[Link]LinkFault{}}
	l.changed = sync.NewCond(&l.mu)
	return l
}

func (l *linkRelay) relay(_ context.Context, r Relay) (address string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isClosed {
		return "", net.ErrClosed
	}
	if l.relays[r.Node] = r; l.listeners[r.Node] == nil {
		listener, err := net.Listen("tcp", r.Listen)
		if err != nil {
			return "", err
		}
		l.listeners[r.Node] = listener
		l.work.Go(func() {
			for {
				conn, err := listener.Accept()
				if err != nil {
					return
				}
				l.work.Go(func() { l.forward(conn, r.Node) })
			}
		})
	}
	return l.listeners[r.Node].Addr().String(), nil
}

func (l *linkRelay) setCut(_ context.Context, r cutRequest) (none, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.faults[r.Link] = r.LinkFault
	l.changed.Broadcast()
	return none{}, nil
}

func (l *linkRelay) takeBlocked(context.Context, none) (n int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n, l.blocked = l.blocked, 0
	return n, nil
}

// close closes all listeners and connections, and waits for their goroutines.
func (l *linkRelay) close() {
	l.mu.Lock()
	l.isClosed = true
	l.changed.Broadcast()
	for _, listener := range l.listeners {
		_ = listener.Close()
	}
	for conn := range l.conns {
		_ = conn.Close()
	}
	l.mu.Unlock()
	l.work.Wait()
}

// awaitOpen waits until a link passes so many bytes, and returns its additional delay. It returns false if the relay is closed first.
func (l *linkRelay) awaitOpen(by Link, bytes int) (time.Duration, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f := l.faults[by]; f.blocks(bytes) || f.Delay > 0 {
		l.blocked++
	}
	for l.faults[by].blocks(bytes) && !l.isClosed {
		l.changed.Wait()
	}
	return l.faults[by].Delay, !l.isClosed
}

// track makes close close a connection. The returned function closes it earlier.
func (l *linkRelay) track(conn net.Conn) (release func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conns[conn] = true; l.isClosed {
		_ = conn.Close()
	}
	return func() {
		_ = conn.Close()
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.conns, conn)
	}
}

func (l *linkRelay) relayOf(node uint64) Relay {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.relays[node]
}

// forward connects to a node, and relays a connection until one side closes it.
func (l *linkRelay) forward(conn net.Conn, node uint64) {
	defer l.track(conn)()
	r := l.relayOf(node)
	sender, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	by, hello := Link{r.Peers[sender], node}, []byte(nil)
	if r.Peers == nil {
		hello = make([]byte, 36) // see hello in package transport
		if _, err := io.ReadFull(conn, hello); err != nil {
			return
		}
		by.From = binary.LittleEndian.Uint64(hello[16:])
	}
	if _, ok := l.awaitOpen(by, len(hello)); !ok {
		return
	}
	target, err := net.Dial("tcp", l.relayOf(node).Target) // the node may have restarted meanwhile
	if err != nil {
		return
	}
	defer l.track(target)()
	if _, err := target.Write(hello); err != nil {
		return
	}
	var both sync.WaitGroup
	both.Go(func() { l.copy(conn, target, Link{by.To, by.From}, r.Delay) })
	both.Go(func() { l.copy(target, conn, by, r.Delay) })
	both.Wait()
}

// copy relays one direction. At the end it closes both connections.
func (l *linkRelay) copy(to, from net.Conn, by Link, delay time.Duration) {
	defer from.Close()
	var line *delayLine // from the first delay on, which keeps the order
	var out io.WriteCloser = to
	defer func() { _ = out.Close() }()
	buf := make([]byte, 64<<10)
	for {
		n, err := from.Read(buf)
		if err != nil { // a connection returns no bytes with an error
			return
		}
		more, ok := l.awaitOpen(by, n)
		if line == nil && delay+more > 0 {
			line = newDelayLine(to)
			out = line
		}
		if line != nil {
			line.delay = delay + more
		}
		if _, err := out.Write(buf[:n]); err != nil || !ok {
			return
		}
	}
}

// A delayLine passes each write on after a delay. Later writes do not wait for earlier ones, so it adds latency and keeps the bandwidth.
type delayLine struct {
	delay  time.Duration
	clock  measure.Clock
	chunks chan delayedChunk
	done   chan struct{} // closed when nothing more is passed on
}

type delayedChunk struct {
	due  time.Duration
	data []byte
}

// maxDelayedChunks is the window of a delayLine.
const maxDelayedChunks = 1024

func newDelayLine(to io.WriteCloser) *delayLine {
	d := &delayLine{0, measure.StartClock(), make(chan delayedChunk, maxDelayedChunks), make(chan struct{})}
	go func() {
		defer close(d.done)
		defer to.Close()
		waiter := pace.NewSharing(d.clock) // Go's timers are up to a millisecond late
		for c := range d.chunks {
			waiter.Until(c.due)
			if _, err := to.Write(c.data); err != nil {
				return
			}
		}
	}()
	return d
}

func (d *delayLine) Write(p []byte) (int, error) {
	select {
	case d.chunks <- delayedChunk{d.clock.Now() + d.delay, append([]byte(nil), p...)}:
		return len(p), nil
	case <-d.done:
		return 0, net.ErrClosed
	}
}

// Close passes on what is on its way, and closes the other end.
func (d *delayLine) Close() error {
	close(d.chunks)
	<-d.done
	return nil
}
