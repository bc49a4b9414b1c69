package mvcc

// SizeBytes returns the approximate size of the shard's versions in files. It does not include recent writes
// that were not flushed.
func (s *Store) SizeBytes() int64 { return s.SizeOf("", "") }

// SizeOf is SizeBytes for the keys in [start, end). An empty end means no upper bound. It returns 0 after an error.
func (s *Store) SizeOf(start, end string) int64 {
	if end != "" && end <= start || s.e.enter() != nil {
		return 0
	}
	defer s.e.leave()
	n, err := dbOf(s.e).EstimateDiskUsage(bounds(s.shard, tableVersions, start, end))
	if err != nil {
		return 0 // the next read of the files returns the error
	}
	return int64(n)
}
