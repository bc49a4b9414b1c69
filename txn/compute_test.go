package txn_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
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

// sum is a program that sums the counters in a span.
func sum(_ context.Context, rows *txn.Rows, arg []byte) ([]byte, error) {
	if string(arg) == "beyond" {
		start, _ := rows.Span()
		return nil, rows.Scan(start, "", func(string, []byte) bool { return true })
	}
	if key, ok := strings.CutPrefix(string(arg), "get "); ok {
		value, there, err := rows.Get(key)
		return fmt.Appendf(nil, "%s %v", value, there), err
	}
	total := 0
	start, end := rows.Span()
	err := rows.Scan(start, end, func(_ string, value []byte) bool {
		n, err := strconv.Atoi(string(value))
		total += n
		return err == nil
	})
	return strconv.AppendInt(arg[:len(arg):len(arg)], int64(total), 10), err
}

// bootWithProgram boots a world with the program, and n accounts of 100 in each shard.
func bootWithProgram(t *testing.T, shards, n int) (w *world, calls []txn.Call) {
	w = boot(t, worldOptions{nodes: 3, shards: shards, participant: func(_ int, o *txn.Options) { o.Programs = map[string]txn.Program{"sum": sum} }})
	require.NoError(t, w.client(1, txn.ClientOptions{}).Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
		for i := range shards {
			for j := range n {
				if err := tx.Put(fmt.Sprintf("%02d/%d", 100*i/shards, j), []byte("100")); err != nil {
					return err
				}
			}
		}
		return nil
	}))
	for i := range shards {
		calls = append(calls, txn.Call{Start: fmt.Sprintf("%02d", 100*i/shards), End: fmt.Sprintf("%02d~", 100*i/shards), Arg: []byte("=")})
	}
	return w, calls
}

// clientSeeingAccounts returns a client that sees the accounts: writes under a new lease may be ahead of the
// clocks.
func (w *world) clientSeeingAccounts(node int, calls []txn.Call) *txn.Client {
	c := w.client(node, txn.ClientOptions{})
	require.NoError(w.t, c.Run(w.t.Context(), txn.TxOptions{Level: txn.Strict}, func(tx *txn.Tx) error {
		_, err := tx.Compute(w.t.Context(), "sum", calls)
		return err
	}))
	return c
}

func total(t *testing.T, answers [][]byte) (n int) {
	for _, b := range answers {
		require.Equal(t, byte('='), b[0])
		m, err := strconv.Atoi(string(b[1:]))
		require.NoError(t, err)
		n += m
	}
	return n
}

// A program reads single rows of its span at the transaction's snapshot, and no row outside of the
// span.
func TestComputeGets(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, calls := bootWithProgram(t, 2, 3)
		get := func(tx *txn.Tx, key string) (string, error) {
			b, err := tx.Compute(t.Context(), "sum", []txn.Call{{Start: calls[0].Start, End: calls[0].End, Arg: []byte("get " + key)}})
			return string(slices.Concat(b...)), err
		}
		require.NoError(t, w.client(1, txn.ClientOptions{}).Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
			return errors.Join(tx.Put("00/1", []byte("7")), tx.Delete("00/2"), tx.Put("00/3", nil))
		}))
		c := w.clientSeeingAccounts(2, calls)
		for key, want := range map[string]string{"00/0": "100 true", "00/1": "7 true", "00/2": " false", "00/3": " true", "00/4": " false"} {
			require.NoError(t, c.Run(t.Context(), txn.TxOptions{Level: txn.Strict}, func(tx *txn.Tx) error {
				got, err := get(tx, key)
				if err == nil {
					require.Equal(t, want, got, key)
				}
				return err
			}))
		}
		require.ErrorContains(t, c.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
			_, err := get(tx, "50/1")
			return err
		}), "expected a key of")
	})
}

// Concurrent calls in all shards see one snapshot while money moves between them.
func TestComputeSeesOneSnapshot(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const shards, accounts = 4, 3
		w, calls := bootWithProgram(t, shards, accounts)
		w.slow(2 * time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var movers sync.WaitGroup
		for i := range 2 {
			c := w.client(i+1, txn.ClientOptions{})
			movers.Go(func() {
				for n := i; ctx.Err() == nil; n++ {
					from, to := fmt.Sprintf("%02d/%d", n%shards*25, n%accounts), fmt.Sprintf("%02d/%d", (n+1)%shards*25, n*7%accounts)
					_ = c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
						for key, d := range map[string]int{from: -1, to: 1} {
							b, _, err := tx.Get(ctx, key)
							if err != nil {
								return err
							}
							old, _ := strconv.Atoi(string(b))
							if err := tx.Put(key, strconv.AppendInt(nil, int64(old+d), 10)); err != nil {
								return err
							}
						}
						return nil
					})
				}
			})
		}
		sums := 0
		for _, level := range []txn.Level{txn.Snapshot, txn.Serializable, txn.Strict} {
			c := w.clientSeeingAccounts(3, calls)
			for range 30 {
				require.NoError(t, c.Run(t.Context(), txn.TxOptions{Level: level, Set: true, ReadOnly: true}, func(tx *txn.Tx) error {
					answers, err := tx.Compute(t.Context(), "sum", calls)
					if err == nil {
						require.Equal(t, 100*shards*accounts, total(t, answers))
						sums++
					}
					return err
				}))
			}
		}
		require.GreaterOrEqual(t, sums, 90)
		cancel()
		movers.Wait()
	})
}

// Compute counts as a read: of two transactions that each write what the other has summed, at most
// one can commit.
func TestComputePreventsWriteSkew(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, calls := bootWithProgram(t, 2, 1)
		c := w.clientSeeingAccounts(1, calls)
		var txs []*txn.Tx
		for i := range 2 {
			tx, err := c.Begin(t.Context(), txn.TxOptions{})
			require.NoError(t, err)
			_, err = tx.Compute(t.Context(), "sum", calls)
			require.NoError(t, err)
			require.NoError(t, tx.Put(fmt.Sprintf("%02d/0", 50*i), []byte("0")))
			require.True(t, tx.Wrote(calls[i].Start, calls[i].End))
			require.False(t, tx.Wrote(calls[1-i].Start, calls[1-i].End))
			txs = append(txs, tx)
		}
		first, second := txs[0].Commit(t.Context()), txs[1].Commit(t.Context())
		var aborted *txn.AbortedError
		require.ErrorAs(t, errors.Join(first, second), &aborted)
	})
}

func TestComputeRefuses(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, calls := bootWithProgram(t, 2, 1)
		tx, err := w.clientSeeingAccounts(2, calls).Begin(t.Context(), txn.TxOptions{})
		require.NoError(t, err)
		_, err = tx.Compute(t.Context(), "sum", []txn.Call{{Start: calls[0].Start, End: calls[1].End}})
		require.ErrorIs(t, err, cluster.ErrSplit)
		_, err = tx.Compute(t.Context(), "product", calls)
		require.ErrorContains(t, err, `no program "product"`)
		_, err = tx.Compute(t.Context(), "sum", []txn.Call{{Start: calls[0].Start, End: calls[0].End, Arg: []byte("beyond")}})
		require.ErrorContains(t, err, "expected a part of")
		answers, err := tx.Compute(t.Context(), "sum", calls)
		require.NoError(t, err)
		require.Equal(t, 200, total(t, answers), "what was refused has not ended the transaction")
		require.NoError(t, tx.Commit(t.Context()))
		_, err = tx.Compute(t.Context(), "sum", calls)
		require.ErrorContains(t, err, "compute")
	})
}

// The timestamp cache records Compute: a later write to the span gets a later timestamp.
func TestLaterWriteIsAboveCompute(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, calls := bootWithProgram(t, 2, 1)
		c := w.clientSeeingAccounts(1, calls)
		time.Sleep(hlc.DefaultBound) // a new shard assumes that all keys were read up to this time ahead
		early, err := c.Begin(t.Context(), txn.TxOptions{})
		require.NoError(t, err)
		late, err := c.Begin(t.Context(), txn.TxOptions{At: early.At().Add(200 * time.Millisecond)})
		require.NoError(t, err)
		for range 2 {
			answers, err := late.Compute(t.Context(), "sum", calls)
			require.NoError(t, err)
			require.Equal(t, 200, total(t, answers))
			if early != nil {
				require.NoError(t, early.Put("00/0", []byte("1")))
				require.NoError(t, early.Commit(t.Context()))
				early = nil
			}
		}
	})
}

// An offsetClock clock has an adjustable offset.
type offsetClock struct {
	start time.Time
	ahead atomic.Int64
}

func (*offsetClock) Wall() time.Time { return steadyClock() }
func (c *offsetClock) Mono() time.Duration {
	return time.Since(c.start) + time.Duration(c.ahead.Load())
}

// Compute succeeds if the Raft lease expires for a moment, as under heavy load, and the node has
// led all the time.
func TestComputeBeyondTheLease(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const lease = 500 * time.Millisecond
		clocks, runs := [3]offsetClock{}, atomic.Int64{}
		w := boot(t, worldOptions{
			nodes: 3, shards: 1,
			local: cluster.LocalOptions{Node: func(i int, c *cluster.Options) {
				clocks[i-1].start = time.Now()
				c.Consensus = func(o *consensus.Options) { o.Clock, o.LeaseDuration = &clocks[i-1], lease }
			}},
			participant: func(i int, o *txn.Options) {
				o.Programs = map[string]txn.Program{"count": func(context.Context, *txn.Rows, []byte) ([]byte, error) {
					n := runs.Add(1)
					if n == 1 {
						clocks[i-1].ahead.Add(int64(2 * lease))
					}
					return strconv.AppendInt(nil, n, 10), nil
				}}
			},
		})
		require.NoError(t, w.client(1, txn.ClientOptions{}).Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
			answers, err := tx.Compute(t.Context(), "count", []txn.Call{{Start: "a", End: "b"}})
			require.NoError(t, err)
			require.Equal(t, "1", string(answers[0]))
			return nil
		}))
	})
}

// Callers repeat Compute after ErrSplit. The error of the context ends that.
func TestComputeReportsEndedContextBeforeSplit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, calls := bootWithProgram(t, 2, 1)
		tx := w.beginAt(w.client(1, txn.ClientOptions{}), 0, false)
		defer tx.Rollback(t.Context())
		across := []txn.Call{{Start: calls[0].Start, End: calls[1].End}}
		ctx := contextWithin(t, time.Second)
		require.ErrorIs(t, second(tx.Compute(ctx, "sum", across)), cluster.ErrSplit)
		<-ctx.Done()
		_, err := tx.Compute(ctx, "sum", across)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.NotErrorIs(t, err, cluster.ErrSplit)
	})
}
