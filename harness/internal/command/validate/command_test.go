package validate

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

func TestStandardValidation(t *testing.T) {
	m := &fakeMachine{}
	o := m.validate(t.Context(), t)
	require.Equal(t, 0, o.status, o.stderr)
	require.Empty(t, o.verdicts(t))
	// The limits are those that the project promises. Each baseline has the worst of its measurements.
	require.Regexp(t, `^PASS  11 of 11 baselines pass, in \w+ on \d+ cores?

baseline +limit +measured +verdict
cluster operations +mean latency +< 10 ms +1 ms +pass
 +throughput +> 10,000/s +20,0\d\d/s +pass
consensus commands +mean latency +< 5 ms +1 ms +pass
 +throughput +> 5,000/s +20,0\d\d/s +pass
transactions +mean latency +< 50 ms +10 ms +pass
 +throughput +> 1,000/s +2,000/s +pass
cross-shard queries +mean latency +< 100 ms +6.67 ms +pass
 +throughput +> 2,000/s +3,000/s +pass
scaling to 50 nodes +efficiency +>= 90 % +95 % ± 0 +pass
 +loss per added node +< 10 % +1 % ± 0 +pass
 +variance of load +< 20 % +5 % ± 0 +pass

Random keys, .*: reads 97 %, updates 97 %, transfers 97 %.
tightest: scaling, efficiency of the busiest node, has the least headroom (?s:.*)
report: .*report.html
$`, o.stdout)
	require.LessOrEqual(t, strings.Count(o.stdout, "\n"), 25, "one screen")

	r := o.record(t)
	require.Len(t, r.Rows, 20)
	require.Len(t, r.Suites, len(localSuites)+1)
	for i, s := range r.Suites[:len(localSuites)] {
		require.GreaterOrEqual(t, len(s.Cases), len(localSuites[i].cases), s.Name)
	}
	require.Contains(t, o.file(t, pageFile), "11 of 11 baselines pass")

	// phantom check comes to the same verdicts.
	set := results.ReadFiles(filepath.Join(o.dir, resultsFile))
	require.Empty(t, set.Problems)
	entries, err := loadBaselines("../../../../testdata/baselines")
	require.NoError(t, err)
	for _, x := range r.Rows[:len(criteria)] {
		f := baseline.Judge([]*baseline.Entry{entries[x.Baseline]}, set)[0]
		require.Equal(t, x.Verdict, f.Verdict, x.Baseline)
		require.Equal(t, x.Samples, f.Summary.N, "a profiled run is no sample of %s", x.Baseline)
	}
}

func TestVerdictsAndStatuses(t *testing.T) {
	const slow = "20000000 avg-ns 980 ops/s"
	// inTurn returns values that give the transactions some rates in turn.
	inTurn := func(rates ...int) func(string) string {
		taken := 0
		return func(name string) string {
			if !strings.HasPrefix(name, "Transactions/") {
				return ""
			}
			taken++
			return fmt.Sprintf("2e7 avg-ns %d ops/s", rates[taken%len(rates)])
		}
	}
	for _, c := range []struct {
		name    string
		values  func(string) string
		args    []string
		status  int
		verdict verdict.Limit // of the throughput of transactions
		says    string
	}{
		{"a miss", only("Transactions", slow), nil, 1, verdict.Miss, "MISS 1 of 11 baselines misses (transactions, throughput)"},
		{"the worst miss", only("Transactions", "6e7 avg-ns 500 ops/s"), nil, 1, verdict.Miss, "tightest: transactions, throughput, misses"},
		{"a miss without a cause", only("Transactions", "4e7 avg-ns 500 ops/s"), nil, 1, verdict.Miss, "Nothing says where the time went"},
		{"a miss on a busy machine", only("Transactions", slow+" 0.9 other-cpu"), nil, 3, verdict.Undecided, "transactions: other programs took 90 % of the CPU time"},
		{"a pass on a busy machine", only("Transactions", "2e7 avg-ns 1010 ops/s 0.9 other-cpu"), nil, 0, "", "PASS"},
		{"a pass despite elections", only("Transactions", "2e7 avg-ns 1010 ops/s 2 elections"), nil, 0, "", "PASS"},
		{"a noisy pass", inTurn(900, 1100, 1100, 1100, 900, 1100, 1100), nil, 0, "", "PASS"},
		{"a noisy miss", inTurn(1100, 900, 900, 900, 1100, 900, 900, 1100), nil, 3, verdict.Undecided, "would decide it"},
		{"invalid", only("Transactions", "1 invalid"), nil, 3, verdict.Undecided, "UNDECIDED 2 of 11 baselines are undecided"},
		{"a failed baseline", only("Transactions", "fail"), nil, 1, verdict.Undecided, "3 coins are <lost>"},
		{"another failure", only("Saga", "fail"), nil, 1, "", "1 benchmark failed, and 11 of 11 baselines pass"},
		{"a quick miss", only("Transactions", slow), []string{"--mode", "quick"}, 1, verdict.Miss, "MISS"},
		{"a quick pass", nil, []string{"--mode", "quick"}, 0, "", "scaling to 12 nodes"},
		{"a miss under stress", only("Transactions", slow), []string{"--mode", "stress"}, 3, verdict.Undecided, "the standard mode would decide it"},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := (&fakeMachine{values: c.values}).validate(t.Context(), t, c.args...)
			require.Equal(t, c.status, o.status, o.stdout+o.stderr)
			require.Equal(t, c.status, o.record(t).Status)
			require.Equal(t, c.verdict, o.verdicts(t)["transactions-throughput"])
			require.Contains(t, o.words(), c.says)
			require.LessOrEqual(t, len(o.record(t).Recommendations), 3)
			require.NotContains(t, o.file(t, pageFile), "<lost>")
		})
	}
}

func TestQuickModeRunsOnlyCasesWithABaseline(t *testing.T) {
	m := &fakeMachine{}
	o := m.validate(t.Context(), t, "--mode", "quick")
	require.Equal(t, cli.StatusOK, o.status, o.stdout)
	require.Contains(t, o.words(), "The standard mode goes to 50 nodes.")
	require.Len(t, m.runsOf("Propose"), 4)
	require.Empty(t, append(m.runsOf("Saga"), m.runsOf("Concurrent")...))
}

func TestWithoutProcessesTheScalingIsUndecided(t *testing.T) {
	o := (&fakeMachine{isWindows: true}).validate(t.Context(), t, "--mode", "quick")
	require.Equal(t, cli.StatusMissing, o.status, o.stdout)
	require.Contains(t, o.stdout, "3 of 11 baselines are undecided")
	require.Contains(t, o.stdout, "Linux or macOS")
}

func TestEveryCaseFails(t *testing.T) {
	m := &fakeMachine{values: func(string) string { return "fail" }}
	o := m.validate(t.Context(), t)
	require.Equal(t, 1, o.status, o.stderr)
	require.Len(t, o.verdicts(t), len(criteria))
	require.Len(t, m.runsOf("Queries"), 1, "a case that has failed does not run again")
}

func TestParametersReachTheBenchmarks(t *testing.T) {
	m := &fakeMachine{variables: map[string]string{"PHANTOM_CLIENTS": "7", "PHANTOM_NODES": "nonsense, but the flag wins", "PHANTOM_DURATION": "12s"}}
	o := m.validate(t.Context(), t, "--nodes", "5", "--transactions", "300", "--queries=400", "--data-size", "2 MB")
	require.Empty(t, o.verdicts(t), "the baselines follow the names of the cases")
	require.Contains(t, o.stdout, "this run has nodes=5, data=2000000\n")
	for _, function := range []string{"ClusterOps", "Propose", "Concurrent"} {
		runs := m.runsOf(function)
		require.Len(t, runs, 6)
		require.Equal(t, "2s", runs[0].env["PHANTOM_DURATION"], "a sixth of the duration")
	}
	env := m.runsOf("Queries")[0].env
	for name, want := range map[string]string{"MODE": "standard", "NODES": "5", "CLIENTS": "7", "TRANSACTIONS": "300", "QUERIES": "400", "DATA": "2000000", "DURATION": ""} {
		require.Equal(t, want, env["PHANTOM_"+name], name)
	}
	require.NoDirExists(t, env["PHANTOM_DIR"])
}

func TestBadInputCostsNoBuild(t *testing.T) {
	quick := (&fakeMachine{}).validate(t.Context(), t, "--mode", "QUICK").dir
	for want, args := range map[string][]string{
		"expected quick, standard":      {"--mode", "fast"},
		"quick: expected --mode quick":  {"quick"},
		"from 3 to 50":                  {"--nodes", "2"},
		"without separators":            {"--queries", "5,000"},
		"such as 60s":                   {"--duration", "60"},
		"such as 1MB":                   {"--data-size", "much"},
		"--json: ":                      {"--json=" + filepath.Join(quick, "gone", "a.json")},
		"--against: gone.txt":           {"--against", "gone.txt"},
		"expected --mode quick":         {"--against", quick},
		"expected none with addresses":  {"--nodes", "3", "127.0.0.1:1"},
		"SQL address of a running node": {"postgres://me:secret@127.0.0.1:1/db"},
		"--out":                         {"--out", filepath.Join(quick, resultsFile)},
	} {
		m := &fakeMachine{}
		o := m.validate(t.Context(), t, args...)
		require.Equal(t, 2, o.status, args)
		require.Contains(t, o.stderr, want)
		require.NotContains(t, o.stderr, "secret")
		require.Zero(t, m.builds, args)
	}
	o := (&fakeMachine{variables: map[string]string{"PHANTOM_CLIENTS": "0"}}).validate(t.Context(), t)
	require.Contains(t, o.stderr, `PHANTOM_CLIENTS="0": expected`)
}

func TestChangeSinceAnEarlierRun(t *testing.T) {
	old := (&fakeMachine{values: only("Propose", "500000 avg-ns 40000 ops/s")}).validate(t.Context(), t)
	// The earlier results are read before they are replaced.
	o := (&fakeMachine{}).validate(t.Context(), t, "--against", filepath.Join(old.dir, resultsFile), "--out", old.dir)
	require.Equal(t, 0, o.status, o.stderr)
	require.Regexp(t, `(?m)^consensus commands +mean latency .* pass +\+100 %\n +throughput .* pass +-50 %$`, o.stdout)
	require.Regexp(t, `(?m)^transactions .*\n +throughput .* pass +~ \+0 %$`, o.stdout)
	require.Regexp(t, `(?m)^scaling to 50 nodes +efficiency .* pass +\+0\.0 points$`, o.stdout)
	require.Contains(t, old.file(t, pageFile), "since the earlier run: -50 %")

	o = (&fakeMachine{}).validate(t.Context(), t, "--against", old.dir, "--nodes", "5", "--clients", "7")
	require.Regexp(t, "other parameters|the parameters must be the same", o.record(t).Against.Caution)
	o = (&fakeMachine{}).validate(t.Context(), t, "--against", old.dir, "--data-size", "2MB")
	require.Contains(t, o.record(t).Against.Caution, "another --data-size")
	o = (&fakeMachine{values: only("Queries", "1e6 avg-ns 9000 ops/s 0.5 other-cpu")}).validate(t.Context(), t, "--against", old.dir)
	require.Contains(t, o.record(t).Against.Caution, "kept the machine busy")
}

func TestSecondRunInADirectoryIsRefused(t *testing.T) {
	dir, isRefused := t.TempDir(), false
	m := &fakeMachine{values: func(string) string {
		if !isRefused {
			second := (&fakeMachine{}).validate(t.Context(), t, "--out", dir)
			isRefused = second.status == 2 && strings.Contains(second.stderr, "another validation is running")
		}
		return ""
	}}
	require.Zero(t, m.validate(t.Context(), t, "--out", dir).status)
	require.True(t, isRefused)
	require.Zero(t, (&fakeMachine{}).validate(t.Context(), t, "--out", dir).status, "the lock has ended")
}

func TestInterruptKeepsEarlierResults(t *testing.T) {
	old := (&fakeMachine{}).validate(t.Context(), t)
	before := old.file(t, resultsFile)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	m := &fakeMachine{values: func(name string) string {
		if strings.HasPrefix(name, "Queries/") {
			interrupt()
		}
		return ""
	}}
	o := m.validate(ctx, t, "--out", old.dir)
	require.Equal(t, 130, o.status)
	require.Empty(t, o.stdout)
	require.Equal(t, before, old.file(t, resultsFile))
	require.DirExists(t, filepath.Join(old.dir, artifactsDir, profilesDir))
	require.Contains(t, old.file(t, resultsFile+partialEnd), results.IncompleteMark+"interrupted after 3 of")
}

// Parameters change the names of cases, also by keys that a benchmark derives from them.
func TestNameOfTheStandardCase(t *testing.T) {
	const wide, standard = "Propose/nodes=5/disk=shared/net=sim/groups=60/clients=20/size=128", "Propose/nodes=5/disk=shared/net=sim/groups=15/clients=20/size=128"
	require.Equal(t, standard, (&options{nodes: 5}).nameOf(commands, []string{standard, wide, "Read/nodes=5"}))
	stress := strings.Replace(commands.name, "clients=20", "clients=256", 1)
	require.Equal(t, stress, (&options{}).nameOf(commands, []string{strings.Replace(stress, "256", "64", 1), stress}))
	require.Empty(t, (&options{}).nameOf(commands, []string{"Read/nodes=20"}))
}

func TestTimeLeftFollowsTheMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one := task{phase: "s", length: 10 * time.Second, work: 10 * time.Second}
		build, skipped := task{phase: "build", work: 10 * time.Second, isRough: true}, task{phase: "skipped", length: time.Minute}
		p := newProgress([]task{build, skipped, one, one, one})
		require.Equal(t, "0s, about 2m10s to go  build", p.line())
		time.Sleep(5 * time.Minute) // in virtual time: the build is overdue
		require.Equal(t, "5m0s, more than 2m0s to go  build", p.line())
		p.begin("s", "n")
		require.Equal(t, "5m0s, about 1m0s to go  s: n", p.line(), "the clock goes on, and a cold build says nothing about the machine")
		time.Sleep(40 * time.Second)
		p.begin("s", "n")
		p.describe("sample 2")
		require.Equal(t, "5m40s, about 1m0s to go  s: sample 2", p.line(), "work takes longer here, but measured time does not")
		time.Sleep(time.Hour)
		require.Contains(t, p.line(), "more than 30s to go")
	})
}

// The manual names each benchmark that validate runs.
func TestSuitesAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/suites.md")
	require.NoError(t, err)
	for _, s := range localSuites {
		_, section, _ := strings.Cut(strings.ToLower(string(page)), "\n### "+s.title+"\n")
		section, _, _ = strings.Cut(section, "\n#")
		for _, b := range s.cases {
			require.Contains(t, section, "**`"+strings.ToLower(b.function())+"`**", s.title)
		}
	}
}

func TestOutKeepsFilesOfOthers(t *testing.T) {
	for _, name := range []string{resultsFile, pageFile, recordFile, filepath.Join(artifactsDir, "build.log"), filepath.Join(artifactsDir+partialEnd, "notes")} {
		dir, m := t.TempDir(), &fakeMachine{}
		path := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o750))
		require.NoError(t, os.WriteFile(path, []byte("mine"), 0o600))
		require.Equal(t, 2, m.validate(t.Context(), t, "--out", dir).status, name)
		require.Zero(t, m.builds, name)
		require.FileExists(t, path)
	}
}

func TestVerdictNeverContradictsTheRows(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	verdicts := []verdict.Limit{verdict.Pass, verdict.Pass, verdict.Pass, verdict.NotApplicable, verdict.Miss, verdict.Undecided}
	for range 2000 {
		r := &record{Failures: make([]failure, random.IntN(5)/4)}
		count := map[verdict.Limit]int{}
		for range 1 + random.IntN(4) {
			verdict, sharedLine := verdicts[random.IntN(len(verdicts))], fmt.Sprint(random.IntN(2))
			r.Rows = append(r.Rows, &row{Subject: sharedLine, Statement: baseline.Statement{Verdict: verdict}, finding: baseline.Outcome{Entry: &baseline.Entry{}}})
			count[verdict]++
		}
		r.setVerdict()
		allMet := count[verdict.Pass]+count[verdict.NotApplicable] == len(r.Rows)
		require.Equal(t, allMet && count[verdict.Pass] > 0 && len(r.Failures) == 0, r.Status == cli.StatusOK, r.Verdict)
		require.Equal(t, count[verdict.Miss] > 0 || (len(r.Failures) > 0 && count[verdict.NotApplicable] < len(r.Rows)), r.Status == cli.StatusMiss, r.Verdict)
		require.Equal(t, count[verdict.Miss] > 0, strings.Contains(r.Verdict, "miss"), r.Verdict)
	}
}
