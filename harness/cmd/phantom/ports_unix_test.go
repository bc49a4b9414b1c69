//go:build unix

package main

import (
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// triedPorts keeps parallel tests from getting the same port: a port stays free until the process that is to listen on it has started.
var triedPorts atomic.Int64

// freePorts returns the first of n consecutive free ports. They are below those that the system gives to outgoing connections, one of
// which could take a port during a restart.
func freePorts(t *testing.T, n int) int {
	t.Helper()
	for {
		first := 20_000 + (os.Getpid()%100*100+int(triedPorts.Add(int64(n)))-n)%10_000
		free := 0
		for port := first; port < first+n; port++ {
			if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port)); err == nil {
				free++
				require.NoError(t, l.Close())
			}
		}
		if free == n {
			return first
		}
	}
}
