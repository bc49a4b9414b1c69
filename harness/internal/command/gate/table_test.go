package gate

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/study/experiment"
)

// verdicts are the first words of the rows of a table.
func verdicts(out string) (list []string) {
	table := strings.Split(out, "\n\n")[1]
	for line := range strings.Lines(table) {
		list = append(list, strings.Fields(line)[0])
	}
	return list[1:]
}

// A long table begins with the worst rows, and summarizes the equivalent ones in a line.
func TestLongTableOfGate(t *testing.T) {
	s := newScript(t)
	names := []string{}
	for k := range 20 {
		names = append(names, fmt.Sprintf("Work/k=%d", k))
	}
	s.cases = map[string][]string{"base": names, "head": names}
	benchtest.Write(t, "head/"+experiment.CasesFile, ". "+strings.Join(names, "\n. ")+"\n")
	cost := map[string]int{"Work/k=7": 1300, "Work/k=8": 700, "Work/k=9": 1500, "Work/k=10": 1100}
	s.line = func(side, name string, _ int) string {
		if side == "head" && cost[name] > 0 {
			return fmt.Sprintf("7 allocs/op %d exact-msgs/op", cost[name])
		}
		return "7 allocs/op 1000 exact-msgs/op"
	}
	args := []string{"--pairs", "6", "--confirm", "9"}
	out, errs, status := s.gate(t.Context(), args...)
	require.Equal(t, cli.StatusMiss, status, errs)
	require.Regexp(t, `(?m)^verdict .*
regress .* Work/k=9
regress .* Work/k=7
regress .* Work/k=10
improve .* Work/k=8
not shown: 16 equivalent; --all shows every row

why Work/k=9:
`, out)
	all, _, _ := s.gate(t.Context(), append(args, "--all")...)
	require.Equal(t, slices.Concat(slices.Repeat([]string{"regress"}, 3), []string{"improve"}, slices.Repeat([]string{"equivalent"}, 16)), verdicts(all))
	out, _, _ = s.gate(t.Context(), append(args, "--json")...)
	var r regression.Record
	require.NoError(t, json.Unmarshal([]byte(out), &r))
	require.Len(t, r.Rows, 20, "programs get every row")
	require.Equal(t, "Work/k=0", r.Rows[0].Benchmark, "in the order of the benchmarks")
}
