package txn_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// orphan returns a new transaction of a node that no client coordinates.
func (w *world) orphan(node int, anchor string) id.Txn {
	w.t.Helper()
	w.seq++
	n := w.Node(node)
	return id.Txn{Key: id.Key{Node: uint64(n.ID()), Epoch: n.Epoch(), Seq: 1<<40 + w.seq, Start: w.parts[node-1].Clock().Now()}, Anchor: anchor}
}

func putOf(key, value string) mvcc.Write {
	return mvcc.Write{Key: key, Kind: mvcc.Put, Value: []byte(value)}
}

// requireRefusal requires a Refusal with a reason.
func (w *world) requireRefusal(err error, why ...txn.Reason) {
	w.t.Helper()
	var no *txn.Refusal
	require.ErrorAs(w.t, err, &no)
	require.Contains(w.t, why, no.Reason)
}

// read returns the value that a client reads after all earlier commits.
func (w *world) read(node int, key string) string {
	w.t.Helper()
	tx, err := w.client(node, txn.ClientOptions{}).Begin(w.t.Context(), txn.TxOptions{Set: true, Level: txn.Strict, ReadOnly: true})
	require.NoError(w.t, err)
	defer tx.Rollback(w.t.Context()) // an open transaction would hold back garbage collection
	value, _ := w.get(tx, key)
	return value
}

// Recovery commits a staging transaction if all promised intents exist, whatever the age of the
// transaction that finds it. If one is missing, or is too late for the transaction's reads,
// recovery aborts it, and rejects late requests.
func TestStagingTransactionIsRecovered(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name      string
		missing   bool
		pushed    bool
		finds     string
		committed bool
	}{
		{name: "whole/outcome", finds: "outcome", committed: true},
		{name: "whole/reader", finds: "reader", committed: true},
		{name: "whole/scanner", finds: "scanner", committed: true},
		{name: "whole/older-writer", finds: "writer", committed: true},
		{name: "whole/older-lock", finds: "lock", committed: true},
		{name: "missing/outcome", finds: "outcome", missing: true},
		{name: "missing/reader", finds: "reader", missing: true},
		{name: "missing/older-writer", finds: "writer", missing: true},
		{name: "pushed/outcome", finds: "outcome", pushed: true},
		{name: "pushed/reader", finds: "reader", pushed: true},
	} {
		virtualtime.Run(t, c.name, func(t *testing.T) {
			w := boot(t, worldOptions{nodes: 3, shards: 2})
			ctx, n, client := contextWithin(t, 30*time.Second), w.Node(2), w.client(1, txn.ClientOptions{})
			for _, key := range []string{"00/a", "90/b"} {
				w.put(client, key, "old")
			}
			older, err := client.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			name := w.orphan(2, "00/a")
			name.Start = older.At().Next() // above all reads and writes
			keys := []string{"00/a", "90/b"}
			if c.pushed {
				tx, err := w.client(1, txn.ClientOptions{Source: fixedSource(name.Start)}).Begin(ctx, txn.TxOptions{})
				require.NoError(t, err)
				require.Equal(t, "old", first(w.get(tx, "90/b")))
			}
			if !c.missing {
				require.NoError(t, txn.Prepare(ctx, n, name, nil, putOf("90/b", "new")))
			}
			require.NoError(t, txn.Prepare(ctx, n, name, keys, putOf("00/a", "new")))
			want := "old"
			if c.committed {
				want = "new"
			}
			late, err := w.client(3, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{Set: true, Level: txn.Strict})
			require.NoError(t, err)
			switch c.finds {
			case "reader":
				require.Equal(t, want, first(w.get(late, "00/a")))
				require.Equal(t, want, first(w.get(late, "90/b")))
			case "scanner":
				rows, err := late.Scan(ctx, "90/b", "90/c", 0)
				require.NoError(t, err)
				require.Equal(t, want, string(rows[0].Value))
			case "writer":
				for _, key := range keys {
					require.NoError(t, older.Put(key+"/older", nil))
				}
				require.NoError(t, older.Put("00/a", []byte("older")))
				require.NoError(t, older.Commit(ctx))
				require.Equal(t, want, w.read(3, "90/b"))
				require.Equal(t, "older", w.read(3, "00/a"))
			case "lock":
				value, _, err := older.GetForUpdate(ctx, "00/a")
				require.NoError(t, err)
				require.Equal(t, want, string(value))
				older.Rollback(ctx)
			}
			o, err := client.Outcome(ctx, name)
			require.NoError(t, err)
			require.Equal(t, c.committed, o.Committed)
			if c.missing {
				// Leaseholders remember that its locks were lost. The next ones only know the log.
				for _, node := range []int{1, 2} {
					w.awaitLeader(node, "90")
					w.requireRefusal(txn.Prepare(ctx, n, name, nil, putOf("90/b", "late")), txn.Recovered, txn.Wounded)
					w.awaitLeader(node, "00")
					w.requireRefusal(txn.Prepare(ctx, n, name, keys, putOf("00/a", "late")), txn.Recovered, txn.Wounded)
				}
				require.Equal(t, "old", w.read(3, "90/b"))
			}
			require.Eventually(t, func() bool { return w.intents() == 0 }, 10*time.Second, time.Millisecond)
		})
	}
}

func first[A, B any](a A, _ B) A { return a }

// awaitClocksPast waits until the clocks have passed the writes of a client: a new leaseholder writes ahead of
// them.
func (w *world) awaitClocksPast(c *txn.Client) {
	w.t.Helper()
	old, err := c.Begin(w.t.Context(), txn.TxOptions{})
	require.NoError(w.t, err)
	require.Eventually(w.t, func() bool {
		tx, err := w.client(3, txn.ClientOptions{}).Begin(w.t.Context(), txn.TxOptions{})
		return err == nil && tx.At() > old.At()
	}, 10*time.Second, time.Millisecond)
}

// While one promised intent of a transaction is missing, no read sees the others, and the commit
// does not return. With TwoPhase a read does not wait: it pushes the commit timestamp.
func TestCommitIsAtomicWhileIntentIsMissing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx, c := contextWithin(t, 30*time.Second), w.client(2, txn.ClientOptions{})
		w.awaitLeader(1, "00")
		r, err := w.Node(1).Replica(w.ids[0])
		require.NoError(t, err)
		for _, keys := range [][]string{{"00/a", "90/a"}, {"90/b", "00/b"}} { // the anchor first
			for _, protocol := range []txn.Protocol{txn.OneRound, txn.TwoPhase} {
				here, there := keys[0], keys[1]
				if here > there {
					here, there = there, here
				}
				for _, key := range keys {
					w.put(c, key, "old")
				}
				w.awaitClocksPast(c)
				release, waiting, err := w.parts[0].HoldLatch(ctx, r, here)
				require.NoError(t, err)
				committed, read := make(chan error, 1), make(chan string, 1)
				writer, err := c.Begin(ctx, txn.TxOptions{Set: true, Protocol: protocol})
				require.NoError(t, err)
				for _, key := range keys {
					require.NoError(t, writer.Put(key, []byte("new")))
				}
				go func() { committed <- writer.Commit(ctx) }()
				require.Eventually(t, func() bool { return waiting() > 0 && w.intents() == 1 }, 10*time.Second, time.Millisecond)
				reader, err := w.client(3, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{Set: true, Level: txn.Strict})
				require.NoError(t, err)
				go func() { read <- first(w.get(reader, there)) }()
				for range 20 {
					w.put(w.client(3, txn.ClientOptions{}), "90/other", "")
				}
				saw, early := "", len(committed) > 0
				repeated, err := w.client(3, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{ReadOnly: true})
				require.NoError(t, err)
				if protocol == txn.TwoPhase {
					saw = <-read
					require.Equal(t, "old", saw)
					require.Equal(t, "old", first(w.get(repeated, there)))
					release()
				} else {
					early = early || len(read) > 0
					release()
					saw = <-read
				}
				if err := <-committed; err == nil {
					require.False(t, early)
					if protocol == txn.TwoPhase {
						require.Equal(t, "old", first(w.get(repeated, here)), "the commit is above a read that has pushed it")
					}
					require.Equal(t, "new", w.read(3, there))
					require.Equal(t, "new", w.read(3, here))
				} else { // the other transaction was recovered
					require.ErrorAs(t, err, new(*txn.AbortedError))
					require.Equal(t, "old", saw)
					require.Equal(t, "old", w.read(3, here))
				}
			}
		}
	})
}

// Whether a transaction's node is fenced is decided when its commit is applied, not when it is
// evaluated.
func TestFenceIsCheckedAtApply(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx := contextWithin(t, 20*time.Second)
		leader, p := w.leader("00")
		r, err := leader.Replica(w.ids[0])
		require.NoError(t, err)
		name := w.orphan(1, "00/k")
		require.NoError(t, txn.WriteOrphanIntentVia(ctx, w.Node(1), name, "00/k"))
		committed, err := p.DecideFenced(ctx, r, name)
		require.NoError(t, err)
		require.False(t, committed)
		o, err := w.client(2, txn.ClientOptions{}).Outcome(ctx, name)
		require.NoError(t, err)
		require.False(t, o.Committed)
		require.Equal(t, "-", w.read(2, "00/k"))
	})
}

// After a request for the outcomes of a dead node, its transactions cannot begin in the shard of
// the anchor: otherwise one could be committed after its intents were removed elsewhere.
func TestAbandonedTransactionCannotBegin(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx, n := contextWithin(t, 20*time.Second), w.Node(2)
		name, committed := w.orphan(1, "00/k"), w.orphan(1, "00/c")
		name.Epoch += 7 // an epoch that no node has
		committed.Epoch = name.Epoch
		_, err := txn.CommitOnce(ctx, n, committed, putOf("00/c", ""))
		require.NoError(t, err)
		for range 2 {
			open, err := txn.QueryOutcome(ctx, n, name)
			require.NoError(t, err)
			require.False(t, open)
			open, err = txn.QueryOutcome(ctx, n, committed)
			require.NoError(t, err)
			require.True(t, open)
			_, err = txn.CommitOnce(ctx, n, name, putOf("00/k", "late"))
			w.requireRefusal(err, txn.Fenced)
			w.requireRefusal(txn.Prepare(ctx, n, name, []string{"00/k"}, putOf("00/k", "late")), txn.Fenced)
		}
		require.Equal(t, "-", w.read(1, "00/k"))
	})
}

// The number of transactions that a node commits and resolves concurrently is bounded. The next one
// waits, and sends nothing if its context ends.
func TestCommitsAreBounded(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		c := w.client(1, txn.ClientOptions{})
		wide := func() *txn.Tx {
			tx, err := c.Begin(t.Context(), txn.TxOptions{})
			require.NoError(t, err)
			require.NoError(t, tx.Put("00/wide", nil))
			require.NoError(t, tx.Put("90/wide", nil))
			return tx
		}
		require.NoError(t, wide().Commit(contextWithin(t, 10*time.Second)))
		require.Eventually(t, func() bool { return w.intents() == 0 }, 10*time.Second, time.Millisecond)
		release := w.parts[0].FillCommitSlots()
		gave, cancel := context.WithCancel(t.Context())
		patient, impatient := make(chan error, 1), make(chan error, 1)
		go func() { patient <- wide().Commit(contextWithin(t, 20*time.Second)) }()
		go func() { impatient <- wide().Commit(gave) }()
		for i := range 20 {
			w.put(c, fmt.Sprintf("00/%d", i), "") // leaves no intents
		}
		require.Empty(t, patient)
		require.Empty(t, impatient)
		cancel()
		err := <-impatient
		require.ErrorIs(t, err, consensus.ErrRejected)
		require.NotErrorIs(t, err, consensus.ErrUnknown)
		release()
		require.NoError(t, <-patient)
	})
}

// Intents and records of ended transactions are removed without further requests.
func TestEndedTransactionsLeaveNothing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3})
		ctx, c := contextWithin(t, 30*time.Second), w.client(1, txn.ClientOptions{})
		for _, n := range []int{40, 1} {
			for i := range n {
				require.NoError(t, c.Run(ctx, txn.TxOptions{Set: true, Protocol: txn.Protocol(i % 2)}, func(tx *txn.Tx) error {
					return errors.Join(tx.Put(fmt.Sprintf("00/%d", i), nil), tx.Put(fmt.Sprintf("50/%d", i), nil), tx.Put(fmt.Sprintf("90/%d", i), nil))
				}))
			}
			require.Eventually(t, func() bool {
				records := 0
				for i := range w.Nodes() {
					records += w.parts[i].Records()
				}
				return w.intents()+records == 0
			}, 10*time.Second, time.Millisecond)
		}
	})
}

func second[A any](_ A, err error) error { return err }

func third[A, B any](_ A, _ B, err error) error { return err }

// Abandoned transactions are cleaned up: intents and records without further requests, and locks
// when another transaction waits for them.
func TestAbandonedTransactionsAreCleanedUp(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx, n := contextWithin(t, 30*time.Second), w.Node(2)
		aborted, whole := w.orphan(1, "90/gone"), w.orphan(1, "90/whole")
		require.NoError(t, txn.Prepare(ctx, n, aborted, nil, putOf("00/a", "")))
		require.NoError(t, txn.Prepare(ctx, n, whole, []string{"90/whole"}, putOf("90/whole", "")))
		holder := w.orphan(1, "")
		require.NoError(t, txn.LockVia(ctx, n, holder, "00/locked"))
		tx, err := w.client(1, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{}) // younger than the abandoned one
		require.NoError(t, err)
		require.NoError(t, third(tx.GetForUpdate(ctx, "00/locked")))
		tx.Rollback(ctx)
		require.Eventually(t, func() bool { return w.intents() == 0 }, 20*time.Second, time.Millisecond)
		require.Equal(t, "-", w.read(1, "00/a"))
	})
}

// A request that waits for a lock whose intent is not applied yet pushes the holder as soon as it
// is.
func TestHolderIsPushedOnceItsIntentExists(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx := contextWithin(t, 30*time.Second)
		leader, _ := w.leader("00")
		older, err := w.client(1, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		name := w.orphan(1, "00/k")
		w.parts[0].SetOpen(name, true)
		w.slow(40 * time.Millisecond)
		laid := make(chan error, 1)
		go func() { laid <- txn.WriteOrphanIntentVia(ctx, leader, name, "00/k") }()
		time.Sleep(2 * time.Millisecond)
		began := time.Now()
		require.NoError(t, older.Put("00/k", []byte("older")))
		require.NoError(t, older.Commit(ctx))
		require.Less(t, time.Since(began), time.Second)
		require.NoError(t, <-laid)
	})
}
