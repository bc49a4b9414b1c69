package catalogcache

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A Cluster caches, on one node, the parts of the catalog that belong to no database: the database list and the roles. It is safe for
// concurrent use.
type Cluster struct {
	runner *runner.Runner
	// directories are leases of the database list, and latest is the latest known one.
	directories leases[*catalog.Directory]
	latest      atomic.Pointer[catalog.Directory]
	roles       roleCache
	relay       relay
	leaseNeeded chan struct{} // wakes KeepLeases
	// longLeasesFrom is the timestamp of catalog.LongLeasesKey, 0 until the node has read one.
	longLeasesFrom atomic.Uint64
}

// New returns an empty cache, which answers the calls of other nodes.
func New(r *runner.Runner) *Cluster {
	c := &Cluster{runner: r, leaseNeeded: make(chan struct{}, 1), relay: relay{databases: map[uint32]*relayedDatabase{}}}
	c.relay.started = time.Now()
	r.Client.OnCall(relayTopic, c.serveObservation)
	return c
}

// LastDirectory returns the latest database list that the node has read, nil if there is none.
func (c *Cluster) LastDirectory() *catalog.Directory { return c.latest.Load() }

// GiveUpLease is Database.GiveUpLease for the directory.
func (c *Cluster) GiveUpLease(at hlc.Timestamp) (until hlc.Timestamp) {
	return giveUpLease(&c.directories, at)
}

// Directory returns the current database list. It creates the list if the cluster has none.
func (c *Cluster) Directory(ctx context.Context) (dir *catalog.Directory, err error) {
	err = c.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
		dir, err = c.directoryIn(ctx, tx)
		return err
	})
	if err == nil && dir.Version == 0 {
		return c.CreateDirectory(ctx)
	}
	return dir, err
}

// directoryIn returns the database list as a transaction sees it: from a lease if one covers the transaction. Otherwise it reads the
// list from the catalog, caches it, and renews the lease.
func (c *Cluster) directoryIn(ctx context.Context, tx *txn.Tx) (dir *catalog.Directory, err error) {
	if l := c.directories.covering(tx); l != nil {
		return l.value, nil
	}
	c.noteNeed(&c.directories.usage, tx)
	err = tx.ReadUnvalidated(func() error {
		if dir, err = c.loadDirectory(ctx, tx); err != nil || dir.Version == 0 {
			return err
		}
		return renewLease(ctx, &c.directories, c, tx, catalog.Cluster, dir, nil)
	})
	return dir, err
}

// loadDirectory reads the database list from the catalog, and caches it.
func (c *Cluster) loadDirectory(ctx context.Context, tx *txn.Tx) (*catalog.Directory, error) {
	last := c.LastDirectory()
	dir, err := catalog.LoadDirectory(ctx, tx, last)
	if err == nil && dir.Version > 0 && (last == nil || dir.Version > last.Version) {
		c.latest.CompareAndSwap(last, dir)
	}
	return dir, err
}

// CreateDirectory returns the cluster's database list, and creates it unless the node knows one. It must exist before the first table.
func (c *Cluster) CreateDirectory(ctx context.Context) (dir *catalog.Directory, err error) {
	if dir = c.LastDirectory(); dir != nil {
		return dir, nil
	}
	err = c.runner.Run(ctx, txn.TxOptions{Level: txn.Strict, Set: true}, func(tx *txn.Tx) (err error) {
		dir, err = catalog.CreateDirectory(ctx, tx)
		return err
	})
	if err == nil {
		c.latest.CompareAndSwap(nil, dir)
	}
	return dir, runner.ErrOfPreparation(ctx, err)
}

// A directoryChange changes the database list in a transaction. It returns the new list, nil if nothing changes.
type directoryChange func(tx *txn.Tx, dir *catalog.Directory) (*catalog.Directory, error)

// EndDirectoryLeases returns when all nodes use the stored list of databases, which has changed without a lease barrier.
func (c *Cluster) EndDirectoryLeases(ctx context.Context) error {
	return c.WithClosedCatalog(ctx, catalog.Cluster, catalog.Cluster.Subject(), func(barrier *catalog.LeaseBarrier) error {
		return c.runner.Run(ctx, txn.TxOptions{Level: txn.Strict, Set: true}, func(tx *txn.Tx) error { return ReopenCatalog(ctx, tx, barrier) })
	})
}

// ChangeDirectory commits a change of the database list under a lease barrier. It calls change more than once: first in a dry run, to
// find errors and changes without effect. When it returns, all nodes use the new list.
func (c *Cluster) ChangeDirectory(ctx context.Context, change directoryChange) error {
	var next *catalog.Directory
	needless := false
	run := func(tx *txn.Tx) error {
		dir, err := catalog.LoadDirectory(ctx, tx, nil)
		if err == nil {
			next, err = change(tx, dir)
		}
		needless = err == nil && next == nil
		return err
	}
	if err := c.runner.DryRun(ctx, run); err != nil || needless { // returns the error before anything changes, unless it is a conflict
		return err
	}
	return c.WithClosedCatalog(ctx, catalog.Cluster, catalog.Cluster.Subject(), func(barrier *catalog.LeaseBarrier) error {
		err := c.runner.Run(ctx, txn.TxOptions{Level: txn.Strict, Set: true}, func(tx *txn.Tx) error {
			if err := ReopenCatalog(ctx, tx, barrier); err != nil {
				return err
			}
			return run(tx)
		})
		if err == nil && next != nil {
			c.latest.Store(next)
		}
		return err
	})
}

// GroupName describes a table group in messages: by its number in its database, and by the database's
// name unless it is the first one or cannot be read.
func (c *Cluster) GroupName(ctx context.Context, group uint32) string {
	ofFirst := fmt.Sprintf("group %d", group)
	var root *catalog.Root
	err := c.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
		root, err = catalog.Owner(ctx, tx, group)
		return err
	})
	if err != nil || root == nil || root == catalog.First {
		return ofFirst
	}
	name := "a database"
	if dir, err := c.Directory(ctx); err == nil {
		for _, db := range dir.Databases {
			if db.ID == root.ID() {
				name = fmt.Sprintf("database %q", db.Name)
			}
		}
	}
	return fmt.Sprintf("group %d of %s", group-root.ID()+1, name)
}

// ErrNoDatabase returns the error for a database that does not exist. It suggests a similar name from dir.
func ErrNoDatabase(name string, dir *catalog.Directory) error {
	return sqlstate.New(sqlstate.UndefinedDatabase, "database %q does not exist", name).SuggestName(name, DatabaseNames(dir))
}

// DatabaseNames returns the names of all databases, in no particular order.
func DatabaseNames(dir *catalog.Directory) []string { return slices.Collect(maps.Keys(dir.Databases)) }
