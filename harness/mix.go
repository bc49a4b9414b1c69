package harness

import (
	"math/rand/v2"
	"time"

	"github.com/phantomdb/phantomdb/harness/load"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A KindResult has the measurements of one kind of operation in a mix.
type KindResult struct {
	Name    string
	Ops     int   // measured operations, failed ones included
	Errors  int64 // failed ones among them
	Latency *measure.Histogram
}

// A kindRecorder records the operations of one kind for one worker.
type kindRecorder struct {
	recorder    *measure.Recorder
	ops, errors int64
}

// recordOperation records the latency or the failure of an operation. It reports whether recording was slow: see
// worker.recordOperation.
func (k *kindRecorder) recordOperation(err error, took time.Duration) (slow bool) {
	k.ops++
	if err == nil {
		return k.recorder.Record(took)
	}
	k.errors++
	k.recorder.Fail()
	return false
}

// initKinds creates a worker's recorders for each kind, and its random source for the choice of kinds.
func (m *worker) initKinds(seed uint64, pools []*measure.Pool) {
	if len(pools) == 0 {
		return
	}
	m.kindRand = rand.New(rand.NewPCG(^seed, uint64(m.ID)))
	for _, p := range pools {
		m.kinds = append(m.kinds, kindRecorder{recorder: p.Recorder()})
	}
}

// chooseKind draws the kind of the next operation.
func (m *worker) chooseKind() {
	if m.kinds != nil {
		m.kind = m.mix.Pick(m.kindRand)
		m.Kind = m.kind
	}
}

// resetKinds discards the recorded latencies and the counts of all kinds.
func (m *worker) resetKinds() {
	for i := range m.kinds {
		k := &m.kinds[i]
		k.recorder.Discard()
		k.ops, k.errors = 0, 0
	}
}

// kindResults returns the measurements by kind, in the order of the mix.
func (c *clientPool) kindResults() []KindResult {
	var list []KindResult
	for i, pool := range c.kinds {
		k := KindResult{Name: c.workers[0].mix.Kind(i).Name, Latency: pool.Histogram()}
		for _, m := range c.workers {
			k.Ops += int(m.kinds[i].ops)
			k.Errors += m.kinds[i].errors
		}
		list = append(list, k)
	}
	return list
}

// tracks returns the latency pools of a run: that of all operations and one for each kind.
func (c *clientPool) tracks(mix load.Mix) []latencyTrack {
	list := []latencyTrack{{pool: &c.pool}}
	for i, p := range c.kinds {
		list = append(list, latencyTrack{tag: mix.Kind(i).Name, pool: p})
	}
	return list
}
