package harness

import (
	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/drift"
	"github.com/phantomdb/phantomdb/harness/internal/present/latencyseries"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// series returns the readings as columns.
func (w *watcher) series() artifact.Series {
	s := artifact.Series{Interval: int64(w.interval)}
	for _, r := range w.rows[1:] {
		s.Ends = append(s.Ends, r.at.Seconds())
	}
	for t := range w.tracks {
		s.Columns = append(s.Columns, w.latencyColumns(t)...)
	}
	for i, m := range w.meters.List() {
		s.Columns = append(s.Columns, w.fillColumn(meterColumn(m), func(r row) float64 { return r.snapshot.Values[i] }))
	}
	for i := range w.rows[0].snapshot.Spreads {
		s.Columns = append(s.Columns, w.runtimeHistogramColumns(i)...)
	}
	for _, c := range w.activeCounters() {
		s.Columns = append(s.Columns, w.fillColumn(artifact.Column{
			Name: c.name, Unit: c.unit, Kind: artifact.Counter, Source: systemSource,
		}, func(r row) float64 { return float64(c.of(&r.counters)) }))
	}
	if w.artifacts.drift {
		s.Columns = append(s.Columns, w.fillColumn(artifact.Column{
			Name: "disk-used", Unit: "B", Kind: artifact.Gauge, Source: "files in the data directories",
		}, func(r row) float64 { return r.disk.bytes }), w.fillColumn(artifact.Column{
			Name: "disk-entries", Unit: "1", Kind: artifact.Gauge, Source: "files and directories in the data directories",
		}, func(r row) float64 { return r.disk.entries }), w.fillColumn(artifact.Column{
			Name: drift.HeldColumn, Unit: "B", Kind: artifact.Gauge, Source: "latencies of the intervals so far, part of the heap",
		}, func(r row) float64 { return float64(r.held) }))
	}
	return s
}

func meterColumn(m measure.Meter) artifact.Column {
	return artifact.Column{Name: m.Name, Unit: m.Unit, Kind: string(m.Kind), Source: m.Source}
}

// fillColumn fills c from the readings: gauges unchanged, counters as the increase within each interval.
func (w *watcher) fillColumn(c artifact.Column, of func(row) float64) artifact.Column {
	c.Values = make(artifact.Floats, 0, len(w.rows)-1)
	for i := 1; i < len(w.rows); i++ {
		v := of(w.rows[i])
		if c.Kind == artifact.Counter {
			v -= of(w.rows[i-1])
		}
		c.Values = append(c.Values, v)
	}
	return c
}

// latencyColumns returns the columns of a latency track.
func (w *watcher) latencyColumns(t int) []artifact.Column {
	var latencies []measure.Capture
	var failed []int64
	for i := range w.rows[1:] {
		latencies, failed = append(latencies, w.rows[i+1].captures[t]), append(failed, w.rows[i+1].failed[t])
	}
	return latencyseries.Columns(w.tracks[t].tag, latencies, failed)
}

// runtimeHistogramColumns returns the columns of a runtime histogram: the number of new values in each interval, and
// their quantiles.
func (w *watcher) runtimeHistogramColumns(i int) []artifact.Column {
	m := w.rows[0].snapshot.Spreads[i].Meter
	list := []artifact.Column{
		{Name: m.Name + "-count", Unit: "1", Kind: artifact.Counter, Source: m.Source},
		{Name: m.Name + "-p50", Unit: m.Unit, Kind: artifact.Gauge, Source: m.Source},
		{Name: m.Name + "-p99", Unit: m.Unit, Kind: artifact.Gauge, Source: m.Source},
		{Name: m.Name + "-max", Unit: m.Unit, Kind: artifact.Gauge, Source: m.Source},
	}
	for k := 1; k < len(w.rows); k++ {
		from, to := w.rows[k-1].snapshot.Spreads[i], w.rows[k].snapshot.Spreads[i]
		list[0].Values = append(list[0].Values, float64(to.CountSince(from)))
		for c, q := range []float64{0.5, 0.99, 1} {
			v, ok := to.QuantileSince(from, q)
			if !ok {
				v = unknown
			}
			list[c+1].Values = append(list[c+1].Values, v)
		}
	}
	return list
}

// totals returns all meters over the measured part.
func (w *watcher) totals() artifact.Meters {
	first, last := w.rows[0], w.rows[len(w.rows)-1]
	var out artifact.Meters
	for i, m := range w.meters.List() {
		one := artifact.Meter{Name: m.Name, Unit: m.Unit, Kind: string(m.Kind), Source: m.Source}
		w.setMeterValues(&one, first.snapshot.Values[i], last.snapshot.Values[i])
		if m.Kind == measure.Gauge {
			highest := unknown
			for _, r := range w.rows {
				if v := r.snapshot.Values[i]; v == v && !(v <= highest) { // NaN is neither
					highest = v
				}
			}
			one.Max = finiteOrNil(highest)
		}
		out.Meters = append(out.Meters, one)
	}
	for i, s := range last.snapshot.Spreads {
		one := artifact.Meter{Name: s.Name, Unit: s.Unit, Kind: artifact.Counter, Source: s.Source, Quantiles: map[string]float64{}}
		count := float64(s.CountSince(first.snapshot.Spreads[i]))
		one.Delta = finiteOrNil(count)
		for name, q := range map[string]float64{"0.5": 0.5, "0.9": 0.9, "0.99": 0.99, "0.999": 0.999, "1": 1} {
			if v, ok := s.QuantileSince(first.snapshot.Spreads[i], q); ok {
				one.Quantiles[name] = v
			}
		}
		out.Meters = append(out.Meters, one)
	}
	for _, c := range w.activeCounters() {
		one := artifact.Meter{Name: c.name, Unit: c.unit, Kind: artifact.Counter, Source: systemSource}
		w.setMeterValues(&one, float64(c.of(&first.counters)), float64(c.of(&last.counters)))
		out.Meters = append(out.Meters, one)
	}
	out.Meters = append(out.Meters, gcShare(out)...)
	return out
}

// setMeterValues sets the first and last reading of a meter, and for a counter also the increase, in total and
// per operation.
func (w *watcher) setMeterValues(m *artifact.Meter, start, end float64) {
	m.Start, m.End = finiteOrNil(start), finiteOrNil(end)
	if m.Kind == artifact.Counter {
		m.Delta = finiteOrNil(end - start)
		m.PerOp = finiteOrNil((end - start) / float64(max(w.b.N, 1)))
	}
}

// finiteOrNil returns nil for values that JSON cannot represent.
func finiteOrNil(v float64) *float64 {
	if v-v != 0 { // NaN or infinite
		return nil
	}
	return &v
}

// gcShare returns one meter with the share of the processor time that garbage collection took, or none if m lacks the
// readings.
func gcShare(m artifact.Meters) []artifact.Meter {
	gc, ok := m.Meter("gc-cpu")
	user, hasUser := m.Meter("cpu-user")
	system, hasSystem := m.Meter("cpu-system")
	if !ok || !hasUser || !hasSystem || gc.Delta == nil || user.Delta == nil || system.Delta == nil {
		return nil
	}
	used := *user.Delta + *system.Delta
	if used <= 0 {
		return nil
	}
	return []artifact.Meter{{Name: "gc-share", Unit: "1", Kind: artifact.Gauge, Source: "gc-cpu over cpu-user and cpu-system",
		End: finiteOrNil(*gc.Delta / used)}}
}

// systemSource is the source of meters that come from the counters of the system under test.
const systemSource = "counters of the system"

// activeCounters returns the system's counters that are not zero, with those of each message class.
func (w *watcher) activeCounters() []counter {
	last := &w.rows[len(w.rows)-1].counters
	var list []counter
	for _, c := range allCounters(last) {
		if c.of(last) != 0 {
			list = append(list, c)
		}
	}
	return list
}
