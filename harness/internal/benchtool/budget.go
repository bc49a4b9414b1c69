package benchtool

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/plural"
)

// fitBudget shortens the runs so that there is time for enough pairs of every benchmark. If the shortest runs
// take too long, it selects some benchmarks of each function.
func (m *gateRun) fitBudget() {
	length := m.fitRunLength()
	if length == 0 {
		return
	}
	if most := int(m.timePerRun(1) / (processStartTime + length*3/2)); len(m.cases) > most {
		m.cases = selectEvenly(m.cases, max(most, 1))
	}
}

// timePerRun returns how long a run may take so that there is time for enough pairs of that many benchmarks.
func (m *gateRun) timePerRun(cases int) time.Duration {
	return m.spec.budget * 2 / 3 / time.Duration(2*wantedPairs*cases)
}

// budgetFor returns the budget that runs of a length need for one benchmark.
func budgetFor(length time.Duration) time.Duration {
	return (processStartTime + length*3/2) * 2 * wantedPairs * 3 / 2
}

// fitRunLength shortens the runs so that there is time for enough pairs of every benchmark, unless the user has set
// their length. It returns the length, 0 without a budget.
func (m *gateRun) fitRunLength() time.Duration {
	if m.spec.budget == 0 || len(m.cases) == 0 {
		return 0
	}
	length, err := time.ParseDuration(m.spec.benchtime)
	if err != nil {
		length = minRunLength // a number of operations, whose time is unknown
	}
	if !m.spec.given["benchtime"] {
		// Package testing takes two and a half times the length if other programs compete for the processors.
		length = min(max((m.timePerRun(len(m.cases))-processStartTime)*2/5, minRunLength), maxRunLength).Truncate(10 * time.Millisecond)
		m.spec.benchtime = length.String()
	}
	return length
}

// selectEvenly returns at most that many benchmarks, taken from all functions in turn.
func selectEvenly(cases []gateCase, most int) []gateCase {
	turn := map[gateCase]int{} // number of earlier cases of the same function
	seen := map[gateCase]int{}
	for _, b := range cases {
		name, _, _ := strings.Cut(b.name, "/")
		turn[b] = seen[gateCase{b.pkg, name}]
		seen[gateCase{b.pkg, name}]++
	}
	list := slices.Clone(cases)
	slices.SortStableFunc(list, func(a, b gateCase) int { return cmp.Compare(turn[a], turn[b]) })
	list = list[:most]
	return slices.DeleteFunc(slices.Clone(cases), func(b gateCase) bool { return !slices.Contains(list, b) })
}

// dropSlow drops the benchmarks whose first pairs were so slow that there is no time for enough of them. It returns how long
// a round of the others takes. It always keeps the fastest one.
func (m *gateRun) dropSlow(plan gate.Plan, left, round time.Duration) (time.Duration, error) {
	took := map[int]time.Duration{}
	var open []int
	for i, b := range m.cases {
		if line, _ := m.journal.pair(gate.Screening, b, 0); line != nil && m.needsPairs(i) {
			took[i] = time.Duration(line.Seconds * float64(time.Second))
			open = append(open, i)
		}
	}
	slices.SortStableFunc(open, func(i, j int) int { return cmp.Compare(took[i], took[j]) })
	sum := time.Duration(0)
	for n, i := range open {
		sum += took[i]
		// The pairs of dropped benchmarks have used a part of the budget.
		if _, err := plan.Within(left+sum, sum); err == nil || n == 0 {
			round = sum
			continue
		}
		enough := (sum * gate.MinPairs * 2).Truncate(time.Minute) + time.Minute
		if err := m.dropCase(i, fmt.Sprintf("a pair takes %v: --budget %s has time for enough of them", took[i].Round(time.Second/10), formatDuration(enough))); err != nil {
			return round, err
		}
	}
	return round, nil
}

// printNeededTime prints the budget that would decide the times and rates that are inconclusive or unstable. An
// interval of a quarter of the width takes sixteen times as long.
func (m *gateRun) printNeededTime(rows []*gate.Row) {
	open, sum := 0, 0.0
	for _, r := range rows {
		if r.Pairs > 0 && !r.Unconfirmed && (r.Class == gate.Time || r.Class == gate.Rate) && (r.Verdict == gate.Inconclusive || r.Verdict == gate.Unstable) {
			half := float64(r.High-r.Low) / 2 / float64(r.Floor)
			open, sum = open+1, sum+float64(r.Pairs)*m.journal.pairSeconds(gateCase{r.Package, r.Benchmark})*half*half
		}
	}
	if open == 0 {
		return
	}
	// Two thirds of a budget are for the first pairs.
	budget := max(time.Duration(sum*1.5*float64(time.Second)).Round(time.Minute), time.Minute)
	if budget > maxBudget {
		m.addRemark("too few pairs to judge the times of %s, and %s on this machine would not suffice: measure on an idle machine", plural.Of(open, "benchmark"), formatDuration(maxBudget))
		return
	}
	m.addRemark("too few pairs to judge the times of %s: about %s would suffice; --bench chooses benchmarks, and --budget the time", plural.Of(open, "benchmark"), formatDuration(budget))
}

// dropCase marks benchmark i as inconclusive because there is no time for it, and records that in the journal.
func (m *gateRun) dropCase(i int, why string) error {
	m.series[i].Verdict, m.series[i].Note = gate.Inconclusive, why
	return m.journal.appendLine(&journalLine{Package: m.cases[i].pkg, Benchmark: m.cases[i].name, LeftOut: why})
}
