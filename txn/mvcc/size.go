package mvcc

import "sync"

// A knownSize is a result of SizeBytes, with what it depends on.
type knownSize struct {
	mu          sync.Mutex
	bytes       int64
	claim       *claim
	fileChanges uint64
}

// SizeBytes returns the approximate size of the shard's versions in files. It does not include recent writes
// that were not flushed. While the engine's files stay the same, it reads none of them again.
func (s *Store) SizeBytes() int64 {
	claim, fileChanges := s.claim.Load(), s.e.fileChanges.Load()
	known := &s.size
	known.mu.Lock()
	defer known.mu.Unlock()
	if known.claim != claim || known.fileChanges != fileChanges {
		s.e.awaitReportedFiles()
		known.bytes, known.claim, known.fileChanges = s.SizeOf("", ""), claim, fileChanges
	}
	return known.bytes
}

// awaitReportedFiles returns when readers see all changes that fileChanges has counted. Pebble reports the end of a compaction before
// it shows the new files, but does both under its mutex.
func (e *Engine) awaitReportedFiles() {
	if e.enter() == nil {
		defer e.leave()
		dbOf(e).DebugCurrentVersion() // only takes the mutex
	}
}

// SizeOf is SizeBytes for the keys in [start, end). An empty end means no upper bound. It returns 0 after an error.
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
	n, err := dbOf(e).EstimateDiskUsage(lower, upper)
	if err != nil {
		return 0 // the next read of the files returns the error
	}
	return int64(n)
}
