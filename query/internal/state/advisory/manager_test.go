package advisory_test

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/internal/state/advisory"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// startManagers starts a cluster, and returns the manager of each node.
func startManagers(t *testing.T, count int) (nodes []testnodes.Node, managers []*advisory.Manager) {
	_, nodes = testnodes.StartRunners(t, count, nil)
	for _, n := range nodes {
		m := advisory.NewManager(n.Runner)
		n.Client.OnAnnounce(func(subject string, _ hlc.Timestamp) hlc.Timestamp {
			m.Wake(subject)
			return 0
		})
		managers = append(managers, m)
	}
	return nodes, managers
}

func newLocks(m *advisory.Manager) *advisory.Locks { return new(m.NewLocks(nil)) }

func exclusive(numbers ...int64) advisory.Name {
	return advisory.NameOf("", advisory.Exclusive, numbers...)
}

func try(t *testing.T, l *advisory.Locks, name advisory.Name, scope advisory.Scope) bool {
	t.Helper()
	granted, err := l.Acquire(t.Context(), name, scope, false)
	require.NoError(t, err)
	return granted
}

func stored(t *testing.T, m *advisory.Manager) []advisory.StoredLock {
	t.Helper()
	list, err := m.List(t.Context(), "")
	require.NoError(t, err)
	return list
}

// A hold is one acquisition in the model of TestLocksEqualListOfAcquisitions.
type hold struct {
	session int
	number  int64
	mode    advisory.Mode
	scope   advisory.Scope
}

func (h hold) conflicts(other hold) bool {
	return h.session != other.session && h.number == other.number && (h.mode == advisory.Exclusive || other.mode == advisory.Exclusive)
}

func TestLocksEqualListOfAcquisitions(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		ctx, rng := t.Context(), rand.New(rand.NewPCG(seed, 1))
		_, managers := startManagers(t, 2)
		sessions := []*advisory.Locks{newLocks(managers[0]), newLocks(managers[0]), newLocks(managers[1])}
		modes, scopes := []advisory.Mode{advisory.Shared, advisory.Exclusive}, []advisory.Scope{advisory.ForSession, advisory.ForTransaction}
		var model []hold
		for range 200 {
			h := hold{rng.IntN(len(sessions)), rng.Int64N(2), modes[rng.IntN(2)], scopes[rng.IntN(2)]}
			locks, name := sessions[h.session], advisory.NameOf("", h.mode, h.number)
			switch rng.IntN(5) {
			case 0:
				if h.scope == advisory.ForSession {
					locks.UnlockAll(ctx)
				} else {
					locks.EndTransaction(ctx)
				}
				model = slices.DeleteFunc(model, func(o hold) bool { return o.session == h.session && o.scope == h.scope })
			case 1, 2:
				h.scope = advisory.ForSession
				i := slices.Index(model, h)
				require.Equal(t, i >= 0, locks.Unlock(ctx, name), "unlock %v with %v", h, model)
				if i >= 0 {
					model = slices.Delete(model, i, i+1)
				}
			default:
				free := !slices.ContainsFunc(model, h.conflicts)
				require.Equal(t, free, try(t, locks, name, h.scope), "lock %v with %v", h, model)
				if free {
					model = append(model, h)
				}
			}
		}
		for _, locks := range sessions {
			locks.Close(ctx)
		}
		require.Empty(t, stored(t, managers[0]))
	})
}

func TestWaiterThatGivesUpLeavesNoClaim(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		_, managers := startManagers(t, 1)
		holder, waiter := newLocks(managers[0]), newLocks(managers[0])
		require.True(t, try(t, holder, exclusive(1), advisory.ForSession))
		_, err := waiter.Acquire(lockwait.WithTimeout(t.Context(), 100*time.Millisecond), exclusive(1), advisory.ForSession, true)
		require.Equal(t, sqlstate.LockNotAvailable, sqlstate.Of(err))
		holder.Close(t.Context())
		require.Empty(t, stored(t, managers[0]))
	})
}

func TestRetriedReleaseSparesNewAcquisition(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		_, managers := startManagers(t, 1)
		holder, other := newLocks(managers[0]), newLocks(managers[0])
		require.True(t, try(t, holder, exclusive(1), advisory.ForSession))
		require.True(t, try(t, holder, exclusive(2), advisory.ForSession))
		holder.Abandon()
		require.True(t, try(t, holder, exclusive(1), advisory.ForSession))
		managers[0].RemoveAbandonedClaims(t.Context())
		require.False(t, try(t, other, exclusive(1), advisory.ForSession))
		require.True(t, try(t, other, exclusive(2), advisory.ForSession))
	})
}

func TestLockOfTemporaryTablesLastsUntilClose(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		_, managers := startManagers(t, 2)
		ctx, locks := t.Context(), newLocks(managers[0])
		isLocked := func() bool {
			locked, err := managers[1].IsTemporaryLocked(ctx, 7)
			require.NoError(t, err)
			return locked
		}
		require.NoError(t, locks.LockTemporary(ctx, 7))
		require.Equal(t, hlc.Max, locks.Expiry(), "it does not limit commits")
		require.Empty(t, stored(t, managers[0]), "it is not in pg_locks")
		locks.UnlockAll(ctx)
		locks.EndTransaction(ctx)
		require.True(t, isLocked())
		locks.Close(ctx)
		require.False(t, isLocked())
	})
}

func TestHolderCannotCommitAfterLosingItsLease(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, managers := startManagers(t, 2)
		managers[0].SetLeaseDuration(time.Second)
		var ended atomic.Bool
		ctx, holder, waiter := t.Context(), new(managers[0].NewLocks(func() { ended.Store(true) })), newLocks(managers[1])
		require.True(t, try(t, holder, exclusive(1), advisory.ForSession))
		write := func() error {
			return nodes[0].Run(holder.WithLease(ctx), txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(catalog.Prefix+"k", nil) })
		}
		require.NoError(t, write())

		managers[0].FreezeLease()
		granted, err := waiter.Acquire(ctx, exclusive(1), advisory.ForSession, true)
		require.NoError(t, err)
		require.True(t, granted)
		require.NoError(t, holder.Check(), "the holder has not noticed yet")
		require.Error(t, write())

		require.NoError(t, managers[0].RenewLease(ctx))
		require.True(t, ended.Load())
		require.Equal(t, sqlstate.AdminShutdown, sqlstate.Of(holder.Check()))
		require.Error(t, write(), "a new lease does not revive old locks")
	})
}

// The sessions that queue for a lock also wait for each other at its row. In the wait graph that would close cycles which are no deadlocks.
func TestChangesOfLocksBelongToNoSession(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, managers := startManagers(t, 1)
		slow, err := nodes[0].Client.Begin(t.Context(), txn.TxOptions{})
		require.NoError(t, err)
		_, _, err = slow.GetForUpdate(t.Context(), catalog.AdvisoryKey("", 1))
		require.NoError(t, err)
		l, acquired := newLocks(managers[0]), make(chan error)
		go func() {
			_, err := l.Acquire(runner.WithSession(t.Context(), l.SessionID()), exclusive(1), advisory.ForSession, true)
			acquired <- err
		}()
		time.Sleep(100 * time.Millisecond)
		open := nodes[0].Client.OpenTransactions()
		slow.Rollback(t.Context())
		require.NoError(t, <-acquired)
		l.Close(t.Context())
		require.False(t, slices.ContainsFunc(open, func(o txn.OpenTransaction) bool { return o.Session != 0 }))
	})
}

func TestClaimOfAnEarlierGuest(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		_, managers := startManagers(t, 3)
		origin := newLocks(managers[0])
		earlier, later := new(managers[1].LocksFor(origin.SessionID())), new(managers[2].LocksFor(origin.SessionID()))
		defer origin.Close(t.Context())
		require.True(t, try(t, earlier, exclusive(1), advisory.ForTransaction))
		require.True(t, try(t, earlier, exclusive(2), advisory.ForTransaction))
		_, err := later.Acquire(t.Context(), exclusive(1), advisory.ForTransaction, false)
		require.ErrorIs(t, err, advisory.ErrClaimedElsewhere)
		require.True(t, try(t, origin, exclusive(1), advisory.ForTransaction))
		origin.EndTransaction(t.Context())

		origin.DisownGuests()
		origin.ReleaseGuests(t.Context(), "")
		require.False(t, try(t, origin, exclusive(2), advisory.ForTransaction), "the guest may still commit")
		earlier.Close(t.Context())
		require.Empty(t, stored(t, managers[0]))
	})
}
