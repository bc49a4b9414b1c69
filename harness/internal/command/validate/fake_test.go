package validate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A fakeMachine stands for the go command and the test binaries. Its cases meet all baselines.
type fakeMachine struct {
	variables map[string]string
	others    float64 // share of other programs before the run
	// values can replace the values of a case's line. "fail" makes the case fail.
	values func(name string) string
	// account, if set, is that of each profiled run.
	account   *accounting.Account
	runs      []fakeRun
	builds    int
	processes MeasureProcesses // default: a new fakeCluster
	isWindows bool
	compile   func() (status int) // of the suites; may be nil
	errs      cli.Buffer          // standard error so far
}

// A fakeRun is a process that measured a case.
type fakeRun struct {
	name string
	env  map[string]string
}

// An outcome is what a validation has printed and written.
type outcome struct {
	stdout, stderr, dir string
	status              int
}

// validate runs the command with a new --out, unless args have one.
func (m *fakeMachine) validate(ctx context.Context, t *testing.T, args ...string) outcome {
	t.Helper()
	o := outcome{dir: t.TempDir()}
	var out strings.Builder
	c := &cli.Console{Out: &out, Err: &m.errs, Getenv: func(name string) string { return m.variables[name] }, Program: m.program}
	c.GoTest = m.goCommand
	if m.processes == nil {
		m.processes = newFakeCluster().measure
	}
	cmd := command(stamp{}, func(context.Context) float64 { return m.others }, m.processes, !m.isWindows)
	o.status = cmd.Run(ctx, c, cmd, append([]string{"--out", o.dir}, args...))
	o.stdout, o.stderr = out.String(), m.errs.String()
	return o
}

func (m *fakeMachine) goCommand(_ context.Context, args, _ []string, out io.Writer) (int, error) {
	m.builds++
	switch dir, command := args[1], args[2]; {
	case command == "env": // a source in the module cache, so that CompileAtOnce parses no tests
		return 0, json.NewEncoder(out).Encode(map[string]string{"GOMODCACHE": dir})
	case command == "test" && m.compile != nil:
		return m.compile(), nil
	}
	return 0, nil
}

// record returns validation.json.
func (o outcome) record(t *testing.T) (r record) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(o.file(t, recordFile)), &r))
	return r
}

func (o outcome) file(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(o.dir, name))
	require.NoError(t, err, o.stderr)
	return string(text)
}

// words returns the screen with single spaces, however it is wrapped.
func (o outcome) words() string { return strings.Join(strings.Fields(o.stdout), " ") }

// verdicts returns the verdict of each baseline that has not passed.
func (o outcome) verdicts(t *testing.T) map[string]verdict.Limit {
	t.Helper()
	all := map[string]verdict.Limit{}
	for _, x := range o.record(t).Rows {
		if x.Verdict != verdict.Pass {
			all[x.Baseline] = x.Verdict
		}
	}
	return all
}

// runsOf returns the processes that measured a function without profiles.
func (m *fakeMachine) runsOf(function string) []fakeRun {
	return slices.DeleteFunc(slices.Clone(m.runs), func(r fakeRun) bool {
		return !strings.HasPrefix(r.name, function+"/") || r.env["PHANTOM_PROFILE"] != ""
	})
}

func (m *fakeMachine) program(dir, _ string) cli.GoTest {
	return func(_ context.Context, args, list []string, out io.Writer) (int, error) {
		env := map[string]string{}
		for _, kv := range list {
			name, value, _ := strings.Cut(kv, "=")
			env[name] = value
		}
		for _, s := range localSuites {
			for _, b := range s.cases {
				name := b.name
				if nodes := env["PHANTOM_NODES"]; nodes != "" {
					name = strings.Replace(name, "nodes=20", "nodes="+nodes, 1)
				}
				pattern, _ := baseline.Pattern([]*baseline.Entry{{Bench: name}})
				switch {
				case !hasModule(strings.TrimSuffix(filepath.ToSlash(dir), "/"+b.dir)) || b.dir != "." && hasModule(dir):
				case env["PHANTOM_LIST"] == "1":
					fmt.Fprintf(out, "# case Benchmark%s 2s\n", name)
				case slices.Contains(args, "-test.bench="+pattern):
					m.runs = append(m.runs, fakeRun{name, env})
					if err := m.writeAccount(name, args, env); err != nil {
						return 0, err
					}
					return m.measure(b, name, env, out)
				}
			}
		}
		return 0, nil
	}
}

func (m *fakeMachine) writeAccount(name string, args []string, env map[string]string) error {
	if m.account == nil || env["PHANTOM_PROFILE"] == "" {
		return nil
	}
	const flag = "-test.outputdir="
	dir, err := os.MkdirTemp(args[slices.IndexFunc(args, func(a string) bool { return strings.HasPrefix(a, flag) })][len(flag):], "")
	if err != nil {
		return err
	}
	sample := artifact.Sample{Package: module, Name: "Benchmark" + name, Procs: 2, Process: "p", Iterations: 1, Start: time.Now(), Mode: "quick"}
	return errors.Join(m.account.Write(dir), artifact.WriteSample(dir, sample))
}

// measure prints a sample. Samples of a case differ a little.
func (m *fakeMachine) measure(b benchmark, name string, env map[string]string, out io.Writer) (int, error) {
	given := ""
	if nodes := env["PHANTOM_NODES"]; nodes != "" {
		given = " nodes!=" + nodes
	}
	if data := env["PHANTOM_DATA"]; data != "" {
		given += " data!=" + data
	}
	fmt.Fprintf(out, "# phantom: mode!=%s%s\nphantom-mode: %[1]s\nphantom-fs: ext4\ngoos: linux\ngoarch: amd64\npkg: %[3]s\ncpu: fake\n", env["PHANTOM_MODE"], given, b.importPath())
	values := fmt.Sprintf("1000000 avg-ns %d ops/s 95000 cpu-ns/op", 20_000+len(m.runs))
	if m.values != nil && m.values(name) != "" {
		values = m.values(name)
	}
	if values == "fail" {
		fmt.Fprintf(out, "--- FAIL: Benchmark%s\n    bank_test.go:7: \n    \tError Trace:\t/a.go:7\n%s    \tError: 3 coins are <lost>\nFAIL\n", name, strings.Repeat("    \t\t/b.go:9\n", 9))
		return 1, nil
	}
	fmt.Fprintf(out, "Benchmark%s-2 \t5000\t%s\nPASS\n", name, values)
	return 0, measure.WriteUnits(out)
}

// only returns values for the cases of one function.
func only(function, values string) func(string) string {
	return func(name string) string {
		if strings.HasPrefix(name, function+"/") {
			return values
		}
		return ""
	}
}
