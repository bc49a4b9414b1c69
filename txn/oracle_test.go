package txn_test

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// An issuedTimestamp timestamp was requested between two times.
type issuedTimestamp struct {
	ts         hlc.Timestamp
	begin, end time.Duration
}

// The timestamps of one oracle respect real time, and transactions that use it are strictly
// serializable without a clock bound, while its node crashes, is cut off or deposed, and its shard
// splits, merges and moves.
func TestOracleUnderFaults(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		length := runLength(40 * time.Second)
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		w := boot(t, bootSkewed(t, 5, seed))
		f := &faults{w: w, rng: rand.New(rand.NewPCG(seed, 7)), down: map[int]bool{}, source: func(n *cluster.Node) hlc.Source { return txn.NewOracle(n, "") }}
		m := &listWorkload{w: w, keys: 12, faults: lostNodes, began: time.Now(), options: txn.TxOptions{Set: true, Level: txn.Strict}}
		ctx, stop := context.WithCancel(t.Context())
		var work sync.WaitGroup
		var mu sync.Mutex
		var all []issuedTimestamp
		for i := range 4 {
			rng, other := rand.New(rand.NewPCG(seed, uint64(i))), rand.New(rand.NewPCG(seed, uint64(100+i)))
			work.Go(func() {
				for ctx.Err() == nil {
					if c := f.client(rng); c != nil {
						m.runOne(contextWithin(t, 20*time.Second), c, i, rng)
					} else {
						time.Sleep(time.Millisecond)
					}
				}
			})
			work.Go(func() {
				for ctx.Err() == nil {
					time.Sleep(time.Millisecond) // the oracle's own node answers at once
					oracle := f.oracle(other)
					if oracle == nil {
						continue
					}
					at := issuedTimestamp{begin: time.Since(m.began)}
					var err error
					if at.ts, err = oracle.Timestamp(ctx); err == nil {
						at.end = time.Since(m.began)
						mu.Lock()
						all = append(all, at)
						mu.Unlock()
					}
				}
			})
		}
		for time.Since(m.began) < length {
			f.disturb(t)
			time.Sleep(time.Duration(f.rng.Int64N(int64(100 * time.Millisecond))))
		}
		f.heal(t)
		for before := m.counts[isolation.Committed].Load(); m.counts[isolation.Committed].Load() < before+20; time.Sleep(10 * time.Millisecond) {
			require.Less(t, time.Since(m.began), length+40*time.Second, "no transaction commits any more")
			f.restart(t)
		}
		stop()
		work.Wait()
		m.check(isolation.StrictSerializable)
		t.Logf("%d timestamps", len(all))
		requireRealTimeOrder(t, all)
	})
}

// oracle returns an OracleClient on a live node.
func (f *faults) oracle(rng *rand.Rand) *hlc.OracleClient {
	f.mu.RLock()
	defer f.mu.RUnlock()
	i := 1 + rng.IntN(len(f.w.Dirs()))
	if f.down[i] {
		return nil
	}
	return txn.NewOracle(f.w.Node(i), "")
}

// requireRealTimeOrder requires that timestamps are unique, and above all that were returned before their
// request.
func requireRealTimeOrder(t *testing.T, all []issuedTimestamp) {
	t.Helper()
	byEnd := slices.Clone(all)
	slices.SortFunc(byEnd, func(a, b issuedTimestamp) int { return int(a.end - b.end) })
	slices.SortFunc(all, func(a, b issuedTimestamp) int { return int(a.begin - b.begin) })
	seen := map[hlc.Timestamp]bool{}
	var highest hlc.Timestamp
	for _, at := range all {
		for ; len(byEnd) > 0 && byEnd[0].end < at.begin; byEnd = byEnd[1:] {
			highest = max(highest, byEnd[0].ts)
		}
		require.Greater(t, at.ts, highest, "what was asked for at %v", at.begin)
		require.False(t, seen[at.ts], "%v twice", at.ts)
		seen[at.ts] = true
	}
	require.NotEmpty(t, all)
}

// A new leaseholder writes ahead of all clocks. A commit with an oracle returns when the oracle has
// passed its timestamp.
func TestCommitAboveTheOracle(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx := contextWithin(t, 20*time.Second)
		for _, level := range []txn.Level{txn.Serializable, txn.Strict} {
			for _, key := range []string{"00/key", "90/key"} { // one of them is not in the oracle's shard
				writer := w.client(1, txn.ClientOptions{Source: txn.NewOracle(w.Node(1), "")})
				reader := w.client(2, txn.ClientOptions{Source: txn.NewOracle(w.Node(2), "")})
				w.put(writer, key, "before")
				for _, p := range w.parts[:3] {
					p.EndLeaseholders()
				}
				require.NoError(t, writer.Run(ctx, txn.TxOptions{Set: true, Level: level}, func(tx *txn.Tx) error { return tx.Put(key, []byte(level.String())) }))
				require.NoError(t, reader.Run(ctx, txn.TxOptions{Set: true, Level: txn.Strict}, func(tx *txn.Tx) error {
					b, _, err := tx.Get(ctx, key)
					require.Equal(t, level.String(), string(b), key)
					return err
				}))
			}
		}
	})
}

// The next oracle hands out timestamps above all reserved windows, even if its clock is behind.
func TestNextOracleIsAboveReservedWindows(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2, participant: func(node int, o *txn.Options) {
			var d time.Duration
			if node == 2 {
				d = hlc.DefaultBound / 2
			}
			clock, err := hlc.NewClock(func() time.Time { return steadyClock().Add(-d) }, 0)
			require.NoError(t, err)
			o.Clock = clock
		}})
		ctx := contextWithin(t, 20*time.Second)
		w.put(w.client(1, txn.ClientOptions{}), "00/key", "")
		var last hlc.Timestamp
		for i := range 6 {
			w.awaitLeader(1+i%3, "00")
			ts, err := txn.NewOracle(w.Node(1+(i+1)%3), "").Timestamp(ctx)
			require.NoError(t, err)
			require.Greater(t, ts, last)
			last = ts
		}
	})
}

// An oracle that is deposed during a request returns no timestamp.
func TestDeposedOracleReturnsNothing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		o, err := w.parts[0].Oracle(contextWithin(t, 20*time.Second), w.awaitLeader(1, "key"))
		require.NoError(t, err)
		_, err = o.Allocate(t.Context(), 1)
		require.NoError(t, err)
		w.parts[0].EndLeaseholders()
		_, err = o.Allocate(t.Context(), 1)
		require.ErrorIs(t, err, consensus.ErrRejected)
	})
}

func TestOracleRefusesBadRequests(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		for _, q := range [][]byte{nil, {0}, {1, 1}, binary.AppendUvarint(nil, hlc.MaxBatch+1)} {
			_, err := w.Node(1).Call(contextWithin(t, 20*time.Second), "txn.timestamps", "", q)
			require.ErrorContains(t, err, "expected a number of 1 to 65536")
		}
	})
}
