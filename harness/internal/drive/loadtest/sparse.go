package loadtest

import (
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// pooledKinds is the number of kinds that have a measure.Pool each. A pool takes 600 kB, and 1 kB more for each client.
const pooledKinds = 32

// A sparseKind collects the latencies of a further kind in memory that depends on its operations.
type sparseKind struct {
	mu        sync.Mutex
	latencies []time.Duration // of the current slice; guarded by mu
	failed    int64           // likewise

	total SliceKind // of the slices so far
}

func (k *sparseKind) record(latency time.Duration, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err != nil {
		k.failed++
	} else {
		k.latencies = append(k.latencies, latency)
	}
}

// sparseKinds are the kinds after the first pooledKinds. They share one pool, which only sorts a slice into buckets.
type sparseKinds struct {
	kinds    []sparseKind
	pool     measure.Pool
	recorder *measure.Recorder
}

// cut ends the current slice of each kind.
func (s *sparseKinds) cut() (all []SliceKind) {
	if len(s.kinds) > 0 && s.recorder == nil {
		s.pool.Watch()
		s.recorder = s.pool.Recorder()
	}
	for i := range s.kinds {
		k := &s.kinds[i]
		k.mu.Lock()
		latencies, slice := k.latencies, SliceKind{Failed: k.failed}
		k.latencies, k.failed = nil, 0
		k.mu.Unlock()
		for _, latency := range latencies {
			s.recorder.Record(latency)
		}
		slice.Capture, _ = s.pool.Interval()
		k.total.Merge(slice)
		all = append(all, slice)
	}
	return all
}
