//go:build !linux

package pgwire

import (
	"net"
)

// withSocket returns n: only Linux tells a reader that nothing is left.
func withSocket(n net.Conn) net.Conn { return n }

// arrivalOf returns a time that stays 0: only Linux tells when data has arrived.
func arrivalOf(net.Conn) *int64 { return new(int64) }

func serve(c *conn) { c.run() }
