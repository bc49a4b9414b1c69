package catalogcache

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// The functions of this file are for tests of a whole engine, which bring leases into states that are otherwise rare.

// ExtendLease extends the current schema lease. It returns false if there is none.
func (d *Database) ExtendLease(extension time.Duration) bool {
	l := d.leases.latest.Load()
	if l == nil {
		return false
	}
	next := *l
	next.until = next.until.Add(extension)
	d.leases.latest.Store(&next)
	return true
}

// SetLeaseHorizon acts like a transaction that can read under a schema lease up to a timestamp.
func (d *Database) SetLeaseHorizon(at hlc.Timestamp) { d.leases.horizon.Store(uint64(at)) }

// ExpireStatistics makes the next call of Statistics reload them.
func (d *Database) ExpireStatistics() { d.statisticsDue.Store(0) }

// RenewByRelay renews the schema lease from an observation, as KeepLeases does, and reports whether it could.
func (d *Database) RenewByRelay(ctx context.Context) bool {
	schema, _ := d.cluster.renewByRelay(ctx, d)
	return schema
}
