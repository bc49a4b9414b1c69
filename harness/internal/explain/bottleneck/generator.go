package bottleneck

import (
	"fmt"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/present/finding"
)

// generatorShare is the share of its CPUs, or of one for each client, from which the generator limits the load. A server on the same
// machine needs more than the generator for the cheapest statements.
const generatorShare = 0.7

func generatorFinding(e *Evidence, evidence string) *finding.Finding {
	return &finding.Finding{
		Kind: "generator", Summary: "The load generator is the limit, not the server.", Evidence: []string{evidence},
		Next: "Run it on a machine of its own, with more CPUs or cheaper scripts, or on several with --generators.",
		Test: finding.Test{Flags: append(closedLoop(e.Clients), "-r"), Expect: "there, the throughput is higher"},
	}
}

// overworkedGenerator finds a generator that has no CPU time to spare, or that is late although its machine has some.
func overworkedGenerator(e *Evidence) *finding.Finding {
	if !e.IsAtLimit && e.Late == "" {
		return nil
	}
	for _, g := range e.Generators {
		if busy := float64(g.CPU) / float64(max(e.Elapsed, 1)); busy >= generatorShare*float64(min(g.CPUs, g.Clients)) {
			return generatorFinding(e, fmt.Sprintf("generator %s kept %s of its %s busy", g.Name, textfmt.Digits(busy, 2), textfmt.Plural(g.CPUs, "CPU")))
		}
	}
	switch own := e.Generator; {
	case own.CPUs > 0 && own.UsedCPUs >= generatorShare*min(own.CPUs, float64(e.Clients)):
		return generatorFinding(e, fmt.Sprintf("it kept %s of its %s CPUs busy", textfmt.Digits(own.UsedCPUs, 2), textfmt.Digits(own.CPUs, 2)))
	case e.Late != "" && (!own.IsMachineSaturated() || e.Account == nil):
		return generatorFinding(e, e.Late)
	}
	return nil
}
