package txn_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// A forwardWorld has two shards, and forwards work by the key "10".
type forwardWorld struct {
	*world
	origin int
	client *txn.Client // at the origin
	// intercept, if set, is called in the place of a service of a shard, with the real one.
	intercept atomic.Pointer[func(service string, serve func() ([]byte, error)) ([]byte, error)]
}

// workFunc is forwarded work. commit runs a transaction that adds 1 to some counters, and whose reply is text.
type workFunc func(ctx context.Context, commit func(text string, keys ...string) error) []byte

func bootForwarding(t *testing.T, retention time.Duration, work workFunc) *forwardWorld {
	w := new(forwardWorld)
	w.world = boot(t, worldOptions{nodes: 3, shards: 2, participant: func(_ int, o *txn.Options) { o.Retention = retention }, joined: func(_ int, o *cluster.Options) {
		for _, service := range []string{"txn.forward", "txn.receipt", "txn.receipt.fence"} {
			serve := o.Services[service]
			o.Services[service] = func(ctx context.Context, q *cluster.Request) ([]byte, error) {
				if intercept := w.intercept.Load(); intercept != nil {
					own := *q
					own.Body = append([]byte(nil), q.Body...)
					return (*intercept)(service, func() ([]byte, error) { return serve(context.WithoutCancel(ctx), &own) })
				}
				return serve(ctx, q)
			}
		}
	}})
	for node := 1; node <= 3; node++ {
		c := w.world.client(node, txn.ClientOptions{})
		c.OnForward(func(ctx context.Context, forwarded *txn.ForwardedWork, _ []byte) []byte {
			return work(ctx, func(text string, keys ...string) error {
				forwarded.Reply = func() ([]byte, error) { return []byte(text), nil }
				return c.Run(ctx, txn.TxOptions{Forwarding: &txn.Forwarding{Work: forwarded}}, func(tx *txn.Tx) (err error) {
					for i := 0; i < len(keys) && err == nil; i++ {
						err = tx.AddBounded(keys[i], 1, 0, map[bool]int64{true: 0, false: 9}[keys[i] == fullCounter])
					}
					return err
				})
			})
		})
	}
	w.origin = w.follower("10")
	w.client = w.world.client(w.origin, txn.ClientOptions{})
	return w
}

// fullCounter is a key in the second shard to which additions fail.
const fullCounter = "79"

func (w *forwardWorld) onService(name string, fn func(serve func() ([]byte, error)) ([]byte, error)) {
	w.intercept.Store(new(func(service string, serve func() ([]byte, error)) ([]byte, error) {
		if service == name {
			return fn(serve)
		}
		return serve()
	}))
}

func (w *forwardWorld) loseReplies() {
	w.onService("txn.forward", func(serve func() ([]byte, error)) ([]byte, error) {
		_, _ = serve()
		return nil, consensus.ErrUnknown
	})
}

func (w *forwardWorld) requireCounters(want int64, keys ...string) {
	w.t.Helper()
	require.NoError(w.t, w.client.Run(w.t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
		for _, key := range keys {
			n, err := tx.Count(w.t.Context(), key)
			if err != nil {
				return err
			}
			require.Equal(w.t, want, n, "counter %q", key)
		}
		return nil
	}))
}

func (w *forwardWorld) records() (n int) {
	for _, p := range w.parts[:3] {
		n += p.Records()
	}
	return n
}

func committing(keys ...string) workFunc {
	return func(_ context.Context, commit func(string, ...string) error) []byte {
		if commit("done", keys...) != nil {
			return []byte("failed")
		}
		return []byte("done")
	}
}

// forwardedWrites are in the shard of the ticket, in both shards, and only in the other one.
var forwardedWrites = [][]string{{"11"}, {"11", "70"}, {"70"}}

func TestLostReplyIsLookedUp(t *testing.T) {
	for _, keys := range forwardedWrites {
		t.Run(fmt.Sprint(keys), func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				w := bootForwarding(t, 0, committing(keys...))
				for i := range int64(2) {
					reply, err := w.client.Forward(t.Context(), "10", nil, true)
					require.NoError(t, err)
					require.Equal(t, "done", string(reply))
					w.requireCounters(i+1, keys...)
					require.EqualValues(t, i, w.parts[w.origin-1].Stats().ForwardLookups)
					w.loseReplies()
				}
				require.Eventually(t, func() bool { return w.records() == 0 }, 5*time.Second, 100*time.Millisecond, "receipts stay")
			})
		})
	}
}

// The origin may run the work itself once it has fenced it, even if the first run goes on after the fence is garbage collected.
func TestFencedWorkCannotCommit(t *testing.T) {
	for i, keys := range forwardedWrites {
		t.Run(fmt.Sprint(keys), func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				w := bootForwarding(t, 2*time.Second, committing(keys...))
				var late func() ([]byte, error)
				w.onService("txn.forward", func(serve func() ([]byte, error)) ([]byte, error) {
					late = serve
					return nil, consensus.ErrUnknown
				})
				_, err := w.client.Forward(t.Context(), "10", nil, true)
				require.ErrorIs(t, err, txn.ErrRejected)
				require.NotErrorIs(t, err, txn.ErrUnanswered)
				_, _ = late()
				if i == 0 {
					w.rewrite(w.client, 10*time.Second, "12")
					_, _ = late()
				}
				w.requireCounters(0, keys...)
			})
		})
	}
}

// The leaseholder does not notice that the origin has lost its connection, and the work waits for a lock. It ends before Forward returns.
// If it only begins after that, it ends by itself.
func TestWorkEndsWithItsTicket(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t, 0, nil)
		var ended atomic.Int32
		for node := 1; node <= 3; node++ {
			w.world.client(node, txn.ClientOptions{}).OnForward(func(ctx context.Context, work *txn.ForwardedWork, _ []byte) []byte {
				work.NoteWait(true)
				select {
				case <-ctx.Done():
					ended.Add(1)
				case <-time.After(10 * time.Second):
				}
				return nil
			})
		}
		for _, writes := range []bool{true, false} {
			ended.Store(0)
			var late func() ([]byte, error)
			w.onService("txn.forward", func(serve func() ([]byte, error)) ([]byte, error) {
				late = serve
				go serve()
				time.Sleep(10 * time.Millisecond)
				return nil, consensus.ErrUnknown
			})
			_, err := w.client.Forward(t.Context(), "10", nil, writes)
			require.ErrorIs(t, err, txn.ErrRejected)
			require.EqualValues(t, 1, ended.Load())
			_, _ = late()
			require.EqualValues(t, 2, ended.Load())
		}
	})
}

// The receipt of an aborted try proves no commit, and does not replace that of a later one.
func TestOnlyTheLastTryCounts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var first func() ([]byte, error)
		retries := false
		w := bootForwarding(t, 0, func(_ context.Context, commit func(string, ...string) error) []byte {
			if commit("first", fullCounter) != nil && retries && commit("second", "11") == nil {
				_, _ = first()
			}
			return nil
		})
		w.intercept.Store(new(func(service string, serve func() ([]byte, error)) ([]byte, error) {
			if service == "txn.receipt" {
				first = serve
			}
			b, err := serve()
			if service == "txn.forward" {
				return nil, consensus.ErrUnknown
			}
			return b, err
		}))
		_, err := w.client.Forward(t.Context(), "10", nil, true)
		require.ErrorIs(t, err, txn.ErrRejected)

		retries = true
		reply, err := w.client.Forward(t.Context(), "10", nil, true)
		require.NoError(t, err)
		require.Equal(t, "second", string(reply))
	})
}

func TestForwardedWorkCommitsOnce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t, 0, func(_ context.Context, commit func(string, ...string) error) []byte {
			return fmt.Append(nil, commit("", "11") == nil, commit("", "12") == nil)
		})
		_, err := w.client.Forward(t.Context(), "10", nil, false)
		require.ErrorIs(t, err, txn.ErrRejected, "its origin would not look it up")
		reply, err := w.client.Forward(t.Context(), "10", nil, true)
		require.NoError(t, err)
		require.Equal(t, "true false", string(reply))
		w.requireCounters(1, "11")
		w.requireCounters(0, "12")
	})
}

// A receipt stays for an origin that is slow to ask. If it is gone, the origin must not conclude that the work has failed.
func TestReceiptWaitsForItsOrigin(t *testing.T) {
	for _, expires := range []bool{false, true} {
		t.Run(fmt.Sprint("expires=", expires), func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				w := bootForwarding(t, map[bool]time.Duration{true: 2 * time.Second}[expires], committing("11"))
				w.onService("txn.forward", func(serve func() ([]byte, error)) ([]byte, error) {
					if _, _ = serve(); expires {
						w.isolate(w.origin)
						defer w.Network().Heal()
					}
					time.Sleep(10 * time.Second) // of virtual time, for many sweeps
					return nil, consensus.ErrUnknown
				})
				reply, err := w.client.Forward(t.Context(), "10", nil, true)
				if expires {
					require.ErrorAs(t, err, new(*txn.UnknownError))
					require.Zero(t, w.records())
					return
				}
				require.NoError(t, err)
				require.Equal(t, "done", string(reply))
			})
		})
	}
}

func TestCanceledWorkReplies(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t, 0, func(ctx context.Context, _ func(string, ...string) error) []byte {
			<-ctx.Done()
			return []byte("canceled")
		})
		reply, err := w.client.Forward(contextWithin(t, time.Second), "10", nil, true)
		require.NoError(t, err)
		require.Equal(t, "canceled", string(reply))
		require.Zero(t, w.parts[w.origin-1].Stats().ForwardLookups)
	})
}

// The lease can only follow the clients of another node if their forwarded work counts as that node's.
func TestForwardedWorkCountsForItsOrigin(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t, 0, nil)
		leader, p := w.leader("10")
		c, err := txn.NewClient(leader, p, txn.ClientOptions{})
		require.NoError(t, err)
		c.OnForward(func(ctx context.Context, work *txn.ForwardedWork, _ []byte) []byte {
			return fmt.Append(nil, c.Run(ctx, txn.TxOptions{Forwarding: &txn.Forwarding{Work: work}}, func(tx *txn.Tx) (err error) {
				for i := 0; i < 100 && err == nil; i++ {
					if _, _, err = tx.Get(ctx, "11"); err == nil {
						_, err = tx.Exist(ctx, []string{"12", "13"})
					}
				}
				return err
			}))
		})
		origin := w.Node(w.origin).ID()
		require.Eventually(t, func() bool {
			_, _ = w.client.Forward(t.Context(), "10", nil, false)
			now, _ := w.Node(w.origin).LeaderOf("10")
			return now == origin
		}, 2*time.Minute, 500*time.Millisecond)
	})
}
