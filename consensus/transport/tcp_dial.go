package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/phantomdb/phantomdb/consensus/internal/sockets"
)

// keepAlive detects within half a minute that a silent peer is gone.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 4}

// setDeadPeerTimeouts makes the kernel detect a peer that disappeared: by keep-alive probes on an
// idle connection, and by WriteTimeout for unacknowledged data. Streams have no such timeout,
// because a slow reader looks the same to the kernel; their opener has a context.
func (t *TCP) setDeadPeerTimeouts(log *slog.Logger, c net.Conn, use purpose) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	err := tcp.SetKeepAliveConfig(keepAlive)
	if err == nil && use != purposeStream {
		err = setUserTimeout(tcp, t.opts.WriteTimeout)
	}
	if err != nil && !errors.Is(err, net.ErrClosed) { // the transport may have closed meanwhile
		log.Warn("transport: cannot set TCP timeouts, a dead peer will be detected late", "err", err)
	}
}

var errAlone = errors.New("this node runs alone, because without certificates it cannot tell nodes from other processes")

// dial calls connect, and wraps its errors in ErrUnreachable.
func (t *TCP) dial(ctx context.Context, to NodeID, use purpose) (net.Conn, error) {
	c, err := t.connect(ctx, to, use)
	if err != nil {
		return nil, fmt.Errorf("%w: node %d: %w", ErrUnreachable, to, err)
	}
	return c, nil
}

// connect opens a connection to a node for one purpose and does the handshake, within DialTimeout. It registers the
// connection with trackConn.
func (t *TCP) connect(ctx context.Context, to NodeID, use purpose) (net.Conn, error) {
	if t.opts.Alone {
		return nil, errAlone
	}
	addr, err := t.resolve(to)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, t.opts.DialTimeout)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	raw, err := sockets.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	t.setDeadPeerTimeouts(t.log.With("to", uint64(to)), raw, use)
	c, err := t.clientHandshake(ctx, sockets.Direct(raw), addr, hello{protocolVersion, use, t.opts.Cluster, t.id, to})
	if err != nil {
		raw.Close()
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	if !t.trackConn(c) {
		return nil, ErrClosed
	}
	return c, nil
}

// resolve returns the address of a node, from TCPOptions.Peers or else from TCPOptions.Resolve.
func (t *TCP) resolve(to NodeID) (string, error) {
	if addr, ok := t.opts.Peers[to]; ok {
		return addr, nil
	}
	if t.opts.Resolve == nil {
		return "", fmt.Errorf("address unknown: not one of %d TCPOptions.Peers, and TCPOptions.Resolve is nil", len(t.opts.Peers))
	}
	return t.opts.Resolve(to)
}

// clientHandshake performs the client's side of the handshake. ctx must have a deadline, which also
// ends a blocked read or write.
func (t *TCP) clientHandshake(ctx context.Context, raw net.Conn, addr string, h hello) (net.Conn, error) {
	defer context.AfterFunc(ctx, func() { raw.SetDeadline(time.Unix(1, 0)) })()
	c := raw
	if s := t.tlsConfigs.Load(); s != nil {
		config := s.client
		if config.ServerName == "" {
			host, _, err := net.SplitHostPort(addr)
			if err != nil {
				return nil, err
			}
			config = config.Clone()
			config.ServerName = host
		}
		secure := tls.Client(raw, config)
		if err := secure.HandshakeContext(ctx); err != nil {
			return nil, err
		}
		// Check before sending the hello: a node that has taken over the address learns nothing
		// else.
		if err := t.checkPeerCertificate(secure.ConnectionState(), h.to); err != nil {
			return nil, err
		}
		c = secure
	}
	if _, err := c.Write(h.append(nil)); err != nil {
		return nil, err
	}
	w, err := readWelcome(c)
	if err == nil {
		err = w.checkAccepted(h)
	}
	if err != nil {
		return nil, err
	}
	return c, ctx.Err()
}
