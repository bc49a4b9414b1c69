package mvcc

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus/folder"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

var someClosedSpans = []ClosedSpan{
	{Shard: 2, Span: meta.Span{Start: "b", End: "m"}, Generation: 3, Index: 10, At: 200},
	{Shard: 3, Span: meta.Span{Start: "m"}, Generation: 5, Index: 20, At: 100},
}

func TestClosedSpansHoldForLaterReplicas(t *testing.T) {
	for name, c := range map[string]struct {
		shard               meta.ShardID
		start, end          string
		generation, applied uint64
		want                hlc.Timestamp
	}{
		"reached":                  {2, "b", "m", 3, 10, 200},
		"lagging":                  {2, "b", "m", 3, 9, 0},
		"earlier generation":       {2, "b", "m", 2, 99, 0},
		"split off":                {4, "f", "m", 4, 1, 200},
		"destroyed":                {4, "f", "m", 4, 0, 0},
		"merged":                   {2, "b", "", 6, 11, 100},
		"merged with unknown keys": {5, "a", "m", 6, 99, 0},
	} {
		h := &shard.Header{Shard: c.shard, Span: meta.Span{Start: c.start, End: c.end}, Generation: c.generation}
		require.Equal(t, c.want, ClosedUpTo(someClosedSpans, h, c.applied), name)
	}
}

func TestDamagedClosedSpansProveNothing(t *testing.T) {
	fs := vfs.NewMem()
	e, err := Open(Options{FS: fs, Dir: "stores"})
	require.NoError(t, err)
	defer e.Close()
	require.NoError(t, e.SaveClosedSpans(someClosedSpans))
	list, err := e.ClosedSpans()
	require.NoError(t, err)
	require.Equal(t, someClosedSpans, list)
	whole, err := folder.ReadFile(fs, fs.PathJoin("stores", closedSpansFile))
	require.NoError(t, err)
	for i := range whole {
		flipped := append([]byte{}, whole...)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{whole[:i], flipped} {
			require.NoError(t, folder.ReplaceFile(fs, "stores", closedSpansFile, damaged))
			_, err := e.ClosedSpans()
			require.ErrorIs(t, err, errMalformed)
		}
	}
}
