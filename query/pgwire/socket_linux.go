package pgwire

import (
	"errors"
	"io"
	"iter"
	"net"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Package net tries to read before it waits. Right after a response that read is certain to fail, and it is a third of the
// system calls of a short statement. It cannot be skipped from outside, because each RawConn.Read first forgets whether the
// socket has become readable. So a socket stays in one such call, and the code that serves the connection is its coroutine.

// A socket is a TCP connection that waits without a read if it knows that there is nothing to read. Read and Write are for the
// function that serve runs.
type socket struct {
	*net.TCPConn
	raw syscall.RawConn
	fd  uintptr

	// drained says that the last read left neither data nor the end of the stream. answered says that data was written since:
	// a connection that was reset together with its last data gives no further event, but fails that write.
	drained, answered bool
	nonblocking       bool // see SetNonblock

	// arrived is when the data of the last read has arrived, in nanoseconds since 1970. It is no earlier than the end of the last write that
	// has waited for the client, unblocked.
	arrived, unblocked int64

	suspend func(wait bool) bool // returns to serve
	waitErr error                // of the last suspension

	// The arguments of recvmsg.
	header  unix.Msghdr
	vector  unix.Iovec
	control struct { // the kernel writes the two messages in this order, and omits the first for data without a timestamp
		first   unix.Cmsghdr
		arrived unix.Timespec // SO_TIMESTAMPNS: of the last data that was read
		second  unix.Cmsghdr
		left    int32 // TCP_INQ: the bytes that remain, or 1 before the end of the stream
	}
}

// withSocket returns the connection to use in the place of n. The caller must pass it to serve.
func withSocket(n net.Conn) net.Conn {
	tcp, ok := n.(*net.TCPConn)
	if !ok {
		return n
	}
	s := &socket{TCPConn: tcp}
	var err, unsupported error
	if s.raw, err = tcp.SyscallConn(); err == nil {
		err = s.raw.Control(func(fd uintptr) {
			s.fd, unsupported = fd, unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_INQ, 1)
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1) // without it no read has a timestamp
		})
	}
	if err != nil || unsupported != nil { // TCP_INQ needs Linux 4.18
		return n
	}
	return s
}

// serve runs a connection whose net is the result of withSocket.
func serve(c *conn) {
	if s, ok := c.net.(*socket); ok {
		s.serve(c.run)
	} else {
		c.run()
	}
}

// serve calls run, and then closes the connection.
func (s *socket) serve(run func()) {
	defer s.TCPConn.Close()
	resume, stop := iter.Pull(func(yield func(bool) bool) {
		s.suspend = yield
		run()
	})
	defer stop()
	_, running := resume()
	step := func(uintptr) (done bool) {
		var wait bool
		wait, running = resume()
		return !wait
	}
	for running {
		if s.waitErr = s.raw.Read(step); s.waitErr != nil {
			_, running = resume()
		}
	}
}

// Read waits first if a read would fail. Otherwise it lets serve begin a new RawConn.Read, which checks the deadline.
func (s *socket) Read(b []byte) (int, error) {
	for wait := s.drained && s.answered; len(b) > 0; wait = true {
		if s.nonblocking && (wait || s.drained) {
			return 0, os.ErrDeadlineExceeded
		}
		if s.suspend(wait); s.waitErr != nil {
			err := s.waitErr
			s.waitErr = nil
			return 0, err
		}
		switch n, errno := s.receive(b); {
		case errno == syscall.EAGAIN:
		case errno != 0:
			return 0, os.NewSyscallError("recvmsg", errno)
		case n == 0:
			return 0, io.EOF
		default:
			return n, nil
		}
	}
	return 0, nil
}

// SetNonblock implements nonblocker.
func (s *socket) SetNonblock(on bool) { s.nonblocking = on }

// receive reads once. The socket does not block, so the scheduler need not know of the call.
func (s *socket) receive(b []byte) (int, syscall.Errno) {
	s.vector.Base, s.header.Iov, s.header.Control = &b[0], &s.vector, (*byte)(unsafe.Pointer(&s.control))
	s.vector.SetLen(len(b))
	s.header.SetIovlen(1)
	s.header.SetControllen(int(unsafe.Sizeof(s.control)))
	s.control.first.Level, s.control.left = 0, 1
	n, _, errno := unix.RawSyscall(unix.SYS_RECVMSG, s.fd, uintptr(unsafe.Pointer(&s.header)), 0)
	s.vector.Base = nil
	switch c := &s.control; c.first.Level {
	case unix.SOL_SOCKET:
		s.arrived = max(c.arrived.Nano(), s.unblocked)
	case unix.IPPROTO_TCP:
		c.left = *(*int32)(unsafe.Pointer(&c.arrived))
	}
	s.drained, s.answered = errno == 0 && n > 0 && s.control.left == 0, false
	return int(n), errno
}

// arrivalOf returns where a connection notes when the data of its last read has arrived.
func arrivalOf(n net.Conn) *int64 {
	if s, ok := n.(*socket); ok {
		return &s.arrived
	}
	return new(int64)
}

// Write writes what fits into the socket's buffer at once, and waits for the rest as package net does.
func (s *socket) Write(b []byte) (int, error) {
	sent, _, errno := unix.RawSyscall6(unix.SYS_SENDTO, s.fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)), unix.MSG_NOSIGNAL, 0, 0)
	if errno != 0 {
		sent = 0
	}
	if int(sent) == len(b) {
		s.answered = s.answered || sent > 0
		return len(b), nil
	}
	more, err := s.TCPConn.Write(b[sent:])
	s.unblocked = time.Now().UnixNano()
	return int(sent) + more, err
}

// Close ends both directions, which fails reads and writes. It is safe for concurrent use. The descriptor stays open until serve
// returns: closing it would wait for that.
func (s *socket) Close() error { return errors.Join(s.CloseRead(), s.CloseWrite()) }
