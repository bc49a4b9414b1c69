package agent

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// relayedEcho returns a connection of node 2 to node 1, which returns what it receives. The hello has been exchanged.
func relayedEcho(t *testing.T, delay time.Duration) (*linkRelay, net.Conn) {
	node, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = node.Close() })
	go func() {
		if conn, err := node.Accept(); err == nil {
			_, _ = io.Copy(conn, conn)
			_ = conn.Close()
		}
	}()
	l := newLinkRelay()
	t.Cleanup(l.close)
	address, err := l.relay(t.Context(), Relay{Listen: "127.0.0.1:0", Node: 1, Target: node.Addr().String(), Delay: delay})
	require.NoError(t, err)
	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	hello := make([]byte, 36)
	binary.LittleEndian.PutUint64(hello[16:], 2)
	requireEcho(t, conn, hello)
	return l, conn
}

func requireEcho(t *testing.T, conn net.Conn, data []byte) {
	t.Helper()
	go func() { _, _ = conn.Write(data) }()
	got := make([]byte, len(data))
	_, err := io.ReadFull(conn, got)
	require.NoError(t, err)
	require.True(t, bytes.Equal(data, got))
}

func TestRelayDelaysBothDirectionsAndKeepsTheOrder(t *testing.T) {
	const delay = 10 * time.Millisecond
	_, conn := relayedEcho(t, delay)
	sent := time.Now()
	requireEcho(t, conn, []byte("a"))
	require.GreaterOrEqual(t, time.Since(sent), 2*delay, "on any machine, however slow")
	var many []byte
	for i := range uint32(1 << 18) {
		many = binary.BigEndian.AppendUint32(many, i)
	}
	requireEcho(t, conn, many)
}

func TestCutLinkHoldsItsDataBack(t *testing.T) {
	l, conn := relayedEcho(t, 0)
	set := func(by Link, isCut bool) {
		_, err := l.setCut(t.Context(), cutRequest{by, LinkFault{IsCut: isCut}})
		require.NoError(t, err)
	}
	set(Link{3, 1}, true)
	requireEcho(t, conn, []byte("another link"))
	for _, by := range []Link{{2, 1}, {1, 2}} {
		set(by, true)
		_, err := conn.Write([]byte("x"))
		require.NoError(t, err)
		require.Eventually(t, func() bool { n, _ := l.takeBlocked(t.Context(), none{}); return n == 1 }, time.Minute, time.Millisecond)
		set(by, false)
		_, err = io.ReadFull(conn, make([]byte, 1))
		require.NoError(t, err)
	}
}

func TestHalfBrokenLinks(t *testing.T) {
	l, conn := relayedEcho(t, 0)
	set := func(f LinkFault) {
		_, err := l.setCut(t.Context(), cutRequest{Link{2, 1}, f})
		require.NoError(t, err)
	}
	set(LinkFault{MaxBytes: 100})
	requireEcho(t, conn, make([]byte, 100))
	_, err := conn.Write(make([]byte, 101))
	require.NoError(t, err)
	require.Eventually(t, func() bool { n, _ := l.takeBlocked(t.Context(), none{}); return n == 1 }, time.Minute, time.Millisecond)
	const delay = 10 * time.Millisecond
	healed := time.Now()
	set(LinkFault{Delay: delay})
	_, err = io.ReadFull(conn, make([]byte, 101))
	require.NoError(t, err)
	require.GreaterOrEqual(t, time.Since(healed), delay, "on any machine, however slow")
}
