package history

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// scaleOutUnits are the units to follow for a case of validate's scaling. It shares the machine with its reference, so that its rates and
// latencies say nothing.
var scaleOutUnits = []string{"efficiency", "mean-efficiency", "load-cv", "calls/op", "commands/op", "fsyncs/op", "leader-changes", "errors/op"}

// circumstanceUnits are units of validate that describe the machine or repeat another unit. A slower server "improves" some of them.
var circumstanceUnits = []string{"cpu-busy", "cpu-quota", "cpu-throttled", benchtext.NotDurableUnit, "load-max", "p99-all-ns"}

// validateUnits returns the units to follow for a case that validate has measured on processes.
func validateUnits(row *results.Row) []string {
	if function := row.Samples[0].Base; function == benchtext.ProcessScaleOut || function == benchtext.ProcessRandomKeys {
		return slices.Clone(scaleOutUnits)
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
	case function == benchtext.ProcessRandomKeys:
		function = benchtext.ProcessScaleOut
	case function == benchtext.ProcessClusterOps, function == benchtext.ProcessCommands:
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
		if flag != "" && part != "nodes=3" { // the default
			flags = append(flags, flag, value)
		}
	}
	return flags
}
