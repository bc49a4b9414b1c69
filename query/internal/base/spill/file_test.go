package spill

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

func TestMain(m *testing.M) { harness.Main(m) }

// A smallDisk is a file system with so many free bytes.
type smallDisk struct {
	vfs.FS
	free uint64
}

func (d *smallDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: d.free, TotalBytes: 100 << 30}, nil
}

func TestSpillLeavesDiskSpaceForLog(t *testing.T) {
	disk := &smallDisk{vfs.NewMem(), 50 << 30}
	f, large := File{FS: disk}, make([]byte, checkBytes)
	defer f.Close()
	_, err := f.Write(large)
	require.NoError(t, err)
	disk.free = 500 << 20
	_, err = f.Write(large)
	var refused *sqlstate.Error
	require.ErrorAs(t, err, &refused)
	require.Equal(t, sqlstate.DiskFull, refused.Code)
}
