package check

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/command/report"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
)

const ours = `level fast
bench: a.b/c Put/disk=sync
unit: avg-ns
limit: < 5ms
modes: standard
reason: r

level rate
bench: a.b/c Put/disk=sync
unit: ops/s
limit: > 1000
modes: standard
reason: r

band messages
bench: a.b/c Put/disk=sync
unit: msgs/op
value: 8
allow: 0.5
runs: 20
reason: r

level absent
bench: a.b/c Get
unit: avg-ns
limit: < 5ms
modes: standard
reason: r
`

func TestCheckPrintsEveryVerdict(t *testing.T) {
	var rows strings.Builder
	rows.WriteString(benchtest.Head)
	for _, v := range []string{"4e6 avg-ns 900", "4e6 avg-ns 950", "4e6 avg-ns 980", "6e6 avg-ns 990", "4e6 avg-ns 990", "4e6 avg-ns 999"} {
		rows.WriteString("BenchmarkPut/disk=sync-2 5000 " + v + " ops/s 8.25 msgs/op\n")
	}
	rows.WriteString("PASS\n")
	f := benchtest.Files(t, rows.String(), ours)
	out, errs, status := phantom(t, clitest.NoGo, "check", f[0], "--baselines", f[1])
	require.Equal(t, 1, status)
	require.Empty(t, errs)
	require.Equal(t, `verdict       baseline           measured  expected  margin  n  benchmark
within noise  fast      4 ms [4 ms, 6 ms]     < 5ms   +20 %  6  Put/disk=sync
miss          rate         985 [900, 999]    > 1000    -2 %  6  Put/disk=sync
missing       absent                    -     < 5ms       -  -  Get
`, strings.Split(out, "\n\n")[1]+"\n")
	require.Contains(t, out, `met or not applicable:
verdict  baseline  measured  expected  margin  n  benchmark
pass     messages      8.25  8 +- 0.5   +50 %  6  Put/disk=sync
`)
	require.Regexp(t, "^missed: rate\n", out)
	require.Contains(t, out, "absent: no such benchmark in the results\n")
	require.NotContains(t, out, "verdicts on fewer than")
	three := benchtest.Files(t, benchtest.Head+strings.Repeat("BenchmarkPut/disk=sync-2 5000 4e6 avg-ns 900 ops/s\n", 3)+"PASS\n")
	short, _, _ := phantom(t, clitest.NoGo, "check", three[0], "--baselines", f[1])
	require.Contains(t, short, "2 verdicts on fewer than 6 samples: without an interval, so by the median alone\n")
	// A file that is read twice would make six samples of three, and an interval.
	dir, name := filepath.Split(three[0])
	for _, again := range []string{three[0], dir + "./" + name, filepath.Join(dir, "x") + "/../" + name} {
		_, errs, status = phantom(t, clitest.NoGo, "check", three[0], again, "--baselines", f[1])
		require.Equal(t, cli.StatusBadInput, status)
		require.Equal(t, "phantom check: "+three[0]+" is given twice: expected each file once, or its samples count double\n", errs)
	}
	require.Contains(t, out, "1 within noise, 1 miss, 1 pass, 1 missing\n")
}

func TestCheckStatus(t *testing.T) {
	sound := benchtest.Head + "BenchmarkPut/disk=sync-2 5000 1e6 avg-ns 2000 ops/s 8 msgs/op\nPASS\n"
	for _, c := range []struct {
		name, text, match string
		status            int
		want              string // on standard error
	}{
		{"kept", sound, "fast|rate|messages", 0, ""},
		{"missing", sound, "", 3, ""},
		{"missed and missing", strings.Replace(sound, "2000 ops/s", "20 ops/s", 1), "", 1, ""},
		{"within noise", benchtest.Head + strings.Repeat("BenchmarkPut/disk=sync-2 5000 4e6 avg-ns\n", 5) + "BenchmarkPut/disk=sync-2 5000 6e6 avg-ns\nPASS\n", "fast", 3, ""},
		{"nothing applies", strings.Replace(sound, "standard", "quick", 1), "fast|absent", 3, ""},
		{"quick", strings.Replace(sound, "standard", "quick", 1), "fast|messages", 0, ""},
		{"without its last line end", sound[:len(sound)-1], "fast", 0, ""},
		{"truncated", sound + "BenchmarkX 1 1 ns/o", "fast", 2, ":9: the input ends in the middle of a line: the result of X is left out"},
		{"torn", strings.Replace(sound, " 5000 ", " x ", 1), "fast", 2, ":7: parsing iteration count"},
		{"foreign", "pkg: a.b/c\nBenchmarkPut/disk=sync-2 5000 1e6 avg-ns\n", "fast", 2, ":2: a result without a phantom-mode line above it"},
		{"counters of any benchmark", "pkg: a.b/c\nBenchmarkPut/disk=sync-2 5000 8 msgs/op 1 cats\nPASS\n", "messages", 0, ""},
		{"mixed machines", sound + "cpu: d\nBenchmarkX 1 1 ns/op\n", "fast", 2, ":10: measured on linux/amd64, d, data on ext4, and "},
		{"unknown unit", sound + "BenchmarkX 1 1 cats\n", "fast", 2, `:9: unit "cats" of X: expected one that the harness knows`},
		{"no samples", benchtest.Head, "fast", 2, ": no benchmark results: expected the output of go test"},
		{"a failure beside it", sound + "--- FAIL: BenchmarkX\n", "fast", 3, ":9: BenchmarkX failed: expected it to pass"},
		{"interrupted", sound + "# phantom: incomplete: after 1 of 2 samples\n", "fast", 3, ":9: the run is incomplete: after 1 of 2 samples"},
		{"cut at a line end", strings.TrimSuffix(sound, "PASS\n"), "fast", 3, ":7: the results of a.b/c end here: expected PASS or FAIL after them"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := benchtest.Files(t, c.text, ours)
			out, errs, status := phantom(t, clitest.NoGo, "check", "--baselines", f[1], "--match", c.match, f[0])
			require.Equal(t, c.status, status, out+errs)
			if c.want == "" {
				require.Empty(t, errs)
			} else {
				require.Contains(t, errs, "phantom check: "+f[0]+c.want)
			}
			require.NotContains(t, out, "no results of mode", "the table says enough")
			if status == 2 {
				require.Empty(t, out, "no verdict on what cannot be relied on")
			}
		})
	}
}

// A renamed benchmark must not count as missing forever.
func TestCheckOfMissingResults(t *testing.T) {
	f := benchtest.Files(t, benchtest.Head+"BenchmarkPut/disk=sync-2 5000 1e6 avg-ns 2000 ops/s 8 msgs/op\nPASS\n", ours)
	_, errs, status := phantom(t, clitest.NoGo, "check", f[0], "--baselines", f[1])
	require.Equal(t, cli.StatusMissing, status)
	require.Empty(t, errs)
	disturbed := benchtest.Files(t, benchtest.Head+"BenchmarkPut/disk=sync-2 5000 1e6 avg-ns 2000 ops/s 8 msgs/op\nBenchmarkPut/disk=sync-2 1 1 invalid\nPASS\n")
	_, errs, status = phantom(t, clitest.NoGo, "check", disturbed[0], "--baselines", f[1], "--match", "^[^a]", "--all")
	require.Equal(t, cli.StatusMissing, status, "some of it was measured: another night may measure it all")
	require.Empty(t, errs)
	_, errs, status = phantom(t, clitest.NoGo, "check", f[0], "--baselines", f[1], "--all")
	require.Equal(t, cli.StatusMiss, status)
	require.Equal(t, "phantom check: absent is missing: expected results of Get\n", errs)
}

func TestCheckRefusesBaselines(t *testing.T) {
	f := benchtest.Files(t, benchtest.Head+"BenchmarkX 1 1 ns/op\n", strings.Replace(ours, "limit: < 5ms", "limit: 5ms", 1))
	_, errs, status := phantom(t, clitest.NoGo, "check", f[0], "--baselines", f[1])
	require.Equal(t, 2, status)
	require.Contains(t, errs, "phantom check: "+f[1]+`:4: level fast: field limit: "5ms": expected <, <=, > or >= and a number`)
	_, errs, status = phantom(t, clitest.NoGo, "check", f[0], "--baselines", f[1]+".gone")
	require.Equal(t, 2, status)
	require.Contains(t, errs, "expected a file or a directory of *.baseline")
	f = benchtest.Files(t, benchtest.Head+"BenchmarkX 1 1 ns/op\n", ours)
	_, errs, status = phantom(t, clitest.NoGo, "check", f[0], "--baselines", f[1], "--match", "nothing")
	require.Equal(t, 2, status)
	require.Contains(t, errs, `--match "nothing": none of 4 baselines in `+f[1]+": expected at least one")
}

func TestCheckFindsTheBaselinesOfTheModule(t *testing.T) {
	dir, err := benchio.FindBaselines()
	require.NoError(t, err)
	require.FileExists(t, filepath.Join(dir, "levels.baseline"))
	t.Chdir(t.TempDir())
	_, err = benchio.FindBaselines()
	require.ErrorContains(t, err, "--baselines: not inside a module")
}

func TestCheckJSON(t *testing.T) {
	f := benchtest.Files(t, benchtest.Head+"BenchmarkPut/disk=sync-2 5000 1e6 avg-ns 2000 ops/s 8 msgs/op\n# phantom: incomplete: x\n", ours)
	out, _, status := phantom(t, clitest.NoGo, "check", "--json", f[0], "--baselines", f[1])
	require.Equal(t, 3, status)
	var doc struct {
		Status   int
		Problems []string
		Findings []map[string]any
	}
	require.NoError(t, json.Unmarshal([]byte(out), &doc))
	require.Equal(t, 3, doc.Status)
	require.Equal(t, []string{f[0] + ":8: the run is incomplete: x"}, doc.Problems)
	require.Len(t, doc.Findings, 4)
	require.Equal(t, map[string]any{
		"baseline": "fast", "kind": "level", "verdict": "pass", "package": "a.b/c", "benchmark": "Put/disk=sync", "processors": 2.0,
		"mode": "standard", "unit": "avg-ns", "expected": "< 5ms", "samples": 1.0, "value": 1e6, "margin": 0.8, "reason": "r",
		"defined": f[1] + ":1",
	}, doc.Findings[0], "one sample has no interval")
	require.Equal(t, "missing", doc.Findings[3]["verdict"])
	require.NotContains(t, doc.Findings[3], "value")
}

func TestBands(t *testing.T) {
	row := "BenchmarkPut/disk=sync-2 5000 1e6 avg-ns 8 msgs/op\n"
	f := benchtest.Files(t, benchtest.Head+strings.Repeat(row, 20)+"PASS\n", benchtest.Head+strings.Repeat(row, 19)+"PASS\n", benchtest.Head+row[:20], benchtest.Head+strings.Repeat(row, 20))
	out, errs, status := phantom(t, clitest.NoGo, "bands", f[0])
	require.Zero(t, status)
	require.Empty(t, errs)
	require.Contains(t, out, "band put-disk-sync-msgs-op\n")
	out, _, status = phantom(t, clitest.NoGo, "bands", f[1])
	require.Equal(t, 3, status)
	require.Contains(t, out, "# Put/disk=sync: 19 samples: expected at least 20")
	_, errs, status = phantom(t, clitest.NoGo, "bands", f[2])
	require.Equal(t, 2, status)
	require.Contains(t, errs, "phantom bands: "+f[2]+":7: ")
	// A run that was cut has samples enough of what came before.
	cut, errs, status := phantom(t, clitest.NoGo, "bands", f[3])
	require.Equal(t, cli.StatusMissing, status)
	require.Equal(t, "phantom bands: "+f[3]+":26: the results of a.b/c end here: expected PASS or FAIL after them\n", errs)
	require.Contains(t, cut, "band put-disk-sync-msgs-op\n")
}

func TestCheckReadsWhyCasesAreMissing(t *testing.T) {
	text := benchtest.Head + "# skipped BenchmarkGet: told by the text\nBenchmarkX 1 1 ns/op\n"
	f := benchtest.Files(t, text, ours)
	dir := t.TempDir()
	for i, name := range []string{"BenchmarkGet", "BenchmarkPut/disk=sync"} {
		folder := filepath.Join(dir, string(rune('a'+i)))
		require.NoError(t, os.Mkdir(folder, 0o700))
		require.NoError(t, artifact.WriteMissing(folder, artifact.Missing{
			Package: "a.b/c", Name: name, Procs: 2, Process: "p", Why: "invalid twice", Time: time.Unix(1, 0),
		}))
	}
	out, errs, status := phantom(t, clitest.NoGo, "check", f[0], "--baselines", f[1], "--artifacts", dir)
	require.Equal(t, 3, status, errs)
	require.Contains(t, out, "fast: skipped ("+dir+"): invalid twice\n")
	require.Contains(t, out, "absent: skipped ("+f[0]+":7): told by the text\n")

	require.NoError(t, os.WriteFile(filepath.Join(dir, "a", artifact.MissingFile), []byte("{"), 0o600))
	out, errs, status = phantom(t, clitest.NoGo, "check", f[0], "--baselines", f[1], "--artifacts", dir)
	require.Equal(t, 2, status)
	require.Empty(t, out)
	require.Contains(t, errs, "phantom check: --artifacts: artifact: "+dir)
}

func TestVerdictNeverContradictsTheFindings(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	verdicts := []verdict.Limit{verdict.Pass, verdict.Pass, verdict.Pass, verdict.NotApplicable, verdict.Miss, verdict.Missing, verdict.KnownMiss, verdict.WithinNoise, verdict.BusyMachine}
	for range 2000 {
		var findings []baseline.Outcome
		has := map[verdict.Limit]bool{}
		for range random.IntN(4) {
			v := verdicts[random.IntN(len(verdicts))]
			findings, has[v] = append(findings, baseline.Outcome{Entry: &baseline.Entry{Name: string(v)}, Verdict: v}), true
		}
		allowKnown, all, incomplete := random.IntN(2) == 0, random.IntN(2) == 0, random.IntN(4) == 0
		status, sentence := conclude(findings, allowKnown, all, incomplete)
		open := has[verdict.Missing] || has[verdict.WithinNoise] || has[verdict.BusyMachine] || has[verdict.KnownMiss] && !allowKnown || incomplete
		require.Equal(t, has[verdict.Miss] || all && has[verdict.Missing], status == cli.StatusMiss, sentence)
		require.Equal(t, (has[verdict.Pass] || has[verdict.KnownMiss]) && !has[verdict.Miss] && !open, status == cli.StatusOK, sentence)
		require.Equal(t, status == cli.StatusMiss, strings.HasPrefix(sentence, "missed"), sentence)
		require.Equal(t, status == cli.StatusOK, strings.HasPrefix(sentence, "all "), sentence)
		require.False(t, status == cli.StatusOK && has[verdict.KnownMiss] && !strings.Contains(sentence, "known miss"), sentence)
		if !allowKnown && !all && !incomplete {
			require.Equal(t, baseline.Status(findings), status, "as validate judges")
		}
	}
}

// The page has the verdict that check has for the same results.
func TestReportAgreesWithCheck(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	pick := func(texts ...string) string { return texts[random.IntN(len(texts))] }
	baselines, _, _ := strings.Cut(ours, "level absent")
	seen := map[int]bool{}
	for range 40 {
		text := strings.Replace(benchtest.Head, "standard", pick("standard", "standard", "quick"), 1)
		for range 1 + random.IntN(7) {
			text += "BenchmarkPut/disk=sync-2 5000 " + pick("1e6", "1e6", "6e6") + " avg-ns 2000 ops/s 8 msgs/op\n"
		}
		f := benchtest.Files(t, text+pick("PASS\n", "PASS\n", "", "--- FAIL: BenchmarkX\nFAIL\n"), baselines)
		_, _, status := phantom(t, clitest.NoGo, "check", f[0], "--baselines", f[1])
		out, errs, _ := phantom(t, clitest.NoGo, "report", f[0], "--baselines", f[1], "--json", "-")
		var page struct{ Verdict report.Verdict }
		require.NoError(t, json.Unmarshal([]byte(out), &page), errs)
		require.Equal(t, map[int]string{0: report.StateKept, 1: report.StateMissed, 3: report.StateOpen}[status], page.Verdict.State, text)
		seen[status] = true
	}
	require.Len(t, seen, 3)
}

func TestCheckJudgesTheProcessesOfValidate(t *testing.T) {
	rows := func(mode, rate string) string {
		return "phantom-mode: " + mode + "\npkg: " + benchtext.ProcessPackage + "\n" +
			strings.Repeat("BenchmarkProcessTransactions/clients=7 5000 "+rate+" ops/s 1e7 avg-ns\n", 6)
	}
	check := func(text string, status int, sentence string) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "results.txt")
		require.NoError(t, os.WriteFile(file, []byte("# phantom: mode\n"+text+"PASS\n"), 0o600))
		var out strings.Builder
		require.Equal(t, status, runCheck(t.Context(), &cli.Console{Out: &out, Err: &out}, Command(), []string{file}), out.String())
		require.Contains(t, out.String(), sentence)
	}
	check(rows("standard", "900")+"pkg: a.b/c\nBenchmarkPut 100 5 ns/op\n", cli.StatusMiss, "missed: end-to-end-transactions-throughput")
	t.Chdir(t.TempDir()) // results of hosts or of an address need no module
	check(rows("standard", "900"), cli.StatusMiss, "missed: transactions-throughput")
	const ofLayer = "PASS\npkg: a.b/c\nBenchmarkPut 100 5 ns/op\n"
	check(rows("standard", "900")+ofLayer, cli.StatusMiss, "missed: end-to-end-transactions-throughput; 1 other case not judged")
	check(rows("standard", "1100")+ofLayer, cli.StatusMissing, "are met; 1 other case not judged: run check in a clone")
	check("pkg: a.b/c\nBenchmarkPut 100 5 ns/op\n", cli.StatusBadInput, "not inside a module")
	check(rows("standard", "1100"), cli.StatusOK, "2 pass")
	check(rows("standard", "1 not-durable 1100"), cli.StatusMissing, "did not sync to a disk")
	check(strings.TrimPrefix(rows("standard", "1100"), "phantom-mode: standard\n"), cli.StatusMissing, "without a phantom-mode line")
	check(rows("quick", "900"), cli.StatusMissing, "no baseline applies")
	check(rows("long-running", "900")+"BenchmarkProcessSoak/clients=7 60 0.5 heap-growth\n", cli.StatusMiss, "missed: leak-heap")
}
