package transport

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/consensus/internal/linger"
)

const (
	// frameTarget is the size at which a new frame starts. An entry retains its frame, so frames
	// must not be much larger than entries.
	frameTarget = 128 << 10
	// writeTarget is the amount of data encoded before each write.
	writeTarget = 1 << 20
	// itemOverhead is the memory of a queued message besides its encoded size.
	itemOverhead = 256
	// senderYields is how often the sender calls runtime.Gosched before it takes the queue, so that
	// more messages share the write. On two cores, with 48 messages going back and forth, it raises
	// the round trips per second from 86,000 to 228,000 with two and 234,000 with four yields. A
	// single message is not slower.
	senderYields = 2
)

// A queuedMessage is a message waiting to be written.
type queuedMessage struct {
	m     Message
	size  messageSize
	class Class
}

// An outbox queues the messages of one connection to a node. A goroutine of its own takes the whole
// queue and writes it.
type outbox struct {
	t             *TCP
	to            NodeID
	purpose       purpose
	wake          chan struct{}
	peerReachable chan struct{} // signaled when the node connects to this one

	mu      sync.Mutex
	started bool
	queue   []queuedMessage
	bytes   int64 // Invariant: bytes <= opts.OutboxBytes.
	full    bool  // Unreachable was called since the queue was last taken
	warned  time.Time

	// Owned by the sender's goroutine.
	rng         *rand.Rand
	spare       []queuedMessage
	buf         []byte
	writer      timedWriter
	lost        <-chan struct{} // closed when conn ends
	connectedAt time.Time       // when conn was made
	hadConn     bool            // there was an earlier connection
	backoff     time.Duration
	reported    bool // Unreachable was called since the last connection
}

func newOutbox(t *TCP, to NodeID, use purpose) *outbox {
	return &outbox{
		t: t, to: to, purpose: use,
		wake:          make(chan struct{}, 1),
		peerReachable: make(chan struct{}, 1),
		rng:           rand.New(rand.NewPCG(uint64(t.id), uint64(to)<<8|uint64(use))),
	}
}

// enqueue queues messages and wakes the sender's goroutine, which it starts at first use. It drops messages that
// exceed OutboxBytes or a frame, and then reports the node as unreachable.
func (o *outbox) enqueue(c Class, m []Message) {
	dropped, report, warn := 0, false, false
	o.mu.Lock()
	if !o.started {
		o.started = o.t.startGoroutine(o.run)
	}
	if !o.started { // the transport is closed
		o.mu.Unlock()
		o.t.out[c].dropped.Add(uint64(len(m)))
		return
	}
	for i := range m {
		s := sizeOf(&m[i])
		cost := int64(s.bytes + itemOverhead)
		if o.bytes+cost > o.t.opts.OutboxBytes || !o.fitsInFrame(s) {
			dropped++
			continue
		}
		o.bytes += cost
		o.queue = append(o.queue, queuedMessage{m[i], s, c})
	}
	if dropped > 0 && !o.full {
		o.full, report = true, true
		// Log at most one warning per second.
		if time.Since(o.warned) > time.Second {
			o.warned, warn = time.Now(), true
		}
	}
	o.mu.Unlock()
	signal(o.wake)
	if dropped > 0 {
		o.t.out[c].dropped.Add(uint64(dropped))
	}
	if warn {
		o.t.log.Warn("transport: dropped messages, outbox full or message too large", "to", uint64(o.to), "for", o.purpose.String(), "dropped", dropped,
			"outbox-bytes", o.t.opts.OutboxBytes, "frame-bytes", o.t.opts.MaxFrameBytes)
	}
	if report {
		o.t.reportUnreachable(o.to)
	}
}

// fitsInFrame reports whether the receiver accepts a message of this size in a frame of its own.
func (o *outbox) fitsInFrame(s messageSize) bool {
	return frameBytes(1, s)-prefixBytes <= o.t.opts.MaxFrameBytes && s.withinLimits()
}

// length returns the number of queued messages.
func (o *outbox) length() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.queue)
}

// takeQueue returns the queued messages and leaves the queue empty.
func (o *outbox) takeQueue() []queuedMessage {
	o.mu.Lock()
	defer o.mu.Unlock()
	items := o.queue
	o.queue, o.spare = o.spare, nil
	o.bytes, o.full = 0, false
	return items
}

// recycleQueue keeps a taken queue for reuse.
func (o *outbox) recycleQueue(items []queuedMessage) {
	clear(items)
	if cap(items) <= 1<<14 {
		o.spare = items[:0]
	}
}

// run is the sender's goroutine: it sends the queued messages until the transport closes. It connects when there is
// something to send, and closes the connection after an error.
func (o *outbox) run() {
	defer o.closeConn()
	var lingering linger.Policy
	for {
		select {
		case <-o.wake:
		case <-o.lost:
			o.closeConn()
			continue
		case <-o.t.ctx.Done():
			return
		}
		if o.purpose == purposeData { // control messages do not wait
			lingering.Wait(o.length)
		}
		for range senderYields {
			runtime.Gosched()
		}
		if !o.ensureConn() {
			if o.t.closing.Load() {
				return
			}
			continue
		}
		items := o.takeQueue()
		if err := o.writeItems(items); err != nil && !o.t.closing.Load() {
			o.t.log.Info("transport: connection lost", "to", uint64(o.to), "for", o.purpose.String(), "err", err)
			o.closeConn()
		}
		o.recycleQueue(items)
	}
}

// ensureConn connects to the node if necessary. After a failure it drops the queue, backs off and
// returns false.
func (o *outbox) ensureConn() bool {
	select {
	case <-o.lost:
		o.closeConn()
	default:
	}
	if o.writer.conn != nil {
		return true
	}
	select {
	case <-o.peerReachable: // signals from before this attempt
	default:
	}
	conn, err := o.t.dial(o.t.ctx, o.to, o.purpose)
	if err == nil {
		o.setConn(conn)
		return true
	}
	items := o.takeQueue()
	for i := range items {
		o.t.out[items[i].class].dropped.Add(1)
	}
	o.recycleQueue(items)
	o.reportUnreachable("transport: cannot connect", err)
	o.backOff()
	return false
}

// backOff waits before the next attempt to connect, longer each time. An incoming connection of the
// node ends the wait.
func (o *outbox) backOff() {
	o.backoff = min(max(2*o.backoff, o.t.opts.DialBackoff), o.t.opts.MaxDialBackoff)
	t := time.NewTimer(o.backoff/2 + time.Duration(o.rng.Int64N(int64(o.backoff/2)+1)))
	defer t.Stop()
	select {
	case <-t.C:
	case <-o.peerReachable:
	case <-o.t.ctx.Done():
	}
}

// reportUnreachable reports once per outage that the node is unreachable.
func (o *outbox) reportUnreachable(what string, err error) {
	if o.reported || o.t.closing.Load() {
		return
	}
	o.reported = true
	o.t.log.Warn(what, "to", uint64(o.to), "for", o.purpose.String(), "err", err)
	o.t.reportUnreachable(o.to)
}

// setConn starts to use a connection, and watches for its end.
func (o *outbox) setConn(conn net.Conn) {
	if o.hadConn {
		o.t.reconnects.Add(1)
	}
	o.writer = timedWriter{conn: conn, timeout: o.t.opts.WriteTimeout}
	o.hadConn, o.reported, o.connectedAt = true, false, time.Now()
	lost := make(chan struct{})
	o.lost = lost
	// The peer never writes on this connection, so a read ends when the connection does.
	started := o.t.startGoroutine(func() {
		defer close(lost)
		_, err := io.ReadFull(conn, make([]byte, 1))
		conn.Close()
		if err == nil {
			o.t.log.Warn("transport: closed the connection to an invalid peer", "to", uint64(o.to), "err", fmt.Errorf("%w: data from the receiver of a one-way connection", errFormat))
		}
	})
	if !started {
		close(lost)
	}
}

// closeConn closes the connection, if any, and reports the node as unreachable. If the connection
// lasted less than MaxDialBackoff it then backs off; otherwise it resets the backoff.
func (o *outbox) closeConn() {
	if o.writer.conn == nil {
		return
	}
	o.t.dropConn(o.writer.conn)
	<-o.lost
	o.writer.conn, o.lost = nil, nil
	o.reportUnreachable("transport: connection lost", io.EOF)
	if time.Since(o.connectedAt) >= o.t.opts.MaxDialBackoff {
		o.backoff = 0
	} else {
		o.backOff()
	}
}

// writeItems writes all items. After an error the rest is lost.
func (o *outbox) writeItems(items []queuedMessage) error {
	for len(items) > 0 {
		o.buf = o.buf[:0]
		done := 0
		var sent [Classes]struct{ messages, bytes int }
		for done < len(items) && len(o.buf) < writeTarget {
			n, sum := nextFrameBatch(items[done:], min(frameTarget, o.t.opts.MaxFrameBytes/2))
			before, c := len(o.buf), items[done].class
			o.buf = o.appendFrame(o.buf, items[done:done+n], sum)
			sent[c].messages += n
			sent[c].bytes += len(o.buf) - before
			done += n
		}
		if err := o.writer.write(o.buf); err != nil {
			for i := range items {
				o.t.out[items[i].class].dropped.Add(1)
			}
			return err
		}
		for c := range sent {
			if sent[c].messages > 0 {
				o.t.out[c].count(sent[c].messages, sent[c].bytes)
			}
		}
		items = items[done:]
	}
	if cap(o.buf) > 2*writeTarget {
		o.buf = nil
	}
	return nil
}

// nextFrameBatch returns the number of items for the next frame, at least one, and their total
// size. They have the same class and fit into limit bytes.
func nextFrameBatch(items []queuedMessage, limit int) (int, messageSize) {
	sum := items[0].size
	n := 1
	for n < len(items) && n < maxFrameMessages && items[n].class == items[0].class {
		next := sum
		next.add(items[n].size)
		if next.bytes > limit || !next.withinLimits() {
			break
		}
		sum = next
		n++
	}
	return n, sum
}

// appendFrame appends one frame with the messages of items, whose total size is sum.
func (o *outbox) appendFrame(dst []byte, items []queuedMessage, sum messageSize) []byte {
	at := len(dst)
	kind := byte(frameMessages)
	if sum.refBytes > 0 {
		kind |= frameRetained
	}
	dst = beginFrame(dst, items[0].class, kind, o.t.stamp())
	dst = appendCounts(dst, len(items), sum)
	for i := range items {
		dst = appendMessage(dst, &items[i].m)
	}
	endFrame(dst, at)
	return dst
}
