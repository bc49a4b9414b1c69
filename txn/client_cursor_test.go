package txn_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// smallCacheBytes is a row cache of a few leaves.
const smallCacheBytes = 32 << 10

func bootWithCache(t *testing.T, bytes int64) (*world, *txn.Client) {
	t.Helper()
	w := boot(t, worldOptions{nodes: 1, shards: 1, participant: func(_ int, o *txn.Options) { o.Store.RowCacheBytes = bytes }})
	return w, w.client(1, txn.ClientOptions{})
}

func numberedKey(prefix string, n int) string { return fmt.Sprintf("%s%04d", prefix, n) }

// putNumbered writes every second key below a number.
func putNumbered(t *testing.T, c *txn.Client, prefix string, end int) {
	t.Helper()
	require.NoError(t, c.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) (err error) {
		for n := 0; n < end && err == nil; n += 2 {
			err = tx.Put(numberedKey(prefix, n), []byte(strings.Repeat("v", 100)))
		}
		return err
	}))
}

// edgeOf returns the first or last n rows of a span as "key=value". Unless isLocal they come from Scan.
func edgeOf(ctx context.Context, tx *txn.Tx, span meta.Span, n int, last, isLocal bool) (list []string, ok bool, err error) {
	add := func(key string, value []byte) { list = append(list, key+"="+string(value)) }
	if isLocal {
		ok, err = tx.ScanLocalEdge(ctx, span, n, last, add)
		return list, ok, err
	}
	rows, err := tx.Scan(ctx, span.Start, span.End, 0)
	n = min(n, len(rows))
	if last {
		rows = rows[len(rows)-n:]
	}
	for _, row := range rows[:n] {
		add(row.Key, row.Value)
	}
	return list, true, err
}

// A read from the row cache leaves its timestamp only there. No write may get below it, whatever has become of the leaf.
func TestWritesStayAboveCachedRead(t *testing.T) {
	for _, read := range []string{"none", "get", "scan"} {
		for _, key := range []string{"a0014", "a0015"} { // a row, and a gap
			for _, event := range []string{"none", "eviction", "split"} {
				if read == "none" && event == "split" { // a new shard may move any old write
					continue
				}
				virtualtime.Run(t, fmt.Sprintf("read=%s/key=%s/event=%s", read, key, event), func(t *testing.T) {
					ctx, span := contextWithin(t, time.Minute), meta.Span{Start: "a0010", End: "a0020"}
					w, c := bootWithCache(t, smallCacheBytes)
					putNumbered(t, c, "a", 40)
					putNumbered(t, c, "b", 2000)
					earlier := w.beginAt(c, w.parts[0].Clock().Now(), false)
					defer earlier.Rollback(ctx)
					writer := w.orphan(1, key)
					reader := w.beginAt(c, w.parts[0].Clock().Now(), false)
					defer reader.Rollback(ctx)
					scan := func(tx *txn.Tx) {
						_, ok, err := edgeOf(ctx, tx, span, 100, false, true)
						require.NoError(t, err)
						require.True(t, ok)
					}
					scan(earlier)
					switch read {
					case "get":
						w.get(reader, key)
					case "scan":
						scan(reader)
					}
					switch event {
					case "eviction":
						for n := 0; n < 2000; n += 2 {
							w.get(earlier, numberedKey("b", n))
						}
					case "split":
						_, err := w.Node(1).Split(ctx, "a0012")
						require.NoError(t, err)
					}
					at, err := txn.PrepareEarliest(ctx, w.Node(1), writer, putOf(key, "new"))
					require.NoError(t, err)
					require.Equal(t, read != "none", at > reader.At(), "the write is at %v, and the reader at %v", at, reader.At())
				})
			}
		}
	}
}

// The ends of a span are those of a scan, among the transaction's own writes and deletions.
func TestEdgeOfSpanHasOwnWrites(t *testing.T) {
	t.Logf("PHANTOM_SEED=%d repeats it", harness.Seed())
	virtualtime.Test(t, func(t *testing.T) {
		const keys = 200
		ctx, rng, answered := contextWithin(t, time.Minute), rand.New(rand.NewPCG(harness.Seed(), 0)), 0
		_, c := bootWithCache(t, 0)
		putNumbered(t, c, "a", keys)
		for range 20 {
			tx, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			for i := range 60 {
				if key := numberedKey("a", rng.IntN(keys)); rng.IntN(2) == 0 {
					require.NoError(t, tx.Delete(key))
				} else {
					require.NoError(t, tx.Put(key, fmt.Append(nil, i)))
				}
				from, n, last := rng.IntN(keys), 1+rng.IntN(12), rng.IntN(2) == 0
				span := meta.Span{Start: numberedKey("a", from), End: numberedKey("a", from+1+rng.IntN(50))}
				got, ok, err := edgeOf(ctx, tx, span, n, last, true)
				require.NoError(t, err)
				want, _, err := edgeOf(ctx, tx, span, n, last, false)
				require.NoError(t, err)
				if ok {
					answered++
					require.Equal(t, want, got, "%d rows of %v, last: %v", n, span, last)
				}
			}
			require.NoError(t, tx.Commit(ctx))
		}
		require.Greater(t, answered, 1000)
	})
}

// Writers move rows within a span, while readers without latches count them. It runs in real time: in virtual time no commit would come
// between the steps of a read.
func TestCachedReadsSeeWholeCommits(t *testing.T) {
	const keys = 600
	span := meta.Span{Start: "a", End: "b"}
	move := func(ctx context.Context, tx *txn.Tx, from, to string) error {
		value, found, err := tx.Get(ctx, from)
		if !found || err != nil {
			return err
		}
		if _, taken, err := tx.Get(ctx, to); taken || err != nil {
			return err
		}
		if err := tx.Delete(from); err != nil {
			return err
		}
		return tx.Put(to, value)
	}
	count := func(ctx context.Context, tx *txn.Tx, last bool) error {
		got, ok, err := edgeOf(ctx, tx, span, keys, last, true)
		if !ok || err != nil {
			return err
		}
		again, _, err := edgeOf(ctx, tx, span, keys, last, false)
		if err == nil && (len(got) != keys/2 || strings.Join(got, "") != strings.Join(again, "")) {
			return fmt.Errorf("a snapshot has %d rows and then %d others, expected the same %d", len(got), len(again), keys/2)
		}
		return err
	}
	t.Logf("PHANTOM_SEED=%d chooses the keys", harness.Seed())
	for _, bytes := range []int64{0, 2 * smallCacheBytes} {
		t.Run(fmt.Sprint("cache=", bytes), func(t *testing.T) {
			_, c := bootWithCache(t, bytes)
			putNumbered(t, c, "a", keys)
			clients, ctx := errgroup.WithContext(contextWithin(t, 5*time.Minute))
			for client := range 4 {
				rng := rand.New(rand.NewPCG(harness.Seed(), uint64(client)))
				clients.Go(func() (err error) {
					for i := 0; i < slowtest.Rounds(200, 4000) && err == nil; i++ {
						err = c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
							if rng.IntN(3) == 0 {
								return count(ctx, tx, rng.IntN(2) == 0)
							}
							return move(ctx, tx, numberedKey("a", rng.IntN(keys)), numberedKey("a", rng.IntN(keys)))
						})
					}
					return err
				})
			}
			require.NoError(t, clients.Wait())
		})
	}
}
