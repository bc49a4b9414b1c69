package txn_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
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
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// interceptProtections calls fail before a shard adds or removes a protection, and returns its error instead.
func interceptProtections(fail func(shard string, remove bool) error) func(int, *cluster.Options) {
	const protect = "txn.protect"
	return func(_ int, o *cluster.Options) {
		inner := o.Services[protect]
		o.Services[protect] = func(ctx context.Context, q *cluster.Request) ([]byte, error) {
			if err := fail(q.Span.Start, binary.BigEndian.Uint64(q.Body[16:]) == 0); err != nil {
				return nil, err
			}
			return inner(ctx, q)
		}
	}
}

// If one shard fails, protections in other shards are still retried after a lost response, and
// released.
func TestFailedProtectionDoesNotStopOthers(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var asked, removed atomic.Int64
		var fails atomic.Bool
		w := boot(t, worldOptions{nodes: 3, shards: 2, joined: interceptProtections(func(shard string, remove bool) error {
			switch {
			case shard == "" && fails.Load():
				return errors.New("failed")
			case shard != "" && remove:
				removed.Add(1)
			case shard != "" && asked.Add(1) == 1:
				return fmt.Errorf("lost: %w", consensus.ErrUnknown)
			}
			return nil
		})})
		ctx, c := contextWithin(t, 20*time.Second), w.client(1, txn.ClientOptions{})
		w.put(c, "00", "old")
		at := w.after(c)
		fails.Store(true)
		_, err := c.Protect(ctx, "", "", at, time.Hour)
		require.ErrorContains(t, err, "failed")
		require.EqualValues(t, 2, asked.Load())
		require.NotZero(t, removed.Load())

		fails.Store(false)
		release, err := c.Protect(ctx, "", "", at, time.Hour)
		require.NoError(t, err)
		fails.Store(true)
		require.ErrorContains(t, release(ctx), "failed")
		_, store := w.store(1, w.ids[1])
		require.Eventually(t, func() bool {
			left := 0
			store.State().Protected(func(uint64, mvcc.Protection) { left++ })
			return left == 0
		}, 10*time.Second, 10*time.Millisecond)
	})
}

// The snapshot of an open transaction is protected although a shard failed at first, and released
// when the transaction has ended although the shard failed then.
func TestProtectionIsRetried(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const retention = 600 * time.Millisecond
		var protects, removes atomic.Int64
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: func(_ int, o *txn.Options) {
			o.ClosedLag, o.Retention = 20*time.Millisecond, retention
		}, joined: interceptProtections(func(_ string, remove bool) error {
			if remove && removes.Add(1) == 1 || !remove && protects.Add(1) == 1 {
				return errors.New("failed")
			}
			return nil
		})})
		ctx, c := contextWithin(t, time.Minute), w.client(1, txn.ClientOptions{})
		w.put(c, "00", "old")
		long, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		w.rewrite(c, 3*retention, "00")
		value, _ := w.get(long, "00")
		require.Equal(t, "old", value)
		long.Rollback(ctx)
		require.Eventually(t, func() bool { return removes.Load() > 1 }, 20*time.Second, time.Millisecond)
	})
}

// The log reports only once that garbage collection waits, although the oldest transaction keeps
// changing.
func TestWaitingForOpenTransactionsIsLoggedOnce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const retention = 100 * time.Millisecond
		var log lockedBuffer
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: func(_ int, o *txn.Options) {
			o.ClosedLag, o.Retention, o.Logger = 20*time.Millisecond, retention, slog.New(slog.NewTextHandler(&log, nil))
		}})
		ctx, c := contextWithin(t, time.Minute), w.client(1, txn.ClientOptions{})
		var open []*txn.Tx
		for range 8 {
			tx, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			open = append(open, tx)
			time.Sleep(retention / 4)
		}
		logged := func() int { return strings.Count(log.String(), "garbage collection waits for an open transaction") }
		require.Eventually(t, func() bool { return logged() > 0 }, 20*time.Second, time.Millisecond)
		for _, tx := range open {
			time.Sleep(retention / 2)
			tx.Rollback(ctx)
		}
		require.Equal(t, 1, logged())
	})
}

// A lockedBuffer is a buffer for concurrent use.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer // guarded by mu
}

func (l *lockedBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}
