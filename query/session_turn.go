package query

import (
	"runtime"
	"time"
)

// A session in the application's process, or one whose client pipelines, may never wait between its statements. Go then lets it run for
// 10 ms at a time, and with ten such sessions for each CPU a statement of 0.2 ms sometimes takes 100 ms. So they take shorter turns.

// Both are microseconds.
const (
	maxTurn = 500
	// minPause is the time between two statements from which on the session is assumed to have waited. No round trip is shorter.
	minPause = 10
)

// A cpuTurn is a run of statements without a pause. Its instants are microseconds that wrap around, to fit into a gap of Session. At worst
// that adds a yield, or delays one.
type cpuTurn struct{ began, lastEnded uint16 }

func wrappedMicros(t time.Time) uint16 { return uint16(t.UnixMicro()) }

// isOver reports whether the session should let others run before a statement that begins now. It then begins a new turn.
func (t *cpuTurn) isOver(now time.Time) bool {
	at := wrappedMicros(now)
	hasPaused := at-t.lastEnded >= minPause
	if !hasPaused && at-t.began < maxTurn {
		return false
	}
	t.began = at
	return !hasPaused
}

func (t *cpuTurn) noteEnd(now time.Time) { t.lastEnded = wrappedMicros(now) }

// yieldIfOver must be called between transactions: a session that yielded with row locks would delay their waiters.
func (t *cpuTurn) yieldIfOver(now time.Time) {
	if t.isOver(now) {
		runtime.Gosched()
		t.began = wrappedMicros(time.Now())
	}
}
