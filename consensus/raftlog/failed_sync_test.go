package raftlog_test

import (
	"encoding/binary"
	"io"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/harness/pagecache"
)

// failSegments makes all syncs of segments fail, or succeed again.
func failSegments(fs *pagecache.FS, fail bool) {
	fs.FailSyncs(func(name string) error {
		if fail && strings.HasSuffix(name, ".seg") {
			return syscall.EIO
		}
		return nil
	})
}

// powerLoss cuts the power and opens the log again.
func powerLoss(t *testing.T, fs *pagecache.FS) (*pagecache.FS, *raftlog.Disk) {
	t.Helper()
	left, err := fs.PowerLoss()
	require.NoError(t, err)
	return left, open(t, left, "log", small)
}

// Entries and a vote can be read after a restart although their sync failed. Raft acts on them, so
// they must survive a power failure.
func TestFailedSyncIsRepeatedAfterRestart(t *testing.T) {
	fs := pagecache.New()
	d := open(t, fs, "log", small)
	g := create(t, logOf(t, d, 1), 1, 1)
	fill(t, d, g, 10)
	last, err := g.LastIndex()
	require.NoError(t, err)
	failSegments(fs, true)
	done := make(writeDone, 1)
	g.Append(hard(7, 3, 0), []*pb.Entry{entry(last+1, 7, strings.Repeat("w", 1000)), entry(last+2, 7, "w")}, done)
	require.ErrorIs(t, d.Flush(), syscall.EIO)
	require.ErrorIs(t, <-done, syscall.EIO)
	require.ErrorIs(t, d.Close(), syscall.EIO)

	// The log cannot be opened while syncs fail.
	for range 2 {
		_, err := raftlog.OpenDisk(fs, "log", small)
		require.ErrorIs(t, err, syscall.EIO)
	}
	failSegments(fs, false)
	d = open(t, fs, "log", small)
	l := logOf(t, d, 1)
	g = groupOf(t, l, 1)
	require.Equal(t, uint64(3), g.HardState().GetVote())
	want := contents(t, g)
	kept, err := g.LastIndex()
	require.NoError(t, err)
	require.Equal(t, last+2, kept)

	_, after := powerLoss(t, fs)
	g = groupOf(t, logOf(t, after, 1), 1)
	require.Equal(t, uint64(3), g.HardState().GetVote())
	require.Equal(t, want, contents(t, g))
	require.NoError(t, after.Close())
	require.NoError(t, d.Close())
}

// The same for a failed sync of a full segment, over several restarts.
func TestFailedSyncsInEverySegment(t *testing.T) {
	fs := pagecache.New()
	d := open(t, fs, "log", small)
	create(t, logOf(t, d, 1), 1, 1)
	require.NoError(t, d.Close())
	for life := range 12 {
		d := open(t, fs, "log", small)
		g := groupOf(t, logOf(t, d, 1), 1)
		fill(t, d, g, 7)
		failSegments(fs, true)
		for i := 0; d.Err() == nil; i++ { // to the end of the segment, which is synced even if no Completion waits
			last, err := g.LastIndex()
			require.NoError(t, err)
			g.Append(nil, []*pb.Entry{entry(last+1, 1, strings.Repeat("v", 100+life))}, nil)
			_ = d.Flush()
			require.Less(t, i, 100)
		}
		require.ErrorIs(t, d.Close(), syscall.EIO)
		failSegments(fs, false)

		d = open(t, fs, "log", small)
		want := contents(t, groupOf(t, logOf(t, d, 1), 1))
		left, after := powerLoss(t, fs)
		require.Equal(t, want, contents(t, groupOf(t, logOf(t, after, 1), 1)), "start %d", life)
		require.NoError(t, after.Close())
		require.NoError(t, d.Close())
		fs = left
	}
}

// Zeros whose sync failed hide the old data only until the power fails. A truncated frame must not
// return after new ones.
func TestFailedSyncOfTruncation(t *testing.T) {
	t.Run("after a crash", func(t *testing.T) { failingTruncation(t, false) })
	t.Run("after Close", func(t *testing.T) { failingTruncation(t, true) })
}

func failingTruncation(t *testing.T, closed bool) {
	const page = 4096
	o := raftlog.Options{Inline: true, MinSegmentBytes: 16 * page, MaxSegmentBytes: 16 * page}
	fs := pagecache.New()
	d := open(t, fs, "log", o)
	g := create(t, logOf(t, d, 1), 1, 1)
	fill(t, d, g, 1)
	if closed {
		require.NoError(t, d.Close())
		d = open(t, fs, "log", o)
		g = groupOf(t, logOf(t, d, 1), 1)
	}
	b := readFile(t, fs, segment1)
	places := frames(b)
	torn := places[len(places)-1]
	torn += 32 + (int(binary.LittleEndian.Uint32(b[torn+4:]))+31)&^31
	// The frame of the second entry ends at a page boundary, so that overwriting it does not touch
	// the third one.
	second := strings.Repeat("v", 2*page-torn-32-14)
	g.Append(nil, []*pb.Entry{entry(2, 1, second)}, nil)
	require.NoError(t, d.Flush())
	done := make(writeDone, 1)
	g.Append(nil, []*pb.Entry{entry(3, 1, "stale")}, done)
	require.NoError(t, d.Flush())
	require.NoError(t, <-done)
	b = readFile(t, fs, segment1)
	places = frames(b)
	require.Equal(t, []int{torn, 2 * page}, places[len(places)-2:])

	fs, err := fs.PowerLoss()
	require.NoError(t, err)
	b[torn+100] ^= 1
	writeFile(t, fs, segment1, b)
	succeed := 0
	if closed {
		succeed = 1 // the sync of the rewritten data, before that of the truncation
	}
	fs.FailSyncs(func(name string) error {
		if !strings.HasSuffix(name, ".seg") {
			return nil
		}
		if succeed--; succeed < 0 {
			return syscall.EIO
		}
		return nil
	})
	_, err = raftlog.OpenDisk(fs, "log", o)
	require.ErrorIs(t, err, syscall.EIO)
	failSegments(fs, false)
	d = open(t, fs, "log", o)
	g = groupOf(t, logOf(t, d, 1), 1)
	g.Append(nil, []*pb.Entry{entry(2, 1, second)}, done)
	require.NoError(t, d.Flush())
	require.NoError(t, <-done)

	fs, err = fs.PowerLoss()
	require.NoError(t, err)
	d = open(t, fs, "log", o)
	last, err := groupOf(t, logOf(t, d, 1), 1).LastIndex()
	require.NoError(t, err)
	require.Equal(t, uint64(2), last)
	require.NoError(t, d.Close())
}

// An unsyncedDirFS does not sync directories.
type unsyncedDirFS struct{ vfs.FS }

func (fs unsyncedDirFS) OpenDir(name string) (vfs.File, error) {
	f, err := fs.FS.OpenDir(name)
	return unsyncedDir{f}, err
}

func (unsyncedDirFS) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

type unsyncedDir struct{ vfs.File }

func (unsyncedDir) Sync() error { return nil }

// If a process ends between naming a segment and syncing the directory, the next process must sync
// the directory before it writes to the segment.
func TestOpenSyncsDirectory(t *testing.T) {
	fs := vfs.NewCrashableMem()
	d := open(t, unsyncedDirFS{fs}, "log", small)
	g := create(t, logOf(t, d, 1), 1, 1)
	for d.Stats().Segments < 3 {
		fill(t, d, g, 1)
	}
	d = open(t, fs, "log", small)
	g = groupOf(t, logOf(t, d, 1), 1)
	fill(t, d, g, 1)
	want := contents(t, g)
	d = open(t, fs.CrashClone(vfs.CrashCloneCfg{}), "log", small)
	require.Equal(t, want, contents(t, groupOf(t, logOf(t, d, 1), 1)))
	require.NoError(t, d.Close())
}
