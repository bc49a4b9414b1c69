package mvcc

import "github.com/cockroachdb/pebble/v2/vfs"

// minFreeBytes is the free disk space that bulk writes leave to all others, to compactions and to the log. On a disk of less than
// 20 times as much it is a twentieth.
const minFreeBytes = 1 << 30

// HasFreeSpace reports whether there is enough free disk space for bulk writes, and how much is free. A file system that does not report
// its usage counts as having enough.
func HasFreeSpace(fs vfs.FS, dir string) (freeBytes uint64, enough bool) {
	u, err := fs.GetDiskUsage(dir)
	if err != nil {
		return 0, true
	}
	return u.AvailBytes, u.AvailBytes >= min(minFreeBytes, u.TotalBytes/20)
}

// HasFreeSpace reports whether the disk of the store has enough free space for bulk writes, and how much is free.
func (s *Store) HasFreeSpace() (freeBytes uint64, enough bool) {
	return HasFreeSpace(s.e.opts.FS, s.e.opts.Dir)
}
