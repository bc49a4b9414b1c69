package txn_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A commit whose caller did not wait for the result can be repeated until it returns one. The
// transaction is applied once or never.
func TestCommitIsRetried(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 4})
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		rng := rand.New(rand.NewPCG(seed, 11))
		w.slow(100 * time.Microsecond) // so that contexts end in all phases of a commit
		c := w.client(1, txn.ClientOptions{})
		var want, unknown int64
		for i := range byMode(240, 600) {
			tx, err := c.Begin(t.Context(), txn.TxOptions{Set: true, Protocol: txn.Protocol(i % 2)})
			require.NoError(t, err)
			require.NoError(t, tx.Add("10/sum", 1))
			if i%3 != 0 {
				require.NoError(t, tx.Add("80/sum", 1))
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Duration(rng.IntN(300))*time.Microsecond)
			err = tx.Commit(ctx)
			cancel()
			for again := 0; errors.As(err, new(*txn.UnknownError)); again++ {
				unknown++
				require.ErrorIs(t, err, consensus.ErrUnknown)
				require.Less(t, again, 10)
				err = tx.Commit(contextWithin(t, 10*time.Second))
			}
			switch {
			case err == nil:
				want++
			case !errors.As(err, new(*txn.AbortedError)):
				require.ErrorIs(t, err, consensus.ErrRejected) // it was not sent
			}
			require.ErrorIs(t, tx.Commit(t.Context()), txn.ErrEnded)
		}
		require.NotZero(t, unknown)
		t.Logf("%d committed, %d with an unknown outcome", want, unknown)
		var sum int64
		require.NoError(t, c.Run(contextWithin(t, 10*time.Second), txn.TxOptions{}, func(tx *txn.Tx) (err error) {
			sum, err = tx.Count(t.Context(), "10/sum")
			return err
		}))
		require.Equal(t, want, sum)
	})
}

// A client's transactions see everything that its earlier ones have read, even versions that a new
// leaseholder wrote ahead of the clocks, on levels below Strict.
func TestClientReadsAreMonotonic(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		a, b := w.client(1, txn.ClientOptions{}), w.client(2, txn.ClientOptions{})
		ctx := contextWithin(t, 20*time.Second)
		get := func(o txn.TxOptions) (there bool) {
			require.NoError(t, b.Run(ctx, o, func(tx *txn.Tx) (err error) {
				_, there, err = tx.Get(ctx, "k")
				return err
			}))
			return there
		}
		require.NoError(t, a.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put("k", nil) }))
		require.True(t, get(txn.TxOptions{Set: true, Level: txn.Strict, ReadOnly: true}))
		require.True(t, get(txn.TxOptions{ReadOnly: true}))
	})
}

// If the leaseholder ends after it has proposed a commit, the outcome is unknown.
func TestLeaseholderEndsDuringCommit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		for _, keys := range [][]string{{"00"}, {"00", "99"}} {
			w := boot(t, worldOptions{nodes: 3, shards: 2})
			leader, p := w.leader("00")
			c, err := txn.NewClient(leader, p, txn.ClientOptions{})
			require.NoError(t, err)
			tx, err := c.Begin(t.Context(), txn.TxOptions{})
			require.NoError(t, err)
			for _, key := range keys {
				require.NoError(t, tx.Put(key, []byte("mine")))
			}
			// The command reaches the other replicas, and the responses are lost.
			for _, n := range w.Nodes() {
				if n != leader {
					w.Network().Cut(n.ID(), leader.ID())
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
			defer cancel()
			ended := make(chan error, 1)
			go func() { ended <- tx.Commit(ctx) }()
			time.Sleep(20 * time.Millisecond)
			p.EndLeaseholders()
			require.ErrorIs(t, <-ended, consensus.ErrUnknown)
			w.Network().Heal()
			w.requireOutcome(tx, keys[0])
		}
	})
}

// A commit returns when its context ends, although this node leads the shard and has no quorum. The
// request keeps its latches, and the other replicas decide the outcome.
func TestCommitEndsWithContext(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		for _, keys := range [][]string{{"00"}, {"00", "99"}} {
			o := worldOptions{nodes: 3, shards: 2}
			o.local.Node = func(_ int, c *cluster.Options) {
				c.Consensus = func(o *consensus.Options) { o.ElectionTicks = 100 } // the leader does not step down
			}
			w := boot(t, o)
			leader, p := w.leader("00")
			r, err := leader.Replica(w.ids[0])
			require.NoError(t, err)
			c, err := txn.NewClient(leader, p, txn.ClientOptions{})
			require.NoError(t, err)
			tx, err := c.Begin(t.Context(), txn.TxOptions{})
			require.NoError(t, err)
			for _, key := range keys {
				require.NoError(t, tx.Put(key, []byte("mine")))
			}
			for _, n := range w.Nodes() {
				if n != leader {
					w.Network().Cut(leader.ID(), n.ID())
					w.Network().Cut(n.ID(), leader.ID())
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
			err = tx.Commit(ctx)
			cancel()
			require.True(t, r.Leads(), "it waited for what came of it")
			require.ErrorAs(t, err, new(*txn.UnknownError))
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.True(t, p.Latched(r, "00"))
			w.Network().Heal()
			w.requireOutcome(tx, keys[0])
			require.Eventually(t, func() bool { return !p.Latched(r, "00") }, 20*time.Second, time.Millisecond)
		}
	})
}

// requireOutcome requires that a commit with an unknown outcome gets one, and that the value of the key
// agrees with it.
func (w *world) requireOutcome(tx *txn.Tx, key string) {
	w.t.Helper()
	err := tx.Commit(contextWithin(w.t, 20*time.Second))
	if err != nil {
		require.ErrorAs(w.t, err, new(*txn.AbortedError))
	}
	ctx, found := contextWithin(w.t, 20*time.Second), false
	require.NoError(w.t, w.client(1, txn.ClientOptions{}).Run(ctx, txn.TxOptions{Set: true, Level: txn.Strict}, func(tx *txn.Tx) (err error) {
		_, found, err = tx.Get(ctx, key)
		return err
	}))
	require.Equal(w.t, err == nil, found)
}

// A client sees its own commits on every node, even ahead of the clocks.
func TestClientReadsItsCommits(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		for node := range 3 {
			for _, keys := range [][]string{{"00/k"}, {"00/k", "90/k"}} {
				w := boot(t, worldOptions{nodes: 3, shards: 2})
				c, ctx := w.client(node+1, txn.ClientOptions{}), contextWithin(t, 20*time.Second)
				require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
					for _, key := range keys {
						if err := tx.Put(key, nil); err != nil {
							return err
						}
					}
					return nil
				}))
				for _, level := range []txn.Level{txn.Snapshot, txn.Serializable} {
					for _, key := range keys {
						require.NoError(t, c.Run(ctx, txn.TxOptions{Set: true, Level: level}, func(tx *txn.Tx) error {
							_, there, err := tx.Get(ctx, key)
							require.True(t, there || err != nil, "%v at node %d", level, node+1)
							return err
						}))
					}
				}
			}
		}
	})
}

// If a leaseholder ends while it validates reads, the validation is retried: the commit has not
// begun, so its outcome is not unknown.
func TestValidationIsRetried(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var silent atomic.Int64 // number of lost responses
		w := boot(t, worldOptions{nodes: 3, shards: 3, joined: func(_ int, o *cluster.Options) {
			const check = "txn.check"
			inner := o.Services[check]
			o.Services[check] = func(ctx context.Context, q *cluster.Request) ([]byte, error) {
				b, err := inner(ctx, q)
				if silent.Add(-1) >= 0 {
					return nil, fmt.Errorf("gone: %w", consensus.ErrUnknown)
				}
				return b, err
			}
		}})
		c := w.client(1, txn.ClientOptions{})
		commit := func(times int64, limit time.Duration, keys ...string) error {
			tx, err := c.Begin(t.Context(), txn.TxOptions{})
			require.NoError(t, err)
			_, _, err = tx.Get(t.Context(), "99")
			require.NoError(t, err)
			for _, key := range keys {
				require.NoError(t, tx.Put(key, nil))
			}
			silent.Store(times)
			defer silent.Store(0)
			return tx.Commit(contextWithin(t, limit))
		}
		for _, keys := range [][]string{{"00"}, {"00", "50"}} {
			require.NoError(t, commit(2, 20*time.Second, keys...))
			err := commit(math.MaxInt64, 100*time.Millisecond, keys...)
			require.ErrorIs(t, err, consensus.ErrRejected)
			require.NotErrorIs(t, err, consensus.ErrUnknown)
		}
	})
}

// After a strict commit whose context ended before all nodes could see it, Commit can be called
// again to wait for that.
func TestStrictCommitIsWaitedFor(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		c := w.client(1, txn.ClientOptions{})
		for _, keys := range [][]string{{"00"}, {"00", "90"}} {
			tx, err := c.Begin(t.Context(), txn.TxOptions{Set: true, Level: txn.Strict})
			require.NoError(t, err)
			for _, key := range keys {
				require.NoError(t, tx.Put(key, []byte("mine")))
			}
			ctx, cancel := context.WithTimeout(t.Context(), hlc.DefaultBound/2)
			err = tx.Commit(ctx)
			cancel()
			require.ErrorAs(t, err, new(*txn.UnknownError))
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.NoError(t, tx.Commit(contextWithin(t, 10*time.Second)))
			require.ErrorIs(t, tx.Commit(t.Context()), txn.ErrEnded)
			require.Equal(t, "mine", w.read(2, keys[len(keys)-1]))
		}
	})
}

// After a malformed response to a commit, the client finds out the outcome.
func TestMalformedAnswerToCommit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		for _, answer := range [][]byte{{}, {0xff}, {0}, {1, 0xff}} {
			var once atomic.Bool
			w := boot(t, worldOptions{nodes: 3, shards: 1, joined: func(_ int, o *cluster.Options) {
				const write = "txn.write"
				inner := o.Services[write]
				o.Services[write] = func(ctx context.Context, q *cluster.Request) ([]byte, error) {
					b, err := inner(ctx, q)
					if err == nil && once.CompareAndSwap(false, true) {
						return answer, nil
					}
					return b, err
				}
			}})
			ctx, c := contextWithin(t, 20*time.Second), w.client(1, txn.ClientOptions{})
			tx, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			require.NoError(t, tx.Put("00", []byte("mine")))
			require.NoError(t, tx.Commit(ctx), "%x", answer)
			require.True(t, once.Load())
			require.Equal(t, "mine", w.read(1, "00"))
		}
	})
}

// The same holds for a malformed result of a command. The leaseholder ends.
func TestMalformedAnswerToCommand(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		leader, p := w.leader("00")
		r, err := leader.Replica(w.ids[0])
		require.NoError(t, err)
		left, err := p.InjectMalformedResult(contextWithin(t, 20*time.Second), r)
		require.ErrorIs(t, err, consensus.ErrUnknown)
		require.True(t, left)
	})
}
