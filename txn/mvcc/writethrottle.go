package mvcc

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// Each sublevel of L0 slows down reads, and they accumulate while writes outrun compactions. Pebble's own remedy stops all writes, which
// here would stall the Raft workers. So new writes wait before they are proposed, at a rate that falls until compactions keep up. The
// threshold is that of CockroachDB's admission control.
const (
	// throttleBytesPerSecond is the rate at maxSublevels. It halves with each halvingSublevels, down to minBytesPerSecond.
	throttleBytesPerSecond = 64 << 20
	halvingSublevels       = 4
	minBytesPerSecond      = 512 << 10
	// smallWriteBytes is the size up to which writes have a queue of their own, so that a commit never waits behind the blocks of a load.
	smallWriteBytes = 64 << 10
	// throttleRecheck bounds each sleep, after which a write goes on if compactions have caught up.
	throttleRecheck = 100 * time.Millisecond
)

// A writeThrottle delays writes while compactions are behind. It is safe for concurrent use.
type writeThrottle struct {
	sublevels   atomic.Int32 // at the last measurement
	added       atomic.Int32 // at most so many since
	waitedNanos atomic.Int64

	mu           sync.Mutex
	small, large time.Time // guarded by mu; when the queue of such writes is empty
}

// wait returns when a write of some bytes may begin, or with the cause of ctx.
func (t *writeThrottle) wait(ctx context.Context, bytes int) error {
	began := time.Now()
	defer func() { t.waitedNanos.Add(int64(time.Since(began))) }()
	for turn := t.reserve(began, bytes); t.isActive() && time.Now().Before(turn); {
		select {
		case <-time.After(min(time.Until(turn), throttleRecheck)):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// reserve returns the turn of a write.
func (t *writeThrottle) reserve(now time.Time, bytes int) (turn time.Time) {
	rate := max(minBytesPerSecond, throttleBytesPerSecond*math.Exp2(-float64(t.sublevels.Load()-maxSublevels)/halvingSublevels))
	t.mu.Lock()
	defer t.mu.Unlock()
	queue := &t.large
	if bytes <= smallWriteBytes {
		queue = &t.small
	}
	if turn = *queue; turn.Before(now) {
		turn = now
	}
	*queue = turn.Add(time.Duration(float64(bytes) / rate * float64(time.Second)))
	return turn
}

func (t *writeThrottle) isActive() bool { return t.sublevels.Load() >= maxSublevels }

// setSublevels records a measurement. The turns of writes that were let through or have given up end with the throttling.
func (t *writeThrottle) setSublevels(n int32) {
	if t.sublevels.Store(n); !t.isActive() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.small, t.large = time.Time{}, time.Time{}
	}
}

// Throttled reports whether compactions are so far behind that writes should call AwaitWrite.
func (e *Engine) Throttled() bool { return e.throttle.isActive() }

// AwaitWrite returns when a write of some bytes may be proposed, or with the cause of ctx.
func (e *Engine) AwaitWrite(ctx context.Context, bytes int) error { return e.throttle.wait(ctx, bytes) }

// Backlog returns the number of sublevels of L0, and how long all writes have waited in AwaitWrite.
func (e *Engine) Backlog() (sublevels int, waited time.Duration) {
	if e.enter() == nil {
		defer e.leave()
		sublevels = int(dbOf(e).pebble.Metrics().Levels[0].Sublevels)
	}
	return sublevels, time.Duration(e.throttle.waitedNanos.Load())
}

// trackSublevels measures L0 at the start, and when noteLevelsChanged asks. Pebble's listeners cannot: they run under its mutex.
func (e *Engine) trackSublevels() {
	for {
		e.throttle.added.Store(0)
		sublevels, _ := e.Backlog()
		e.throttle.setSublevels(int32(sublevels))
		select {
		case <-e.levelsChanged:
		case <-e.closed:
			return
		}
	}
}

// noteLevelsChanged follows a change that may have added some sublevels. A measurement is expensive, so it only asks for one if there
// can be too many.
func (e *Engine) noteLevelsChanged(added int32) {
	if t := &e.throttle; t.added.Add(added)+t.sublevels.Load() >= maxSublevels {
		select {
		case e.levelsChanged <- struct{}{}:
		default:
		}
	}
}
