package machineload

import (
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// Read reads the CPU times of the machine and of this process.
func Read() Reading {
	var allowed unix.CPUSet
	text, err := os.ReadFile("/proc/stat")
	user, system, ok := measure.CPU()
	if err != nil || !ok || unix.SchedGetaffinity(0, &allowed) != nil {
		return Reading{}
	}
	return parseStat(string(text), allowed.IsSet, user+system)
}

// ProcessTime returns the CPU time of a process, and 0 if it has ended. It is exact, while /proc counts in ticks of 10 ms.
func ProcessTime(pid int) time.Duration {
	const byScheduler = 2
	var used unix.Timespec
	if pid <= 0 || unix.ClockGettime(int32(^pid<<3|byScheduler), &used) != nil { // the result of clock_getcpuclockid(3)
		return 0
	}
	return time.Duration(used.Nano())
}

// AvailableBytes returns the memory that new processes can take from the machine and from its control group, 0 if that is unknown.
func AvailableBytes() int64 {
	number := func(file, label string) (n int64) {
		text, _ := os.ReadFile(file)
		_, rest, _ := strings.Cut(string(text), label)
		_, _ = fmt.Sscan(rest, &n) // the limit of a group can be "max"
		return n
	}
	available := number("/proc/meminfo", "MemAvailable:") << 10
	if limit := number("/sys/fs/cgroup/memory.max", ""); limit > 0 {
		return min(available, limit)
	}
	return available
}
