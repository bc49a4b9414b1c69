package raftlog_test

import (
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// After a burst of writes Shrink frees segments and spares. The live entries survive it, and a crash.
func TestShrink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, o := vfs.NewCrashableMem(), raftlog.Options{MinSegmentBytes: 4 << 10, MaxSegmentBytes: 256 << 10}
		fileBytes := func() (n int64) {
			synctest.Wait()
			names, err := fs.List("log")
			require.NoError(t, err)
			for _, name := range names {
				info, err := fs.Stat(fs.PathJoin("log", name))
				require.NoError(t, err)
				n += info.Size()
			}
			return n
		}
		d := open(t, fs, "log", o)
		l := logOf(t, d, 1)
		lagging, busy := create(t, l, 1, 1), create(t, l, 2, 1)
		fill(t, d, lagging, 3)
		for range 2 {
			for fileBytes() < 2*o.MaxSegmentBytes {
				fill(t, d, busy, 100)
				last, err := busy.LastIndex()
				require.NoError(t, err)
				busy.Truncate(last)
			}
			d.Shrink()
			require.LessOrEqual(t, fileBytes(), 8*o.MinSegmentBytes)
			made := d.Stats().SegmentsMade
			d.Shrink()
			synctest.Wait()
			require.Equal(t, made, d.Stats().SegmentsMade, "a small log stays as it is")

			crashed := open(t, fs.CrashClone(vfs.CrashCloneCfg{}), "log", o)
			recovered := logOf(t, crashed, 1)
			require.Equal(t, contents(t, lagging), contents(t, groupOf(t, recovered, 1)))
			require.Equal(t, contents(t, busy), contents(t, groupOf(t, recovered, 2)))
			require.NoError(t, crashed.Close())
		}
		require.NoError(t, d.Close())
	})
}
