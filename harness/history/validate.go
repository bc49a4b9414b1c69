package history

import (
	"fmt"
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

// validateCommand returns the shell command that compares the commits around a change in a benchmark of phantom validate, which the
// regression gate cannot run. It returns "" for a running cluster, whose version does not follow the working tree.
func validateCommand(c *Change) string {
	function, parameters, _ := strings.Cut(c.Benchmark, "/")
	if strings.HasPrefix(parameters, "clients=") { // a cluster that validate starts has its nodes first
		return ""
	}
	// Neither benchgate nor an installed phantom would run the nodes of the commit.
	validate := []string{"go", "tool", "phantom", "validate"}
	if c.Mode != "" && c.Mode != "standard" {
		validate = append(validate, "--mode", c.Mode)
	}
	for word, selected := range benchtext.RowGroups {
		if selected == function {
			validate = append(validate, "--only", word)
		}
	}
	if slices.Contains([]string{benchtext.ProcessClusterOps, benchtext.ProcessCommands, benchtext.ProcessScaling}, function) {
		validate = append(validate, "--hosts", "HOSTS") // results do not record them
	}
	at := func(commit string, flags ...string) string {
		return fmt.Sprintf("git switch --detach %s && %s", textfmt.ShellWords(strings.TrimSuffix(commit, "+")), textfmt.ShellWords(slices.Concat(validate, flags)...))
	}
	const good = "_artifacts/good"
	return at(c.Good, "--out", good) + "; " + at(c.Bad, "--against", good) // the good commit may miss a baseline too
}
