package measure

import (
	"syscall"
	"time"
)

// CPU returns the processor time of this process: all threads, in user mode and in the kernel. ok is false if
// the platform does not provide it.
func CPU() (user, system time.Duration, ok bool) {
	self, err := syscall.GetCurrentProcess()
	if err != nil {
		return 0, 0, false
	}
	var created, exited, kernel, usr syscall.Filetime
	if err := syscall.GetProcessTimes(self, &created, &exited, &kernel, &usr); err != nil {
		return 0, 0, false
	}
	return filetimeToDuration(usr), filetimeToDuration(kernel), true
}

// filetimeToDuration reads a Filetime as a duration in steps of 100 ns. Its own
// Nanoseconds method reads it as a date and subtracts the epoch.
func filetimeToDuration(f syscall.Filetime) time.Duration {
	return time.Duration(int64(f.HighDateTime)<<32|int64(f.LowDateTime)) * 100
}
