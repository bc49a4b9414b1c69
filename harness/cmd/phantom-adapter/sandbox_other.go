//go:build !unix

package main

import "os/exec"

func detachFromTerminal(*exec.Cmd) {}

func killWithChildren(cmd *exec.Cmd) { _ = cmd.Process.Kill() }
