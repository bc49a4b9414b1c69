package cluster

import (
	"context"
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/consensus/codec"
)

// A Cost is what some work has waited for.
type Cost struct {
	// RoundTrips counts requests to other nodes and rounds of replication. Concurrent ones count once.
	RoundTrips int64
	// Retries counts how often the work began again after a conflict.
	Retries int64
	// LockWaits counts the requests that waited for a lock, and LockWait is the sum of their waits.
	LockWaits int64
	LockWait  time.Duration
}

// Plus returns the sum of two costs.
func (c Cost) Plus(d Cost) Cost {
	return Cost{c.RoundTrips + d.RoundTrips, c.Retries + d.Retries, c.LockWaits + d.LockWaits, c.LockWait + d.LockWait}
}

// Minus returns what was added to an earlier cost.
func (c Cost) Minus(d Cost) Cost {
	return Cost{c.RoundTrips - d.RoundTrips, c.Retries - d.Retries, c.LockWaits - d.LockWaits, c.LockWait - d.LockWait}
}

// A Meter sums the Cost of the work that runs in its context, including the part of it that the leaders of shards do. It is safe for
// concurrent use, and the methods of a nil Meter do nothing.
type Meter struct {
	parent                                        context.Context //nolint:containedctx // see meterContext
	roundTrips, retries, lockWaits, lockWaitNanos atomic.Int64
	account                                       atomic.Pointer[account.Meter]
}

// A meterContext is a Meter as context.WithValue for meterKey, which so needs no allocation.
type meterContext Meter

type meterKey struct{}

func (c *meterContext) Deadline() (time.Time, bool) { return c.parent.Deadline() }
func (c *meterContext) Done() <-chan struct{}       { return c.parent.Done() }
func (c *meterContext) Err() error                  { return c.parent.Err() }

func (c *meterContext) Value(key any) any {
	if key == (meterKey{}) {
		return (*Meter)(c)
	}
	if key == (account.Key{}) {
		if m := c.account.Load(); m != nil {
			return m
		}
	}
	return c.parent.Value(key)
}

// Attach returns a context with the meter. It may be called once.
func (m *Meter) Attach(ctx context.Context) context.Context {
	m.parent = ctx
	return (*meterContext)(m)
}

// SetAccount makes the context of Attach have an account.Meter too, or none for nil. A further context would slow down all work, also that
// which is not metered.
func (m *Meter) SetAccount(a *account.Meter) { m.account.Store(a) }

// MeterOf returns the innermost meter of a context, or nil.
func MeterOf(ctx context.Context) *Meter {
	m, _ := ctx.Value(meterKey{}).(*Meter)
	return m
}

// Cost returns the cost so far.
func (m *Meter) Cost() Cost {
	if m == nil {
		return Cost{}
	}
	return Cost{m.roundTrips.Load(), m.retries.Load(), m.lockWaits.Load(), time.Duration(m.lockWaitNanos.Load())}
}

// Add adds the cost of a step that began when Cost had returned before. So the round trips are those of the longest chain of steps, as in
// a Lamport clock. For a step without round trips, before does not matter.
func (m *Meter) Add(before, step Cost) {
	if m == nil {
		return
	}
	for chain := before.RoundTrips + step.RoundTrips; ; {
		if old := m.roundTrips.Load(); old >= chain || m.roundTrips.CompareAndSwap(old, chain) {
			break
		}
	}
	if step.Retries != 0 || step.LockWaits != 0 {
		m.retries.Add(step.Retries)
		m.lockWaits.Add(step.LockWaits)
		m.lockWaitNanos.Add(int64(step.LockWait))
	}
}

// appendCost appends the cost of a handler and its length, so that a reader can begin at the end. Most only have a round trip.
func appendCost(b []byte, c Cost) []byte {
	start := len(b)
	if b = binary.AppendUvarint(b, uint64(c.RoundTrips)); c.LockWaits > 0 {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(c.LockWaits)), uint64(c.LockWait))
	}
	return append(b, byte(len(b)-start))
}

// cutCost undoes appendCost.
func cutCost(b []byte) (rest []byte, c Cost, ok bool) {
	end := len(b) - 1
	if end < 0 || int(b[end]) > end {
		return nil, c, false
	}
	start := end - int(b[end])
	r := codec.Read(b[start:end])
	if c.RoundTrips = int64(r.Uvarint()); len(r.Rest) > 0 {
		c.LockWaits, c.LockWait = int64(r.Uvarint()), time.Duration(r.Uvarint())
	}
	return b[:start:start], c, r.End() == nil
}
