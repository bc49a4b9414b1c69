package txn_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A gate delays responses while it is shut.
type gate struct{ shut atomic.Pointer[chan struct{}] }

func (g *gate) close() { c := make(chan struct{}); g.shut.Store(&c) }

func (g *gate) open() {
	if c := g.shut.Swap(nil); c != nil {
		close(*c)
	}
}

func (g *gate) pass(ctx context.Context) {
	if c := g.shut.Load(); c != nil {
		select {
		case <-*c:
		case <-ctx.Done():
		}
	}
}

// A largeTxnWorld is a world of two shards, led by the first node. A transaction on the second node commits
// in two phases: it has an intent at 90/a, and prepares its part at 00/a only after go is called.
type largeTxnWorld struct {
	*world
	ctx       context.Context
	writer    *txn.Tx
	committed chan error
	prepare   func()
}

func prepareLargeTxn(t *testing.T, o worldOptions, before func(*txn.Tx)) *largeTxnWorld {
	o.nodes, o.shards = 3, 2
	w := &largeTxnWorld{world: boot(t, o), ctx: contextWithin(t, 60*time.Second), committed: make(chan error, 1)}
	c := w.client(2, txn.ClientOptions{})
	w.awaitLeader(1, "00")
	w.awaitLeader(1, "90")
	r, err := w.Node(1).Replica(w.ids[0])
	require.NoError(t, err)
	for _, key := range []string{"00/a", "90/a", "00/read"} {
		w.put(c, key, "old")
	}
	w.awaitClocksPast(c)
	if bound := w.parts[1].Clock().Bound(); bound > 0 { // until the clocks have passed the first writes of the new leaseholders
		require.Eventually(t, func() bool {
			tx, err := c.Begin(w.ctx, txn.TxOptions{ReadOnly: true})
			return err == nil && tx.At() <= hlc.At(w.parts[1].Clock().Wall())
		}, 20*time.Second, time.Millisecond)
	}
	release, waiting, err := w.parts[0].HoldLatch(w.ctx, r, "00/a")
	require.NoError(t, err)
	w.prepare = release
	w.writer, err = c.Begin(w.ctx, txn.TxOptions{Set: true, Protocol: txn.TwoPhase, Level: txn.Serializable})
	require.NoError(t, err)
	if before != nil {
		before(w.writer)
	}
	for _, key := range []string{"00/a", "90/a"} {
		require.NoError(t, w.writer.Put(key, []byte("new")))
	}
	go func() { w.committed <- w.writer.Commit(w.ctx) }()
	require.Eventually(t, func() bool { return waiting() > 0 && w.intents() == 1 }, 10*time.Second, time.Millisecond)
	time.Sleep(time.Millisecond) // virtual time may not have moved, and readers must begin after the commit has
	return w
}

// A transaction that reads a key of a large transaction during its commit, and writes another key,
// commits before it.
func TestReaderOfPushedTransactionCommits(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := prepareLargeTxn(t, worldOptions{}, nil)
		time.AfterFunc(500*time.Millisecond, w.prepare)
		tries := 0
		err := w.client(3, txn.ClientOptions{}).Run(w.ctx, txn.TxOptions{Set: true, Level: txn.Serializable}, func(tx *txn.Tx) error {
			tries++
			value, _, err := tx.Get(w.ctx, "90/a")
			if err != nil {
				return err
			}
			return tx.Put("90/sum", value)
		})
		require.NoError(t, err)
		require.Equal(t, 1, tries)
		require.Empty(t, w.committed)
		require.NoError(t, <-w.committed)
	})
}

// A transaction that reads have pushed is not aborted if its next part takes seconds, for example
// because of a leader change.
func TestPushedTransactionHasTimeForItsParts(t *testing.T) {
	t.Parallel()
	for _, reads := range []bool{false, true} {
		virtualtime.Run(t, fmt.Sprintf("reads=%v", reads), func(t *testing.T) {
			w := prepareLargeTxn(t, worldOptions{}, nil)
			if reads {
				reader, err := w.client(3, txn.ClientOptions{}).Begin(w.ctx, txn.TxOptions{ReadOnly: true})
				require.NoError(t, err)
				require.Equal(t, "old", first(w.get(reader, "90/a")))
				reader.Rollback(w.ctx)
			}
			time.Sleep(1500 * time.Millisecond) // longer than grace
			w.prepare()
			require.NoError(t, <-w.committed)
		})
	}
}

// A transaction that a read has pushed must validate its own reads again. Later reads do not abort
// it, however long that takes.
func TestPushedTransactionHasTimeForItsReads(t *testing.T) {
	t.Parallel()
	for _, reads := range []string{"younger", "older"} {
		virtualtime.Run(t, reads, func(t *testing.T) {
			var g gate
			var checks atomic.Int64
			w := prepareLargeTxn(t, worldOptions{joined: func(_ int, o *cluster.Options) {
				inner := o.Services["txn.check"]
				o.Services["txn.check"] = func(ctx context.Context, q *cluster.Request) ([]byte, error) {
					checks.Add(1)
					g.pass(ctx)
					return inner(ctx, q)
				}
			}}, func(tx *txn.Tx) {
				_, _, err := tx.Get(t.Context(), "00/read")
				require.NoError(t, err)
			})
			reader, err := w.client(3, txn.ClientOptions{}).Begin(w.ctx, txn.TxOptions{ReadOnly: true})
			require.NoError(t, err)
			require.Equal(t, "old", first(w.get(reader, "90/a")))
			g.close()
			was := checks.Load()
			w.prepare()
			require.Eventually(t, func() bool { return checks.Load() > was }, 10*time.Second, time.Millisecond)
			switch reads {
			case "older":
				// This one is older than the large transaction, like a retry.
				name := w.writer.ID()
				go func() { _ = w.parts[0].ReadAsOlder(w.ctx, w.Node(1), name, "90/a", w.parts[0].Clock().Now()) }()
				time.Sleep(200 * time.Millisecond) // much longer than graceOlderWaiter
			case "younger":
				late, err := w.client(3, txn.ClientOptions{}).Begin(w.ctx, txn.TxOptions{ReadOnly: true})
				require.NoError(t, err)
				go func() { _, _, _ = late.Get(w.ctx, "90/a") }()
				time.Sleep(1500 * time.Millisecond) // longer than grace
			}
			g.open()
			require.NoError(t, <-w.committed)
		})
	}
}

// A read whose push gets no answer from the coordinator repeats it.
func TestReadPushIsRetried(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var lose atomic.Bool
		w := prepareLargeTxn(t, worldOptions{joined: func(_ int, o *cluster.Options) {
			inner := o.NodeServices["txn.status"]
			o.NodeServices["txn.status"] = func(ctx context.Context, from consensus.NodeID, b []byte) ([]byte, error) {
				if lose.CompareAndSwap(true, false) {
					return nil, errors.New("lost")
				}
				return inner(ctx, from, b)
			}
		}}, nil)
		lose.Store(true)
		read := make(chan string, 1)
		reader, err := w.client(3, txn.ClientOptions{}).Begin(w.ctx, txn.TxOptions{ReadOnly: true})
		require.NoError(t, err)
		go func() { read <- first(w.get(reader, "90/a")) }()
		require.Eventually(t, func() bool { return !lose.Load() }, 10*time.Second, time.Millisecond)
		time.Sleep(300 * time.Millisecond) // longer than graceSilentCoordinator
		other, err := w.client(3, txn.ClientOptions{}).Begin(w.ctx, txn.TxOptions{ReadOnly: true})
		require.NoError(t, err)
		require.Equal(t, "old", first(w.get(other, "90/a"))) // repeats the push
		time.Sleep(100 * time.Millisecond)                   // ten times statusRetry
		waits := len(read) == 0
		w.prepare()
		t.Log(<-w.committed, <-read)
		require.False(t, waits, "the first read waits for the end of the transaction")
	})
}

// If one strict read sees a large transaction that one shard has committed, and whose coordinator
// does not know that yet, later strict reads see it too.
func TestStrictReadsWaitForDecisions(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const bound = time.Second
		var g gate
		w := prepareLargeTxn(t, worldOptions{joined: func(_ int, o *cluster.Options) {
			inner := o.Services["txn.end"]
			o.Services["txn.end"] = func(ctx context.Context, q *cluster.Request) ([]byte, error) {
				b, err := inner(ctx, q)
				g.pass(ctx)
				return b, err
			}
		}, participant: func(node int, o *txn.Options) {
			ahead := time.Duration(0)
			if node == 3 {
				ahead = bound * 7 / 10
			}
			clock, err := hlc.NewClock(func() time.Time { return steadyClock().Add(ahead) }, bound)
			require.NoError(t, err)
			o.Clock = clock
		}}, nil)
		defer g.open()
		fast, err := w.client(3, txn.ClientOptions{}).Begin(w.ctx, txn.TxOptions{ReadOnly: true})
		require.NoError(t, err)
		require.Equal(t, "old", first(w.get(fast, "90/a")))
		g.close()
		w.prepare()
		require.Eventually(t, func() bool { return w.read(1, "00/a") == "new" }, 10*time.Second, time.Millisecond)
		late, err := w.client(2, txn.ClientOptions{}).Begin(w.ctx, txn.TxOptions{Set: true, Level: txn.Strict, ReadOnly: true})
		require.NoError(t, err)
		time.AfterFunc(500*time.Millisecond, g.open)
		require.Equal(t, "new", first(w.get(late, "90/a")))
		require.NoError(t, <-w.committed)
	})
}

// A read that waits for the outcome of a transaction continues when the outcome is known, and does
// not wait for the intents to be resolved.
func TestReadsDoNotWaitForIntentResolution(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var g gate
		w := prepareLargeTxn(t, worldOptions{joined: func(_ int, o *cluster.Options) {
			inner := o.Services["txn.end"]
			o.Services["txn.end"] = func(ctx context.Context, q *cluster.Request) ([]byte, error) {
				if q.Span.Start >= "90" {
					g.pass(ctx)
				}
				return inner(ctx, q)
			}
		}}, nil)
		defer g.open()
		g.close() // delays the resolution of the intents
		w.prepare()
		require.NoError(t, <-w.committed)
		r, err := w.Node(1).Replica(w.ids[1])
		require.NoError(t, err)
		require.Equal(t, "new", w.read(3, "90/a")) // other transactions see it at once
		ctx, cancel := context.WithTimeout(w.ctx, 500*time.Millisecond)
		defer cancel()
		require.NoError(t, w.parts[0].AwaitIntent(ctx, r, w.writer.ID(), w.parts[0].Clock().Now()))
	})
}

// Nodes of 0.1.0 know only four states of a transaction, and release the locks of
// transactions in any other state.
func TestStatusForNodesOfTheFirstRelease(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := prepareLargeTxn(t, worldOptions{}, nil)
		defer w.prepare()
		b, err := w.Node(1).CallNode(w.ctx, w.Node(2).ID(), "txn.status", w.writer.ID().Key.Append(nil))
		require.NoError(t, err)
		require.EqualValues(t, 1, b[0])
	})
}

// Run retries a large transaction only after the intents of the former try are resolved.
func TestRetryWaitsForItsFormerIntents(t *testing.T) {
	t.Parallel()
	for _, locks := range []bool{false, true} {
		virtualtime.Run(t, fmt.Sprintf("locks=%v", locks), func(t *testing.T) {
			w := boot(t, worldOptions{nodes: 3, shards: 1, participant: largeMemTables})
			ctx, c := contextWithin(t, 120*time.Second), w.client(1, txn.ClientOptions{})
			w.awaitLeader(1, "00")
			keys := make([]string, 20_000)
			for i := range keys {
				keys[i] = fmt.Sprintf("00/%06d", i)
			}
			met := keys[len(keys)/2]
			w.put(c, met, "old")
			tries := 0
			err := c.Run(ctx, txn.TxOptions{Set: true, Level: txn.Serializable}, func(tx *txn.Tx) error {
				tries++
				if locks && tries > 1 {
					for some := range slices.Chunk(keys, 4000) {
						if _, err := tx.Lock(ctx, some, txn.LockOptions{}); err != nil {
							return err
						}
					}
				}
				if _, _, err := tx.Get(ctx, met); err != nil {
					return err
				}
				if tries == 1 {
					w.put(w.client(2, txn.ClientOptions{}), met, "other")
				}
				for _, key := range keys {
					if err := tx.Put(key, []byte("new")); err != nil {
						return err
					}
				}
				return nil
			})
			require.NoError(t, err)
			require.Equal(t, 2, tries)
		})
	}
}

// When a large transaction is aborted, its parts that wait for a slot are not prepared.
func TestAbortedTransactionPreparesNoMoreParts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var over atomic.Bool
		var late atomic.Int64
		w := boot(t, worldOptions{nodes: 3, shards: 1, joined: func(_ int, o *cluster.Options) {
			inner := o.Services["txn.prewrite"]
			o.Services["txn.prewrite"] = func(ctx context.Context, q *cluster.Request) ([]byte, error) {
				if over.Load() {
					late.Add(1)
				}
				return inner(ctx, q)
			}
		}})
		ctx, c := contextWithin(t, 60*time.Second), w.client(1, txn.ClientOptions{})
		w.awaitLeader(1, "00")
		w.put(c, "00/000000", "old")
		tx, err := c.Begin(ctx, txn.TxOptions{Set: true, Level: txn.Serializable})
		require.NoError(t, err)
		_, _, err = tx.Get(ctx, "00/000000")
		require.NoError(t, err)
		w.put(w.client(2, txn.ClientOptions{}), "00/000000", "other")
		for i := range 40_000 {
			require.NoError(t, tx.Put(fmt.Sprintf("00/%06d", i), []byte("new")))
		}
		require.ErrorAs(t, tx.Commit(ctx), new(*txn.AbortedError))
		over.Store(true)
		require.Eventually(t, func() bool { return w.intents() == 0 && w.parts[0].Committing() == 0 }, 40*time.Second, 10*time.Millisecond)
		require.LessOrEqual(t, late.Load(), int64(2), "parts that were under way at the end")
	})
}
