package simulation

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"runtime/debug"
	"slices"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/simulation/scenario"
)

var (
	scenarioFile = flag.String("scenario", "", "the file with the scenario of TestScenario")
	withLogs     = flag.Bool("logs", false, "add the logs of the nodes to the timeline")
)

// hangLimit is in virtual time, and above the sum of the limits of the checks that one run can miss.
const hangLimit = 3 * settleLimit

// TestScenario is one run of .ci/simulate. It is a test because only a test can create a bubble. The bubble also fails if
// goroutines remain.
func TestScenario(t *testing.T) {
	if startSeeded == nil {
		t.Skip("it needs the seeded scheduler: run .ci/simulate")
	}
	s, err := scenario.Read(*scenarioFile)
	require.NoError(t, err)
	dir := t.TempDir()
	cryptotest.SetGlobalRandom(t, s.Seed)
	startSeeded(s.Seed, s.YieldEvery)
	synctest.Test(t, func(t *testing.T) {
		defer time.AfterFunc(time.Duration(s.Length)+hangLimit, func() {
			fmt.Printf("FAIL hang: the run has not ended %v after its faults; the stacks follow\n", hangLimit)
			debug.SetTraceback("all")
			panic("hang")
		}).Stop()
		r := Run(t.Context(), s, Options{Timeline: os.Stdout, Logs: *withLogs, Dir: dir})
		if r.Failed {
			t.Fail()
		}
		fmt.Printf("faults %d\nrare-paths %d\ncommits %d\ntrace %016x\n", r.Faults, r.RarePaths, r.Commits, r.Hash^seededHash())
	})
}

func TestAllNamesAreImplemented(t *testing.T) {
	require.ElementsMatch(t, scenario.Workloads, slices.Collect(maps.Keys(workloads)))
	require.ElementsMatch(t, scenario.Kinds, slices.Collect(maps.Keys(faultKinds)))
}
