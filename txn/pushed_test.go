package txn_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// A distantWorld has two shards that node 1 leads, 10 ms away from node 2. It counts the requests that write.
type distantWorld struct {
	*world
	writes atomic.Int64
}

func bootDistantWorld(t *testing.T) *distantWorld {
	d := &distantWorld{}
	d.world = boot(t, worldOptions{nodes: 3, shards: 2, joined: func(_ int, o *cluster.Options) {
		for _, service := range []string{protocol.ServiceWrite, protocol.ServiceFill} {
			next := o.Services[service]
			o.Services[service] = func(ctx context.Context, q *cluster.Request) ([]byte, error) {
				d.writes.Add(1)
				return next(ctx, q)
			}
		}
	}})
	d.leadWithOldLease(1, "10/catalog")
	d.leadWithOldLease(1, "70/hot")
	d.slow(20 * time.Millisecond)
	return d
}

// readAlways runs read on node 1 each millisecond, until the result is called.
func (d *distantWorld) readAlways(read func(context.Context, *txn.Tx) error) (stop func()) {
	var stopped atomic.Bool
	var reader sync.WaitGroup
	c, ctx := d.client(1, txn.ClientOptions{}), d.t.Context()
	reader.Go(func() {
		for ; !stopped.Load(); time.Sleep(time.Millisecond) { // or virtual time would stand still
			assert.NoError(d.t, c.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error { return read(ctx, tx) }))
		}
	})
	return func() {
		stopped.Store(true)
		reader.Wait()
	}
}

// beginWithRemoteRead begins a transaction on node 2 whose commit in the second shard will have a fixed timestamp.
func (d *distantWorld) beginWithRemoteRead() *txn.Tx {
	tx := d.beginAt(d.client(2, txn.ClientOptions{}), 0, false)
	d.get(tx, "10/catalog")
	return tx
}

func newRows(n int) (rows []txn.Row) {
	for i := range n {
		rows = append(rows, txn.Row{Key: fmt.Sprintf("70/new%04d", i), Value: []byte("v")})
	}
	return rows
}

// Readers that never pause push a write once if they read its keys, and otherwise not at all.
func TestWriteIsPushedAtMostOnce(t *testing.T) {
	t.Parallel()
	get := func(key string) func(context.Context, *txn.Tx) error {
		return func(ctx context.Context, tx *txn.Tx) error {
			_, _, err := tx.Get(ctx, key)
			return err
		}
	}
	scan := func(start, end string) func(context.Context, *txn.Tx) error {
		return func(ctx context.Context, tx *txn.Tx) error {
			_, err := tx.Scan(ctx, start, end, 1)
			return err
		}
	}
	put := func(rows []txn.Row) func(*testing.T, *txn.Tx) {
		return func(t *testing.T, tx *txn.Tx) {
			for _, r := range rows {
				require.NoError(t, tx.Put(r.Key, r.Value))
			}
		}
	}
	writers := map[string]func(*testing.T, *txn.Tx){
		"one row":       put(newRows(1)),
		"rows in a gap": put(newRows(300)),
		"many rows":     put(append(newRows(300), txn.Row{Key: "70/old"})),
		"fill": func(t *testing.T, tx *txn.Tx) {
			n, err := tx.Fill(newRows(300))
			require.NoError(t, err)
			require.Equal(t, 300, n)
		},
	}
	for reader, c := range map[string]struct {
		read     func(context.Context, *txn.Tx) error
		requests int64
	}{
		"neighbour":       {get("70/hot"), 1},
		"neighbour range": {scan("70/", "70/i"), 1},
		"key":             {get("70/new0000"), 2},
		"range":           {scan("70/i", "70/o"), 2},
	} {
		for writer, write := range writers {
			virtualtime.Run(t, reader+"/"+writer, func(t *testing.T) {
				d := bootDistantWorld(t)
				d.put(d.client(1, txn.ClientOptions{}), "70/old", "")
				defer d.readAlways(c.read)()
				tx := d.beginWithRemoteRead()
				write(t, tx)
				d.writes.Store(0)
				require.NoError(t, tx.Commit(t.Context()))
				require.Equal(t, c.requests, d.writes.Load())
				require.Equal(t, "v", d.read(3, "70/new0000"))
			})
		}
	}
}

// The readers of a pushed write go on if its client never tries again.
func TestPushedWriteOfLostClientEnds(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		d := bootDistantWorld(t)
		tx := d.beginWithRemoteRead()
		require.NoError(t, tx.Put("70/hot", []byte("lost")))
		d.parts[0].RecordRead("70/hot", tx.At().Add(100*time.Millisecond))
		d.writes.Store(0)
		ctx, cancel := context.WithCancel(t.Context())
		var client sync.WaitGroup
		defer client.Wait()
		defer cancel()
		client.Go(func() { assert.Error(t, tx.Commit(ctx)) })
		require.Eventually(t, func() bool { return d.writes.Load() == 1 }, time.Second, time.Millisecond)
		d.isolate(2)
		require.Equal(t, "old", d.read(1, "70/hot"))
	})
}
