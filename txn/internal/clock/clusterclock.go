package clock

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
)

// Timestamps follow cluster time: the wall clock plus a shift, which is zero until a wall clock is stepped. The shift cancels
// each step, so cluster time goes on like the monotonic clock. Following a step back would hide committed rows or stop the cluster
// until the old time returns. Following a step forward would expire all snapshots and leases, and the step may be taken back.
// align.go changes the shift where the monotonic clock is no guide: at a start, and after a suspension.

const (
	// shiftDecay makes a shift shrink by a millisecond per second, so that the many small steps of a machine's life do not add up.
	shiftDecay = 1024
	// maxDriftReadings is the maximum number of attempts of clusterClock.measureDrift.
	maxDriftReadings = 16
	// maxSetback is the largest step back that goes unnoticed. It counts as drift: see floors.go.
	maxSetback = 50 * time.Microsecond
)

// A clockShift is the difference between cluster time and the wall clock, as of a monotonic time.
type clockShift struct{ size, asOf time.Duration }

// at returns what remains of the shift at a monotonic time.
func (s clockShift) at(mono time.Duration) time.Duration {
	decayed := max(0, mono-s.asOf) / shiftDecay
	return s.size - max(-decayed, min(decayed, s.size))
}

// A clockBase relates the wall clock to monotonic time and to cluster time. It is immutable.
type clockBase struct {
	drift time.Duration // wall clock minus monotonic time; only a step changes it quickly
	slack time.Duration // by how much drift may be too high
	shift clockShift
}

// isSetback reports whether a change of the drift proves that the wall clock was set back.
func (b *clockBase) isSetback(step time.Duration) bool { return step < -b.slack-maxSetback }

// A clusterClock shows cluster time. It is safe for concurrent use.
type clusterClock struct {
	wall    func() time.Time
	began   time.Time                // origin of monotonic time
	maxStep time.Duration            // cluster time follows smaller steps
	onStep  func(step time.Duration) // for a larger step or a setback; called with mu held, before any reading has the new shift

	mu   sync.Mutex // held while base is replaced
	base atomic.Pointer[clockBase]
}

// init makes the hybrid clock c follow this clock, which begins without a shift.
func (k *clusterClock) init(c *hlc.Clock, onStep func(time.Duration)) {
	k.wall, k.began, k.maxStep, k.onStep = c.Follow(nil), time.Now(), maxStep(c), onStep
	b := k.measureDrift()
	k.base.Store(&b)
	c.Follow(k.now)
}

// maxStep is how far a clock may jump before it must be compared again. The verdict fences a node
// at four fifths of the bound, which leaves one fifth for changes until the next comparison.
func maxStep(c *hlc.Clock) time.Duration { return c.Bound() / 5 }

func (k *clusterClock) mono() time.Duration { return time.Since(k.began) }

// now returns cluster time.
func (k *clusterClock) now() time.Time {
	now, _ := k.read()
	return now
}

// read returns cluster time, and the shift that it includes.
func (k *clusterClock) read() (now time.Time, shift time.Duration) {
	b, mono := k.base.Load(), k.mono()
	wall := time.Duration(k.wall().UnixNano())
	if step := wall - mono - b.drift; step > k.maxStep || b.isSetback(step) { // a step, or the thread was suspended between the two readings
		b, mono = k.rebase(), k.mono()
		wall = mono + b.drift
	}
	shift = b.shift.at(mono)
	return time.Unix(0, int64(wall+shift)), shift
}

// shift returns the present shift. Without one it reads no clock.
func (k *clusterClock) shift() time.Duration {
	s := k.base.Load().shift
	if s.size == 0 {
		return 0
	}
	return s.at(k.mono())
}

// rebase measures the drift anew. Cluster time follows a small change, and the shift cancels a step.
func (k *clusterClock) rebase() *clockBase {
	k.mu.Lock()
	defer k.mu.Unlock()
	old, mono := k.base.Load(), k.mono()
	b := k.measureDrift()
	b.shift = clockShift{old.shift.at(mono), mono}
	switch step := b.drift - old.drift; {
	case step.Abs() > k.maxStep:
		k.onStep(step)
		b.shift.size -= step
	case old.isSetback(step):
		k.onStep(step)
	}
	k.base.Store(&b)
	return &b
}

// move changes cluster time by d.
func (k *clusterClock) move(d time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	b, mono := k.base.Load(), k.mono()
	k.base.Store(&clockBase{b.drift, b.slack, clockShift{b.shift.at(mono) + d, mono}})
}

// measureDrift returns a base with the difference between wall clock and monotonic time. Only its changes are meaningful. A busy machine
// may suspend the thread between the two readings; it then reads again.
func (k *clusterClock) measureDrift() (b clockBase) {
	for attempt := 0; ; attempt++ {
		before := k.mono()
		wall := time.Duration(k.wall().UnixNano())
		took := k.mono() - before
		if attempt == 0 || took < b.slack {
			b = clockBase{drift: wall - before, slack: took}
		}
		if b.slack <= maxSetback || attempt == maxDriftReadings {
			return b
		}
	}
}

// Wall returns cluster time, the physical part of the node's clock.
func (k *Monitor) Wall() hlc.Timestamp { return hlc.At(k.hybrid.Wall()) }

// PeekClock returns the time of the node's clock without advancing it, for callers that have not checked it. It leaves out a cluster
// time that may be wrong. If a node that has started an hour ahead advanced any clock, the whole cluster would have to skip that hour.
func (k *Monitor) PeekClock() hlc.Timestamp {
	if !k.anchored.Load() || k.failure.Load() != nil {
		return k.hybrid.Last()
	}
	return max(k.hybrid.Last(), k.Wall())
}

// Observe advances the node's clock to the timestamp of a read or write. It rejects a timestamp that no correct
// clock can show. Up to twice the clock bound the error permits a retry: a new leaseholder whose clock is ahead by
// the bound writes ahead of that by another bound.
func (k *Monitor) Observe(ts hlc.Timestamp) error {
	err := k.hybrid.Observe(ts)
	switch {
	case err == nil:
		return nil
	case ts.Sub(k.Wall()) <= 2*k.hybrid.Bound()+time.Millisecond:
		return fmt.Errorf("txn: %w: %w", consensus.ErrRejected, err)
	}
	return fmt.Errorf("txn: %w: %w", protocol.ErrFuture, err)
}

// AwaitClock returns when the node's wall clock has passed a timestamp.
func (k *Monitor) AwaitClock(ctx context.Context, ts hlc.Timestamp) error {
	for {
		left := ts.Sub(k.Wall())
		if left <= 0 {
			return nil
		}
		wait := account.Begin(ctx)
		tasks.Sleep(ctx, left)
		k.endWait(wait)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
}

// Raise increases a timestamp to at least ts.
func Raise(at *atomic.Uint64, ts hlc.Timestamp) {
	for {
		old := at.Load()
		if old >= uint64(ts) || at.CompareAndSwap(old, uint64(ts)) {
			return
		}
	}
}
