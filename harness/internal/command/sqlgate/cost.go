package sqlgate

import (
	"math"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/command/sqlload"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
)

// A cost is that of one execution.
type cost struct {
	Time time.Duration `json:"mean_ns"`
	trace.Work
	// RoundTrips are those between PhantomDB's nodes, and for a script those of its client too.
	RoundTrips float64 `json:"round_trips"`
	// Rows are those that it returns or changes. The WAL is without images of pages, and 0 if it is unknown.
	Rows       float64 `json:"rows"`
	WALRecords float64 `json:"wal_records"`
	WALBytes   float64 `json:"wal_bytes"`

	// hot are its HOT updates, and calls its executions in all runs with one client.
	hot, calls float64
	// times has the mean of each run in nanoseconds, 0 if it has not run in it.
	times []float64
}

// costOf returns the cost of a statement by its first n traces and all runs, multiplied by times.
func (s *side) costOf(st *trace.Statement, n int, times float64) (c cost) {
	if c.Add(st.MeanWork(n), times); n > 0 {
		c.RoundTrips = times * s.trips[1].Mean(st.Executions[0].Example.SQL, s.trips[0])
	}
	c.addEffects(st.Executions[:n], times)
	for _, t := range s.alone {
		x := timed(t, st.Key)
		c.calls += float64(x.Count)
		c.times = append(c.times, times*float64(x.Mean()))
	}
	return c.summarized()
}

// costOfScript returns the cost of a transaction, without its pauses.
func (s *side) costOfScript(script *trace.Script) (c cost) {
	for _, run := range script.Runs {
		c.Add(run.Work, 1/float64(len(script.Runs)))
		c.RoundTrips += float64(run.RoundTrips) / float64(len(script.Runs))
	}
	for i := range script.Statements {
		st := &script.Statements[i]
		c.RoundTrips += script.CallsPerRun(st) * s.costOf(st, len(st.Executions), 1).RoundTrips
	}
	for _, t := range s.alone {
		var total time.Duration
		for _, x := range t.Statements {
			if script.Source != nil && script.Source.Has(x.Key) && x.Text != `\sleep` {
				total += x.Total
			}
		}
		if i := slices.IndexFunc(s.scripts, func(other trace.Script) bool { return other.Name == script.Name }); i >= 0 && i < len(t.Kinds) && t.Kinds[i] > 0 {
			c.times = append(c.times, float64(total)/float64(t.Kinds[i]))
		} else {
			c.times = append(c.times, 0)
		}
	}
	return c.summarized()
}

// costOfRuns returns the inverse of the throughput.
func costOfRuns(runs []sqlload.Trial) (c cost) {
	for _, t := range runs {
		if c.times = append(c.times, 0); t.Done > 0 {
			c.times[len(c.times)-1] = float64(time.Second) / t.Rate
		}
	}
	return c.summarized()
}

// summarized sets the time to the geometric mean of the runs, as the change is one of their ratios, and rounds the counts.
func (c cost) summarized() cost {
	if ran := slices.DeleteFunc(slices.Clone(c.times), func(t float64) bool { return t == 0 }); len(ran) > 0 {
		sum := 0.0
		for _, t := range ran {
			sum += math.Log(t)
		}
		c.Time = time.Duration(math.Exp(sum / float64(len(ran))))
	}
	for _, count := range []*float64{&c.Buffers, &c.Read, &c.Written, &c.RoundTrips, &c.Rows} {
		*count = math.Round(1000**count) / 1000
	}
	return c
}
