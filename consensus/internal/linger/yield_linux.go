package linger

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// yieldThread lets other threads run on this CPU. To Go's scheduler that looks like a preemption by the kernel, so it starts no thread instead.
func yieldThread() { _, _, _ = syscall.RawSyscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) }

func processCPUTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &t) // after an error the process seems idle
	return time.Duration(t.Nano())
}
