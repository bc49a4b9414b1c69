package sequence_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/sequence"
)

func keep(t *testing.T, caches []*sequence.Cache) {
	var running sync.WaitGroup
	for _, c := range caches {
		running.Go(func() { c.Keep(t.Context()) })
	}
	t.Cleanup(running.Wait)
}

// A context that has ended shows that a call needs no request.
func TestBusySequenceNeverWaits(t *testing.T) {
	for _, pause := range []time.Duration{2 * time.Millisecond, 150 * time.Millisecond} {
		t.Run(fmt.Sprint(pause), func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				nodes, caches := startCaches(t, 3, true)
				keep(t, caches)
				q := create(t, nodes[0], ascending)
				ended, cancel := context.WithCancel(t.Context())
				cancel()
				last := int64(0)
				for i := range 300 {
					ctx := ended
					if time.Sleep(pause); i < 20 { // virtual time, in which renewals run
						ctx = t.Context()
					}
					if i >= 20 && i%50 == 0 {
						next(t, caches[2], q, 1)
					}
					list, err := caches[1].Next(ctx, nil, catalog.First, q, 1)
					require.NoError(t, err, i)
					require.Greater(t, list[0], last)
					last = list[0]
				}
			})
		})
	}
}

// At any moment of a renewal, setval decides the next number, also if the node does not hear of it.
func TestSetvalRevokesTheNumbersAhead(t *testing.T) {
	for _, revokes := range []bool{true, false} {
		t.Run(fmt.Sprint(revokes), func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				nodes, caches := startCaches(t, 3, revokes)
				keep(t, caches)
				for used := 8; used < 26; used++ {
					q := create(t, nodes[0], ascending)
					for range used {
						time.Sleep(time.Duration(used%2) * time.Millisecond) // with and without time for a renewal to end
						next(t, caches[1], q, 1)
					}
					require.NoError(t, caches[0].Set(t.Context(), nil, catalog.First, q, 1000, true))
					if !revokes {
						time.Sleep(2 * time.Second) // as Set does for a node that does not answer
					}
					require.Equal(t, []int64{1001}, next(t, caches[1], q, 1), used)
				}
			})
		})
	}
}

func TestRareSequenceHasNoGaps(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, caches := startCaches(t, 3, true)
		keep(t, caches)
		q := create(t, nodes[0], ascending)
		for i := range int64(12) {
			time.Sleep(time.Second) // the sequence is rarely used
			require.Equal(t, []int64{i + 1}, next(t, caches[i%3], q, 1))
		}
	})
}

// Calls that use up a block while its successor is being reserved get the successor.
func TestNumbersAheadAreNotLost(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, caches := startCaches(t, 3, true)
		keep(t, caches)
		q, last := create(t, nodes[0], ascending), int64(0)
		for _, n := range []int{10, 500, 10, 1024, 1024, 1024, 1024, 904, 1, 5000, 1} {
			list := next(t, caches[1], q, n)
			require.Equal(t, []int64{last + 1, last + int64(n)}, []int64{list[0], list[n-1]})
			last = list[n-1]
		}
		require.NoError(t, caches[1].ReturnUnused(t.Context(), catalog.First, q))
		require.Equal(t, []int64{last + 1}, next(t, caches[0], q, 1))
	})
}
