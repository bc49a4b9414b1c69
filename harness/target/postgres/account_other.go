//go:build !unix

package postgres

import "os/exec"

// An account is the operating system user of the server. PostgreSQL refuses to run as root.
type account struct{}

// serverAccount returns an empty account: outside Unix the server runs as the current user.
func serverAccount() (account, error) { return account{}, nil }

// giveOwnership does nothing on this system.
func (account) giveOwnership(string) error { return nil }

// runAs does nothing on this system.
func (account) runAs(*exec.Cmd) {}
