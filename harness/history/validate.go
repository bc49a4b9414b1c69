package history

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/results"
)

// scaleOutUnits returns the units to follow for a case of validate's scale-out. Its rate is given, so that its throughput says nothing,
// and its changes of leader are a result and no disturbance.
func scaleOutUnits(row *results.Row) []string {
	tail := "p99-ns"
	if len(row.Values(tail)) == 0 { // the case has too few operations, and validate prints this bound instead
		tail = "max-ns"
	}
	return []string{"efficiency", "cpu-ns/op", "busiest-cpu-ns/op", "load-cv", "calls/op", "commands/op", "fsyncs/op", "elections", "errors/op", tail}
}

// circumstanceUnits are units of validate that describe the machine or repeat another unit. A slower server "improves" some of them.
var circumstanceUnits = []string{"cpu-busy", "cpu-quota", "cpu-throttled", benchtext.NotDurableUnit, "load-max", "p99-all-ns"}

// validateUnits returns the units to follow for a case that validate has measured on processes.
func validateUnits(row *results.Row) []string {
	if row.Samples[0].Base == benchtext.ProcessScaleOut {
		return scaleOutUnits(row)
	}
	return slices.DeleteFunc(row.ComparableUnits(), func(unit string) bool { return slices.Contains(circumstanceUnits, unit) })
}

// validateCommand returns the shell command that compares the commits around a change in a benchmark of phantom validate, which the
// regression gate cannot run. It returns "" for a running cluster, whose version does not follow the repository.
func validateCommand(c *Change) string {
	if _, parameters, _ := strings.Cut(c.Benchmark, "/"); strings.HasPrefix(parameters, "clients=") { // other names have the nodes first
		return ""
	}
	// benchgate has no validate, and these benchmarks only exist in a clone.
	phantom := func(args ...string) string { return "go tool phantom " + textfmt.ShellWords(args...) }
	directory := func(commit string) string { return "_artifacts/" + committed(commit) }
	measure := func(commit string) string {
		return phantom(slices.Concat([]string{"validate"}, validateFlags(c.Key), []string{"--revision", committed(commit), "--out", directory(commit)})...)
	}
	// Either commit may miss a baseline. compare has all units, and not only those with a baseline.
	return measure(c.Good) + "; " + measure(c.Bad) + "; " + phantom("compare", directory(c.Good)+"/results.txt", directory(c.Bad)+"/results.txt")
}

// validateFlags returns the flags with which validate measures a case, and as little else as it can.
func validateFlags(k Key) (flags []string) {
	if k.Mode != "" && k.Mode != "standard" {
		flags = []string{"--mode", k.Mode}
	}
	parts := strings.Split(k.Benchmark, "/")
	function, selection := parts[0], []string{"--only", "end-to-end"}
	switch {
	case slices.Contains([]string{benchtext.ProcessClusterOps, benchtext.ProcessCommands, benchtext.ProcessScaling}, function):
		selection = []string{"--hosts", "local"} // results do not record the hosts
	case k.Mode == "long-running" && strings.Contains(k.Benchmark, "/clients="): // the SQL load is the search for leaks
		selection = []string{"--only", "leaks"}
	case k.Mode == "long-running":
		selection = []string{"--hosts", "local"}
	}
	for word, selected := range benchtext.RowGroups {
		if selected == function && function != benchtext.ProcessTransactions {
			selection = []string{"--only", word}
		}
	}
	flags = append(flags, selection...)
	for _, part := range parts[1:] {
		name, value, _ := strings.Cut(part, "=")
		flag := map[string]string{"nodes": "--nodes", "clients": "--clients", "rtt": "--latency"}[name]
		// Three nodes are the default, and the scaling by hosts chooses its own sizes.
		if flag != "" && part != "nodes=3" && function != benchtext.ProcessScaling {
			flags = append(flags, flag, value)
		}
	}
	return flags
}
