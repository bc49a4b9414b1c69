package runner

import (
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A Fingerprint identifies the contents of a table by how many of its rows each transaction has written last. An insert, update or
// delete changes it. The fingerprints of disjoint sets of rows add up.
type Fingerprint uint64

// FingerprintOf returns the fingerprint of rows that one transaction has written.
func FingerprintOf(writer id.Key, rows int) Fingerprint {
	return Fingerprint((xxhash.Sum64(writer.Append(nil)) | 1) * uint64(rows))
}

// LoadStatistics are the statistics of the rows that a bulk load has written. They are those of its table as long as that has the
// Fingerprint.
type LoadStatistics struct {
	// Statistics may compute them from a sample when it is first called, and must then release the sample. It is safe for concurrent use.
	Statistics  func() (*catalog.Statistics, error)
	Fingerprint Fingerprint
}

const (
	// maxRecentLoads bounds RecentLoads. The statistics of a column take a few kB.
	maxRecentLoads = 64
	// maxRecentSamples is how many of the latest ones may still have their samples.
	maxRecentSamples = 4
)

// RecentLoads keeps the statistics of the node's latest bulk loads for ANALYZE. The zero value is empty. It is safe for concurrent use.
type RecentLoads struct {
	mu   sync.Mutex
	list []recentLoad // guarded by mu; the oldest first
}

type recentLoad struct {
	LoadStatistics
	table  uint32
	layout uint64
}

// Put stores the statistics of a load of t, in place of earlier ones.
func (r *RecentLoads) Put(t *catalog.Table, s LoadStatistics) {
	r.Take(t)
	if older := r.add(recentLoad{s, t.ID, t.Layout()}); older.Statistics != nil {
		_, _ = older.Statistics() // releases its sample; the next call gets the error too
	}
}

// add appends a load, and returns the one before the latest maxRecentSamples, if there is one.
func (r *RecentLoads) add(l recentLoad) (older recentLoad) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.list) >= maxRecentLoads {
		r.list = slices.Delete(r.list, 0, 1)
	}
	if r.list = append(r.list, l); len(r.list) > maxRecentSamples {
		older = r.list[len(r.list)-maxRecentSamples-1]
	}
	return older
}

// Take removes and returns the statistics of the last load of t. found is false if there are none, or if t has other columns now.
func (r *RecentLoads) Take(t *catalog.Table) (s LoadStatistics, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.list, func(l recentLoad) bool { return l.table == t.ID })
	if i < 0 {
		return s, false
	}
	l := r.list[i]
	r.list = slices.Delete(r.list, i, i+1)
	return l.LoadStatistics, l.layout == t.Layout()
}
