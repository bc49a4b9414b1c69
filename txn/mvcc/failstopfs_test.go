package mvcc

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/pagecache"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// An engine that cannot write or list its files returns an error and does not end the process. It
// reports nothing as durable that a crash can lose, and opens again when the file system works.
func TestFilesThatCannotBeWritten(t *testing.T) {
	kinds := map[string]func(errorfs.Op) bool{
		"rows": func(op errorfs.Op) bool {
			return op.Kind == errorfs.OpCreate && strings.HasSuffix(op.Path, ".sst")
		},
		"half": func(op errorfs.Op) bool {
			return op.Kind == errorfs.OpFileWrite && strings.HasSuffix(op.Path, ".sst")
		},
		"write": func(op errorfs.Op) bool {
			return op.Kind == errorfs.OpFileWrite && strings.Contains(op.Path, "MANIFEST-")
		},
		"sync": func(op errorfs.Op) bool {
			return (op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData) && strings.Contains(op.Path, "MANIFEST-")
		},
		"create": func(op errorfs.Op) bool {
			return op.Kind == errorfs.OpCreate && strings.Contains(op.Path, "MANIFEST-")
		},
		"mark": func(op errorfs.Op) bool {
			return op.Kind == errorfs.OpCreate && strings.Contains(op.Path, "marker.manifest")
		},
	}
	for name, fails := range kinds {
		t.Run(name, func(t *testing.T) {
			var full atomic.Bool
			inject := errorfs.InjectorFunc(func(op errorfs.Op) error {
				if full.Load() && fails(op) {
					return syscall.ENOSPC
				}
				return nil
			})
			r := &rig{t: t, fs: vfs.NewCrashableMem()}
			open := func() error {
				var err error
				r.e, err = Open(Options{FS: errorfs.Wrap(r.fs, inject), Dir: "data"})
				return err
			}
			require.NoError(t, open())
			r.s = r.shard(7)
			r.apply(r.put(1, 10, "a", "1"))
			require.NoError(t, r.s.Flush(t.Context(), r.index))
			kept := r.index
			full.Store(true)
			if name != "create" && name != "mark" { // these happen when it opens
				for ts := hlc.Timestamp(20); r.e.Err() == nil; ts += 10 {
					require.Less(t, ts, hlc.Timestamp(1<<10), "nothing failed")
					r.apply(r.put(2, ts, "a", "2"))
					if err := r.s.Flush(t.Context(), r.index); err == nil {
						kept = r.index
					}
				}
				require.ErrorIs(t, r.s.Flush(t.Context(), r.index), syscall.ENOSPC)
				err := r.s.Apply(&consensus.Batch{Index: r.index + 1, Term: 1, Commands: [][]byte{r.put(3, 1<<30, "a", "2")}}, make([]consensus.Result, 1))
				require.ErrorIs(t, err, syscall.ENOSPC)
				require.Equal(t, kept, r.s.Durable(), "as if it was written down")
				require.Equal(t, "2", r.get("a", hlc.Max))
				require.Equal(t, "1", r.get("a", 10))
			}
			left := r.fs.CrashClone(vfs.CrashCloneCfg{})
			require.NoError(t, r.e.Close())

			// Nothing applied since the failure counts.
			for _, fs := range []*vfs.MemFS{left, r.fs} {
				r.fs = fs
				full.Store(true)
				if name != "rows" && name != "half" { // it opens without them
					require.ErrorIs(t, open(), syscall.ENOSPC, "it is full yet")
				}
				full.Store(false)
				require.NoError(t, open())
				r.s = r.shard(7)
				if fs == left {
					require.Equal(t, kept, r.s.Applied())
				} else { // unsynced data may exist
					require.GreaterOrEqual(t, r.s.Applied(), kept)
				}
				require.NoError(t, r.e.Close())
			}
		})
	}
}

// The engine survives a failed read that Pebble repeats. A failed flush or compaction stops it.
func TestBackgroundErrors(t *testing.T) {
	var space, rows atomic.Int64 // number of failures
	var damaged atomic.Bool
	r := &rig{t: t, fs: vfs.NewCrashableMem()}
	fs := errorfs.Wrap(r.fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		switch {
		case op.Kind == errorfs.OpGetDiskUsage:
			space.Add(1)
			return syscall.EIO
		case damaged.Load() && op.Kind == errorfs.OpFileReadAt && strings.HasSuffix(op.Path, ".sst"):
			rows.Add(1)
			return syscall.EIO
		}
		return nil
	}))
	open := func() {
		var err error
		r.e, err = Open(Options{FS: fs, Dir: "data"})
		require.NoError(t, err)
		r.s = r.shard(7)
		r.index = r.s.Applied()
	}
	open()
	write := func() error {
		r.apply(r.put(1, hlc.Timestamp(10*(r.index+1)), "a", "1"))
		return r.s.Flush(t.Context(), r.index)
	}
	for range 3 {
		require.NoError(t, write())
	}
	require.Positive(t, space.Load(), "Pebble is to ask for free space")
	statistics := fmt.Errorf("statistics: %w", syscall.EIO)
	dbOf(r.e).options.EventListener.BackgroundError(statistics)
	require.NoError(t, r.e.Err())
	require.NoError(t, r.e.Close())

	open() // with an empty cache
	damaged.Store(true)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	for r.e.Err() == nil { // until a compaction
		_ = r.s.Apply(&consensus.Batch{Index: r.s.Applied() + 1, Term: 1, Commands: [][]byte{r.put(1, 1<<40, "a", "1")}}, make([]consensus.Result, 1))
		_ = r.e.flush(ctx)
		require.NoError(t, ctx.Err(), "no compaction failed, or it ended nothing")
	}
	require.ErrorIs(t, r.e.Err(), syscall.EIO)
	require.Positive(t, rows.Load())
	require.NoError(t, r.e.Close())
}

// After a failed sync and a restart, the engine reports as durable only what survives a power loss,
// although the kernel's cache contains more than the disk.
func TestFailedSyncIsNotTrusted(t *testing.T) {
	for _, what := range []string{"MANIFEST", ".sst", ""} {
		t.Run(what, func(t *testing.T) {
			cache := pagecache.New()
			r := &rig{t: t}
			open := func(fs vfs.FS) {
				var err error
				r.e, err = Open(Options{FS: fs, Dir: "data"})
				require.NoError(t, err)
				r.s = r.shard(7)
				r.index = r.s.Applied()
			}
			open(cache)
			r.apply(r.put(1, 10, "a", "1"))
			require.NoError(t, r.s.Flush(t.Context(), r.index))
			cache.FailSyncs(func(name string) error {
				if strings.Contains(name, what) {
					return syscall.EIO
				}
				return nil
			})
			r.apply(r.put(2, 20, "a", "2"))
			require.ErrorIs(t, r.s.Flush(t.Context(), r.index), syscall.EIO)
			require.NoError(t, r.e.Close())
			cache.FailSyncs(nil)

			open(cache)
			durable := r.s.Durable()
			require.GreaterOrEqual(t, durable, uint64(1))
			left, err := cache.PowerLoss()
			require.NoError(t, err)
			require.NoError(t, r.e.Close())
			open(left)
			require.GreaterOrEqual(t, r.s.Applied(), durable)
			require.NoError(t, r.e.Close())
		})
	}
}
