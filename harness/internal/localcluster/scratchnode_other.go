//go:build !unix

package localcluster

import "errors"

var errNoScratchNode = errors.New("a scratch node needs the signals of Linux or macOS")

// A ScratchNode is not available on this system.
type ScratchNode struct{}

// StartScratchNode fails.
func StartScratchNode(...string) (*ScratchNode, error) { return nil, errNoScratchNode }

// Address fails.
func (*ScratchNode) Address() (string, error) { return "", errNoScratchNode }

// Restart fails.
func (*ScratchNode) Restart(...string) error { return errNoScratchNode }

// Close does nothing.
func (*ScratchNode) Close() {}
