package postgres

import (
	"cmp"
	"os/exec"
	"syscall"
)

// endWithThread makes the server shut down at once if this process is killed.
func endWithThread(c *exec.Cmd) {
	c.SysProcAttr = cmp.Or(c.SysProcAttr, new(syscall.SysProcAttr))
	c.SysProcAttr.Pdeathsig = syscall.SIGQUIT
}
