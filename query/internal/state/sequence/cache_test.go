package sequence_test

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/internal/state/sequence"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// startCaches starts a cluster, and returns the cache of each node. Without revokes, a node keeps its blocks when it is
// asked to drop them.
func startCaches(t *testing.T, count int, revokes bool) (nodes []testnodes.Node, caches []*sequence.Cache) {
	_, nodes = testnodes.StartRunners(t, count, nil)
	for _, n := range nodes {
		cache := sequence.NewCache(n.Runner, func() map[string]bool { return nil })
		n.Client.OnAnnounce(func(subject string, at hlc.Timestamp) hlc.Timestamp {
			if revokes {
				cache.DropBlock(subject, at)
			}
			return 0
		})
		cache.Serve()
		caches = append(caches, cache)
	}
	return nodes, caches
}

func create(t *testing.T, n testnodes.Node, q catalog.Sequence) (created *catalog.Sequence) {
	t.Helper()
	q.Name, q.Type = fmt.Sprint("s", len(slices.Collect(n.Schema(t).AllSequences()))), value.Int8
	require.NoError(t, n.Database.Change(t.Context(), func(tx *txn.Tx, schema *catalog.Schema) (err error) {
		created, _, err = schema.CreateSequence(tx, q)
		return err
	}))
	return created
}

func next(t *testing.T, c *sequence.Cache, q *catalog.Sequence, n int) []int64 {
	t.Helper()
	list, err := c.Next(t.Context(), nil, catalog.First, q, n)
	require.NoError(t, err)
	return list
}

// holdBlock takes two numbers one by one. The second comes from a block of two, so the node keeps an unused number.
func holdBlock(t *testing.T, c *sequence.Cache, q *catalog.Sequence) {
	t.Helper()
	next(t, c, q, 1)
	next(t, c, q, 1)
}

// ascending lets each node have a block.
var ascending = catalog.Sequence{Start: 1, Increment: 1, Min: 1, Max: math.MaxInt64, Cache: 2}

func TestBlocksEndAtBoundsWithoutOverflow(t *testing.T) {
	for _, count := range []int{1, 2} {
		t.Run(fmt.Sprint("nodes=", count), func(t *testing.T) { testBounds(t, count) })
	}
}

func testBounds(t *testing.T, count int) {
	virtualtime.Test(t, func(t *testing.T) {
		const low, high = math.MinInt64, math.MaxInt64
		nodes, caches := startCaches(t, count, true)
		for _, c := range []struct {
			increment, min, max int64
			numbers             []int64 // from the start to the end
			wrapsTo             int64
		}{
			{1, low, high, []int64{high - 3, high - 2, high - 1, high}, low},
			{-1, low, high, []int64{low + 3, low + 2, low + 1, low}, high},
			{high, low, high, []int64{low, -1, high - 1}, low},
			{low, low, high, []int64{high, -1}, high},
			{3, 0, 12, []int64{1, 4, 7, 10}, 0},
			{-3, -12, 0, []int64{-1, -4, -7, -10}, 0},
		} {
			definition := catalog.Sequence{Start: c.numbers[0], Increment: c.increment, Min: c.min, Max: c.max}
			q := create(t, nodes[0], definition)
			for _, want := range c.numbers {
				require.Equal(t, []int64{want}, next(t, caches[0], q, 1), "%+v", c)
			}
			for range 2 {
				_, err := caches[0].Next(t.Context(), nil, catalog.First, q, 1)
				require.Equal(t, sqlstate.SequenceLimitExceeded, sqlstate.Of(err), "%+v", c)
			}
			definition.Cycle = true
			got := next(t, caches[0], create(t, nodes[0], definition), len(c.numbers)+2)
			require.Equal(t, append(c.numbers, c.wrapsTo, c.wrapsTo+c.increment), got, "%+v", c)
		}
	})
}

func TestConcurrentNodesNeverShareNumber(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, caches := startCaches(t, 2, true)
		q := create(t, nodes[0], ascending)
		lists := make([][]int64, 4)
		var clients errgroup.Group
		for i := range lists {
			clients.Go(func() error {
				for n := range 30 {
					numbers, err := caches[i%2].Next(t.Context(), nil, catalog.First, q, 1+n%3)
					if err == nil && n%7 == i {
						err = caches[i%2].ReturnUnused(t.Context(), catalog.First, q)
					}
					if err != nil {
						return err
					}
					lists[i] = append(lists[i], numbers...)
				}
				return nil
			})
		}
		require.NoError(t, clients.Wait())
		for _, list := range lists {
			require.IsIncreasing(t, list)
		}
		require.IsIncreasing(t, slices.Sorted(slices.Values(slices.Concat(lists...))))
	})
}

// The leaseholder serves all nodes from one reservation, and concurrent calls of a node share requests.
func TestOrderedCallsWriteNothing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, caches := startCaches(t, 3, true)
		ordered := ascending
		ordered.Cache = 0
		q := create(t, nodes[0], ordered)
		stored := func() (state catalog.SequenceState) {
			nodes[0].Commit(t, func(tx *txn.Tx) (err error) {
				state, err = catalog.First.SequenceState(t.Context(), tx, q, false)
				return err
			})
			return state
		}
		next(t, caches[0], q, 1)
		before := stored()
		for i := range int64(9) {
			require.Equal(t, []int64{i + 2}, next(t, caches[i%3], q, 1))
		}
		lists := make([][]int64, 9)
		var calls errgroup.Group
		for i := range lists {
			calls.Go(func() (err error) {
				lists[i], err = caches[1+i%2].Next(t.Context(), nil, catalog.First, q, 2)
				return err
			})
		}
		require.NoError(t, calls.Wait())
		for i, n := range slices.Sorted(slices.Values(slices.Concat(lists...))) {
			require.EqualValues(t, i+11, n)
		}
		require.Equal(t, before, stored())
	})
}

func TestSetRevokesBlocksOfOtherNodes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, caches := startCaches(t, 2, true)
		q := create(t, nodes[0], ascending)
		holdBlock(t, caches[1], q)
		require.NoError(t, caches[0].Set(t.Context(), nil, catalog.First, q, 100, false))
		require.Equal(t, []int64{100}, next(t, caches[1], q, 1))
	})
}

func TestBlockOfNodeThatMissesResetExpires(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, caches := startCaches(t, 2, false)
		reset, untouched := create(t, nodes[0], ascending), create(t, nodes[0], ascending)
		holdBlock(t, caches[1], reset)
		holdBlock(t, caches[1], untouched)
		require.NoError(t, caches[0].Set(t.Context(), nil, catalog.First, reset, 100, true))
		time.Sleep(3 * time.Second) // longer than the lease of a block
		require.Equal(t, []int64{101}, next(t, caches[1], reset, 1))
		require.Equal(t, []int64{3}, next(t, caches[1], untouched, 1), "the lease is extended")
	})
}

func TestUnusedNumbersReturnOnlyToUnchangedSequence(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, caches := startCaches(t, 2, false)
		for want, meanwhile := range map[int64]func(q *catalog.Sequence){
			3: func(*catalog.Sequence) {},
			4: func(q *catalog.Sequence) { // to the end of the block, so that only the count of resets differs
				require.NoError(t, caches[0].Set(t.Context(), nil, catalog.First, q, 3, true))
			},
			5: func(q *catalog.Sequence) { next(t, caches[0], q, 1) },
		} {
			q := create(t, nodes[0], ascending)
			holdBlock(t, caches[1], q)
			meanwhile(q)
			require.NoError(t, caches[1].ReturnUnused(t.Context(), catalog.First, q))
			require.Equal(t, []int64{want}, next(t, caches[1], q, 1))
		}
	})
}

func TestResetInTransactionIsPrivate(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, caches := startCaches(t, 1, true)
		ctx, cache, q := t.Context(), caches[0], create(t, nodes[0], ascending)
		holdBlock(t, cache, q)
		tx, err := nodes[0].Client.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		require.NoError(t, catalog.First.SetSequence(tx, q, catalog.SequenceState{Last: 100}))
		own, err := cache.Next(ctx, tx, catalog.First, q, 2)
		require.NoError(t, err)
		require.Equal(t, []int64{100, 101}, own)
		tx.Rollback(ctx)

		last, called, err := cache.Last(ctx, nil, catalog.First, q)
		require.NoError(t, err)
		require.True(t, called)
		require.EqualValues(t, 2, last, "not the end of the block")
		require.Equal(t, []int64{3, 4}, next(t, cache, q, 2))
	})
}

func TestSetvalChangesCurrvalButNotLastval(t *testing.T) {
	var h sequence.History
	h.NoteNext(1, 10)
	h.NoteSet(2, 20)
	require.EqualValues(t, 1, h.LastSequence())
	n, _ := h.Current(2)
	require.EqualValues(t, 20, n)
	h.Discard()
	_, found := h.Current(1)
	require.False(t, found)
	require.Zero(t, h.LastSequence())
}
