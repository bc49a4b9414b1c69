package transport

import (
	"context"
	"io"
	"maps"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// Both ends of every connection have TCP keepalive, and all but streams have TCP_USER_TIMEOUT.
func TestTCPDeadPeerTimeouts(t *testing.T) {
	s := newTCPNodes()
	a, _ := s.openWithInbox(t, 1, nil)
	b, in := s.openWithInbox(t, 2, nil)
	b.Handle("x", func(context.Context, NodeID, []byte) ([]byte, error) { return nil, nil })
	b.HandleStream("x", func(_ context.Context, _ NodeID, s io.ReadWriteCloser) { io.Copy(io.Discard, s) })
	a.Send(2, Control, numberedMessages(1))
	a.Send(2, Data, numberedMessages(1))
	eventually(t, "both arrive", func() bool { return in.len() == 2 })
	_, err := a.Call(t.Context(), 2, "x", nil)
	require.NoError(t, err)
	st, err := a.Stream(t.Context(), 2, "x")
	require.NoError(t, err)
	for _, n := range []*TCP{a, b} {
		limits := map[int]int{}
		n.connMu.Lock()
		conns := slices.Collect(maps.Keys(n.conns))
		n.connMu.Unlock()
		for _, c := range conns {
			raw, err := c.(syscall.Conn).SyscallConn()
			require.NoError(t, err)
			require.NoError(t, raw.Control(func(fd uintptr) {
				get := func(level, option int) int {
					v, err := unix.GetsockoptInt(int(fd), level, option)
					require.NoError(t, err)
					return v
				}
				require.Equal(t, 1, get(unix.SOL_SOCKET, unix.SO_KEEPALIVE))
				require.Equal(t, 10, get(unix.IPPROTO_TCP, unix.TCP_KEEPIDLE))
				require.Equal(t, 5, get(unix.IPPROTO_TCP, unix.TCP_KEEPINTVL))
				require.Equal(t, 4, get(unix.IPPROTO_TCP, unix.TCP_KEEPCNT))
				limits[get(unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)]++
			}))
		}
		require.Equal(t, map[int]int{10000: 3, 0: 1}, limits, "node %d", n.Node())
	}
	require.NoError(t, st.Close())
}

// A connection with unacknowledged data is closed after WriteTimeout even if no write is blocked. A
// stream instead waits for its reader.
func TestTCPUserTimeout(t *testing.T) {
	t.Parallel()
	s := newTCPNodes()
	s.openFakeNode(t, 9, func(c net.Conn, h hello, over <-chan struct{}) {
		if h.purpose == purposeStream {
			newFrameReader(c, 1<<20).readFrame()
			c.Write(frameWithChecksum(Bulk, frameOpen, statusOK))
		}
		<-over
	})
	a, lost := s.openWithInbox(t, 1, func(o *TCPOptions) { o.WriteTimeout = 400 * time.Millisecond })
	st, err := a.Stream(t.Context(), 9, "x")
	require.NoError(t, err)
	full := make(chan error, 1)
	go func() { // until the socket buffers of both sides are full
		_, err := st.Write(make([]byte, 64<<20))
		full <- err
	}()

	// Fill the peer's receive buffer and the local send buffer.
	a.Send(9, Control, numberedMessages(1))
	eventually(t, "connected", func() bool { return a.Stats().Out[Control].Messages == 1 })
	fill(t, a.peer(9).outboxes[0].writer.conn)
	eventually(t, "the connection for messages is closed", func() bool { return lost.unreached() > 0 })

	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	called := make(chan error, 1)
	go func() {
		_, err := a.Call(ctx, 9, "x", nil)
		called <- err
	}()
	session := func() net.Conn {
		c := a.peer(9).calls
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.current == nil {
			return nil
		}
		return c.current.conn
	}
	eventually(t, "connected", func() bool { return session() != nil })
	fill(t, session())
	require.Error(t, <-called)
	require.NoError(t, ctx.Err(), "the connection for calls is closed")

	require.Empty(t, full, "the stream waits for its reader")
	require.NoError(t, st.(Duplex).Abort())
	require.ErrorIs(t, <-full, io.ErrClosedPipe)
}

// fill writes until the socket buffers are full. On a loaded machine a single attempt can miss its
// deadline, so several must fail in a row. The timeout under test may close the connection meanwhile.
func fill(t *testing.T, c net.Conn) {
	setDeadline := func(deadline time.Time) {
		if err := c.SetWriteDeadline(deadline); err != nil {
			require.ErrorIs(t, err, net.ErrClosed)
		}
	}
	for failed := 0; failed < 5; {
		setDeadline(time.Now().Add(20 * time.Millisecond))
		if n, err := c.Write(make([]byte, 64<<10)); err == nil || n > 0 {
			failed = 0
		} else {
			failed++
		}
	}
	setDeadline(time.Time{})
}
