package validate

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/results"
)

var rowLine = regexp.MustCompile(`(?m)^\S.*  [<>]=? \d.*$`)

// rowsIn returns the rows of the table in some output, with single spaces.
func rowsIn(text string) (rows []string) {
	for _, line := range rowLine.FindAllString(text, -1) {
		rows = append(rows, strings.Join(strings.Fields(line), " "))
	}
	return rows
}

func TestEarlyRowsAreThoseOfTheTable(t *testing.T) {
	earlier := (&fakeMachine{processes: newFakeCluster().measure}).validate(t.Context(), t, "--mode", "quick").dir
	for name, x := range map[string]struct {
		plant func(*fakeMachine, *fakeCluster)
		args  []string
		early int
	}{
		"standard":       {early: 31},
		"against":        {func(_ *fakeMachine, f *fakeCluster) { f.rates[ProcessQueries] = 900 }, []string{"--mode", "quick", "--against", earlier}, 25},
		"a wrong result": {func(_ *fakeMachine, f *fakeCluster) { f.ending.Failure = errors.New("wrong") }, []string{"--mode", "quick"}, 25},
		"a last sample that fails": {func(m *fakeMachine, _ *fakeCluster) {
			m.values = func(string) string { return map[bool]string{true: "fail"}[len(m.runsOf("Queries")) == 12] }
		}, nil, 31},
		"a profile that fails": {func(m *fakeMachine, _ *fakeCluster) {
			m.values = func(string) string {
				return map[bool]string{true: "fail"}[m.runs[len(m.runs)-1].env["PHANTOM_PROFILE"] != ""]
			}
		}, []string{"--mode", "stress"}, 19 + 2},
		"hosts": {nil, []string{"--hosts", "local"}, 10},
		"a failed scaling": {func(_ *fakeMachine, f *fakeCluster) {
			f.ending.Failure, f.ending.HasBegunScaling = errors.New("wrong"), true
		}, []string{"--hosts", "local"}, 10},
		"long-running": {nil, []string{"--mode", "long-running", "--hosts", "local"}, 13 + 6 + 7},
		"only":         {nil, []string{"--mode", "long-running", "--only", "age,idle"}, 7},
	} {
		f := newFakeCluster()
		m := &fakeMachine{processes: f.measure}
		if x.plant != nil {
			x.plant(m, f)
		}
		o := m.validate(t.Context(), t, x.args...)
		require.Len(t, rowsIn(o.stderr), x.early, "%s: %s", name, o.stderr)
		require.Subset(t, rowsIn(o.stdout), rowsIn(o.stderr), name)
	}
}

// The second build and the first step of the study wait for each other.
func TestQuickModeHasVerdictsBeforeItBuildsTheSuites(t *testing.T) {
	m := &fakeMachine{processes: newFakeCluster().measure}
	var beforeBuild []string
	studying, built := make(chan struct{}), make(chan struct{})
	m.compile = func() int {
		if beforeBuild == nil {
			beforeBuild = rowsIn(m.errs.String())
			return 0
		}
		<-studying
		close(built)
		return 0
	}
	m.values = func(name string) string {
		select {
		case <-built:
		default:
			require.Contains(t, name, "time=virtual", "only virtual time is measured during a build")
			close(studying)
			<-built
		}
		if strings.HasPrefix(name, "Join/") {
			require.Len(t, rowsIn(m.errs.String()), 25, "no row waits for a case without a baseline")
		}
		return ""
	}
	o := m.validate(t.Context(), t, "--mode", "quick")
	require.Len(t, beforeBuild, 12)
	set := results.Read(resultsFile, strings.NewReader(o.file(t, resultsFile)))
	require.Empty(t, set.Problems, "the samples on processes inherit the machine")
	require.Contains(t, o.record(t).Machine, "fake")
}

func TestSuitesThatDoNotBuildKeepEarlierResults(t *testing.T) {
	old := (&fakeMachine{}).validate(t.Context(), t, "--mode", "quick")
	before := old.file(t, resultsFile)
	for _, mode := range []string{"quick", "standard"} {
		f := newFakeCluster()
		o := (&fakeMachine{processes: f.measure, compile: func() int { return 1 }}).validate(t.Context(), t, "--mode", mode, "--out", old.dir)
		require.Equal(t, cli.StatusBadInput, o.status)
		require.Contains(t, o.stderr, "do not build")
		require.Equal(t, mode == "quick", f.plan != nil, "a long run begins with the build")
		require.Equal(t, before, old.file(t, resultsFile))
	}
}

// A part that the progress does not expect would be missing from the time left, and one that never begins would inflate it.
func TestEachPartOnProcessesHasATask(t *testing.T) {
	for _, line := range []string{"", "--mode stress", "--mode long-running --hosts local", "--mode stress --only overload", "--mode long-running --only leaks,idle"} {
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
