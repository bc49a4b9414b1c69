//go:build !unix

package agent

import (
	"fmt"
	"os"
	"syscall"
)

func ownProcessGroup() *syscall.SysProcAttr { return nil }

func ignoreBrokenPipes() {}

func sendSignal(p *os.Process, s Signal) error {
	if s != Kill {
		return fmt.Errorf("SIG%s needs Linux or macOS", s)
	}
	return p.Kill()
}

// freeBytes returns 0: it is unknown.
func freeBytes(string) int64 { return 0 }
