package report

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// addNotices adds the warnings that precede the results: mixed machines, failed or interrupted runs, unreadable
// lines, skipped samples, and the findings of the harness.
func (b *builder) addNotices() {
	add := func(kind, where, format string, args ...any) {
		b.model.Notices = append(b.model.Notices, Notice{Kind: kind, Where: where, Text: fmt.Sprintf(format, args...)})
	}
	if len(b.machines) > 1 {
		var names []string
		for i, m := range b.model.Machines {
			names = append(names, fmt.Sprintf("machine %d (%s) is %v", i+1, textfmt.Plural(m.Samples, "sample"),
				results.Machine{OS: m.OS, Arch: m.Arch, CPU: m.CPU, FileSystem: m.FileSystem}))
		}
		add("mixed", "", "The results come from %d machines and their rows are shown separately: %s.", len(b.machines), strings.Join(names, "; "))
	}
	for _, p := range b.in.Set.Problems {
		where := fmt.Sprintf("%s:%d", p.File, p.Line)
		switch p.Kind {
		case results.Failed:
			add("failed", where, "%s", p.Text)
		case results.Syntax, results.Truncated:
			add("unread", where, "%s", p.Text)
		case results.Interrupted:
			add("incomplete", where, "%s", p.Text)
		}
	}
	for _, s := range b.in.Set.Skips {
		where := s.File
		if s.Line > 0 {
			where = fmt.Sprintf("%s:%d", s.File, s.Line)
		}
		add("skipped", where, "A sample of %s is missing: %s", s.Name, s.Why)
	}
	b.addFindings(add)
}

// addFindings adds the findings of the harness. Equal findings of several samples are added once.
func (b *builder) addFindings(add func(kind, where, format string, args ...any)) {
	type finding struct{ reason, text string }
	var order []finding
	samples := map[finding][]*results.Sample{}
	for _, s := range b.in.Set.Samples {
		if f, ok := b.bound[s]; ok && f.kind == nil {
			for _, x := range f.Sample.Findings {
				k := finding{x.Reason, x.Text}
				if samples[k] == nil {
					order = append(order, k)
				}
				samples[k] = append(samples[k], s)
			}
		}
	}
	for _, k := range order {
		list := samples[k]
		name := list[0].Name
		if len(list) > 1 {
			name += " and " + textfmt.Plural(len(list)-1, "more sample")
		}
		add(k.reason, fmt.Sprintf("%s:%d", list[0].File, list[0].Line), "%s: %s", name, k.text)
	}
}

// relativeSpread returns half the width of the confidence interval relative to the median. ok is false if there is no
// interval.
func (q Quantity) relativeSpread() (share float64, ok bool) {
	if q.Low == nil || q.High == nil || q.Median == 0 {
		return 0, false
	}
	return (*q.High - *q.Low) / 2 / math.Abs(q.Median), true
}

// maxSpread is the spread above which a case is noisy, so that small differences cannot be seen.
const maxSpread = 0.1

// precisionNotice says how precisely the medians of the cases are known, by their confidence intervals.
func precisionNotice(m *Model) string {
	var spreads []float64
	few := 0
	for _, f := range m.Floors {
		for _, x := range f.Benchmarks {
			for _, c := range x.Cases {
				q, ok := c.Get("ops/s")
				if !ok {
					q, ok = c.Get("ns/op")
				}
				if !ok {
					continue
				}
				if s, bounded := q.relativeSpread(); bounded {
					spreads = append(spreads, s)
				} else {
					few++
				}
			}
		}
	}
	need := fmt.Sprintf("an interval needs %d samples of a case", results.MinSamples)
	if len(spreads) == 0 {
		return "The noise is unknown: " + need + "."
	}
	slices.Sort(spreads)
	loud := 0
	for _, s := range spreads {
		if s > maxSpread {
			loud++
		}
	}
	s := "For half of the cases, the median is known to ±" + textfmt.Digits(100*spreads[len(spreads)/2], 2) + " %."
	if loud > 0 {
		s += fmt.Sprintf(" %d of %s %s noisy, known to no better than ±%.0f %%: read small differences there as none.",
			loud, textfmt.Plural(len(spreads), "case"), isOrAre(loud), 100*maxSpread)
	}
	if few > 0 {
		s += fmt.Sprintf(" %d more have no interval: %s.", few, need)
	}
	return s
}
