//go:build amd64 || arm64

package outbound

import (
	"fmt"
	"runtime"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Offsets in struct seccomp_data. Both architectures are little-endian, so an argument begins with its low half.
const numberOffset, archOffset, argument0, argument1, argument2 = 0, 4, 16, 24, 32

// socketTypeMask removes SOCK_CLOEXEC and SOCK_NONBLOCK.
const socketTypeMask = 0xf

type program = []unix.SockFilter

var (
	allow  = program{{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW}}
	deny   = program{{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)}}
	notify = program{{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF}}
)

func load(offset uint32) program {
	return program{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}}
}

// ifEqual skips its body unless the loaded word has a value.
func ifEqual(value uint32, body ...program) program {
	all := slices.Concat(body...)
	return append(program{{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: value, Jf: uint8(len(all))}}, all...)
}

// FilterThread leaves the calling thread and its future children only Unix stream sockets, which they cannot connect. Nothing undoes
// that, so the goroutine must be locked to its thread, and end without unlocking it.
//
// allowsUDP is for the statistics collector of PostgreSQL up to 14. A filter sees neither the socket nor the address of connect(2), so it
// then admits the lengths of IP addresses. No TCP socket exists, and libpq passes a whole sockaddr_un.
func FilterThread(allowsUDP bool) error {
	allowType := func(kind uint32) program {
		return slices.Concat(load(argument1), program{{Code: unix.BPF_ALU | unix.BPF_AND | unix.BPF_K, K: socketTypeMask}}, ifEqual(kind, allow), deny)
	}
	var udpSocket, udpConnect program
	if allowsUDP {
		udpSocket = slices.Concat(ifEqual(unix.AF_INET, allowType(unix.SOCK_DGRAM)), ifEqual(unix.AF_INET6, allowType(unix.SOCK_DGRAM)))
		udpConnect = slices.Concat(load(argument2), ifEqual(unix.SizeofSockaddrInet4, allow), ifEqual(unix.SizeofSockaddrInet6, allow))
	}
	rules := slices.Concat(
		ifEqual(unix.SYS_SOCKET, load(argument0), ifEqual(unix.AF_UNIX, allowType(unix.SOCK_STREAM)), udpSocket, deny),
		ifEqual(unix.SYS_CONNECT, udpConnect, deny),
	)
	// Without SPEC_ALLOW, kernels before 5.16 slow a filtered process down with mitigations. Those before 4.17 lack the flag.
	_, err := installFilter(rules, unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW, 0)
	return err
}

// installFilter applies rules for the number of a system call to the calling thread, with the first flags that the kernel accepts.
func installFilter(rules program, flagChoices ...uintptr) (listener int, err error) {
	arch := map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64}[runtime.GOARCH]
	filter := slices.Concat(load(archOffset), ifEqual(arch,
		load(numberOffset),
		rules,
		ifEqual(unix.SYS_IO_URING_SETUP, deny), // its operations pass no filter
		allow,
	), deny)
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, fmt.Errorf("seccomp: %w", err)
	}
	header := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	for _, flags := range flagChoices {
		fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&header)))
		if errno == 0 {
			return int(fd), nil
		}
		err = errno
	}
	return 0, fmt.Errorf("seccomp: %w", err)
}
