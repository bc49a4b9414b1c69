package sockets_test

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus/internal/sockets"
)

func directPair(t *testing.T) (a, b net.Conn) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	a, err = new(net.Dialer).DialContext(t.Context(), "tcp", l.Addr().String())
	require.NoError(t, err)
	b, err = l.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { a.Close(); b.Close() })
	return sockets.Direct(a), sockets.Direct(b)
}

// A write that exceeds the socket's buffers arrives whole, followed by the end of the stream.
func TestSocketsDirectWaitsForRoom(t *testing.T) {
	a, b := directPair(t)
	sent := bytes.Repeat([]byte("0123456"), 3<<20)
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() {
		n, err := a.Write(sent)
		assert.NoError(t, err)
		assert.Len(t, sent, n)
		assert.NoError(t, a.Close())
	})
	got, err := io.ReadAll(b)
	require.NoError(t, err)
	require.True(t, bytes.Equal(sent, got), "%d of %d bytes", len(got), len(sent))
}

func TestSocketsDirectReportsErrors(t *testing.T) {
	a, b := directPair(t)
	require.NoError(t, a.SetReadDeadline(time.Now().Add(time.Millisecond)))
	_, err := a.Read(make([]byte, 1))
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)

	require.NoError(t, a.(interface{ SetLinger(seconds int) error }).SetLinger(0))
	require.NoError(t, a.Close())
	_, err = a.Write([]byte("x"))
	require.ErrorIs(t, err, net.ErrClosed)
	_, err = b.Read(make([]byte, 1))
	require.ErrorAs(t, err, new(*net.OpError), "a reset is not the end of the stream")
}
