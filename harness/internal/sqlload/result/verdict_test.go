package result

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/slo"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/monitor"
)

// The headline and the exit status never contradict the rows and the checks, whatever has gone wrong.
func TestVerdictAgreesWithRows(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	sometimes := func(text string) string { return []string{text, ""}[min(random.IntN(12), 1)] }
	var samples []Measurement
	for _, x := range []struct {
		n       int
		failing float64
	}{{1100, 0}, {1100, 0}, {1100, 0}, {1100, 0}, {1100, 0.005}, {1100, 0.05}, {50, 0}, {50, 1}, {0, 0}} {
		samples = append(samples, resultOf(randomOperations(random, x.n, 1, x.failing), 1, 0, 1).Measurements[0])
	}
	seen := map[int]int{}
	for range 600 {
		r := &Result{Load: Load{Shape: Shape(random.IntN(2))}, InternalError: sometimes("XX000")}
		r.Checks = datacheck.List{{Text: "check", Violation: sometimes("it had grown"), Unanswered: sometimes("no answer")}}
		if level, err := slo.Parse([]string{"none", "p99 < 1s", "p99 < 1s", "p50 < 1ms", "errors < 1%"}[random.IntN(5)]); err == nil {
			r.Load.Levels = slo.Levels{level}
		}
		rows := map[slo.State]int{}
		for i := range 1 + random.IntN(3) {
			m := samples[random.IntN(len(samples))]
			m.Result = new(*m.Result)
			m.Result.Invalid, m.Result.Overloaded = sometimes("late"), sometimes("a queue")
			if r.Load.IsCurve() && i == 0 {
				m.Result.Lag, m.Result.Invalid, m.Result.Overloaded = nil, "", ""
			}
			r.Measurements = append(r.Measurements, m)
			rows[r.JudgeRow(m).State]++
		}
		v, check := r.Verdict(), r.Checks[0].Judgement().State
		isWrong, about := check == slo.Missed || r.InternalError != "", fmt.Sprintf("%+v, rows %v", v, rows)
		seen[v.Status]++

		require.NotEmpty(t, v.Headline)
		require.Equal(t, v.State == slo.Held, v.Problems == nil && v.Status == cli.StatusOK, about)
		if v.Status == cli.StatusMiss {
			require.True(t, isWrong || rows[slo.Missed] > 0, about)
			require.Contains(t, v.Problems, v.Headline)
		}
		if isWrong {
			require.Equal(t, cli.StatusMiss, v.Status, about)
		}
		// A curve is meant to miss at high loads, but then it needs a load that holds.
		if excused := r.Load.IsCurve() && r.highestSustained() != nil; check != slo.Held || rows[slo.Missed] > 0 && !excused {
			require.NotZero(t, v.Status, about)
		}
		if !r.Load.IsCurve() && rows[slo.Undecided] > 0 {
			require.NotZero(t, v.Status, about)
		}
		if v.State == slo.Held && r.Load.Levels != nil {
			require.Positive(t, rows[slo.Held], about)
		}
	}
	require.Greater(t, min(seen[cli.StatusOK], seen[cli.StatusMiss], seen[cli.StatusMissing]), 50, seen)
}

// A level for one script does not excuse the failures of another.
func TestFailuresWithoutALevelAreNamed(t *testing.T) {
	operations := randomOperations(rand.New(rand.NewPCG(1, 2)), 400, 1, 0)
	for i := range 10 {
		operations[i].kind, operations[i].err = 1, &pgconn.PgError{Code: "23505"}
	}
	for text, want := range map[string]string{
		"order errors < 50%": "10 of 400 transactions failed, and no level limits that.", "read errors < 50%": "No problems", "errors < 50%": "No problems",
	} {
		r := resultOf(operations, 1, 0, 1)
		level, err := slo.Parse(text)
		require.NoError(t, err)
		r.Load.Levels = slo.Levels{level}
		require.Contains(t, r.Verdict().Headline, want, text)
	}
}

func TestSuspectedLeakHasNoStatusZero(t *testing.T) {
	for reason, want := range map[string]int{"leak": cli.StatusMissing, monitor.CacheReason: cli.StatusOK} {
		r := resultOf(randomOperations(rand.New(rand.NewPCG(1, 2)), 100, 1, 0), 1, 0, 1)
		r.Growth = []monitor.GrowthReport{{Server: "node 1", Findings: []artifact.Finding{{Reason: reason, Text: "the heap grows"}}}}
		require.Equal(t, want, r.Verdict().Status, reason)
	}
}
