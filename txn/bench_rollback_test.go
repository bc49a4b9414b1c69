package txn_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn"
)

// BenchmarkRollback asks what an aborted transaction costs, from its beginning to its end. It
// locks, reads and writes a row in each of several shards. Then its client rolls it back, without
// waiting for the shards; or another transaction, whose time does not count, commits to the same
// rows first; or its node crashes when its locks and, in two shards, its intents exist, and the
// time ends when another transaction has written the same rows, in the setting of BenchmarkRecover.
// None of its writes may be visible afterwards; verified-ops counts these checks.
//
//	go test -run='^$' -bench=Rollback -count=10 ./txn
func BenchmarkRollback(b *testing.B) {
	// First, so that the shared nodes of the other cases do not run beside them.
	for _, shards := range []int{1, 2} {
		b.Run(harness.Name("cause", "crash", "shards", shards), func(b *testing.B) { benchAbandoned(b, "coordinator", shards, txn.TwoPhase) })
	}
	bootCase := sharedBench(b, benchSetup{})
	for _, cause := range []string{"client", "conflict"} {
		for _, shards := range []int{1, 2} {
			if cause == "client" && shards == 1 && !harness.Full() {
				continue
			}
			b.Run(harness.Name("cause", cause, "shards", shards), func(b *testing.B) {
				w := bootCase(b)
				c, rival := w.client(1, txn.ClientOptions{}), w.client(2, txn.ClientOptions{})
				w.events(b, harness.Spec{Counters: w.counters}, func(i int) (time.Duration, error) {
					keys := make([]string, shards)
					for j := range keys {
						keys[j] = w.key(1+7*j, i)
					}
					give := rollBackWithLocks
					if cause == "conflict" {
						give = func(ctx context.Context, c *txn.Client, keys []string) (time.Duration, error) {
							return commitAfterConflict(ctx, c, rival, keys)
						}
					}
					took, err := give(b.Context(), c, keys)
					if err == nil {
						err = requireNoRows(b.Context(), rival, keys, "lost")
					}
					return took, err
				})
			})
		}
	}
}

// rollBackWithLocks rolls back a transaction that has locks.
func rollBackWithLocks(ctx context.Context, c *txn.Client, keys []string) (time.Duration, error) {
	began := time.Now()
	tx, err := c.Begin(ctx, txn.TxOptions{})
	if err != nil {
		return 0, err
	}
	for _, key := range keys {
		if _, _, err := tx.GetForUpdate(ctx, key); err != nil {
			return 0, err
		}
		if err := tx.Put(key, []byte("lost")); err != nil {
			return 0, err
		}
	}
	tx.Rollback(ctx)
	return time.Since(began), nil
}

// commitAfterConflict makes a transaction commit after a conflicting one. It takes no locks, because the other
// transaction would wait for them.
func commitAfterConflict(ctx context.Context, c, rival *txn.Client, keys []string) (time.Duration, error) {
	began := time.Now()
	tx, err := c.Begin(ctx, txn.TxOptions{})
	if err != nil {
		return 0, err
	}
	for _, key := range keys {
		if _, _, err := tx.Get(ctx, key); err != nil {
			return 0, err
		}
		if err := tx.Put(key, []byte("lost")); err != nil {
			return 0, err
		}
	}
	took := time.Since(began)
	if err := rival.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
		for _, key := range keys {
			if err := tx.Put(key, []byte("kept")); err != nil {
				return err
			}
		}
		return nil
	}); err != nil {
		return 0, err
	}
	began = time.Now()
	err = tx.Commit(ctx)
	took += time.Since(began)
	var aborted *txn.AbortedError
	switch {
	case err == nil:
		return 0, fmt.Errorf("%w: a transaction committed that read what was overwritten", errWrong)
	case !errors.As(err, &aborted):
		return 0, err
	}
	return took, nil
}

// requireNoRows requires that no row has a value.
func requireNoRows(ctx context.Context, c *txn.Client, keys []string, value string) error {
	return c.Run(ctx, latest, func(tx *txn.Tx) error {
		for _, key := range keys {
			b, _, err := tx.Get(ctx, key)
			if err != nil {
				return err
			}
			if string(b) == value {
				return fmt.Errorf("%w: row %q is %q, which was never committed", errWrong, key, b)
			}
		}
		return nil
	})
}
