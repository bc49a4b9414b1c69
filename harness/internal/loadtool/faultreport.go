package loadtool

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/fault"
	"github.com/phantomdb/phantomdb/harness/internal/cli"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// faultEffects has the effects of all faults in a measurement.
type faultEffects struct {
	level faultLevel
	list  []faultEffect
}

// kinds returns the kinds that have valid samples, in the order in which they happened first.
func (f faultEffects) kinds() (all []fault.Kind) {
	for _, e := range f.list {
		if e.invalid == "" && !slices.Contains(all, e.kind) {
			all = append(all, e.kind)
		}
	}
	return all
}

// medianOf returns the median of a figure over the valid faults of a kind.
func (f faultEffects) medianOf(kind fault.Kind, figure func(faultEffect) float64) float64 {
	var all []float64
	for _, e := range f.list {
		if e.invalid == "" && e.kind == kind {
			all = append(all, figure(e))
		}
	}
	slices.Sort(all)
	return measure.Median(all)
}

// writeFaults prints a table of the faults, with the throughput and the latency before, during and after each.
func (r *summary) writeFaults(c *cli.Console) {
	for _, err := range r.faultErrors {
		fmt.Fprintf(c.Out, "\n%s %v\n", c.Paint(cli.Red, "wrong:"), err)
	}
	if text := r.skippedFaultsText(); text != "" {
		fmt.Fprintf(c.Out, "\n%s\n", text)
	}
	t := r.faultTable()
	if t == nil {
		return
	}
	fmt.Fprintf(c.Out, "\nFaults: transactions a second and p99 before, during and after each. A second is missed if more than %.3g %% of its transactions failed or took longer than %s.\n\n",
		100*r.faults.level.share, formatDuration(r.faults.level.limit))
	t.Write(c, c.Out)
}

// skippedFaultsText names the faults that were asked for but not injected, or returns "".
func (r *summary) skippedFaultsText() string {
	if len(r.skippedFaults) == 0 {
		return ""
	}
	return "not injected: " + strings.Join(r.skippedFaults, ", ") + ". The run ended before their turn; use a longer --for"
}

// faultTable has a row for each fault. It is nil if there was none.
func (r *summary) faultTable() *cli.Table {
	if len(r.faults.list) == 0 {
		return nil
	}
	head := []string{"fault", "node", "at", "lasted", "before", "during", "after", "no answer", "recovered", "missed", "failed", "unknown", ""}
	t := &cli.Table{Head: head, Right: []bool{false, true, true, true, true, true, true, true, true, true, true, true, false}}
	for _, e := range r.faults.list {
		node := "all"
		if e.node > 0 {
			node = fmt.Sprint(e.node)
		}
		texts := []string{string(e.kind), node, e.from.Round(time.Second).String(), formatDuration(e.to - e.from)}
		if e.invalid == "" {
			texts = append(texts, e.before.String(), e.during.String(), e.after.String(), formatDuration(e.outage), formatDuration(e.recovery), e.missed.String(), fmt.Sprint(e.failed), fmt.Sprint(e.unknown), "")
		} else {
			texts = append(append(texts, slices.Repeat([]string{""}, len(head)-len(texts)-1)...), "does not count: "+e.invalid)
		}
		var row []cli.Cell
		for _, text := range texts {
			row = append(row, cli.Text(text, cli.Plain))
		}
		t.Add(row...)
	}
	return t
}

func formatDuration(d time.Duration) string { return measure.Human(float64(d), "-ns") }

func (w window) String() string {
	if w.p99 == 0 { // none that was due then succeeded
		return formatRate(w.rate) + "/s -"
	}
	return formatRate(w.rate) + "/s " + formatDuration(w.p99)
}

// faultsOf returns the faults that began in the phase with a name.
func (r *summary) faultsOf(name string) faultEffects {
	all, phases := faultEffects{level: r.faults.level}, r.plan.requestedPhases()
	for _, e := range r.faults.list {
		if phases[phaseAt(phases, e.from)].name == name {
			all.list = append(all.list, e)
		}
	}
	return all
}

// writeLines writes a benchmark line for each kind of fault, with the medians of its effects on clients.
func (f faultEffects) writeLines(w io.Writer, name string) {
	for _, kind := range f.kinds() {
		n, unknown := 0, 0
		for _, e := range f.list {
			if e.invalid == "" && e.kind == kind {
				n, unknown = n+1, unknown+e.unknown
			}
		}
		median := func(figure func(faultEffect) float64) float64 { return f.medianOf(kind, figure) }
		fmt.Fprintf(w, "%s/fault=%s\t%d\t%.5g errors/op\t%.5g pause-ns\t%.5g recover-ns\t%.5g missed-ns\t%d unknown-ops\n", name, kind, n,
			median(func(e faultEffect) float64 { return float64(e.failed) / float64(max(e.begun, 1)) }),
			median(func(e faultEffect) float64 { return float64(e.outage) }),
			median(func(e faultEffect) float64 { return float64(e.recovery) }),
			median(func(e faultEffect) float64 { return float64(e.missed) }), unknown)
		for _, x := range []struct {
			name string
			of   func(faultEffect) window
		}{
			{"before", func(e faultEffect) window { return e.before }},
			{"during", func(e faultEffect) window { return e.during }},
			{"after", func(e faultEffect) window { return e.after }},
		} {
			fmt.Fprintf(w, "%s/fault=%s/window=%s\t%d\t%.5g ops/s\t%.5g p99-ns\n", name, kind, x.name, n,
				median(func(e faultEffect) float64 { return x.of(e).rate }), median(func(e faultEffect) float64 { return float64(x.of(e).p99) }))
		}
	}
	for _, e := range f.list {
		if e.invalid != "" {
			fmt.Fprintf(w, "# %s/fault=%s at %v does not count: %s\n", name, e.kind, e.from.Round(time.Second), strings.ReplaceAll(e.invalid, "\n", " "))
		}
	}
}
