//go:build !linux || race

package sockets

import "net"

// Direct returns c. Only Linux has a cheaper form.
func Direct(c net.Conn) net.Conn { return c }
