package stats

import "sync/atomic"

// Reads is the work of reading rows from storage.
type Reads struct {
	Iterators int64 // opened, including clones and those of single lookups
	Keys      int64 // looked up or passed by a scan, whether they have a value or not
	Versions  int64 // decoded, whether they are visible or not
	// Steps are the entries that Pebble has passed, including removed ones and their tombstones.
	Steps      int64
	BlockBytes int64 // that Pebble has loaded from files or from its cache
}

var iterators, keys, versions, steps, blockBytes atomic.Int64

// AddReads adds to the reads of the process.
func AddReads(r Reads) {
	iterators.Add(r.Iterators)
	keys.Add(r.Keys)
	versions.Add(r.Versions)
	steps.Add(r.Steps)
	blockBytes.Add(r.BlockBytes)
}

// TotalReads returns the reads of the process. It omits those of iterators that are still open.
func TotalReads() Reads {
	return Reads{Iterators: iterators.Load(), Keys: keys.Load(), Versions: versions.Load(), Steps: steps.Load(), BlockBytes: blockBytes.Load()}
}

var observers atomic.Int64

// AddObservers counts visits of observers by writes.
func AddObservers(n int) {
	if n > 0 {
		observers.Add(int64(n))
	}
}

// TotalObservers returns how often the writes of the process have visited an observer.
func TotalObservers() int64 { return observers.Load() }
