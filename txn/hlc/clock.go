package hlc

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// A Source hands out strictly increasing timestamps.
type Source interface {
	// Timestamp returns the next one. It fails only if another node must be asked.
	Timestamp(ctx context.Context) (Timestamp, error)
}

// DefaultBound is the default for the greatest difference between the clocks of two nodes.
const DefaultBound = 250 * time.Millisecond

// A Clock is a hybrid logical clock. Use NewClock.
type Clock struct {
	wall     func() time.Time
	physical atomic.Pointer[func() time.Time] // see Follow; nil for wall
	bound    time.Duration
	last     atomic.Uint64
	ahead    atomic.Uint64
}

// NewClock returns a clock that follows wall and accepts timestamps up to bound ahead of it. A nil
// wall is time.Now; another one must be safe for concurrent use. A bound of 0 is DefaultBound.
func NewClock(wall func() time.Time, bound time.Duration) (*Clock, error) {
	if bound == 0 {
		bound = DefaultBound
	}
	if bound < time.Millisecond || bound > time.Hour {
		return nil, fmt.Errorf("hlc: clock with offset bound %v, expected 1ms to 1h", bound)
	}
	if wall == nil {
		wall = time.Now
	}
	return &Clock{wall: wall, bound: bound}, nil
}

// Bound returns the greatest difference between the clocks of two nodes for which reads are
// correct.
func (c *Clock) Bound() time.Duration { return c.bound }

// Follow makes the clock follow a corrected time instead of the wall clock of NewClock, which it returns. With nil it follows that
// one again. A txn.Participant calls it, to keep steps of the wall clock out of timestamps.
func (c *Clock) Follow(physical func() time.Time) (wall func() time.Time) {
	if physical == nil {
		c.physical.Store(nil)
	} else {
		c.physical.Store(&physical)
	}
	return c.wall
}

// Wall returns the physical time that the clock follows: that of the node's wall clock, unless Follow has replaced it.
func (c *Clock) Wall() time.Time {
	if physical := c.physical.Load(); physical != nil {
		return (*physical)()
	}
	return c.wall()
}

// Now returns a timestamp above all that the clock has returned or observed. It increments the
// counter if the wall clock has not advanced.
func (c *Clock) Now() Timestamp {
	now := uint64(At(c.Wall()))
	for {
		last := c.last.Load()
		next := max(now, last+1)
		if c.last.CompareAndSwap(last, next) {
			return Timestamp(next)
		}
	}
}

// Timestamp implements Source. It never fails.
func (c *Clock) Timestamp(context.Context) (Timestamp, error) { return c.Now(), nil }

// Last returns the highest timestamp that the clock has returned or observed, without advancing it.
// Nodes attach it to their messages.
func (c *Clock) Last() Timestamp { return Timestamp(c.last.Load()) }

// Observe advances the clock to a timestamp received from another node. If t is more than the bound
// ahead of the wall clock, it leaves the clock unchanged and returns an *AheadError.
func (c *Clock) Observe(t Timestamp) error {
	for {
		last := c.last.Load()
		if uint64(t) <= last {
			return nil
		}
		if wall := At(c.Wall()); t > wall.Add(c.bound) {
			c.ahead.Add(1)
			return &AheadError{Timestamp: t, Wall: wall, Bound: c.bound}
		}
		if c.last.CompareAndSwap(last, uint64(t)) {
			return nil
		}
	}
}

// Ahead returns the number of timestamps that Observe rejected.
func (c *Clock) Ahead() uint64 { return c.ahead.Load() }

// An AheadError reports a timestamp that is further ahead of the wall clock than the bound.
type AheadError struct {
	Timestamp, Wall Timestamp
	Bound           time.Duration
}

func (e *AheadError) Error() string {
	return fmt.Sprintf("hlc: timestamp %v is %v ahead of this node's clock, expected at most %v", e.Timestamp, e.Timestamp.Sub(e.Wall), e.Bound)
}
