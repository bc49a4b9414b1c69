package transport

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"time"

	"github.com/phantomdb/phantomdb/consensus/internal/sockets"
)

// acceptLoop accepts connections until the listener is closed.
func (t *TCP) acceptLoop() {
	for {
		c, err := t.listener.Accept()
		if err != nil {
			if t.closing.Load() {
				return
			}
			// Probably out of file descriptors, which may become available again.
			t.log.Error("transport: cannot accept a connection, retrying", "err", err, "retry-after", t.opts.DialBackoff)
			if !sleepContext(t.ctx, t.opts.DialBackoff) {
				return
			}
			continue
		}
		p := t.admitConn()
		if p == ignored {
			t.log.Debug("transport: too many connections, closed one without a handshake", "peer", c.RemoteAddr().String(), "max-conns", t.opts.MaxConns)
			c.Close()
			continue
		}
		if !t.trackConn(c) {
			return
		}
		if !t.startGoroutine(func() { t.serveConn(c, p) }) {
			t.dropConn(c)
			return
		}
	}
}

// maxRefusals bounds the connections beyond MaxConns that are rejected with a reason, each for at
// most DialTimeout. Others are closed at once.
const maxRefusals = 64

// An admission is how an incoming connection is counted.
type admission uint8

const (
	admitted admission = iota
	refused            // rejected because there are too many
	ignored
)

// admitConn decides whether to accept an incoming connection, to refuse it with an answer, or to drop it. In the first two cases
// it takes a slot, which releaseConn frees.
func (t *TCP) admitConn() admission {
	t.connMu.Lock()
	defer t.connMu.Unlock()
	switch {
	case t.accepted < t.opts.MaxConns:
		t.accepted++
		return admitted
	case t.refused < maxRefusals:
		t.refused++
		return refused
	}
	return ignored
}

// releaseConn frees the slot that admitConn gave a connection.
func (t *TCP) releaseConn(p admission) {
	t.connMu.Lock()
	defer t.connMu.Unlock()
	switch p {
	case admitted:
		t.accepted--
	case refused:
		t.refused--
	}
}

// serveConn performs the handshake of an incoming connection, and serves its calls, stream or messages until it ends. It then
// closes the connection and frees its slot. An error closes this connection only.
func (t *TCP) serveConn(raw net.Conn, p admission) {
	defer t.releaseConn(p)
	defer t.dropConn(raw)
	log := t.log.With("peer", raw.RemoteAddr().String())
	if err := raw.SetDeadline(time.Now().Add(t.opts.DialTimeout)); err != nil {
		return
	}
	c, h, err := t.serverHandshake(sockets.Direct(raw), p)
	if err == nil {
		err = raw.SetDeadline(time.Time{})
	}
	if err != nil {
		t.logConnEnd(log, err)
		return
	}
	log = log.With("from", uint64(h.from), "for", h.purpose.String())
	t.setDeadPeerTimeouts(log, raw, h.purpose)
	if h.purpose != purposeIdentify {
		t.endBackoff(h.from)
	}
	switch h.purpose {
	case purposeIdentify:
	case purposeCalls:
		err = t.serveCalls(c, h.from)
	case purposeStream:
		err = t.serveStream(c, h.from)
	default:
		err = t.serveMessages(c, h.from)
	}
	t.logConnEnd(log, err)
}

// serverHandshake starts TLS if it is configured, checks the client's hello and certificate, and sends the welcome. It refuses a
// connection that is not admitted. It returns the connection to use from then on, and the hello.
func (t *TCP) serverHandshake(raw net.Conn, p admission) (net.Conn, hello, error) {
	c := raw
	var secure *tls.Conn
	if s := t.tlsConfigs.Load(); s != nil {
		secure = tls.Server(raw, s.server)
		if err := secure.Handshake(); err != nil {
			return nil, hello{}, err
		}
		c = secure
	}
	h, err := readHello(c)
	if err != nil {
		return nil, h, err
	}
	v, err := h.validate(t.opts.Cluster, t.id)
	if err == nil && t.opts.Alone && h.purpose != purposeIdentify {
		v, err = nodeIsAlone, errAlone
	}
	if err == nil && secure != nil && h.purpose != purposeIdentify {
		if err = t.checkPeerCertificate(secure.ConnectionState(), h.from); err != nil {
			v, err = wrongIdentity, fmt.Errorf("client claims to be node %d: %w", h.from, err)
		}
	}
	if err == nil && p != admitted {
		v, err = tooManyConns, fmt.Errorf("too many connections, the maximum is %d (TCPOptions.MaxConns)", t.opts.MaxConns)
	}
	if _, werr := c.Write(appendWelcome(nil, v, t.opts.Cluster, t.id)); err == nil {
		err = werr
	}
	return c, h, err
}

// logConnEnd logs the end of a connection: at debug level if it was closed in order, as information
// if it was lost, and as a warning if the peer violated the protocol.
func (t *TCP) logConnEnd(log *slog.Logger, err error) {
	var opErr *net.OpError
	alert := errors.As(err, &opErr) && opErr.Op == "remote error" // a TLS alert: the peer rejects us
	switch {
	case err == nil || errors.Is(err, io.EOF) || t.closing.Load():
		log.Debug("transport: connection ended")
	case !alert && (errors.Is(err, io.ErrUnexpectedEOF) || opErr != nil):
		log.Info("transport: connection lost", "err", err)
	default:
		log.Warn("transport: closed the connection to an invalid peer", "err", err)
	}
}

// serveMessages receives messages until the connection ends.
func (t *TCP) serveMessages(c net.Conn, from NodeID) error {
	frames := newFrameReader(c, t.opts.MaxFrameBytes)
	var batch []Message
	for {
		f, err := frames.readFrame()
		if err != nil {
			return err
		}
		if f.kind != frameMessages {
			return fmt.Errorf("transport: %w: frame of kind %d among messages, expected %d", errFormat, f.kind, frameMessages)
		}
		m, refs, err := decodeBody(batch[:0], f.body)
		if err != nil {
			return err
		}
		if refs > 0 && !f.retained {
			frames.retainBody()
		}
		if t.closing.Load() {
			return nil
		}
		t.observeStamp(f.stamp)
		t.receiveAt(from, f.class, f.bytes, m, frames.arrivals.arrivalOf(&f))
		clear(m)
		batch = m
	}
}
