package raftlog

import (
	"errors"
	"io"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/harness/pagecache"
)

// Data after the highest recorded durable position is rewritten in all segments, not only in the
// last one.
func TestUnsyncedSegmentsAreRewritten(t *testing.T) {
	o := Options{Inline: true, MinSegmentBytes: 4 << 10, MaxSegmentBytes: 4 << 10}
	lastOf := func(d *Disk) uint64 {
		l, err := d.Log(1)
		require.NoError(t, err)
		g, err := l.Group(1)
		require.NoError(t, err)
		last, err := g.LastIndex()
		require.NoError(t, err)
		return last
	}
	fs := pagecache.New()
	d, err := OpenDisk(fs, "log", o)
	require.NoError(t, err)
	l, err := d.Log(1)
	require.NoError(t, err)
	g, err := l.Create(1, 1, 0, 0, nil, nil)
	require.NoError(t, err)
	var index uint64
	for d.Stats().Segments < 4 {
		index++
		g.Append(nil, []*pb.Entry{{Index: new(index), Term: new(uint64(1)), Data: make([]byte, 300)}}, nil)
		require.NoError(t, d.Flush())
	}

	// The same log on another disk, of which only the segment headers were synced.
	other := pagecache.New()
	require.NoError(t, other.MkdirAll("log", 0o755))
	for _, s := range d.segments {
		b := make([]byte, s.limit)
		n, err := s.file.ReadAt(b, 0)
		if b = b[:n]; !errors.Is(err, io.EOF) { // it grows as it is written
			require.NoError(t, err)
		}
		for off := uint32(segmentHeaderBytes); ; {
			h, ok := decodeFrameHeader(b[off:], d.storeID, position{s.num, off})
			if !ok {
				break
			}
			h.durable = position{1, segmentHeaderBytes}
			h.encode(b[off:], d.storeID, position{s.num, off})
			off += uint32(frameSize(int(h.length)))
		}
		f, err := other.Create("log/"+segmentName(s.num), vfs.WriteCategoryUnspecified)
		require.NoError(t, err)
		_, err = f.WriteAt(append([]byte(nil), b[:segmentHeaderBytes]...), 0)
		require.NoError(t, errors.Join(err, f.Sync()))
		_, err = f.WriteAt(b, 0)
		require.NoError(t, err)
		other.FailSyncs(func(string) error { return syscall.EIO })
		require.ErrorIs(t, f.Sync(), syscall.EIO)
		other.FailSyncs(nil)
		require.NoError(t, f.Close())
	}
	d, err = OpenDisk(other, "log", o)
	require.NoError(t, err)
	require.Equal(t, index, lastOf(d))
	left, err := other.PowerLoss()
	require.NoError(t, err)
	d, err = OpenDisk(left, "log", o)
	require.NoError(t, err)
	require.Equal(t, index, lastOf(d))
	require.NoError(t, d.Close())
}
