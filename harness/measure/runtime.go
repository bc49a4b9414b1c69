package measure

import (
	"math"
	"runtime/metrics"
)

// A RuntimeHistogram is a histogram of the Go runtime, such as that of scheduling latencies.
type RuntimeHistogram struct {
	Meter
	// counts[i] values were between edges[i] and edges[i+1], in seconds.
	edges  []float64
	counts []uint64
}

// CountSince returns the number of values since an earlier reading.
func (s RuntimeHistogram) CountSince(earlier RuntimeHistogram) (n uint64) {
	for i, c := range s.counts {
		n += c - earlier.counts[i]
	}
	return n
}

// QuantileSince returns the q-quantile in nanoseconds of the values since an earlier reading. It is the upper
// end of a bucket, which can be too high by a quarter. ok is false if there are no values.
func (s RuntimeHistogram) QuantileSince(earlier RuntimeHistogram, q float64) (ns float64, ok bool) {
	total := s.CountSince(earlier)
	if total == 0 {
		return 0, false
	}
	rank := max(uint64(math.Ceil(min(max(q, 0), 1)*float64(total))), 1)
	seen := uint64(0)
	for i, c := range s.counts {
		if seen += c - earlier.counts[i]; seen >= rank {
			edge := s.edges[i+1]
			if math.IsInf(edge, 1) {
				edge = s.edges[i]
			}
			return max(edge, 0) * 1e9, true
		}
	}
	return 0, false
}

// runtimeMeters are the metrics read from runtime/metrics, with the factors that convert their units.
var runtimeMeters = []struct {
	Meter
	scale float64
}{
	{Meter{"heap-live", "B", Gauge, "/gc/heap/live:bytes"}, 1},
	{Meter{"heap-objects", "B", Gauge, "/memory/classes/heap/objects:bytes"}, 1},
	{Meter{"go-memory", "B", Gauge, "/memory/classes/total:bytes"}, 1},
	{Meter{"goroutines", "1", Gauge, "/sched/goroutines:goroutines"}, 1},
	{Meter{"allocated", "B", Counter, "/gc/heap/allocs:bytes"}, 1},
	{Meter{"allocated-objects", "1", Counter, "/gc/heap/allocs:objects"}, 1},
	{Meter{"gc-cycles", "1", Counter, "/gc/cycles/total:gc-cycles"}, 1},
	// Estimated by the runtime, and updated only at the end of a GC cycle.
	{Meter{"gc-cpu", "ns", Counter, "/cpu/classes/gc/total:cpu-seconds"}, 1e9},
	{Meter{"mutex-wait", "ns", Counter, "/sync/mutex/wait/total:seconds"}, 1e9},
}

var runtimeHistogramMeters = []Meter{
	{"gc-pause", "ns", Counter, "/sched/pauses/total/gc:seconds"},
	{"sched-latency", "ns", Counter, "/sched/latencies:seconds"},
}

// A runtimeSource reads runtime/metrics with one call, which does not stop the world, unlike
// runtime.ReadMemStats.
type runtimeSource struct {
	list    []Meter
	samples []metrics.Sample // runtimeMeters, then runtimeHistogramMeters
}

func newRuntimeSource() *runtimeSource {
	r := &runtimeSource{}
	for _, m := range runtimeMeters {
		r.list = append(r.list, m.Meter)
		r.samples = append(r.samples, metrics.Sample{Name: m.Source})
	}
	for _, m := range runtimeHistogramMeters {
		r.samples = append(r.samples, metrics.Sample{Name: m.Source})
	}
	return r
}

func (r *runtimeSource) meters() []Meter { return r.list }
func (r *runtimeSource) close() error    { return nil }

// read samples all runtime metrics, and writes the value of each of runtimeMeters to into, in its unit: NaN if this Go version
// lacks it. The histograms stay in r.samples for copyHistograms.
func (r *runtimeSource) read(into []float64) {
	metrics.Read(r.samples)
	for i, m := range runtimeMeters {
		switch v := r.samples[i].Value; v.Kind() {
		case metrics.KindUint64:
			into[i] = float64(v.Uint64()) * m.scale
		case metrics.KindFloat64:
			into[i] = v.Float64() * m.scale
		default:
			into[i] = math.NaN() // a later Go version may drop a metric
		}
	}
}

// emptyHistograms returns the histograms that this Go version has, with empty counts.
func (r *runtimeSource) emptyHistograms() []RuntimeHistogram {
	metrics.Read(r.samples)
	var out []RuntimeHistogram
	for i, m := range runtimeHistogramMeters {
		if v := r.samples[len(runtimeMeters)+i].Value; v.Kind() == metrics.KindFloat64Histogram {
			h := v.Float64Histogram()
			out = append(out, RuntimeHistogram{Meter: m, edges: h.Buckets, counts: make([]uint64, len(h.Counts))})
		}
	}
	return out
}

// copyHistograms copies the histograms of the last read. The runtime reuses their memory.
func (r *runtimeSource) copyHistograms(into []RuntimeHistogram) {
	at := 0
	for i := range runtimeHistogramMeters {
		if v := r.samples[len(runtimeMeters)+i].Value; v.Kind() == metrics.KindFloat64Histogram {
			copy(into[at].counts, v.Float64Histogram().Counts)
			at++
		}
	}
}
