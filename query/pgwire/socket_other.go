//go:build !linux

package pgwire

import (
	"net"
	"time"
)

// withSocket returns n: only Linux tells a reader that nothing is left.
func withSocket(n net.Conn) net.Conn { return n }

// lastRead returns the present time twice: only Linux tells when data has arrived.
func lastRead(net.Conn) (arrived, now time.Time) {
	now = time.Now()
	return now, now
}

func serve(c *conn) { c.run() }
