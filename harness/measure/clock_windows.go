package measure

import (
	"syscall"
	"time"
	"unsafe"
)

// A counter reads the performance counter of Windows, which moves ten million
// times a second. Package testing measures ns/op by it, too.
type counter struct {
	frequency int64 // ticks a second; 0: not started, or there is none
	first     int64
}

var (
	kernel32  = syscall.NewLazyDLL("kernel32.dll")
	ticks     = kernel32.NewProc("QueryPerformanceCounter")
	frequency = kernel32.NewProc("QueryPerformanceFrequency")
)

// start reads the frequency and the first tick. It leaves c unstarted if there is no performance counter, which
// cannot happen since Windows XP.
func (c *counter) start() {
	var f int64
	if ok, _, _ := frequency.Call(uintptr(unsafe.Pointer(&f))); ok == 0 || f <= 0 || f > 1e9 {
		return
	}
	c.frequency, c.first = f, readTicks()
}

func (c counter) isStarted() bool { return c.frequency > 0 }

// since returns the time since start.
func (c counter) since() time.Duration { return ticksToDuration(readTicks()-c.first, c.frequency) }

// readTicks reads the performance counter. It calls the function by its address, because LazyProc.Call
// allocates its arguments.
func readTicks() (n int64) {
	_, _, _ = syscall.SyscallN(ticks.Addr(), uintptr(unsafe.Pointer(&n)))
	return n
}
