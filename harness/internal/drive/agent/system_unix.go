//go:build unix

package agent

import (
	"errors"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

func ownProcessGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// ignoreBrokenPipes also survives a hangup. It catches both signals, because children would inherit that they are ignored.
func ignoreBrokenPipes() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE, syscall.SIGHUP) }

func sendSignal(p *os.Process, s Signal) error {
	if err := p.Signal(unix.SignalNum("SIG" + string(s))); err != nil || s != Stop {
		return err
	}
	// The signal takes effect later: on a busy machine the process may answer another request first.
	for {
		if _, err := syscall.Wait4(p.Pid, nil, syscall.WUNTRACED, nil); !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}

func freeBytes(dir string) int64 {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return 0
	}
	return int64(st.Bavail * uint64(st.Bsize))
}
