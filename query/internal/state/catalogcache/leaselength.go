package catalogcache

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A short lease lets a schema change pass a silent node quickly. But in a large cluster a renewal takes several hops (relay.go), which
// together exceed such a lease under load. All statements would then read the catalog at one node. So a large cluster has long leases.
//
// A change must know the longest lease that a silent node can have, and nodes may disagree about the size of their cluster. So the catalog
// decides: a lease is long only if it begins at or above the write of catalog.LongLeasesKey, which is never removed. A change reads that key
// above its barrier. If the key is missing there, it was missing at the beginning of each lease that the change waits for.

const (
	// leaseSlack is how long a short lease lasts beyond txn.Client.MaxUncertainty.
	leaseSlack = 25 * time.Millisecond
	// longLeaseExtension is by how much a long lease exceeds a short one.
	longLeaseExtension = 2500 * time.Millisecond
	// longRenewalInterval leaves a renewal two seconds to arrive.
	longRenewalInterval = time.Second
	// maxNodesWithShortLeases is the size of a cluster up to which no node asks for long leases.
	maxNodesWithShortLeases = 8
)

func (c *Cluster) shortLeaseLength() time.Duration {
	return c.runner.Client.MaxUncertainty() + leaseSlack
}

func (c *Cluster) hasLongLeases() bool { return c.longLeasesFrom.Load() != 0 }

// leaseLength returns the length of a lease that begins now.
func (c *Cluster) leaseLength() time.Duration { return c.leaseLengthAt(hlc.Max) }

// leaseLengthAt returns the length of a lease that begins at a timestamp.
func (c *Cluster) leaseLengthAt(at hlc.Timestamp) time.Duration {
	if from := hlc.Timestamp(c.longLeasesFrom.Load()); from != 0 && from <= at {
		return c.shortLeaseLength() + longLeaseExtension
	}
	return c.shortLeaseLength()
}

func (c *Cluster) renewalInterval() time.Duration {
	if c.hasLongLeases() {
		return max(c.shortLeaseLength()/2, longRenewalInterval)
	}
	return c.shortLeaseLength() / 2
}

// longestLease returns the length of the longest lease that any node can have begun up to now.
func (c *Cluster) longestLease(ctx context.Context) (time.Duration, error) {
	if c.hasLongLeases() {
		return c.leaseLength(), nil
	}
	// In any format, because this node may not have heard yet that the format was raised.
	err := c.runner.Run(ctx, renewalOptions, func(tx *txn.Tx) error { return c.readLongLeases(ctx, tx) })
	return c.leaseLength(), err
}

// switchToLongLeases reads catalog.LongLeasesKey if the cluster is large. Only the catalog's leaseholder writes it, so that the nodes do not
// conflict. After a write or an error, the next call reads it again.
func (c *Cluster) switchToLongLeases(ctx context.Context) {
	view, _ := c.runner.Node.View()
	if c.hasLongLeases() || view.NodeCount() <= maxNodesWithShortLeases || view.Format < meta.FormatLargeClusters {
		return
	}
	leader, _ := c.runner.Node.LeaderOf(catalog.Home)
	_ = c.runner.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true, Background: true}, func(tx *txn.Tx) error {
		if err := c.readLongLeases(ctx, tx); err != nil || c.hasLongLeases() || leader != c.runner.Node.ID() {
			return err
		}
		return tx.Put(catalog.LongLeasesKey, []byte{1})
	})
}

// readLongLeases sets longLeasesFrom if a transaction without writes sees catalog.LongLeasesKey.
func (c *Cluster) readLongLeases(ctx context.Context, tx *txn.Tx) error {
	rows, err := tx.Scan(ctx, catalog.LongLeasesKey, catalog.LongLeasesKey+"\x00", 0)
	if err == nil && len(rows) > 0 {
		c.longLeasesFrom.Store(uint64(rows[0].TS))
	}
	return err
}
