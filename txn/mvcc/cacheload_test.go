package mvcc

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/rowcache"
	"github.com/phantomdb/phantomdb/txn/internal/stats"
)

// exists reports whether Newest finds a value at a key.
func (r *rig) exists(key string) bool {
	v, ok, err := r.s.Newest(key, nil)
	assert.NoError(r.t, err)
	assert.True(r.t, ok, key)
	return v.Exists()
}

// Inserts at the ends of several tables search the store only until it has found each end. Random ones search once each.
func TestAscendingInsertsNeedNoSearch(t *testing.T) {
	const inserts = 2000
	searches := func(key func(i int) string) int64 {
		r, before := newRig(t), stats.TotalReads().Keys
		for i := range inserts {
			k := key(i)
			require.False(t, r.exists(k))
			r.apply(r.put(uint64(i+1), hlc.Timestamp(i+1), k, "v"))
			require.True(t, r.exists(k))
		}
		return stats.TotalReads().Keys - before
	}
	require.Less(t, searches(func(i int) string { return fmt.Sprintf("%02d/%03x", i%16, i) }), int64(inserts/10))
	require.Less(t, searches(func(i int) string { return fmt.Sprintf("events by id/%03x/noon", i) }), int64(inserts/10), "the last column does not grow")
	rng := rand.New(rand.NewPCG(1, 2))
	require.LessOrEqual(t, searches(func(int) string { return fmt.Sprint(rng.Uint64()) }), int64(inserts))
}

// No gap hides a key, whether that comes by a write, a block or a snapshot.
func TestGapsHideNoKey(t *testing.T) {
	seed := harness.Seed()
	t.Logf("PHANTOM_SEED=%d", seed)
	rng, r := rand.New(rand.NewPCG(seed, 5)), newRig(t)
	r.rowCacheBytes = rowcache.MinBytes // so that it evicts
	r.crash()
	key := func(i int) string { return fmt.Sprintf("%05d", i) }
	written := map[int]bool{}
	for step := range uint64(1500) {
		at := rng.IntN(20_000)
		for i := at - 20; i < at; i++ {
			require.Equal(t, written[max(i, 0)], r.exists(key(max(i, 0))), "step %d", step)
		}
		h := r.header(step+1, hlc.Timestamp(step+1))
		switch kind := rng.IntN(100); {
		case written[at]:
			continue
		case kind == 0:
			other := newRig(t)
			install(t, other.s, snapshot(t, r.s))
			other.index = r.index
			other.must(h, write(putOf(key(at), "v")))
			install(t, r.s, snapshot(t, other.s))
			r.index = other.index
		case kind < 5:
			r.must(h, fillWith(packed(key(at), "v")))
		default:
			r.must(h, write(putOf(key(at), "v")))
		}
		written[at] = true
		require.True(t, r.exists(key(at)), "step %d", step)
	}
}

// A search that a write overtakes leaves no gap.
func TestGapsUnderConcurrentWrites(t *testing.T) {
	const last = 3000
	r := newRig(t)
	r.rowCacheBytes = rowcache.MinBytes
	r.crash()
	key := func(i int64) string { return fmt.Sprintf("%03x", last-i) } // descending, so that each write leaves a gap to find again
	var applied atomic.Int64
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for n := 0; applied.Load() < last; n++ {
				i := applied.Load()
				r.exists(fmt.Sprintf("/%02x", n%256)) // below all keys
				if i > 0 && !assert.True(t, r.exists(key(i)), key(i)) {
					return
				}
			}
		})
	}
	for i := int64(1); i <= last; i++ {
		r.apply(r.put(uint64(i), hlc.Timestamp(i), key(i), "v"))
		applied.Store(i)
	}
	readers.Wait()
}
