package agent

import "syscall"

// endsWithParent makes the kernel kill a child if the agent itself is killed.
func endsWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
