package harness

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// processWatchdog is set by Main; nil means none.
//
// The -timeout of go test ends with the tests, so a benchmark could hang forever. The watchdog limits the time
// without progress rather than the total time, so that it fits a case of 200 ms and one of an hour.
var processWatchdog atomic.Pointer[watchdog]

// A watchdog ends the process if no benchmark makes progress for a time limit.
type watchdog struct {
	limit time.Duration
	fire  func() // called once, on its own goroutine

	mu    sync.Mutex
	armed int         // number of benchmarks being watched
	timer *time.Timer // nil until first armed
}

// watchUntilEnd makes the watchdog watch b until b ends. It is safe for concurrent use. The limit for the first
// sign of progress is longer by twice the length of a case, because a plain b.Loop reports no progress before its
// end.
func watchUntilEnd(b *testing.B) {
	w := processWatchdog.Load()
	if w == nil {
		return
	}
	_, length := benchtime()
	w.watchBenchmark(2 * length)
	b.Cleanup(w.unwatchBenchmark)
}

// reportProgress restarts the watchdog's time limit, because operations complete.
func reportProgress() {
	if w := processWatchdog.Load(); w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.armed > 0 {
			w.timer.Reset(w.limit)
		}
	}
}

// watchBenchmark starts the watch over one benchmark. The limit for its first sign of progress is longer by
// extra.
func (w *watchdog) watchBenchmark(extra time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.armed++
	if w.timer == nil {
		w.timer = time.AfterFunc(w.limit+extra, w.fire)
		return
	}
	w.timer.Reset(w.limit + extra)
}

// unwatchBenchmark ends the watch over one benchmark. It restarts the limit of the others, since a parent makes
// no progress while it waits for its children.
func (w *watchdog) unwatchBenchmark() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.armed--
	if w.armed == 0 {
		w.timer.Stop()
	} else {
		w.timer.Reset(w.limit)
	}
}

// writeDiagnosis writes why the process ends, and the stacks of all goroutines.
func writeDiagnosis(out io.Writer, limit time.Duration) {
	fmt.Fprintf(out, "\n# harness: watchdog: a benchmark made no progress for %v (PHANTOM_WATCHDOG); its goroutines:\n", limit)
	for size := 1 << 20; ; size *= 2 {
		buf := make([]byte, size)
		// The buffer is bounded, but fits the stacks of ten thousand groups of a hundred replicas.
		if n := runtime.Stack(buf, true); n < size || size >= 64<<20 {
			_, _ = out.Write(buf[:n]) // the process ends in any case
			return
		}
	}
}

// newWatchdog returns a watchdog that ends the process with status 3.
func newWatchdog(limit time.Duration) *watchdog {
	return &watchdog{limit: limit, fire: func() {
		writeDiagnosis(os.Stderr, limit)
		os.Exit(3)
	}}
}
