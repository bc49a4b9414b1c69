package transport

import (
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// A slowConn takes some time for each write, unless its deadline comes first.
type slowConn struct {
	net.Conn
	delay     time.Duration
	deadline  time.Time
	deadlines int
}

func (c *slowConn) SetWriteDeadline(at time.Time) error {
	c.deadline = at
	c.deadlines++
	return nil
}

func (c *slowConn) Write(b []byte) (int, error) {
	left := time.Until(c.deadline)
	time.Sleep(min(c.delay, left)) // virtual time
	if left < c.delay {
		return 0, os.ErrDeadlineExceeded
	}
	return len(b), nil
}

// With one deadline for all of it, the longest frame would never get through a slow network.
func TestWriteDeadlinePerChunk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := timedWriter{conn: &slowConn{delay: time.Second}, timeout: time.Second}
		require.NoError(t, w.write(make([]byte, 3*writeTarget+5)))
	})
}

func TestQuickWritesShareADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &slowConn{delay: time.Millisecond}
		w := timedWriter{conn: c, timeout: time.Second}
		for range 1000 {
			require.NoError(t, w.write([]byte("a")))
		}
		require.Equal(t, 8, c.deadlines)

		c.delay = time.Hour
		began := time.Now()
		require.ErrorIs(t, w.write([]byte("a")), os.ErrDeadlineExceeded)
		require.WithinRange(t, time.Now(), began.Add(time.Second), began.Add(1125*time.Millisecond))
	})
}
