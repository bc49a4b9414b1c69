package lock

import (
	"errors"
	"fmt"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn/id"
)

func TestTableIsFull(t *testing.T) {
	table := newTable(t, Options{MaxWaiting: 1, MaxLocks: 3})
	acquireNow(t, table, 1, "k", Exclusive)
	first := acquireLater(t, table, 2, "k", Shared)
	var full *OverloadError
	require.ErrorAs(t, table.Acquire(t.Context(), txn(3), "k", Shared), &full)
	require.Equal(t, OverloadError{Owner: txn(3), Key: "k", Locks: 1, Waiting: 1}, *full)
	require.NoError(t, table.check())
	acquireNow(t, table, 3, "l", Shared)
	require.ErrorAs(t, table.Acquire(t.Context(), txn(3), "m", Shared), &full)
	require.Equal(t, OverloadError{Owner: txn(3), Key: "m", Locks: 2, Waiting: 1}, *full)
	require.ErrorAs(t, table.Prepare(txn(3), Exclusive, "l", "m"), &full)
	require.NoError(t, table.check())
	acquireNow(t, table, 3, "l", Exclusive)
	require.NoError(t, table.Prepare(txn(3), Exclusive, "l"))
	require.NoError(t, table.Restore(txn(4), Exclusive, "m", "n"), "the log is the truth")
	require.NoError(t, table.Prepare(txn(3), Exclusive, "l"), "which takes nothing more")
	table.ReleaseAll(txn(1))
	require.NoError(t, result(t, first))
	require.NoError(t, table.check())
}

func TestClose(t *testing.T) {
	table := newTable(t, Options{})
	acquireNow(t, table, 1, "k", Exclusive)
	waiter := acquireLater(t, table, 2, "k", Shared)
	moved := errors.New("another node leads")
	table.Close(moved)
	table.Close(errors.New("a second time"))
	require.ErrorIs(t, result(t, waiter), moved)
	require.ErrorIs(t, table.Acquire(t.Context(), txn(3), "l", Shared), moved)
	require.ErrorIs(t, table.AcquireAll(t.Context(), txn(3), []string{"l"}, Shared), moved)
	require.ErrorIs(t, table.Prepare(txn(3), Exclusive, "l"), moved)
	require.ErrorIs(t, table.Restore(txn(3), Exclusive, "l"), moved)
	require.ErrorIs(t, table.Check(txn(1)), moved)
	require.False(t, table.Abort(txn(1), moved))
	table.Release(txn(1), "k")
	table.ReleaseAll(txn(1))
	table.Forget(txn(1))
	require.Empty(t, table.Holders("k"))
	require.Empty(t, table.Waits())
	require.Empty(t, table.WaitsFor(txn(2)))
	require.Zero(t, table.Stats().Locks+table.Stats().Waiting)
	require.Panics(t, func() { newTable(t, Options{}).Close(nil) })
}

func TestRefusesBadInput(t *testing.T) {
	for text, o := range map[string]Options{
		"lock: MaxLocks is -1, expected at least 1":   {MaxLocks: -1},
		"lock: MaxWaiting is -1, expected at least 1": {MaxWaiting: -1},
		"lock: MaxEnded is -1, expected at least 1":   {MaxEnded: -1},
		"lock: Policy is 4, expected 0 to 3":          {Policy: 4},
	} {
		_, err := New(o)
		require.EqualError(t, err, text)
	}
	table := newTable(t, Options{})
	ctx := t.Context()
	require.EqualError(t, table.Acquire(ctx, id.Key{}, "k", Shared), "lock: the transaction ID of the owner is zero")
	for _, mode := range []Mode{0, modes} {
		text := fmt.Sprintf("lock: transaction 1.1.1@0.000000+101: mode is %d, expected 1 to 11", mode)
		require.EqualError(t, table.Acquire(ctx, txn(1), "k", mode), text)
		require.EqualError(t, table.AcquireAll(ctx, txn(1), nil, mode), text)
		require.EqualError(t, table.Prepare(txn(1), mode, "k"), text)
	}
	for _, mode := range []Mode{Shared, Update} {
		text := fmt.Sprintf("lock: transaction 1.1.1@0.000000+101: prepared %v, expected exclusive or add", mode)
		require.EqualError(t, table.Prepare(txn(1), mode, "k"), text)
		require.EqualError(t, table.Restore(txn(1), mode, "k"), text)
	}
	require.NoError(t, table.Prepare(txn(1), Add))
	require.NoError(t, table.check())
}

// The table frees memory after a peak.
func TestMemory(t *testing.T) {
	table := newTable(t, Options{})
	for i := range 2 * maxSpares {
		now1 := fmt.Sprint(i)
		require.NoError(t, table.Acquire(t.Context(), txn(1+i), now1, Exclusive))
		require.NoError(t, table.Acquire(t.Context(), txn(1+i), "all", Shared))
	}
	for i := range 2 * maxSpares {
		table.ReleaseAll(txn(1 + i))
	}
	require.NoError(t, table.check())
	require.Len(t, table.freeHolds, maxSpares)
	require.Len(t, table.freeOwners, maxSpares)
	require.Len(t, table.freeQueues, maxSpares)
	table.freeOwners, table.freeQueues = nil, nil
	for i := range largeList + 1 {
		require.NoError(t, table.Acquire(t.Context(), txn(1+i), "all", Shared))
	}
	for i := range largeList + 1 {
		table.ReleaseAll(txn(1 + i))
	}
	require.Empty(t, table.freeQueues)
	table.freeOwners = nil
	for i := range largeList + 1 {
		require.NoError(t, table.Acquire(t.Context(), txn(1), fmt.Sprint(i), Exclusive))
	}
	table.ReleaseAll(txn(1))
	require.Zero(t, cap(table.freeOwners[0].holds))
	require.NoError(t, table.Acquire(t.Context(), txn(1), "k", Exclusive)) // frees memory
	table.ReleaseAll(txn(1))
	require.Zero(t, testing.AllocsPerRun(100, func() {
		require.NoError(t, table.Acquire(t.Context(), txn(1), "k", Exclusive))
		table.ReleaseAll(txn(1))
	}))
}

func TestTableShrinksAfterManyLocks(t *testing.T) {
	table, err := New(Options{})
	require.NoError(t, err)
	large, small, other := id.Key{Start: 1, Node: 1}, id.Key{Start: 2, Node: 1}, id.Key{Start: 3, Node: 1}
	require.True(t, table.AcquireFree(small, []string{"kept"}, Exclusive))
	for i := range 20 * maxSpares {
		require.True(t, table.AcquireFree(large, []string{strconv.Itoa(i)}, Exclusive))
	}
	table.ReleaseAll(large)
	require.Less(t, table.mostKeys, maxSpares)
	require.False(t, table.AcquireFree(other, []string{"kept"}, Exclusive))
	require.True(t, table.AcquireFree(other, []string{"0"}, Exclusive))
}
