package txn_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// readUntilBarrier reads absent keys until a barrier has had time to arrive, and returns how many it has read.
func readUntilBarrier(t *testing.T, tx *txn.Tx) int {
	t.Helper()
	const reads = 20
	for i := range reads {
		_, found, err := tx.Get(t.Context(), fmt.Sprint("00/absent/", i))
		require.NoError(t, err)
		require.False(t, found)
	}
	return reads
}

func requireReads(t *testing.T, tx *txn.Tx, key, want string) {
	t.Helper()
	value, _, err := tx.Get(t.Context(), key)
	require.NoError(t, err)
	require.Equal(t, want, string(value))
}

func TestReplicaAnswersAfterReadBarrier(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		level txn.Level
		local bool
	}{"serializable": {txn.Serializable, true}, "strict": {txn.Strict, false}} {
		virtualtime.Run(t, name, func(t *testing.T) {
			w, client, gets := bootCounting(t, "txn.get")
			w.put(client, "00/a", "latest")
			tx := w.beginAtLevel(client, c.level)
			defer tx.Rollback(t.Context())
			served := w.Node(gets.far).Ops()
			reads := readUntilBarrier(t, tx)
			requireReads(t, tx, "00/a", "latest")
			if c.local {
				require.EqualValues(t, int64(reads+1)-gets.Load(), w.Node(gets.far).Ops()-served, "they count as load")
				require.LessOrEqual(t, gets.Load(), int64(4))
			} else {
				require.EqualValues(t, reads+1, gets.Load())
			}
		})
	}
}

// What a replica has answered stays true: an older transaction cannot write below it, whichever leaseholder it asks. The reader's commit
// validates it.
func TestReadsAtBarrierAreSerializable(t *testing.T) {
	t.Parallel()
	for _, event := range []string{"none", "transfer", "split"} {
		virtualtime.Run(t, event, func(t *testing.T) {
			w, client, gets := bootCounting(t, "txn.get")
			w.put(client, "00/a", "old")
			third := 1
			for low, _ := w.leader("00"); w.Node(third) == low || third == gets.far; {
				third++
			}
			writer, clock := w.client(third, txn.ClientOptions{}), w.parts[gets.far-1].Clock()
			time.Sleep(time.Second)                                                  // of virtual time, until no write is ahead of the clocks
			require.NoError(t, clock.Observe(clock.Now().Add(200*time.Millisecond))) // ahead of the writer's
			tx := w.beginAtLevel(client, txn.Serializable)
			readUntilBarrier(t, tx)
			asked := gets.Load()
			requireReads(t, tx, "00/a", "old")
			require.Equal(t, asked, gets.Load(), "the replica has answered")
			switch event {
			case "transfer":
				w.transferTo(third)
			case "split":
				_, err := w.Node(1).Split(t.Context(), "00/")
				require.NoError(t, err)
			}
			w.put(writer, "00/a", "new")
			time.Sleep(10 * time.Millisecond) // of virtual time, for the replica to apply it
			requireReads(t, tx, "00/a", "old")
			require.NoError(t, tx.Put("00/b", nil))
			require.ErrorAs(t, tx.Commit(t.Context()), new(*txn.AbortedError))
		})
	}
}

// A write below the read timestamp that is proposed but not yet applied delays the barrier.
func TestBarrierWaitsForWritesInFlight(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, client, gets := bootCounting(t, "txn.get")
		w.put(client, "00/a", "old")
		time.Sleep(time.Second) // of virtual time, until no write is ahead of the clocks
		gets.lagging.Store(allNodes)
		written := make(chan error)
		go func() {
			written <- client.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put("00/a", []byte("new")) })
		}()
		time.Sleep(5 * time.Millisecond) // of virtual time, until it is proposed
		tx := w.beginAtLevel(client, txn.Serializable)
		defer tx.Rollback(t.Context())
		readUntilBarrier(t, tx)
		gets.lagging.Store(0)
		requireReads(t, tx, "00/a", "new")
		require.NoError(t, <-written)
	})
}

// A replica that lacks a commit below the read timestamp does not answer.
func TestLaggingReplicaDoesNotAnswer(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, client, gets := bootCounting(t, "txn.get")
		w.put(client, "00/a", "old")
		time.Sleep(10 * time.Millisecond) // of virtual time, for the replica to apply it
		gets.lagging.Store(uint64(w.Node(gets.far).ID()))
		w.put(client, "00/a", "new")
		tx := w.beginAtLevel(client, txn.Serializable)
		defer tx.Rollback(t.Context())
		reads := readUntilBarrier(t, tx)
		requireReads(t, tx, "00/a", "new")
		require.EqualValues(t, reads+1, gets.Load())
	})
}

// A program runs on the replica if it reads few rows, and sees the transaction's writes there too. Its reads are validated.
func TestProgramRunsAtBarrier(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, client, calls := bootCounting(t, "")
		require.NoError(t, client.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) (err error) {
			for i := range 1000 {
				err = errors.Join(err, tx.Put(fmt.Sprintf("00/row/%03d", i), nil))
			}
			return err
		}))
		tx := w.beginAtLevel(client, txn.Serializable)
		readUntilBarrier(t, tx)
		require.NoError(t, tx.Delete("00/row/005"))
		leader, _ := w.leader("00")
		for end, want := range map[string]string{
			"00/row/010": fmt.Sprint("9 rows on node ", w.Node(calls.far).ID()),
			"00/row/900": fmt.Sprint("899 rows on node ", leader.ID()),
		} {
			answers, err := tx.ComputeOverWrites(t.Context(), "count", []txn.Call{{Start: "00/row/", End: end}})
			require.NoError(t, err)
			require.Equal(t, want, string(answers[0]))
		}
		tx.Rollback(t.Context())

		tx = w.beginAtLevel(client, txn.Serializable)
		readUntilBarrier(t, tx)
		answers, err := tx.Compute(t.Context(), "count", []txn.Call{{Start: "00/row/", End: "00/row/010"}})
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint("10 rows on node ", w.Node(calls.far).ID()), string(answers[0]))
		w.put(client, "00/row/005a", "phantom")
		require.NoError(t, tx.Put("00/b", nil))
		require.ErrorAs(t, tx.Commit(t.Context()), new(*txn.AbortedError))
	})
}

// countRows is a program that says how many rows it has read, and where.
func countRows(_ context.Context, rows *txn.Rows, _ []byte) ([]byte, error) {
	n := 0
	start, end := rows.Span()
	err := rows.Scan(start, end, func(string, []byte) bool { n++; return true })
	node, _ := rows.Replica()
	return fmt.Append(nil, n, " rows on node ", node), err
}
