package mvcc

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// randomKeys is a store that gets rows with random keys.
type randomKeys struct {
	*Store
	random *rand.Rand
}

func openRandomKeys(t testing.TB, cacheBytes int64) randomKeys {
	e, err := Open(Options{FS: vfs.NewMem(), Dir: "data", MemTableBytes: 1 << 20, CacheBytes: cacheBytes})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	s := randomKeys{e.Shard(7), rand.New(rand.NewPCG(harness.Seed(), 1))}
	_, err = s.Open()
	require.NoError(t, err)
	return s
}

// insert checks that n new keys are absent, and writes them. It returns the bytes that the checks have read from files.
func (s randomKeys) insert(t testing.TB, n int) (readBytes uint64) {
	keys := make([]string, n)
	for i := range keys {
		keys[i] = fmt.Sprintf("%016x", s.random.Uint64())
	}
	slices.Sort(keys)
	r, err := s.Reader()
	require.NoError(t, err)
	b := dbOf(s.e).pebble.NewBatch()
	for _, key := range keys {
		if r.seekKey(key, hlc.Max) || b.Set(appendVersion(nil, s.shard, key, 1), append(txn(1).Append([]byte{byte(Put)}), key...), nil) != nil {
			t.Fatalf("cannot insert %q", key)
		}
	}
	read := asIterator(r.it).Stats().InternalStats
	require.NoError(t, r.Close())
	require.NoError(t, b.Commit(pebble.NoSync))
	require.NoError(t, b.Close())
	return read.BlockBytes - read.BlockBytesInCache
}

// An absent key costs almost no read if the filters fit the cache, and about one block if they do not.
func TestAbsentKeysUseFiltersThatFit(t *testing.T) {
	for cacheBytes, limit := range map[int64]uint64{16 << 20: blockBytes / 10, 256 << 10: 2 * blockBytes} {
		s := openRandomKeys(t, cacheBytes)
		s.insert(t, 60_000)
		lower, upper := bounds(s.shard, tableVersions, "", "")
		require.NoError(t, dbOf(s.e).pebble.Compact(t.Context(), lower, upper, false))
		const lookups = 200
		read := uint64(0)
		for range lookups {
			read += s.insert(t, 1)
		}
		require.Less(t, read/lookups, limit, "cache of %d bytes", cacheBytes)
	}
}

// benchInsert asks what it costs to insert 1,000 random keys as a store outgrows its cache. Compare two lengths. With
// one core the time includes compactions.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=MVCC/op=insert -cpu=1 -benchtime=1000x ./txn/mvcc
func benchInsert(b *testing.B, cacheBytes int64) {
	s, read := openRandomKeys(b, cacheBytes), uint64(0)
	for b.Loop() {
		read += s.insert(b, 1_000)
	}
	b.ReportMetric(float64(read)/float64(b.N), "read-B/op")
	b.ReportMetric(float64(dbOf(s.e).pebble.Metrics().Total().TableBytesCompacted)/float64(b.N), "compacted-B/op")
}
