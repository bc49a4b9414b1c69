package mvcc

// OldestProtection returns the lowest protected timestamp, or 0. Package cluster compares those of two shards before it merges them unasked.
func (s *Store) OldestProtection() (oldest uint64) {
	s.State().Protected(func(_ uint64, p Protection) {
		if oldest == 0 || uint64(p.TS) < oldest {
			oldest = uint64(p.TS)
		}
	})
	return oldest
}
