// Package network lets the tests of other layers replace the sockets between nodes. It is below testdata, so that it can
// import this layer's internal package without being part of the API.
package network

import "github.com/phantomdb/phantomdb/consensus/internal/sockets"

// Replace is sockets.Replace.
func Replace(n sockets.Network) (restore func()) { return sockets.Replace(n) }
