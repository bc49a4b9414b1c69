package catalogcache

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

// Each node keeps the cluster's roles in memory, so that a login and a statement need no read. A change notifies all nodes to reload
// them before it returns. A node also reloads them every rolesAge, and uses none that are older than maxRolesAge. So a change that has
// not reached a node waits for maxRolesAge.
const (
	rolesAge               = time.Second
	rolesAgeWithLongLeases = 2500 * time.Millisecond
	maxRolesAge            = 3 * time.Second
	rolesRefreshTimeout    = time.Second // for a read that is not urgent
)

// A roleCache holds the latest roles that the node knows.
type roleCache struct {
	latest atomic.Pointer[knownRoles]
	// changes counts the changes that were announced to the node.
	changes    atomic.Uint64
	refreshing atomic.Bool
}

type knownRoles struct {
	roles   *catalog.Roles
	since   time.Time
	changes uint64
}

// CurrentRoles returns the roles of the cluster from the cache. It reloads them if they have changed or are too old.
func (c *Cluster) CurrentRoles(ctx context.Context) (*catalog.Roles, error) {
	return c.rolesWithin(ctx, c.rolesDue())
}

// rolesDue returns the age from which the roles are reloaded. Before that the renewals of leases should have confirmed them.
func (c *Cluster) rolesDue() time.Duration {
	if c.hasLongLeases() {
		return rolesAgeWithLongLeases
	}
	return rolesAge
}

// rolesWithin is CurrentRoles that tries to reload them from some age on.
func (c *Cluster) rolesWithin(ctx context.Context, due time.Duration) (*catalog.Roles, error) {
	k, age := c.roles.latest.Load(), time.Duration(0)
	if k != nil {
		age = time.Since(k.since) // each statement comes here, and Since reads one clock where Now reads two
	}
	if k == nil || k.changes != c.roles.changes.Load() || age > maxRolesAge {
		return c.loadRoles(ctx, txn.TxOptions{Level: txn.Strict, Set: true, ReadOnly: true})
	}
	if age < due || !c.roles.refreshing.CompareAndSwap(false, true) {
		return k.roles, nil
	}
	defer c.roles.refreshing.Store(false)
	short, cancel := context.WithTimeout(ctx, rolesRefreshTimeout)
	defer cancel()
	if next, err := c.loadRoles(short, txn.TxOptions{Followers: true, Background: true}); err == nil {
		return next, nil
	}
	return k.roles, nil
}

// loadRoles reads the roles, and caches them unless another load was faster.
func (c *Cluster) loadRoles(ctx context.Context, o txn.TxOptions) (roles *catalog.Roles, err error) {
	last, next := c.roles.latest.Load(), &knownRoles{since: time.Now(), changes: c.roles.changes.Load()}
	var known *catalog.Roles
	if last != nil {
		known = last.roles
	}
	err = c.runner.Run(ctx, o, func(tx *txn.Tx) (err error) {
		next.roles, err = catalog.LoadRoles(ctx, tx, known)
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case known != nil && next.roles.Version < known.Version && o.Followers: // a follower has not applied the last change yet
		return known, nil
	}
	c.roles.latest.CompareAndSwap(last, next)
	return next.roles, nil
}

// confirmRoles records that the roles had a version at some time, so that the cached ones need no reload if they are of that version. An
// announced change still causes one.
func (c *Cluster) confirmRoles(version uint64, at time.Time) {
	if k := c.roles.latest.Load(); k != nil && k.roles.Version == version && at.After(k.since) {
		c.roles.latest.CompareAndSwap(k, &knownRoles{k.roles, at, k.changes})
	}
}

// AnnounceRoles tells all nodes to reload the roles, and waits for them. If that fails it blocks for the rest of maxRolesAge,
// after which no node uses the old roles. It continues after ctx has ended: a statement must not fail after its commit.
func (c *Cluster) AnnounceRoles(ctx context.Context) {
	c.InvalidateRoles()
	began := time.Now()
	short, cancel := context.WithTimeout(context.WithoutCancel(ctx), maxRolesAge)
	defer cancel()
	if _, err := c.runner.Client.AnnounceSubject(short, catalog.RolesSubject, 0); err != nil || c.runner.MayMissRemovedNode(began, maxRolesAge) {
		<-short.Done() // then no node uses the old ones any more
	}
}

// LastRoles returns the latest roles that the node has read, nil if there are none.
func (c *Cluster) LastRoles() *catalog.Roles {
	if k := c.roles.latest.Load(); k != nil {
		return k.roles
	}
	return nil
}

// InvalidateRoles makes the next call of CurrentRoles read the roles.
func (c *Cluster) InvalidateRoles() { c.roles.changes.Add(1) }
