package transport

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Identify returns the cluster and node at an address. With TLS it needs a certificate of the same
// authority, for any node.
func TestIdentify(t *testing.T) {
	var log logRecorder
	s := newTCPNodes()
	plain := s.open(t, 7, func(o *TCPOptions) { o.Cluster, o.Logger = 77, log.logger() })
	cluster, node, err := Identify(t.Context(), plain.Addr().String(), nil)
	require.NoError(t, err)
	require.Equal(t, uint64(77), cluster)
	require.Equal(t, NodeID(7), node)
	require.NoError(t, plain.Close())
	require.NotContains(t, log.String(), "level=WARN")
	_, _, err = Identify(t.Context(), plain.Addr().String(), nil)
	require.ErrorIs(t, err, ErrUnreachable)

	ca, other := newAuthority(t, "ours"), newAuthority(t, "theirs")
	safe := s.open(t, 2, ca.options(2))
	_, node, err = Identify(t.Context(), safe.Addr().String(), ca.config(9, ca))
	require.NoError(t, err)
	require.Equal(t, NodeID(2), node)
	_, _, err = Identify(t.Context(), safe.Addr().String(), other.config(9, other))
	require.ErrorIs(t, err, ErrUnreachable)
	require.ErrorContains(t, err, "certificate")
}

// Identify returns when its context ends if the server is silent, and at once if the response is
// invalid.
func TestIdentifyTimeout(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	_, _, err = Identify(ctx, l.Addr().String(), nil) // the listener never accepts
	require.ErrorIs(t, err, ErrUnreachable)

	anonymous := listenFake(t, func(c net.Conn, _ hello, _ <-chan struct{}) { c.Write(appendWelcome(nil, handshakeOK, 1, 0)) })
	_, _, err = Identify(t.Context(), anonymous, nil)
	require.ErrorContains(t, err, "welcome from node 0")
	noise := listenFake(t, func(c net.Conn, _ hello, _ <-chan struct{}) { c.Write(make([]byte, 100)) })
	_, _, err = Identify(t.Context(), noise, nil)
	require.ErrorContains(t, err, "expected \"PhDB\"")
}
