package probe

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
)

// A Findings is the result of a probe. Durations are in nanoseconds.
type Findings struct {
	Status int           `json:"status"`
	Missed []string      `json:"missed"` // service levels, in sentences
	Kinds  []kindSummary `json:"operations"`
	Nodes  []nodeTally   `json:"nodes"`
	Errors []classTally  `json:"errors"`
	Down   time.Duration `json:"down-ns"`
	Lost   int64         `json:"lost-writes"`
	Stale  int64         `json:"stale-reads"`
	Lag    time.Duration `json:"max-lag-ns"`
}

type kindSummary struct {
	Kind  string        `json:"kind"`
	Count int64         `json:"count"`
	P50   time.Duration `json:"p50-ns"`
	P99   time.Duration `json:"p99-ns"`
	Max   time.Duration `json:"max-ns"`
}

// errorClasses returns the error counts sorted by class. The caller holds mu.
func (t *tally) errorClasses() []classTally {
	list := []classTally{}
	for _, class := range slices.Sorted(maps.Keys(t.errors)) {
		list = append(list, *t.errors[class])
	}
	return list
}

// Findings returns the summary of a probe: its counts and latencies, the service levels that it has missed, and the exit status.
func (p *Prober) Findings() *Findings {
	t, levels := p.tally, p.config
	t.mu.Lock()
	defer t.mu.Unlock()
	f := &Findings{Missed: []string{}, Nodes: slices.Clone(t.nodes), Errors: t.errorClasses(), Down: t.downtime(), Lost: t.lost, Stale: t.stale, Lag: t.lag}
	miss := func(format string, args ...any) { f.Missed = append(f.Missed, fmt.Sprintf(format, args...)) }
	done, failed := uint64(0), uint64(0)
	for _, n := range t.nodes {
		done, failed = done+n.Done, failed+n.Failed
	}
	if !slo.Errors(levels.errors).Allows(int64(done), int64(failed)) {
		miss("%d of %s failed, expected at most %.4g %%", failed, textfmt.Plural(int(done+failed), "operation"), 100*levels.errors)
	}
	p99 := slo.Percentile(0.99, levels.p99)
	p99.IgnoresFailures = levels.errors > 0.01 // otherwise the percentile would forbid what --errors allows
	for kind := range probeKinds {
		h := &t.latency[kind]
		q := h.Quantiles([]float64{0.5, 0.99})
		f.Kinds = append(f.Kinds, kindSummary{kind.String(), h.Count(), q[0], q[1], h.Max()})
		// Only the timeout limits connects: the first one may include the creation of the table.
		if text := p99.Violation(h, t.failed[kind]); text != "" && kind != KindConnect && h.Count() > 0 {
			miss("%ss: %s", kind, text)
		}
	}
	if t.lost > 0 {
		miss("%s acknowledged and %s gone", textfmt.Count(int(t.lost), "write was", "writes were"), map[bool]string{true: "is", false: "are"}[t.lost == 1])
	}
	if t.stale > 0 {
		miss("%s not see a write to another node that was acknowledged more than %v before", textfmt.Count(int(t.stale), "read did", "reads did"), levels.lag)
	}
	switch {
	case len(f.Missed) > 0:
		f.Status = cli.StatusMiss
	case t.latency[KindRead].Count()+t.latency[KindWrite].Count() == 0:
		f.Status = cli.StatusMissing
	}
	return f
}

func (f *Findings) writeJSON(w io.Writer) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(f)
}

// document returns the missed service levels, the first as the headline, and then tables.
func (f *Findings) document() *document.Document {
	d := &document.Document{Headline: "all service levels held", Status: f.Status}
	if f.Status == cli.StatusMissing {
		d.Headline = "no read and no write was timed"
	}
	for i, level := range f.Missed {
		if i == 0 {
			d.Headline = "missed: " + level
		} else {
			d.Add(document.Toned(document.Bad, "missed: "+level))
		}
	}
	length := func(d time.Duration) string { return cli.HumanTime(float64(d)) }
	kinds := &document.Table{Columns: append(document.Left("operation"), document.Right("count", "p50", "p99", "max")...)}
	for _, k := range f.Kinds {
		if k.Count > 0 {
			kinds.Add(document.Cells(k.Kind, fmt.Sprint(k.Count), length(k.P50), length(k.P99), length(k.Max))...)
		}
	}
	nodes := &document.Table{Columns: append(document.Left("node"), document.Right("done", "failed")...)}
	for _, n := range f.Nodes {
		nodes.Add(document.Cells(n.Name, fmt.Sprint(n.Done), fmt.Sprint(n.Failed))...)
	}
	errs := &document.Table{Columns: slices.Concat(document.Left("errors"), document.Right("count"), document.Left("last message"))}
	for _, e := range f.Errors {
		errs.Add(document.Cells(e.Class, fmt.Sprint(e.Count), strings.Join(strings.Fields(e.Last), " "))...)
	}
	d.Add(kinds, nodes, errs)
	if f.Lag > 0 {
		d.Add(document.Sayf("reads at other nodes were up to %s behind", length(f.Lag)))
	}
	if f.Down > 0 {
		d.Add(document.Sayf("no node served for %s", length(f.Down)))
	}
	return d
}
