package main

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// runnerID is the user and the group of jobs if root starts the rehearsal. initdb needs an id that /etc/passwd lists.
const runnerID = 65534

// A user runs the steps of jobs. It is never root.
type user struct {
	attributes syscall.SysProcAttr
	owns       string // a directory that must become the user's before each step, or ""
}

// newUser returns the user for the repository in dir, and reports whether it can use the caches of this process.
//
// Root becomes runnerID in a user namespace. It then has no capabilities, but still owns root's files, so it shares the caches.
// Where the kernel allows no such namespace, it becomes that user for real.
func newUser(dir string) (_ user, sharesCaches bool) {
	if os.Geteuid() != 0 {
		return user{}, true
	}
	asRunner := []syscall.SysProcIDMap{{ContainerID: runnerID, HostID: 0, Size: 1}}
	u := user{attributes: syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER, UidMappings: asRunner, GidMappings: asRunner}}
	if u.run(exec.Command("true")) == nil {
		return u, true
	}
	return user{attributes: syscall.SysProcAttr{Credential: &syscall.Credential{Uid: runnerID, Gid: runnerID}}, owns: dir}, false
}

// run runs a command. As on a runner, processes that it leaves behind are killed.
func (u user) run(cmd *exec.Cmd) error {
	if u.owns != "" {
		if err := exec.Command("chown", "-R", fmt.Sprint(runnerID, ":", runnerID), u.owns).Run(); err != nil {
			return err
		}
	}
	cmd.SysProcAttr = &u.attributes
	cmd.SysProcAttr.Setpgid = true
	if cmd.Cancel != nil {
		// As a runner does: programs then stop the process groups that they have started, and remove their files.
		cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
		cmd.WaitDelay = 30 * time.Second
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	defer func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }()
	return cmd.Wait()
}
