package txn

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// Claim is LockOptions.
//
// Deprecated: Use LockOptions.
type Claim = LockOptions

// Heed is AnnounceFunc.
//
// Deprecated: Use AnnounceFunc.
type Heed = AnnounceFunc

// Foresee is PrefetchAbsent.
//
// Deprecated: Use PrefetchAbsent.
func (t *Tx) Foresee(ctx context.Context, keys []string) error { return t.PrefetchAbsent(ctx, keys) }

// Aside is ReadUnvalidated.
//
// Deprecated: Use ReadUnvalidated.
func (t *Tx) Aside(fn func() error) error { return t.ReadUnvalidated(fn) }

// Heed is OnAnnounce for a function that does not need the subject.
//
// Deprecated: Use OnAnnounce.
func (c *Client) Heed(fn func(at hlc.Timestamp) (until hlc.Timestamp)) {
	c.OnAnnounce(func(_ string, at hlc.Timestamp) hlc.Timestamp { return fn(at) })
}

// HeedSubjects is OnAnnounce.
//
// Deprecated: Use OnAnnounce.
func (c *Client) HeedSubjects(fn AnnounceFunc) { c.OnAnnounce(fn) }

// GetToWrite is SpeculativeGetForUpdate.
//
// Deprecated: Use SpeculativeGetForUpdate.
func (t *Tx) GetToWrite(ctx context.Context, key string) ([]byte, bool, error) {
	return t.SpeculativeGetForUpdate(ctx, key)
}

// Settle is AwaitDependencies.
//
// Deprecated: Use AwaitDependencies.
func (t *Tx) Settle(ctx context.Context) error { return t.AwaitDependencies(ctx) }

// Follows is ReadsFollowers.
//
// Deprecated: Use ReadsFollowers.
func (t *Tx) Follows() bool { return t.ReadsFollowers() }

// Reach is MaxUncertainty.
//
// Deprecated: Use MaxUncertainty.
func (c *Client) Reach() time.Duration { return c.MaxUncertainty() }

// Skewed is CheckClock.
//
// Deprecated: Use CheckClock.
func (p *Participant) Skewed() error { return p.CheckClock() }

// Offsets is ClockOffsets.
//
// Deprecated: Use ClockOffsets.
func (p *Participant) Offsets() hlc.Verdict { return p.ClockOffsets() }

// Holding is LedShard.
//
// Deprecated: Use LedShard.
type Holding = LedShard

// Holdings is LedShards.
//
// Deprecated: Use LedShards.
func (c *Client) Holdings() []LedShard { return c.LedShards() }
