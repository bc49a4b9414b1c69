//go:build !unix

package main

import "os/exec"

// detachFromTerminal does nothing on this platform.
func detachFromTerminal(*exec.Cmd) {}

// killWithChildren kills only the process itself on this platform.
func killWithChildren(cmd *exec.Cmd) { _ = cmd.Process.Kill() }
