//go:build !linux

package agent

import "syscall"

func endsWithParent() *syscall.SysProcAttr { return nil }
