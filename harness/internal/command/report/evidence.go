package report

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// MaxCharts is the number of cases that get charts. Each takes about twenty
// kilobytes of the page.
const MaxCharts = 120

// A boundFolder is the artifact folder of a sample. kind is nil for the line of all operations.
type boundFolder struct {
	*artifact.Folder
	kind *artifact.Kind
}

// tag returns the label that the columns and intervals of this kind have.
func (f boundFolder) tag() string {
	if f.kind == nil {
		return ""
	}
	return f.kind.Tag
}

// bindArtifacts stores the artifact folder of each sample in b.bound, and counts the samples without one in b.lost. It also
// lists the commits of these folders in the model.
func (b *builder) bindArtifacts() {
	b.bound = map[*results.Sample]boundFolder{}
	if b.in.Artifacts == nil {
		return
	}
	commits := map[string]int{}
	for _, s := range b.in.Set.Samples {
		name := "Benchmark" + s.Name
		if s.Procs != 1 {
			name = fmt.Sprintf("%s-%d", name, s.Procs)
		}
		values := map[string]float64{}
		for _, v := range s.Values {
			values[v.Unit] = v.Value
		}
		if f, kind, ok := b.in.Artifacts.Bind(s.Package, name, values); ok {
			b.bound[s] = boundFolder{f, kind}
			if c := f.Sample.Commit; c != "" {
				commits[c[:min(12, len(c))]] |= map[bool]int{false: 1, true: 2}[f.Sample.Modified]
			}
		} else {
			b.lost++
		}
	}
	for _, c := range slices.Sorted(maps.Keys(commits)) {
		b.model.Commits = append(b.model.Commits, c+[]string{"", "", " with changes", ", in part with changes"}[commits[c]])
	}
}

// chooseCharts selects the cases that get charts: first those with a baseline, then the others in order.
func (b *builder) chooseCharts(rows []row) map[string]bool {
	chosen := map[string]bool{}
	for _, judged := range []bool{true, false} {
		for _, r := range rows {
			has := slices.ContainsFunc(r.Samples, func(s *results.Sample) bool { _, ok := b.bound[s]; return ok && !isInvalid(s) })
			if has && b.judged[r.id] == judged && len(chosen) < MaxCharts {
				chosen[r.id] = true
			}
		}
	}
	return chosen
}

// readEvidence builds the charts of a case from its artifacts: the latency curve of all samples, and the heat map, time series
// and resource use of the median sample.
func (b *builder) readEvidence(r row) (*Evidence, error) {
	sample, ordinal := b.medianSample(r)
	f := b.bound[sample]
	e := &Evidence{Start: f.Sample.Start.UTC(), Seed: f.Sample.Seed, Commit: f.Sample.Commit, Sample: "the only sample"}
	if n := len(r.Samples); n > 1 {
		e.Sample = fmt.Sprintf("sample %d of %d, the one nearest the median", ordinal+1, n)
	}
	for _, name := range f.Files {
		if slices.Contains(artifact.Profiles, name) {
			e.Profiles = append(e.Profiles, name)
		}
	}
	var err error
	if e.Curve, e.Heat, err = b.latencies(r, sample); err != nil {
		return nil, err
	}
	series, ok, err := f.Series()
	if err != nil {
		return nil, err
	}
	if ok {
		e.Series = panels(downsample(series), f.tag())
	}
	meters, ok, err := f.Meters()
	if err != nil {
		return nil, err
	}
	if ok {
		e.Resources = usedResources(meters)
	}
	return e, nil
}

// latencies returns the latency curve over all samples of a case, and the heat map of one sample.
func (b *builder) latencies(r row, shown *results.Sample) (c *Curve, h *Heat, err error) {
	var all measure.Histogram
	for _, s := range r.Samples {
		f, ok := b.bound[s]
		if !ok || isInvalid(s) {
			continue
		}
		log, ok, err := f.LatencyOf(f.tag())
		if err != nil {
			return nil, nil, err
		}
		if !ok {
			continue
		}
		for _, in := range log.Intervals {
			all.Merge(in.Latency)
		}
		if s == shown {
			h = latencyHeatMap(log.Intervals)
		}
	}
	return latencyCurve(&all), h, nil
}

// medianSample returns the sample with artifacts whose throughput is closest to the median. Without a
// throughput it compares the time per operation.
func (b *builder) medianSample(r row) (best *results.Sample, ordinal int) {
	unit := "ops/s"
	if len(r.Values(unit)) == 0 {
		unit = "ns/op"
	}
	median := math.NaN()
	if values := r.Values(unit); len(values) > 0 {
		median = results.Summarize(values).Median
	}
	nearest := math.Inf(1)
	for i, s := range r.Samples {
		if _, ok := b.bound[s]; !ok || isInvalid(s) {
			continue
		}
		v, ok := s.Get(unit)
		off := math.Abs(v - median)
		if best == nil || ok && off < nearest {
			best, ordinal = s, i
			if ok {
				nearest = off
			}
		}
	}
	return best, ordinal
}

// evidenceText says which cases have charts, and why others have none.
func (b *builder) evidenceText(chosen int) string {
	samples := len(b.in.Set.Samples)
	switch {
	case b.in.Artifacts == nil && b.model.isPlain():
		return "" // there can be none
	case b.in.Artifacts == nil:
		return "No artifacts were given, so there are no charts over time; " + program.Line() + " run --artifacts keeps them."
	case len(b.bound) == 0:
		return fmt.Sprintf("The artifacts hold %s, and none of them belongs to these results.", textfmt.Plural(len(b.in.Artifacts.Folders), "sample"))
	}
	s := fmt.Sprintf("Charts of %d of %s.", chosen, textfmt.Plural(b.model.Cases, "row"))
	if b.lost > 0 {
		s += fmt.Sprintf(" %d of %s left no artifacts.", b.lost, textfmt.Plural(samples, "sample"))
	}
	if chosen == MaxCharts {
		s += fmt.Sprintf(" At most %d cases get charts, those with a baseline first.", MaxCharts)
	}
	return s
}
