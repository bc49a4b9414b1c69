package outbound

import (
	"fmt"
	"net/netip"
)

// Rules say what programs may connect to, besides the Unix sockets that they create themselves.
type Rules struct {
	Address netip.AddrPort
	// Ports are TCP ports on any host.
	Ports []uint16
	// Sockets are the paths of Unix sockets.
	Sockets []string
}

// A Destination is the address of a connection. Both fields are zero if it is unknown.
type Destination struct {
	TCP netip.AddrPort
	// Socket is an absolute path without links, or @ and an abstract name.
	Socket string
}

func (d Destination) String() string {
	switch {
	case d.TCP.IsValid():
		return d.TCP.String()
	case d.Socket != "":
		return d.Socket
	}
	return "an unknown address"
}

// An UnavailableError says that this system cannot confine programs.
type UnavailableError struct{ Cause error }

func (e *UnavailableError) Error() string {
	return fmt.Sprintf("this system cannot confine its connections: %v", e.Cause)
}

func (e *UnavailableError) Unwrap() error { return e.Cause }

// CheckConfine returns an *UnavailableError if Confine would.
func CheckConfine() error {
	_, err := Confine(Rules{}, func() {})
	return err
}
