//go:build !linux

package main

import (
	"errors"
	"os/exec"
)

// A user runs the steps of jobs, which are written for Linux.
type user struct{}

func newUser(string) (_ user, sharesCaches bool) { return user{}, true }

func (user) run(*exec.Cmd) error { return errors.New("the jobs need Linux") }
