package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// tcpChunkBytes bounds the data in one frame of a stream, and thus the memory of its reader.
	tcpChunkBytes  = 64 << 10
	maxStreamFrame = tcpChunkBytes + headerBytes - prefixBytes
	// drainTime is how long a closed stream continues to read. Closing a socket with unread data
	// would destroy data that the peer has not yet received.
	drainTime = time.Second
)

// Stream opens a stream to a service of a node on a new connection, and waits until the node accepts it. The end of ctx
// aborts the stream. It implements Transport.
func (t *TCP) Stream(ctx context.Context, to NodeID, svc string) (io.ReadWriteCloser, error) {
	if t.closing.Load() {
		return nil, fmt.Errorf("%w: node %d", ErrClosed, t.id)
	}
	if to == t.id {
		return t.streamSelf(ctx, svc)
	}
	conn, err := t.dial(ctx, to, purposeStream)
	if err != nil {
		return nil, streamError(to, svc, err)
	}
	s := newTCPStream(t, conn)
	s.stopWatch = context.AfterFunc(ctx, func() { _ = s.Abort() })
	if err := s.open(svc); err != nil {
		_ = s.Abort()
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return nil, streamError(to, svc, err)
	}
	return s, nil
}

// streamSelf connects a stream of the node to itself, in memory.
func (t *TCP) streamSelf(ctx context.Context, svc string) (io.ReadWriteCloser, error) {
	h := t.streamHandler(svc)
	if h == nil {
		return nil, streamError(t.id, svc, ErrNoService)
	}
	p := newPipe(t.id, t.id)
	handlerCtx, cancel := context.WithCancel(t.ctx)
	p.onBreak(cancel)
	stop := context.AfterFunc(t.ctx, func() { p.breakWith(fmt.Errorf("%w: node %d closed", ErrBroken, t.id)) })
	if !t.startGoroutine(func() {
		defer cancel()
		defer stop()
		defer p.accepter.Close()
		h(handlerCtx, t.id, p.accepter)
	}) {
		cancel()
		return nil, fmt.Errorf("%w: node %d", ErrClosed, t.id)
	}
	p.bindContext(ctx)
	return p.opener, nil
}

// serveStream reads the service name of an incoming stream, accepts or rejects the stream, and runs the service's handler.
// Then it closes the stream, and waits until the connection is closed.
func (t *TCP) serveStream(c net.Conn, from NodeID) error {
	s := newTCPStream(t, c)
	if err := c.SetReadDeadline(time.Now().Add(t.opts.DialTimeout)); err != nil {
		return err
	}
	f, err := s.readFrame()
	if err != nil {
		return err
	}
	if f.kind != frameOpen {
		return fmt.Errorf("transport: %w: stream begins with a frame of kind %d, expected %d", errFormat, f.kind, frameOpen)
	}
	if err := c.SetReadDeadline(time.Time{}); err != nil {
		return err
	}
	t.observeStamp(f.stamp)
	h := t.streamHandler(string(f.body))
	status := byte(statusOK)
	if h == nil {
		status = statusNoService
	}
	if err := s.writeFrame(frameOpen, t.stamp(), []byte{status}); err != nil {
		return err
	}
	if h != nil {
		ctx, cancel := context.WithCancel(t.ctx)
		defer cancel()
		h(ctx, from, s)
	}
	s.Close()
	<-s.connClosed
	return nil
}

// A tcpStream is one end of a stream. It has its own connection:
//
//	open (name) | open (status) | chunks both ways | end both ways
//
// A connection that ends without an end frame is broken.
type tcpStream struct {
	t          *TCP
	conn       net.Conn
	stopWatch  func() bool
	connClosed chan struct{} // closed when the connection is

	closed atomic.Bool
	once   sync.Once

	// Owned by the reader.
	frames *frameReader
	unread []byte
	eof    atomic.Bool

	writeMu sync.Mutex
	buf     []byte
	ended   bool
}

func newTCPStream(t *TCP, c net.Conn) *tcpStream {
	return &tcpStream{t: t, conn: c, frames: newFrameReader(c, maxStreamFrame), connClosed: make(chan struct{}), stopWatch: func() bool { return true }}
}

// open sends the name of the service and waits until the server accepts or rejects the stream.
func (s *tcpStream) open(svc string) error {
	if err := s.conn.SetReadDeadline(time.Now().Add(s.t.opts.DialTimeout)); err != nil {
		return fmt.Errorf("%w: %w", ErrBroken, err)
	}
	if err := s.writeFrame(frameOpen, s.t.stamp(), []byte(svc)); err != nil {
		return err
	}
	f, err := s.readFrame()
	if err != nil {
		return s.wrapError(err)
	}
	if f.kind != frameOpen || len(f.body) != 1 || f.body[0] >= numStatuses {
		return fmt.Errorf("transport: %w: frame of kind %d and %d bytes, expected the stream's status", errFormat, f.kind, len(f.body))
	}
	s.t.observeStamp(f.stamp)
	if f.body[0] == statusNoService {
		return ErrNoService
	}
	if err := s.conn.SetReadDeadline(time.Time{}); err != nil {
		return s.wrapError(err)
	}
	return nil
}

// wrapError returns the error of a failed read or write: io.ErrClosedPipe if this side has closed
// the stream, else ErrBroken with err.
func (s *tcpStream) wrapError(err error) error {
	if s.closed.Load() {
		return fmt.Errorf("transport: stream: %w", io.ErrClosedPipe)
	}
	return fmt.Errorf("%w: %w", ErrBroken, err)
}

// readFrame reads the stream's next frame, and counts it as incoming bulk traffic.
func (s *tcpStream) readFrame() (frame, error) {
	f, err := s.frames.readFrame()
	if err == nil {
		s.t.in[Bulk].count(1, f.bytes)
	}
	return f, err
}

// Read implements Duplex.
func (s *tcpStream) Read(b []byte) (int, error) {
	if s.closed.Load() {
		return 0, s.wrapError(nil)
	}
	for len(s.unread) == 0 && len(b) > 0 {
		if s.eof.Load() {
			return 0, io.EOF
		}
		f, err := s.readFrame()
		if err != nil {
			return 0, s.wrapError(err)
		}
		switch f.kind {
		case frameChunk:
			s.unread = f.body
		case frameEnd:
			s.eof.Store(true)
		default:
			return 0, s.wrapError(fmt.Errorf("transport: %w: frame of kind %d in a stream", errFormat, f.kind))
		}
	}
	n := copy(b, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}

// Write implements Duplex.
func (s *tcpStream) Write(b []byte) (int, error) {
	written := 0
	for written < len(b) {
		chunk := b[written:min(len(b), written+tcpChunkBytes)]
		if err := s.writeFrame(frameChunk, 0, chunk); err != nil {
			return written, err
		}
		written += len(chunk)
	}
	return written, nil
}

// CloseWrite sends the end frame, after which the peer reads io.EOF. It implements Duplex.
func (s *tcpStream) CloseWrite() error {
	err := s.writeFrame(frameEnd, 0, nil)
	if errors.Is(err, io.ErrClosedPipe) {
		return nil
	}
	return err
}

// writeFrame writes one frame. After the end frame it returns io.ErrClosedPipe.
func (s *tcpStream) writeFrame(kind byte, stamp uint64, body []byte) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	if s.ended {
		return fmt.Errorf("transport: stream: %w", io.ErrClosedPipe)
	}
	s.ended = kind == frameEnd
	s.buf = append(beginFrame(s.buf[:0], Bulk, kind, stamp), body...)
	endFrame(s.buf, 0)
	if _, err := s.conn.Write(s.buf); err != nil {
		return s.wrapError(err)
	}
	s.t.out[Bulk].count(1, len(s.buf))
	return nil
}

// Close interrupts a running Read, then sends the end frame and closes the connection in the background. It does not wait
// for the peer. It implements Duplex.
func (s *tcpStream) Close() error {
	s.once.Do(func() {
		s.stopWatch()
		s.closed.Store(true)
		// Interrupt a running Read or Write, so that the end frame can follow.
		s.conn.SetReadDeadline(time.Unix(1, 0))
		s.conn.SetWriteDeadline(time.Now().Add(drainTime))
		if !s.t.startGoroutine(s.finishAndDrain) {
			s.closeConn()
		}
	})
	return nil
}

// finishAndDrain sends the end frame, discards incoming data until the peer has finished or
// drainTime has passed, and closes the connection.
func (s *tcpStream) finishAndDrain() {
	defer s.closeConn()
	if s.CloseWrite() != nil || s.eof.Load() {
		return
	}
	if half, ok := s.conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite()
	}
	s.conn.SetReadDeadline(time.Now().Add(drainTime))
	_, _ = io.Copy(io.Discard, s.conn)
}

// closeConn closes and unregisters the stream's connection, and closes connClosed. It must be called only once.
func (s *tcpStream) closeConn() {
	s.t.dropConn(s.conn)
	close(s.connClosed)
}

// Abort closes the connection at once, without an end frame. The peer sees a break instead of an end, and the kernel
// discards buffered data. After Close it does nothing. It implements Duplex.
func (s *tcpStream) Abort() error {
	s.once.Do(func() {
		s.stopWatch()
		s.closed.Store(true)
		c := s.conn
		if secure, ok := c.(interface{ NetConn() net.Conn }); ok {
			c = secure.NetConn()
		}
		if tcp, ok := c.(interface{ SetLinger(seconds int) error }); ok {
			_ = tcp.SetLinger(0) // otherwise it closes in order
		}
		c.Close()
		s.closeConn()
	})
	return nil
}
