package mvcc

// SizeOf returns the approximate size of the files with the versions of [start, end), and 0 after an error. An empty end means no upper bound.
// It lacks the writes that were not flushed. It is not additive: a block counts in full for each span that touches it, and with large values a
// block can weigh megabytes. See SizeBytes.
func (s *Store) SizeOf(start, end string) int64 {
	c := s.claim.Load()
	return s.e.sizeOf(c.bounds(start, end)) + s.e.sizeOf(c.boundsIn(tableAttachments, start, end))
}

// sizeOf returns the approximate size of the files between two Pebble keys.
func (e *Engine) sizeOf(lower, upper []byte) int64 {
	if comparer.Compare(lower, upper) >= 0 || e.enter() != nil {
		return 0
	}
	defer e.leave()
	n, err := dbOf(e).pebble.EstimateDiskUsage(lower, upper)
	if err != nil {
		return 0 // the next read of the files returns the error
	}
	return int64(n)
}
