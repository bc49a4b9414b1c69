package sockets

import (
	"context"
	"net"
	"sync/atomic"
)

// A Network opens listeners and connections by addresses of the form host:port.
type Network interface {
	Listen(addr string) (net.Listener, error)
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// A Stamped is a connection that knows when its data has arrived.
type Stamped interface {
	// LastRead returns the size of the last Read, and when its last byte arrived, in nanoseconds since 1970. That is 0 if it is unknown. Only
	// the goroutine that reads may call it.
	LastRead() (arrivedNanos int64, bytes int)
}

// replacement is nil for the operating system's network.
var replacement atomic.Pointer[Network]

// Replace makes the whole process use n until restore is called.
func Replace(n Network) (restore func()) {
	old := replacement.Swap(&n)
	return func() { replacement.Store(old) }
}

// Listen accepts connections at an address.
func Listen(addr string) (net.Listener, error) {
	if n := replacement.Load(); n != nil {
		return (*n).Listen(addr)
	}
	return net.Listen("tcp", addr)
}

// Dial connects to an address. ctx bounds only the attempt.
func Dial(ctx context.Context, addr string) (net.Conn, error) {
	if n := replacement.Load(); n != nil {
		return (*n).Dial(ctx, addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}
