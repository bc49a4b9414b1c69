package txn_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// Scans and programs see the writes of a committed transaction before its intents are resolved.
// Those with earlier read timestamps do not.
func TestScansMergeCommittedIntents(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		text := func(_ context.Context, rows *txn.Rows, _ []byte) ([]byte, error) {
			var b strings.Builder
			start, end := rows.Span()
			err := rows.Scan(start, end, func(key string, value []byte) bool {
				fmt.Fprintf(&b, "%s=%s ", key, value)
				return true
			})
			for i := range 40 {
				if err != nil {
					break
				}
				var value []byte
				var there bool
				if value, there, err = rows.Get(keyAt(i)); there {
					fmt.Fprintf(&b, "%s=%s ", keyAt(i), value)
				}
			}
			return []byte(b.String()), err
		}
		w := boot(t, worldOptions{nodes: 3, shards: 2, participant: func(_ int, o *txn.Options) { o.Programs = map[string]txn.Program{"text": text} }})
		ctx, c, rng := contextWithin(t, 60*time.Second), w.client(1, txn.ClientOptions{}), rand.New(rand.NewPCG(harness.Seed(), 1))
		w.awaitLeader(1, "00")
		r, err := w.Node(1).Replica(w.ids[0])
		require.NoError(t, err)
		for round := range 20 {
			old, now := map[string]string{}, map[string]string{}
			require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
				clear(old)
				for i := range 40 {
					if err := tx.Delete(keyAt(i)); err != nil {
						return err
					}
					if rng.IntN(2) == 0 {
						old[keyAt(i)] = fmt.Sprint("old", round)
						if err := tx.Put(keyAt(i), []byte(old[keyAt(i)])); err != nil {
							return err
						}
					}
				}
				return nil
			}))
			before, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			name := w.orphan(1, "00/anchor")
			name.Start = before.At().Next()
			forget, err := w.parts[0].AssumeCommitted(ctx, r, name, name.Start)
			require.NoError(t, err)
			var writes []mvcc.Write
			for i := range 40 {
				key := keyAt(i)
				value, there := old[key]
				switch rng.IntN(4) {
				case 0:
					writes = append(writes, mvcc.Write{Key: key, Kind: mvcc.Delete})
					there = false
				case 1:
					value, there = fmt.Sprint("new", round), true
					writes = append(writes, putOf(key, value))
				}
				if there {
					now[key] = value
				}
			}
			if len(writes) == 0 {
				writes = append(writes, putOf(keyAt(0), "new"))
				now[keyAt(0)] = "new"
			}
			require.NoError(t, txn.Prepare(ctx, w.Node(1), name, nil, writes...))
			after, err := w.client(1, txn.ClientOptions{Source: fixedSource(name.Start.Next())}).Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			for _, reader := range []struct {
				tx   *txn.Tx
				want map[string]string
			}{{before, old}, {after, now}} {
				var all strings.Builder
				for range 2 { // with Scan and with Get
					for i := range 40 {
						if value, there := reader.want[keyAt(i)]; there {
							fmt.Fprintf(&all, "%s=%s ", keyAt(i), value)
						}
					}
				}
				b, err := reader.tx.Compute(ctx, "text", []txn.Call{{Start: keyAt(0), End: keyAt(40)}})
				require.NoError(t, err)
				require.Equal(t, all.String(), string(b[0]))
				for range 10 {
					from, to, limit := rng.IntN(40), rng.IntN(41), rng.IntN(8)
					from, to = min(from, to), max(from, to)
					var want, got []string
					for i := from; i < to; i++ {
						if value, there := reader.want[keyAt(i)]; there && (limit == 0 || len(want) < limit) {
							want = append(want, keyAt(i)+"="+value)
						}
					}
					rows, err := reader.tx.Scan(ctx, keyAt(from), keyAt(to), limit)
					require.NoError(t, err)
					for _, row := range rows {
						got = append(got, row.Key+"="+string(row.Value))
					}
					require.Equal(t, want, got)
				}
				reader.tx.Rollback(ctx)
			}
			forget()
			w.parts[0].SetOpen(name, false) // the next round of maintenance recovers it
		}
	})
}

func keyAt(i int) string { return fmt.Sprintf("00/%02d", i) }
