//go:build amd64 || arm64

package outbound

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// A supervisor applies the rules to the system calls of confined programs.
type supervisor struct {
	rules Rules
	// bound has the Unix sockets that the programs have created. Runtimes talk to their own children through them.
	bound   map[string]bool
	refused []Destination
}

// maxRefused bounds the destinations that are kept.
const maxRefused = 100

// decide returns the error of a connect or a bind, or 0 if it may go on.
func (s *supervisor) decide(call *notification) unix.Errno {
	family, to, err := call.destination()
	switch {
	case call.number == unix.SYS_BIND:
		if _, missing := os.Lstat(to.Socket); missing != nil && to.Socket != "" { // an existing socket is another program's
			s.bound[to.Socket] = true
		}
		return 0
	case errors.Is(err, errNoSocket):
		return unix.ENOENT
	case err != nil: // refused, as an unknown address
	case family != unix.AF_UNIX && family != unix.AF_INET && family != unix.AF_INET6:
		return 0
	case s.allows(to) || call.isUDP(): // resolvers connect UDP sockets, to ask and to sort addresses
		return 0
	}
	if len(s.refused) < maxRefused && !slices.Contains(s.refused, to) {
		s.refused = append(s.refused, to)
	}
	return unix.EACCES
}

func (s *supervisor) allows(to Destination) bool {
	if to.TCP.IsValid() {
		return to.TCP == s.rules.Address || slices.Contains(s.rules.Ports, to.TCP.Port())
	}
	target, _ := os.Stat(to.Socket) // without one, no file is the same
	return s.bound[to.Socket] || slices.ContainsFunc(s.rules.Sockets, func(path string) bool {
		named, err := os.Stat(path)
		return err == nil && os.SameFile(named, target)
	})
}

var errNoSocket = errors.New("no such socket")

// destination reads the address of a call from the memory of its process.
func (call *notification) destination() (family uint16, to Destination, err error) {
	memory, err := os.Open(call.procFile("mem"))
	if err != nil {
		return 0, to, err
	}
	defer memory.Close()
	var address [unix.SizeofSockaddrAny]byte
	length := min(int(uint32(call.args[2])), len(address))
	if _, err := memory.ReadAt(address[:length], int64(call.args[1])); err != nil {
		return 0, to, err
	}
	family, port := binary.NativeEndian.Uint16(address[:]), binary.BigEndian.Uint16(address[2:])
	switch family {
	case unix.AF_INET:
		to.TCP = netip.AddrPortFrom(netip.AddrFrom4([4]byte(address[4:])), port)
	case unix.AF_INET6: // Java reaches IPv4 addresses in this form too
		to.TCP = netip.AddrPortFrom(netip.AddrFrom16([16]byte(address[8:])).Unmap(), port)
	case unix.AF_UNIX:
		to.Socket, err = call.socketName(string(address[2:max(length, 2)]))
	}
	return family, to, err
}

// socketName returns the one name of the Unix socket in a sockaddr_un.
func (call *notification) socketName(raw string) (string, error) {
	path, abstract, _ := strings.Cut(raw, "\x00")
	if path == "" {
		return "@" + strings.TrimRight(abstract, "\x00"), nil
	}
	if !filepath.IsAbs(path) {
		path = call.procFile("cwd") + "/" + path
	}
	name := ""
	if call.number == unix.SYS_BIND { // only its directory exists yet
		path, name = filepath.Split(path)
	}
	path, err := filepath.EvalSymlinks(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", errNoSocket
	}
	return filepath.Join(path, name), err
}

func (call *notification) isUDP() bool {
	var protocol [32]byte
	n, err := unix.Getxattr(call.procFile(fmt.Sprint("fd/", int32(call.args[0]))), "system.sockprotoname", protocol[:])
	return err == nil && strings.HasPrefix(string(protocol[:n]), "UDP")
}

func (call *notification) procFile(name string) string {
	return fmt.Sprintf("/proc/%d/%s", call.thread, name)
}
