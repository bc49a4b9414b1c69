//go:build unix

package postgres

import (
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"syscall"
)

// An account is the operating system user of the server. PostgreSQL refuses to run as root.
type account struct{ uid, gid int }

// serverAccount returns the user postgres or nobody if this process runs as root, and otherwise -1 for the current
// user.
func serverAccount() (account, error) {
	if os.Geteuid() != 0 {
		return account{-1, -1}, nil
	}
	for _, name := range []string{"postgres", "nobody"} {
		if u, err := user.Lookup(name); err == nil {
			uid, err1 := strconv.Atoi(u.Uid)
			gid, err2 := strconv.Atoi(u.Gid)
			if err1 == nil && err2 == nil {
				return account{uid, gid}, nil
			}
		}
	}
	return account{}, fmt.Errorf("postgres: the server does not run as root, and there is no user postgres or nobody")
}

func (a account) giveOwnership(dir string) error { return os.Chown(dir, a.uid, a.gid) }

// runAs makes a command run under the account, unless that is the current user.
func (a account) runAs(c *exec.Cmd) {
	if a.uid >= 0 {
		c.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(a.uid), Gid: uint32(a.gid)}}
	}
}
