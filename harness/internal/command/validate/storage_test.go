package validate

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgmock"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// writeStorage writes a line for each row of storage in a plan, at half of its limit unless f.storage says otherwise.
func (f *fakeCluster) writeStorage(w *strings.Builder, p *ProcessPlan) error {
	entries, err := loadProcessBaselines()
	begun := ""
	for _, c := range slices.Concat(sizeCriteria, ageAndIdleCriteria) {
		if function := c.local.function(); function != begun && p.Includes(function) {
			begun = function
			earlier := f.ending
			earlier.Text = w.String()
			p.Begin(Part(function), earlier)
		}
		factor, isPlanted := f.storage[c.entry]
		if !isPlanted {
			factor = 0.5
		}
		if e := entries[c.entry]; p.Includes(c.local.function()) && factor > 0 {
			fmt.Fprintf(w, "Benchmark%s 1 %g %s\n", e.Bench, factor*e.Limit.Value, e.Unit)
		}
	}
	return err
}

func TestStorageRowsPassOnlyIfMeasuredWithinTheirLimits(t *testing.T) {
	for mode, x := range map[string]struct {
		only     string
		criteria []criterion
	}{"stress": {"size", sizeCriteria}, "long-running": {"age,idle", ageAndIdleCriteria}} {
		for _, c := range x.criteria {
			for factor, status := range map[float64]int{0.9: cli.StatusOK, 1.1: cli.StatusMiss, 0: cli.StatusMissing} {
				f := newFakeCluster()
				f.storage = map[string]float64{c.entry: factor}
				f.ending.Evidence = map[string]string{c.local.name: "the evidence"}
				o, rows := f.validate(t, "--mode", mode, "--only", x.only)
				require.Equal(t, status, o.status, o.stdout)
				require.Len(t, rows, len(x.criteria))
				require.Equal(t, status == cli.StatusMiss, rows[c.entry].Note == "the evidence")
			}
		}
	}
}

func TestStorageMissIsNotIndicative(t *testing.T) {
	f := newFakeCluster()
	f.storage = map[string]float64{"size-count-cpu": 2}
	o, _ := f.validate(t, "--mode", "stress")
	require.Equal(t, cli.StatusMiss, o.status, o.stdout)
	require.Regexp(t, `< 3\.0x +6\.0x +miss\n`, o.stdout)
}

func TestFailureOfStorageWithdrawsOnlyItsOwnRows(t *testing.T) {
	for err, status := range map[error]int{errors.New("a job ran twice"): cli.StatusMiss, ErrNotMeasured: cli.StatusMissing} {
		f := newFakeCluster()
		f.ending.StorageFailures = map[string]error{ProcessAge: err}
		o, rows := f.validate(t, "--mode", "long-running", "--only", "age,idle")
		require.Equal(t, status, o.status, o.stdout)
		require.Contains(t, o.stdout, err.Error())
		require.Equal(t, verdict.Undecided, rows["age-queue-oldest"].Verdict)
		require.Equal(t, verdict.Pass, rows["idle-cpu"].Verdict)
	}
}

func TestOnlyRefusesRowsThatWouldNotRun(t *testing.T) {
	for _, args := range [][]string{{"--only=size"}, {"--only="}, {"--mode=stress", "--only=size,age"}, {"--mode=stress", "--only=size", pgmock.ListenAnswering(t, nil)}} {
		o := (&fakeMachine{processes: newFakeCluster().measure}).validate(t.Context(), t, args...)
		require.Equal(t, cli.StatusBadInput, o.status, args)
	}
}
