package lockwait

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// The shards find the deadlocks among the locks of transactions by themselves. They know neither advisory locks, nor that two transactions
// belong to one session. So the waits that can close such a cycle search the wait graph of all sessions now and then.

// A Detector searches the wait graph for one session.
type Detector interface {
	// BeginWatch and EndWatch tell that the session is in Watch, and so can be chosen as a victim. The argument is that of
	// WatchUsers, or zero.
	BeginWatch(awaited Users)
	EndWatch()
	// IsVictim reports whether the session is in a deadlock, and is the one to fail.
	IsVictim(ctx context.Context) bool
}

type detectorKey struct{}

// WithDetector returns a context in which Watch finds deadlocks.
func WithDetector(ctx context.Context, d Detector) context.Context {
	return context.WithValue(ctx, detectorKey{}, d)
}

// watchInterval is the time between searches, and the default deadlock_timeout of PostgreSQL.
const watchInterval = time.Second

var errDeadlock = errors.New("deadlock")

// Watch is Await that also fails if the session becomes the victim of a deadlock that the shards cannot see.
func Watch(ctx context.Context, request func(ctx context.Context) error) error {
	return WatchUsers(ctx, Users{}, request)
}

// Users are the transactions that have begun up to Since and write to the table with the lock key Key. With Readers they are also those
// that hold it for a query.
type Users struct {
	Key     string
	Since   hlc.Timestamp
	Readers bool
	// Snapshots adds the transactions that could still write to the table with the definition of their snapshot.
	Snapshots bool
}

// Include reports whether a transaction is one of the users. One that waits for an advisory lock, and has used no table, is not:
// migration tools wait so for the one that builds an index.
func (u Users) Include(t *txn.OpenTransaction, awaitsAdvisoryLock func(session uint64) bool) bool {
	if t.Began > u.Since {
		return false
	}
	if u.Snapshots && t.KeepsSnapshot && !t.ReadOnly {
		if len(t.Objects) == 0 {
			return !awaitsAdvisoryLock(t.Session)
		}
		return !slices.ContainsFunc(t.Objects, func(l txn.ObjectLock) bool { return catalog.AreLocksOfTwoDatabases(l.Key, u.Key) })
	}
	return slices.ContainsFunc(t.Objects, func(l txn.ObjectLock) bool {
		return l.Key == u.Key && (l.Mode == lock.Add || (u.Readers && l.Mode.Join(lock.Add) == lock.Add))
	})
}

// WatchUsers is Watch for a request that takes no lock, but waits for the users of a table.
func WatchUsers(ctx context.Context, awaited Users, request func(ctx context.Context) error) error {
	d, _ := ctx.Value(detectorKey{}).(Detector)
	if d == nil {
		return Await(ctx, request)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var search sync.WaitGroup
	search.Add(1)
	first := time.AfterFunc(watchInterval, func() {
		defer search.Done()
		for !d.IsVictim(ctx) {
			select {
			case <-ctx.Done():
				return
			case <-time.After(watchInterval):
			}
		}
		cancel(errDeadlock)
	})
	d.BeginWatch(awaited)
	err := Await(ctx, request)
	d.EndWatch()
	if cancel(nil); !first.Stop() {
		search.Wait()
	}
	if err != nil && errors.Is(context.Cause(ctx), errDeadlock) {
		return sqlstate.New(sqlstate.DeadlockDetected, "deadlock detected").With("Sessions wait for each other's locks.", "")
	}
	return err
}
