package agent

import (
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// After pingAfter without a frame, each side pings the other. It gives up after pingTimeout more.
const pingAfter, pingTimeout = 15 * time.Second, 45 * time.Second

// protocol returns the settings of both sides.
func protocol() (*http.Protocols, *http.HTTP2Config) {
	p := new(http.Protocols)
	p.SetUnencryptedHTTP2(true)
	return p, &http.HTTP2Config{MaxConcurrentStreams: 20_000, SendPingTimeout: pingAfter, PingTimeout: pingTimeout}
}

// A stdioConn is the standard input and output of an agent as a connection. It has no deadlines: HTTP/2 uses timers.
type stdioConn struct {
	io.Reader
	io.Writer

	closing sync.Once
	closed  chan struct{}
}

func newStdioConn(r io.Reader, w io.Writer) *stdioConn {
	return &stdioConn{Reader: r, Writer: w, closed: make(chan struct{})}
}

// Close only reports that the protocol has ended. The owner closes the files.
func (c *stdioConn) Close() error {
	c.closing.Do(func() { close(c.closed) })
	return nil
}

func (*stdioConn) LocalAddr() net.Addr              { return &net.UnixAddr{Name: "stdio"} }
func (*stdioConn) RemoteAddr() net.Addr             { return &net.UnixAddr{Name: "stdio"} }
func (*stdioConn) SetDeadline(time.Time) error      { return nil }
func (*stdioConn) SetReadDeadline(time.Time) error  { return nil }
func (*stdioConn) SetWriteDeadline(time.Time) error { return nil }

// A stdioListener accepts one connection, and ends with it.
type stdioListener struct {
	*stdioConn

	isAccepted bool
}

func (l *stdioListener) Accept() (net.Conn, error) {
	if !l.isAccepted {
		l.isAccepted = true
		return l.stdioConn, nil
	}
	<-l.closed
	return nil, net.ErrClosed
}

func (l *stdioListener) Addr() net.Addr { return l.LocalAddr() }
