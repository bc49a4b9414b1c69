//go:build unix

package main

import (
	"os/exec"
	"syscall"
)

// detachFromTerminal gives a server its own process group, which an interrupt at the terminal does not reach.
func detachFromTerminal(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }

// killWithChildren sends SIGKILL to the server's whole process group, because Redis forks to rewrite its log.
func killWithChildren(cmd *exec.Cmd) { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
