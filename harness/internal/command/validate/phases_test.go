package validate

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

func TestSuitesThatDoNotBuildKeepEarlierResults(t *testing.T) {
	old := (&fakeMachine{}).validate(t.Context(), t, "--mode", "quick")
	before := old.file(t, resultsFile)
	for _, mode := range []string{"quick", "standard"} {
		f := newFakeCluster()
		o := (&fakeMachine{processes: f.measure, compile: func() int { return 1 }}).validate(t.Context(), t, "--mode", mode, "--out", old.dir)
		require.Equal(t, cli.StatusBadInput, o.status)
		require.Contains(t, o.stderr, "do not build")
		require.Nil(t, f.plan, "a run begins with the build")
		require.Equal(t, before, old.file(t, resultsFile))
	}
}

// A part that the progress does not expect would be missing from the time left, and one that never begins would inflate it.
func TestEachPartOnProcessesHasATask(t *testing.T) {
	for _, line := range []string{"", "--mode stress", "--only scaling", "--mode long-running --hosts local", "--mode stress --only overload", "--mode long-running --only leaks,idle"} {
		o, err := parseOptions(&cli.Console{Getenv: func(string) string { return "" }}, Command(nil), strings.Fields(line))
		require.NoError(t, err)
		v := &validation{options: o}
		var begun, expected []string
		plan := v.processPlan()
		plan.Begin = func(next Part, _ ProcessResults) { begun = append(begun, next.phase()) }
		_, err = newFakeCluster().measure(t.Context(), nil, plan)
		require.NoError(t, err)
		for _, x := range slices.DeleteFunc(v.processTasks(), func(x task) bool { return x.phase == buildingNodes }) {
			expected = append(expected, x.phase)
		}
		require.Equal(t, begun, expected, line)
	}
}
