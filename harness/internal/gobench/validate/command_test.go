package validate

import (
	"cmp"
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

	"github.com/phantomdb/phantomdb/harness/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/results"
)

func TestStandardValidation(t *testing.T) {
	m := &fakeMachine{}
	o := m.validate(t.Context(), t)
	require.Equal(t, 0, o.status, o.stderr)
	require.Empty(t, o.verdicts(t))
	// The limits are those that the project promises.
	for _, row := range []string{
		`cluster operations +mean latency +1 ms +< 10 ms +\+90 % +pass`, `cluster operations +throughput +20,0\d\d/s +> 10,000/s +\+100 % +pass`,
		`consensus commands +mean latency .* < 5 ms`, `consensus commands +throughput .* > 5,000/s`,
		`transactions +mean latency .* < 50 ms`, `transactions +throughput .* > 1,000/s`,
		`queries +mean latency .* < 100 ms`, `queries +throughput .* > 2,000/s`,
		`cross-shard queries +mean latency .* < 100 ms`, `cross-shard queries +throughput .* > 2,000/s`,
		`scaling +efficiency of 50 nodes +90.9 % +>= 90 % +\+1 % +pass \(model\)`, `scaling +loss per added node +4.7 % +< 10 %`,
		`scaling +variance of load +5 % +< 20 % +\+75 % +pass`,
		`bottleneck: scaling, efficiency of 50 nodes \(model\), has the least headroom`, `next step: +scaling: Send fewer network frames`,
		` +frames per transaction 10 with 50 nodes, 5 with 3`,
		`13 pass$`,
	} {
		require.Regexp(t, "(?m)^"+row, o.stdout)
	}
	require.NotContains(t, o.stdout, "indicative")
	require.LessOrEqual(t, strings.Count(o.stdout, "\n"), 34, "one screen")

	r := o.record(t)
	require.Len(t, r.Rows, 13)
	require.Len(t, r.Suites, 6)
	for i, s := range r.Suites {
		require.GreaterOrEqual(t, len(s.Cases), len(localSuites[i].cases), s.Name)
	}
	require.Contains(t, o.file(t, pageFile), "13 pass.")
	require.Contains(t, o.file(t, pageFile), "Send fewer network frames")

	// phantom check comes to the same verdicts.
	set := results.ReadFiles(filepath.Join(o.dir, resultsFile))
	require.Empty(t, set.Problems)
	entries, err := loadBaselines("../../../../testdata/baselines")
	require.NoError(t, err)
	for _, x := range r.Rows {
		f := worst(baseline.Judge([]*baseline.Entry{entries[x.Baseline]}, set))
		require.Equal(t, x.Verdict, f.Verdict, x.Baseline)
		require.Equal(t, x.IsModel, strings.Contains(f.Note, "a model"), x.Baseline)
		require.Equal(t, x.Samples, f.Summary.N, "a profiled run is no sample of %s", x.Baseline)
	}
}

func TestVerdictsAndStatuses(t *testing.T) {
	const slow = "20000000 avg-ns 980 ops/s"
	linear := func(name string) string {
		if nodes, ok := strings.CutPrefix(name, "Scaling/time=virtual/nodes="); ok {
			return nodes + "000 ops/s 0.05 load-cv"
		}
		return ""
	}
	for _, c := range []struct {
		name    string
		values  func(string) string
		args    []string
		status  int
		verdict baseline.Verdict // of the throughput of transactions
		says    string
	}{
		{"all pass", linear, nil, 0, "", "\n13 pass\n"},
		{"a miss", only("Transactions", slow), nil, 1, baseline.Miss, "bottleneck: transactions, throughput, misses its baseline"},
		{"the worst miss", only("Transactions", "4e7 avg-ns 500 ops/s"), nil, 1, baseline.Miss, "bottleneck: transactions, throughput"},
		{"a miss without a cause", only("Transactions", "4e7 avg-ns 500 ops/s"), nil, 1, baseline.Miss, "Nothing says where the time went"},
		{"busy", only("Transactions", slow+" 0.9 other-cpu"), nil, 3, baseline.Busy, "transactions: other programs took 90 % of the CPU time"},
		{"invalid", only("Transactions", "1 invalid"), nil, 3, baseline.Missing, "12 of 12 samples are missing"},
		{"a failed baseline", only("Transactions", "fail"), nil, 1, baseline.Missing, "3 coins are <lost>"},
		{"another failure", only("Saga", "fail"), nil, 1, "", "1 benchmark failed; 13 pass"},
		{"an indicative miss", only("Transactions", slow), []string{"--mode", "quick"}, 3, baseline.Miss, "miss (indicative)"},
		{"a quick pass", linear, []string{"--mode", "quick"}, 0, "", "\n13 pass\n"},
		{"a long run without processes", linear, []string{"--mode", "long-running"}, 3, "", "19 baselines: 13 pass, 6 not measured"},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := (&fakeMachine{values: c.values}).validate(t.Context(), t, c.args...)
			require.Equal(t, c.status, o.status, o.stdout+o.stderr)
			require.Equal(t, c.status, o.record(t).Status)
			require.Equal(t, c.verdict, o.verdicts(t)["transactions-throughput"])
			require.Contains(t, o.stdout, c.says)
			require.LessOrEqual(t, len(o.record(t).Recommendations), 3)
			require.NotContains(t, o.file(t, pageFile), "<lost>")
		})
	}
}

func TestEveryCaseFails(t *testing.T) {
	m := &fakeMachine{values: func(string) string { return "fail" }}
	o := m.validate(t.Context(), t)
	require.Equal(t, 1, o.status, o.stderr)
	require.Len(t, o.verdicts(t), 13)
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
	require.Equal(t, "50", m.runsOf("Scaling")[2].env["PHANTOM_NODES"], "the study has its own sizes")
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
	old := (&fakeMachine{values: only("Queries", "500000 avg-ns 40000 ops/s")}).validate(t.Context(), t)
	// The earlier results are read before they are replaced.
	o := (&fakeMachine{}).validate(t.Context(), t, "--against", filepath.Join(old.dir, resultsFile), "--out", old.dir)
	require.Equal(t, 0, o.status, o.stderr)
	require.Regexp(t, `(?m)^queries +mean latency .* pass +\+100 %\nqueries +throughput .* pass +-50 %$`, o.stdout)
	require.Regexp(t, `(?m)^transactions +throughput .* pass +~ \+0 %$`, o.stdout)
	require.Regexp(t, `(?m)^scaling +efficiency .* \+0\.0 points$`, o.stdout)
	require.Contains(t, old.file(t, pageFile), "since the earlier run: -50 %")

	o = (&fakeMachine{}).validate(t.Context(), t, "--against", old.dir, "--nodes", "5")
	require.Contains(t, o.record(t).Against.Caution, "the parameters must be the same")
	o = (&fakeMachine{}).validate(t.Context(), t, "--against", old.dir, "--data-size", "2MB")
	require.Contains(t, o.record(t).Against.Caution, "another --data-size")
	o = (&fakeMachine{values: only("Queries", "1e6 avg-ns 9000 ops/s 0.5 other-cpu")}).validate(t.Context(), t, "--against", old.dir)
	require.Contains(t, o.record(t).Against.Caution, "kept the machine busy")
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
	verdicts := []baseline.Verdict{baseline.Pass, baseline.Pass, baseline.Pass, baseline.NotApplicable, baseline.Miss, baseline.Missing, baseline.Known, baseline.Noise, baseline.Busy}
	for range 2000 {
		r := &record{Indicative: random.IntN(4) == 0, Failures: make([]failure, random.IntN(5)/4)}
		count := map[baseline.Verdict]int{}
		for range 1 + random.IntN(4) {
			f := baseline.Finding{Entry: &baseline.Entry{}, Verdict: verdicts[random.IntN(len(verdicts))]}
			r.Rows = append(r.Rows, &row{Statement: baseline.Statement{Verdict: f.Verdict}, finding: f})
			count[f.Verdict]++
		}
		r.setVerdict()
		allMet := count[baseline.Pass]+count[baseline.NotApplicable] == len(r.Rows)
		require.Equal(t, allMet && count[baseline.Pass] > 0 && len(r.Failures) == 0, r.Status == cli.StatusOK, r.Verdict)
		require.Equal(t, count[baseline.Miss] > 0 && !r.Indicative || len(r.Failures) > 0, r.Status == cli.StatusMiss, r.Verdict)
		require.Equal(t, allMet, !strings.Contains(r.headline(), "worst"), r.headline())
		for v, n := range count {
			require.Contains(t, r.Verdict, fmt.Sprintf("%d %s", n, cmp.Or(verdictPhrases[v], string(v))))
		}
	}
}
