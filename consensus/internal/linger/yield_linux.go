package linger

import "syscall"

// yieldThread lets other threads run on this CPU. To Go's scheduler that looks like a preemption by the kernel, so it starts no thread instead.
func yieldThread() { _, _, _ = syscall.RawSyscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) }
