package sequence_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/sequence"
)

const oid = 7

// lend opens a loan with five numbers of a sequence.
func lend(t *testing.T, c *sequence.Cache, q *catalog.Sequence) (l *sequence.Loan, id uint64, spare *sequence.Spare) {
	l = new(sequence.Loan)
	list, err := c.Lend(t.Context(), l, catalog.First, oid, q, 5, 0)
	require.NoError(t, err)
	require.Len(t, list, 5)
	id, spares := c.Open(l, nil)
	return l, id, &spares[0]
}

func TestUnusedNumbersOfALoanReturn(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, caches := startCaches(t, 1, true)
		for _, increment := range []int64{1, -3} {
			for used := range 6 {
				q := create(t, nodes[0], catalog.Sequence{Start: increment, Increment: increment, Min: math.MinInt64, Max: math.MaxInt64})
				l, _, spare := lend(t, caches[0], q)
				first := spare.Numbers[0]
				caches[0].Close(l, sequence.AddDraw(nil, oid, spare.Take(used)))
				require.Equal(t, []int64{first + int64(used)*increment}, next(t, caches[0], q, 1))
			}
		}
	})
}

func TestRepeatedOrLateBorrowingIsRefused(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, caches := startCaches(t, 2, true)
		q := create(t, nodes[0], ascending)
		l, id, spare := lend(t, caches[0], q)
		borrow := func(used []sequence.Draw) (sequence.Spare, error) {
			return caches[1].Borrow(t.Context(), nodes[0].Runner.Node.ID(), id, catalog.First, q, used[0], 1)
		}
		used := sequence.AddDraw(nil, oid, spare.Take(2))
		again, err := borrow(used)
		require.NoError(t, err)
		require.Equal(t, used[0].Last+1, again.Numbers[0])
		_, err = borrow(used)
		require.Error(t, err)
		used = sequence.AddDraw(used, oid, again.Take(1))
		caches[0].Close(l, used)
		_, err = borrow(used)
		require.Error(t, err)
		require.Equal(t, []int64{used[0].Last + 1}, next(t, caches[0], q, 1))
	})
}

func TestLentNumbersEndWithAResetOrTheirLease(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, caches := startCaches(t, 3, true)
		q := create(t, nodes[0], ascending)
		l, _, spare := lend(t, caches[0], q)
		require.True(t, caches[1].IsValid(catalog.First, q, spare, time.Now()))
		require.False(t, caches[1].IsValid(catalog.First, q, spare, time.Now().Add(2*time.Second)))
		require.NoError(t, caches[2].Set(t.Context(), nil, catalog.First, q, 100, true))
		require.False(t, caches[1].IsValid(catalog.First, q, spare, time.Now()))
		caches[0].Close(l, nil)
		require.Equal(t, []int64{101}, next(t, caches[0], q, 1))
		_, _, spare = lend(t, caches[0], q)
		require.True(t, caches[1].IsValid(catalog.First, q, spare, time.Now()))
	})
}
