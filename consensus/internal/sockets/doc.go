// Package sockets opens the TCP connections between nodes. A test can replace the operating system's network by one in
// memory, and so run unchanged nodes in the virtual time of package testing/synctest, which stands still while a goroutine
// waits for a real socket.
package sockets
