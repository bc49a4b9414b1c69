package loadtext

import (
	"io"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// maxBatches is the number of parts into which a measurement is divided. Few long ones are nearly independent, and more would hardly
// narrow an interval (Schmeiser, 1982).
const maxBatches = 10

// batchesOf divides the seconds of a measurement into consecutive parts. It leaves out the time after its planned end, in which the load
// ebbs.
func batchesOf(m loadresult.Measurement) (batches []loadtest.Slice) {
	whole := slices.DeleteFunc(slices.Clone(m.Result.Slices), func(s loadtest.Slice) bool { return s.End-s.Begin < time.Second/2 || (s.Begin+s.End)/2 > m.Length })
	n := min(len(whole), maxBatches)
	for i := range n {
		batches = append(batches, loadtest.Sum(whole[i*len(whole)/n:(i+1)*len(whole)/n]))
	}
	return batches
}

// writeBatches writes a line for each batch of a measurement and of its kinds, so that two runs can be compared.
func writeBatches(w io.Writer, name string, m loadresult.Measurement) {
	x, batches := m.Result, batchesOf(m)
	if len(batches) < 2 || x.InvalidReason() != "" {
		return
	}
	for i, part := range x.Parts {
		for _, b := range batches {
			k := b.Part(i)
			values := map[string]float64{}
			if x.Lag == nil { // the throughput of an open loop is the offered rate
				values["ops/s"] = float64(k.Count()) / (b.End - b.Begin).Seconds()
			}
			if k.Count()+k.Failed > 0 {
				values["errors/op"] = slo.FailedShare(k.Count(), k.Failed)
			}
			if k.Count() > 0 {
				values["avg-ns"] = k.Mean()
				for _, p := range measure.Percentiles(part.Latency.Count()) { // about one latency of each batch is above it, or more
					values[p.Unit] = float64(k.Quantile(p.Q))
				}
			}
			if len(values) > 0 {
				writeValues(w, PartName(name, part)+benchtext.BatchSuffix, max(k.Count()+k.Failed, 1), values)
			}
		}
	}
}
