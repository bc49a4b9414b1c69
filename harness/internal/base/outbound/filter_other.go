//go:build !linux || !(amd64 || arm64)

package outbound

import "errors"

var errNoSeccomp = errors.New("seccomp needs Linux on amd64 or arm64")

// Confine returns an *UnavailableError on this system, and does not call start.
func Confine(Rules, func()) ([]Destination, error) { return nil, &UnavailableError{errNoSeccomp} }

// FilterThread fails on this system.
func FilterThread(bool) error { return errNoSeccomp }
