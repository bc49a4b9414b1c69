//go:build amd64 || arm64

package outbound

import (
	"errors"
	"fmt"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A notification is a seccomp_notif: a system call that waits for its response.
type notification struct {
	id          uint64
	thread, _   uint32
	number, _   uint32
	instruction uint64
	args        [6]uint64
}

// A response is a seccomp_notif_resp.
type response struct {
	id    uint64
	_     int64
	errno int32 // negative
	flags uint32
}

// interceptConnections makes each connect and bind of the calling thread a notification on the listener.
func interceptConnections() (listener int, err error) {
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW
	// WAIT_KILLABLE_RECV (Linux 5.19) keeps signals from interrupting a call while it is checked. TSYNC_ESRCH (5.7) has no effect here,
	// but fails on the kernels that cannot let a checked call continue.
	return installFilter(slices.Concat(ifEqual(unix.SYS_CONNECT, notify), ifEqual(unix.SYS_BIND, notify)),
		flags|unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, flags|unix.SECCOMP_FILTER_FLAG_TSYNC_ESRCH)
}

// serve answers notifications until ended is readable.
func (s *supervisor) serve(listener, ended int) error {
	for {
		ready := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}, {Fd: int32(ended), Events: unix.POLLIN}}
		_, err := unix.Poll(ready, -1)
		switch {
		case ready[1].Revents != 0:
			return nil
		case ready[0].Revents&unix.POLLIN != 0:
			err = s.answer(listener)
		}
		// ENOENT means that a signal has ended the call meanwhile.
		if err != nil && !errors.Is(err, unix.EINTR) && !errors.Is(err, unix.ENOENT) {
			return fmt.Errorf("checking a connection: %w", err)
		}
	}
}

func (s *supervisor) answer(listener int) error {
	var call notification
	if err := ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&call)); err != nil {
		return err
	}
	r := response{id: call.id, errno: -int32(s.decide(&call))}
	if r.errno == 0 {
		r.flags = unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE
	}
	return ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&r))
}

// ioctl repeats an interrupted request, since a call whose response is lost would wait for ever.
func ioctl(fd int, request uintptr, argument unsafe.Pointer) error {
	for {
		switch _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, uintptr(argument)); errno {
		case 0:
			return nil
		case unix.EINTR:
		default:
			return errno
		}
	}
}
