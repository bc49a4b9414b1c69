//go:build !race

package sockets

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Package net tells the scheduler about each read and write, although its sockets never block. In a process that was idle, that wakes the
// runtime's monitor thread, which then polls until the process is idle again. For a single message this costs more than the system call.
// The race detector needs package net's calls to know that a read follows its write.

// A directConn reads and writes without telling the scheduler, unless it must wait.
type directConn struct {
	*net.TCPConn
	raw         syscall.RawConn
	read, write transfer

	// The arguments of recvmsg, guarded by read.mu.
	header  syscall.Msghdr
	vector  syscall.Iovec
	control struct {
		syscall.Cmsghdr
		arrived syscall.Timespec // SO_TIMESTAMPNS: of the last data that was read
	}
}

// A transfer is a Read or a Write in progress.
type transfer struct {
	mu    sync.Mutex                   // guards the other fields
	step  func(fd uintptr) (done bool) // a method value, kept to allocate it once
	data  []byte
	n     int
	errno syscall.Errno
}

// Direct returns a connection like c that costs less per message.
func Direct(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	d := &directConn{TCPConn: tcp, raw: raw}
	d.read.step, d.write.step = d.receive, d.write.send
	// After an error reads have no timestamps, which LastRead reports.
	_ = raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_TIMESTAMPNS, 1) })
	return d
}

func (c *directConn) receive(fd uintptr) (done bool) {
	t := &c.read
	c.vector.Base, c.header.Iov, c.header.Iovlen, c.header.Control = &t.data[0], &c.vector, 1, (*byte)(unsafe.Pointer(&c.control))
	c.vector.SetLen(len(t.data))
	c.header.SetControllen(int(unsafe.Sizeof(c.control)))
	c.control.arrived = syscall.Timespec{}
	n, _, errno := unix.RawSyscall(unix.SYS_RECVMSG, fd, uintptr(unsafe.Pointer(&c.header)), 0)
	c.vector.Base, t.n, t.errno = nil, int(n), errno
	return errno != syscall.EAGAIN
}

// LastRead implements Stamped.
func (c *directConn) LastRead() (arrivedNanos int64, bytes int) {
	return c.control.arrived.Nano(), c.read.n
}

func (t *transfer) send(fd uintptr) (done bool) {
	for t.errno = 0; t.n < len(t.data) && t.errno == 0; {
		var n uintptr
		// Unlike write, this skips the kernel's layer of files.
		n, _, t.errno = unix.RawSyscall6(unix.SYS_SENDTO, fd, uintptr(unsafe.Pointer(&t.data[t.n])), uintptr(len(t.data)-t.n), unix.MSG_NOSIGNAL, 0, 0)
		if t.errno == 0 {
			t.n += int(n)
		}
	}
	return t.errno != syscall.EAGAIN
}

func (c *directConn) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	t := &c.read
	t.mu.Lock()
	defer t.mu.Unlock()
	t.data = b
	err := c.raw.Read(t.step)
	switch t.data = nil; {
	case err != nil:
		return 0, err
	case t.errno != 0:
		return 0, c.failure("read", t.errno)
	case t.n == 0:
		return 0, io.EOF
	}
	return t.n, nil
}

func (c *directConn) Write(b []byte) (int, error) {
	t := &c.write
	t.mu.Lock()
	defer t.mu.Unlock()
	t.data, t.n = b, 0
	err := c.raw.Write(t.step)
	if t.data = nil; err == nil && t.errno != 0 {
		err = c.failure("write", t.errno)
	}
	return t.n, err
}

// failure returns the error that package net would.
func (c *directConn) failure(op string, errno syscall.Errno) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: os.NewSyscallError(op, errno)}
}
