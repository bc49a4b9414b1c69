package query_test

import (
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A smallDisk is a file system with so many free bytes.
type smallDisk struct {
	vfs.FS
	free *atomic.Uint64
}

func (d smallDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: d.free.Load(), TotalBytes: 100 << 30}, nil
}

// While a disk is nearly full, statements that write many rows fail before the node has to stop. Others work.
func TestNearlyFullDisk(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var free atomic.Uint64
		free.Store(50 << 30)
		w := bootOn(t, 1, 4, func(fs vfs.FS) vfs.FS { return smallDisk{fs, &free} })
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table a (k int primary key, v int)", nil}, {"create table b (k int primary key, v int)", nil},
			{"insert into a select i, 0 from generate_series(1, 12000) i", nil},
		})
		free.Store(500 << 20)
		play(t, s, []step{
			{"insert into b select * from a", []string{"!53100"}}, {"update a set v = 1", []string{"!53100"}},
			{"insert into b select * from a where k < 10", nil}, {"update a set v = 1 where k = 7", nil},
			{"select count(*), sum(v) from a", []string{"12000|1"}}, {"select count(*) from b", []string{"9"}},
			{"delete from a", nil}, {"select count(*) from a", []string{"0"}},
		})
		free.Store(50 << 30)
		play(t, s, []step{{"insert into a select i, 0 from generate_series(1, 12000) i", nil}, {"select count(*) from a", []string{"12000"}}})
	})
}
