package catalogcache

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A statement that finds no lease reads the catalog first, which costs it several round trips. So a node renews what its statements and
// logins need before it expires, for as long as they keep coming.

// keepFor is how long after its last use the lease of a database is renewed. An idle cluster then falls silent.
const keepFor = 30 * time.Second

// KeepLeases renews the leases in use until ctx ends: those of databases, and that of their list. It also reloads the roles meanwhile. open
// returns the open databases.
func (c *Cluster) KeepLeases(ctx context.Context, open func() []*Database) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.leaseNeeded:
		}
		for isInUse := true; isInUse; {
			interval := c.renewalInterval()
			pause := interval
			// All nodes then ask at a multiple of the interval, and share one observation. A timer can fire just before the multiple.
			if !c.runner.IsSingleNode() {
				pause = time.Until(time.Now().Add(interval + interval/16).Truncate(interval))
			}
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}
			isInUse = c.renewUsed(ctx, open(), interval)
		}
	}
}

// renewalOptions are not strict: that would wait for commits in the uncertainty interval. A lease is as valid at an earlier timestamp.
var renewalOptions = txn.TxOptions{Level: txn.Serializable, Set: true, ReadOnly: true, Background: true}

// noteNeed starts the renewals, after a statement or a login has found no lease.
func (c *Cluster) noteNeed(used *usage, tx *txn.Tx) {
	used.needed.Store(uint64(tx.At()))
	if !c.runner.IsSingleNode() { // there a statement reads the catalog without a message
		select {
		case c.leaseNeeded <- struct{}{}:
		default:
		}
	}
}

// isRecent reports whether a lease was used or needed within keepFor.
func (u *usage) isRecent(now time.Time) bool {
	return now.Sub(hlc.Timestamp(max(u.horizon.Load(), u.needed.Load())).Time()) < keepFor
}

// renewUsed renews once, and reports whether anything is in use. It ignores errors: a statement meets them again, and can report them.
func (c *Cluster) renewUsed(ctx context.Context, open []*Database, interval time.Duration) (isInUse bool) {
	ctx, cancel := context.WithTimeout(ctx, c.leaseLength()+time.Second)
	defer cancel()
	now, hasDirectory := c.runner.Client.ClusterTime(), false
	for _, d := range open {
		if !d.leases.isRecent(now) {
			continue
		}
		isInUse = true
		schema, directory := c.renewByRelay(ctx, d)
		if !schema {
			c.renewSchema(ctx, d)
		}
		hasDirectory = hasDirectory || directory
		d.refreshStatistics(ctx, interval)
	}
	if c.directories.isRecent(now) { // only logins need it, and a pool has few
		isInUse = true
		if !hasDirectory {
			c.renewDirectory(ctx)
		}
	}
	if isInUse {
		_, _ = c.rolesWithin(ctx, c.rolesDue()-interval)
	}
	return isInUse
}

func (c *Cluster) renewSchema(ctx context.Context, d *Database) {
	_ = c.runner.Run(ctx, renewalOptions, func(tx *txn.Tx) error {
		s, err := d.SchemaFor(ctx, tx)
		if err != nil || s == d.empty {
			return err
		}
		return extendLease(ctx, &d.leases, c, tx, d.Root(), s, &d.Locks.Gates)
	})
}

func (c *Cluster) renewDirectory(ctx context.Context) {
	_ = c.runner.Run(ctx, renewalOptions, func(tx *txn.Tx) error {
		dir, err := c.loadDirectory(ctx, tx)
		if err != nil || dir.Version == 0 {
			return err
		}
		return extendLease(ctx, &c.directories, c, tx, catalog.Cluster, dir, nil)
	})
}
