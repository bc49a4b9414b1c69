package regression

import (
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/present/finding"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// Finding returns the cause as people read it. Its summary is the likeliest culprit, or else the first evidence.
func (c *Cause) Finding() finding.Finding {
	f := finding.Finding{Kind: "regression", Subject: c.Benchmark, Evidence: c.sentences()}
	if len(f.Evidence) == 0 {
		return f
	}
	first := 0
	if len(c.Culprits) > 0 {
		first = slices.Index(f.Evidence, c.Culprits[0].String())
	}
	f.Summary = f.Evidence[first]
	f.Evidence = slices.Delete(f.Evidence, first, first+1)
	return f
}

// sentences describes the cause, one line each.
func (c *Cause) sentences() []string {
	var list []string
	for _, m := range c.Moved {
		title := m.Unit
		if m.Base != 0 { // the values say "from 0"
			title += " " + formatChange(m.Base, m.Head, m.Effect)
		}
		list = append(list, fmt.Sprintf("%s: %s to %s", title, measure.Human(m.Base, m.Unit), measure.Human(m.Head, m.Unit)))
	}
	for _, x := range c.Goroutines {
		list = append(list, fmt.Sprintf("goroutines in %s: %.0f to %.0f", x.Function, x.Base, x.Head))
	}
	for _, x := range c.LiveHeap {
		list = append(list, fmt.Sprintf("live heap of %s: %s to %s bytes", x.Function, measure.Human(x.Base, "B"), measure.Human(x.Head, "B")))
	}
	if base, head := c.Instructions[0], c.Instructions[1]; base > 0 {
		list = append(list, fmt.Sprintf("%s %v: %s to %s", Instructions, Share(head/base-1), measure.Human(base, Instructions), measure.Human(head, Instructions)))
	}
	for _, x := range c.Culprits {
		list = append(list, x.String())
	}
	for _, x := range c.CPU {
		list = append(list, fmt.Sprintf("CPU of %s: %v to %v per operation", x.Function, roundedDuration(x.Base), roundedDuration(x.Head)))
	}
	for _, x := range c.Allocations {
		list = append(list, fmt.Sprintf("allocations of %s: %.0f to %.0f bytes per operation", x.Function, x.Base, x.Head))
	}
	if c.Note != "" {
		list = append(list, c.Note)
	}
	return list
}

// roundedDuration converts nanoseconds to a duration for display.
func roundedDuration(ns float64) time.Duration {
	d := time.Duration(ns)
	if d > 10*time.Microsecond {
		return d.Round(100 * time.Nanosecond)
	}
	return d
}
