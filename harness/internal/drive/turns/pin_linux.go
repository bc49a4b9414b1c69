package turns

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// pinChildren confines the processes that this goroutine starts to one of the allowed cores, which a number selects. The goroutine's thread
// ends with it. A failure only adds noise.
func pinChildren(number int) {
	runtime.LockOSThread()
	var allowed, one unix.CPUSet
	if unix.SchedGetaffinity(0, &allowed) != nil {
		return
	}
	var cores []int
	for core := 0; len(cores) < allowed.Count(); core++ {
		if allowed.IsSet(core) {
			cores = append(cores, core)
		}
	}
	one.Set(cores[number%len(cores)])
	_ = unix.SchedSetaffinity(0, &one)
}
