package txn_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

var bothShards = []txn.Call{{Start: "00/a", End: "00/c"}, {Start: "90/a", End: "90/c"}}

// bootQuiet is bootCounting with a row in each shard, and no recent write.
func bootQuiet(t *testing.T, service string) (*world, *txn.Client, *callCounter) {
	t.Helper()
	w, client, calls := bootCounting(t, service)
	w.put(client, "00/a", "v")
	w.put(client, "90/a", "v")
	time.Sleep(1500 * time.Millisecond) // of virtual time
	return w, client, calls
}

// countHere returns the answer of ComputeHere for the first shard, or "declined".
func countHere(t *testing.T, tx *txn.Tx) string {
	t.Helper()
	answers, err := tx.ComputeHere(t.Context(), "count", bothShards)
	if assert.NoError(t, err) && answers != nil {
		return string(answers[0])
	}
	return "declined"
}

func TestComputeHereDeclines(t *testing.T) {
	t.Parallel()
	for _, why := range []string{"nothing", "strict", "own write", "recent write", "lagging replica", "intent"} {
		virtualtime.Run(t, why, func(t *testing.T) {
			level := txn.Serializable
			w, client, calls := bootQuiet(t, "")
			switch why {
			case "strict":
				level = txn.Strict
			case "lagging replica":
				calls.lagging.Store(uint64(w.Node(calls.far).ID()))
				w.put(client, "00/b", "v")
			case "recent write":
				w.put(client, "01", "v")
			case "intent":
				require.NoError(t, txn.WriteOrphanIntentVia(t.Context(), w.Node(1), w.orphan(1, "90/b"), "90/b"))
			}
			time.Sleep(10 * time.Millisecond)
			tx := w.beginAtLevel(client, level)
			defer tx.Rollback(t.Context())
			if why == "own write" {
				require.NoError(t, tx.Put("90/b", nil))
			}
			require.Equal(t, why != "nothing", countHere(t, tx) == "declined")
		})
	}
}

// Transactions share their barriers. What the replicas have answered stays true for each of them, although a writer's clock is behind,
// and its commit validates it.
func TestSharedBarriersCoverAllTheirReads(t *testing.T) {
	t.Parallel()
	for _, event := range []string{"none", "transfer", "split"} {
		virtualtime.Run(t, event, func(t *testing.T) {
			w, client, calls := bootQuiet(t, "txn.barriers")
			low, _ := w.leader("00")
			third := 1
			for w.Node(third) == low || third == calls.far {
				third++
			}
			time.Sleep(300 * time.Millisecond) // the search for the leader has written
			writer, clock := w.client(third, txn.ClientOptions{}), w.parts[calls.far-1].Clock()
			readers := make([]*txn.Tx, 8)
			var work sync.WaitGroup
			for i := range readers {
				require.NoError(t, clock.Observe(clock.Now().Add(25*time.Millisecond)))
				readers[i] = w.beginAtLevel(client, txn.Serializable)
				work.Go(func() {
					if got := countHere(t, readers[i]); i > 0 { // the first read ahead of the clock needs a command, which the replica lacks
						assert.Equal(t, fmt.Sprint("1 rows on node ", w.Node(calls.far).ID()), got)
					}
				})
				if i == 0 {
					work.Wait()
					time.Sleep(5 * time.Millisecond)
					calls.Store(0)
				}
				time.Sleep(100 * time.Microsecond)
			}
			work.Wait()
			require.LessOrEqual(t, calls.Load(), int64(4), "two rounds")
			switch event {
			case "transfer":
				w.transferTo(third)
			case "split":
				_, err := w.Node(1).Split(t.Context(), "00/")
				require.NoError(t, err)
			}
			w.put(writer, "00/b", "new")
			later := w.beginAt(client, readers[len(readers)-1].At(), false)
			requireReads(t, later, "00/b", "")
			later.Rollback(t.Context())
			readers[0].Rollback(t.Context())
			for _, tx := range readers[1:] {
				require.NoError(t, tx.Put("01", nil))
				require.ErrorAs(t, tx.Commit(t.Context()), new(*txn.AbortedError))
			}
		})
	}
}

func TestCallsForOneNodeShareRequest(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, client, calls := bootQuiet(t, "txn.compute.logged")
		high, _ := w.leader("90")
		w.transferTo(1 + slices.Index(w.Nodes(), high))
		w.put(client, "00/b", "v")
		tx := w.beginAtLevel(client, txn.Serializable)
		defer tx.Rollback(t.Context())
		answers, err := tx.Compute(t.Context(), "count", bothShards)
		require.NoError(t, err)
		require.Equal(t, fmt.Sprintf("[2 rows on node %[1]d 1 rows on node %[1]d]", high.ID()), fmt.Sprintf("%s", answers))
		require.Zero(t, calls.Load(), "calls with a request of their own")
	})
}
