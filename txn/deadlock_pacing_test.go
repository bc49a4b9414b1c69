package txn_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A crowd locks a row of its own and then shared ones, in three shards. Its probes are few, and a deadlock in the same shards is found
// while it lasts.
func TestProbesOfLongQueuesAreBounded(t *testing.T) {
	const clients = 60
	for name, shared := range map[string]func(client int) []string{
		"one queue":                 func(int) []string { return []string{"50/hot"} },
		"its holder queues again":   func(int) []string { return []string{"50/hot", "90/hot"} },
		"queues that feed a second": func(i int) []string { return []string{fmt.Sprint("50/", i%4), "90/hot"} },
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			var questions, commits atomic.Int64
			o := worldOptions{nodes: 3, shards: 3, participant: func(_ int, o *txn.Options) { o.Policy = lock.Detect }}
			o.joined = func(_ int, o *cluster.Options) {
				for _, service := range []string{"txn.roams", "txn.waits"} {
					next := o.NodeServices[service]
					o.NodeServices[service] = func(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
						questions.Add(1)
						return next(ctx, from, req)
					}
				}
			}
			w := boot(t, o)
			ctx := contextWithin(t, 20*time.Second)
			var crowd sync.WaitGroup
			var isOver atomic.Bool
			defer crowd.Wait()
			defer isOver.Store(true)
			for i := range clients {
				c := w.client(1+i%3, txn.ClientOptions{})
				crowd.Go(func() {
					for ; !isOver.Load() && ctx.Err() == nil; commits.Add(1) {
						assert.NoError(t, c.Run(ctx, readCommitted, func(tx *txn.Tx) error {
							for _, key := range append([]string{fmt.Sprint("10/", i)}, shared(i)...) {
								if _, _, err := tx.GetForUpdate(ctx, key); err != nil {
									return err
								}
							}
							time.Sleep(10 * time.Millisecond) // virtual time: the work under the locks
							return nil
						}))
					}
				})
			}
			time.Sleep(2 * time.Second) // virtual time, in which the free probes are used up
			questions.Store(0)
			commits.Store(0)
			time.Sleep(2 * time.Second) // virtual time, in which they are counted
			require.Less(t, questions.Load(), 8*commits.Load())

			a, b := w.holder(1, readCommitted, "50/a"), w.holder(2, readCommitted, "90/b")
			errs := make(chan error, 2)
			for key, tx := range map[string]*txn.Tx{"90/b": a, "50/a": b} {
				go func() {
					_, _, err := tx.GetForUpdate(ctx, key)
					tx.Rollback(ctx)
					errs <- err
				}()
			}
			require.ErrorContains(t, errors.Join(<-errs, <-errs), "deadlock")
		})
	}
}
