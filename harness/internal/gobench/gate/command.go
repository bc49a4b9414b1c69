package gate

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/experiment"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/runner"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/threshold"
	"github.com/phantomdb/phantomdb/harness/results"
)

// Command returns the command gate.
func Command() *cli.Command {
	return &cli.Command{
		Name: "gate", Usage: "[BASE [HEAD]] [flags]", Run: runGate,
		Summary: "decide whether a change made benchmarks slower",
		Help: `Gate measures two versions in two ways. For CPU time both binaries run at once and take
turns on one core, which sees 2 % on a busy machine. For counters, waiting, contention
and garbage collection they run in interleaved pairs, and what the first pairs flag is
measured again. A regression comes with its cause: the function and line that cost more,
by valgrind's instruction counts or else by profiles, and the counters that moved.

A side is a revision, a directory with a module, or a test binary (go test -c).
Head is the working tree by default. The base is the merge base with head, by default
that of the default branch; without changes since, the last commit is
compared with the one before. A base that is newer than head is taken as it is.

Both sides are built by the Go that their go.mod selects, with the workspace, the
replaced modules and the submodules of the working tree. Generated files
are created by --prepare 'make generate', which runs in each revision that is checked
out, and not in the working tree. Building does not count as measuring.

Each pair is linked with its functions in another random order, so that code which has
only moved is not a regression. That needs the sources of both sides, and Go 1.23.

Any benchmark can be measured. For one that does not use this harness the gate judges
ns/op or MB/s, allocs/op, B/op, and its own metrics: a line "Unit hit-ratio better=higher"
that it prints sets the direction of a metric; otherwise the unit does, as in req/s and ms/row.

Examples:

  {program} gate                          the working tree against the default branch
  {program} gate HEAD --budget 10m        uncommitted changes, within a time limit
  {program} gate v0.1.0 main              one revision against another
  {program} gate main --bench 'Propose/disk=none' --packages ./consensus
  {program} gate old.test new.test        two test binaries
  {program} gate HEAD --equal --pairs 60  A/A test: false alarms on this machine

Without --bench it measures the cases that testdata/gate of the head names, and
without that file the benchmarks of all packages that differ between the sides, for
ten minutes. Everything goes to the directory of --out: base.txt
and head.txt for benchstat, ratios.txt for trend, gate.json, summary.md. The same command resumes
an interrupted gate, and prints a finished verdict again without measuring, so
that a gate cannot be retried until it passes. Remove the directory to start over.

The worst rows come first, and a long table omits equivalent rows: --all
shows every row, as gate.json does.

The verdicts are regress, improve, equivalent (any effect is below the threshold of
2 % for turns, 5 % for times and rates, 15 % for p99, 1 % for counters, or --threshold),
inconclusive (more pairs would decide), unstable (they would not), invalid, new and gone.

With --budget every benchmark first runs once on both sides, which is enough for
allocations. The times, or whole benchmarks, for which no time remains are left out.
The last line counts them, and all else that has no verdict.

An intended regression passes if the message of a commit between both sides has
a line with its benchmark and a reason:

  Benchmark-Accept: Put/size=64 a checksum is worth an allocation

The package may precede the name, a unit may follow it, and Put/* means all below
Put. --accept takes the same text.

Exit status: 0 if nothing regressed; 1 if something did; 2 for bad input or a side
that does not build; 3 if a benchmark is gone or left out, or could not be measured
or confirmed, if its CPU cost has no verdict, and with --strict if any row is inconclusive
or unstable; 130 after an interrupt. With --fail-on cpu the times of pairs only warn where
turns judge the CPU cost. With --fail-on counters all times only warn.
`,
	}
}

// A gateSpec has the flags and arguments of a gate.
type gateSpec struct {
	experiment.Options
	base, head, out string
	prepare         string // a command of the shell
	budget          time.Duration
	accept          acceptFlags
	failOn          threshold.FailOn
	strict, all     bool
	json            cli.Format
	confirmFailures bool
	takesTurns      func(experiment.Case) bool // the pairs of other benchmarks stand in for turns
	given           map[string]bool            // flags that the user set
	args            []string                   // all arguments, to print the command
}

// A failOnFlag also takes the value that only a command with turns has.
type failOnFlag threshold.FailOn

func (f *failOnFlag) String() string { return string(*f) }

// Set implements flag.Value.
func (f *failOnFlag) Set(text string) error {
	*f = failOnFlag(text)
	if !slices.Contains([]threshold.FailOn{threshold.FailOnAll, threshold.FailOnCPU, threshold.FailOnCounters}, threshold.FailOn(text)) {
		return errors.New("expected all, cpu or counters")
	}
	return nil
}

// parseGate parses and validates the flags and arguments of the gate command. It also prints the error that it returns.
func parseGate(c *cli.Console, self *cli.Command, args []string) (*gateSpec, error) {
	s := &gateSpec{Options: experiment.Options{Plan: gate.DefaultPlan(), Benchtime: maxRunLength.String()}, failOn: threshold.FailOnAll, args: args}
	fs := flag.NewFlagSet("gate", flag.ContinueOnError)
	fs.Var((*runner.BenchPattern)(&s.Bench), "bench", "measure the benchmarks that match this `regexp`; default: those of testdata/gate, or of changed packages")
	fs.StringVar(&s.Packages, "packages", "", "`packages` of --bench, separated by commas; default: ./...")
	fs.Var((*runner.RunLength)(&s.Benchtime), "benchtime", "`length` of a run, such as 1s or 100x")
	fs.IntVar(&s.Plan.Screen, "pairs", s.Plan.Screen, "`number` of pairs of every benchmark")
	fs.IntVar(&s.Plan.Confirm, "confirm", s.Plan.Confirm, "`number` of additional pairs of flagged benchmarks")
	fs.IntVar(&s.Plan.Layouts, "layouts", s.Plan.Layouts, "largest `number` of code layouts for the first pairs, and again for the additional ones; 1: only the ordinary builds; default: 24")
	fs.DurationVar(&s.budget, "budget", 0, "`time` to measure in, which decides the number of pairs instead of --pairs; default: 10m where the gate chooses the benchmarks")
	fs.Uint64Var(&s.Plan.Seed, "seed", s.Plan.Seed, "`seed` of the order, and of workloads")
	fs.StringVar(&s.out, "out", "", "`directory` for all files; default: a separate one in _artifacts/gate")
	fs.StringVar(&s.prepare, "prepare", "", "`command` that generates untracked files in each revision: 'make generate'")
	fs.BoolVar(&s.Equal, "equal", false, "measure base against itself (A/A test): reports the gate's false alarm rate and power")
	fs.Var(&s.Thresholds, "threshold", threshold.Usage)
	fs.Var(&s.accept, "accept", "let a regression pass, as a line Benchmark-Accept in a commit message does: `'NAME [UNIT] reason'`; repeatable")
	fs.Var((*failOnFlag)(&s.failOn), "fail-on", "`rows` that decide the status, while the others only warn: all; cpu for counters and CPU time; or counters")
	fs.BoolVar(&s.NoTurns, "no-turns", false, experiment.NoTurnsUsage)
	fs.StringVar(&s.KeptCounts, "keep-counts", "", "`directory` that keeps the instruction counts of the twins of a base revision, for later gates")
	fs.BoolVar(&s.confirmFailures, "confirm-failures", false, "measure again only what could fail the gate, and no improvement or warning")
	fs.BoolVar(&s.strict, "strict", false, "status 3 if a verdict is inconclusive or unstable")
	s.json.DefineJSON(fs)
	fs.BoolVar(&s.all, "all", false, "show every row of a long table, including equivalent ones")
	sides, err := self.Parse(c, fs, args)
	if err != nil {
		return nil, err
	}
	switch {
	case len(sides) > 2 || len(sides) == 2 && s.Equal:
		err = fmt.Errorf("%s: expected at most a base and a head, and with --equal no head", strings.Join(sides, " "))
	case s.budget < 0:
		err = fmt.Errorf("--budget %v: expected a time such as 15m", s.budget)
	default:
		err = s.Plan.Check()
	}
	if err != nil {
		cli.Complain(c, "gate", err)
		return nil, err
	}
	s.given = map[string]bool{}
	fs.Visit(func(f *flag.Flag) { s.given[f.Name] = true })
	sides = append(sides, "", "")
	s.base, s.head = sides[0], sides[1]
	return s, nil
}

// runGate builds and measures both sides, writes the results, and returns the exit status of the verdict.
func runGate(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
	s, err := parseGate(c, self, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	p := cli.StartProgress(c, "building both sides")
	m := &gateRun{spec: s, Experiment: experiment.Experiment{Workspace: runner.NewWorkspace(c, p, "gate", s.prepare), Options: s.Options}}
	s.takesTurns = func(b experiment.Case) bool { return m.TakesTurns(slices.Index(m.Cases, b)) }
	r, err := m.run(ctx)
	p.Close()
	err = errors.Join(err, m.Journal.Close(), m.Close())
	switch {
	case ctx.Err() != nil && m.Journal == nil:
		c.Remark("gate", "interrupted before the first pair")
		return cli.StatusInterrupted
	case ctx.Err() != nil:
		c.Remark("gate", "interrupted; the same command resumes from %s", m.Out)
		return cli.StatusInterrupted
	case err != nil:
		cli.Complain(c, "gate", err)
		return cli.StatusBadInput
	}
	return benchio.Finish(c, "gate", m.writeResults(r), r.Status)
}

// failedRowsCommand returns a command that only measures the rows that prevent the gate from passing, except those that are
// gone or left out. It returns "" if there is none, and with --equal. The command does not contain local paths.
func (m *gateRun) failedRowsCommand(rows []*gate.Row) string {
	var names, packages []string
	var cases []experiment.Case
	for _, r := range rows {
		if r.Verdict != gate.Gone && !r.LeftOut && failsGate(r, m.spec.strict) {
			names, packages = append(names, r.Benchmark), append(packages, "."+strings.TrimPrefix(r.Package, m.ModuleName()))
			cases = append(cases, experiment.Case{Pkg: r.Package, Name: r.Benchmark})
		}
	}
	if len(cases) == 0 || m.Equal {
		return ""
	}
	args := program.Args("gate", m.Sides[0].Title)
	if m.spec.head != "" {
		args = append(args, m.spec.head)
	}
	if m.Sides[1].Dir != "" {
		sorting.Ordered(packages)
		args = append(args, "--packages="+strings.Join(slices.Compact(packages), ","))
	}
	if m.spec.prepare != "" {
		args = append(args, "--prepare="+m.spec.prepare)
	}
	if m.spec.failOn != threshold.FailOnAll {
		args = append(args, "--fail-on="+string(m.spec.failOn))
	}
	if m.NoTurns {
		args = append(args, "--no-turns")
	}
	args = append(args, m.thresholdFlags(rows, cases)...)
	return results.Command{Env: m.Selected.Environment, Args: append(args, "--bench="+runner.Pattern(names...))}.String()
}

// writeResults writes the files of a finished gate and prints its verdicts.
func (m *gateRun) writeResults(r *gate.Record) error {
	forms := []*benchio.Output{
		{Flag: "--out", Quiet: true, File: filepath.Join(m.Out, "base.txt"), Write: m.Journal.SideText(0)},
		{Flag: "--out", Quiet: true, File: filepath.Join(m.Out, "head.txt"), Write: m.Journal.SideText(1)},
		{Flag: "--out", Quiet: true, File: filepath.Join(m.Out, "ratios.txt"), Write: func(w io.Writer) error { return benchio.WriteRatios(w, r.Rows, m.Sides[0].Rev) }},
		{Flag: "--out", Quiet: true, File: filepath.Join(m.Out, "gate.json"), Write: r.WriteJSON},
		{Flag: "--out", Quiet: true, File: filepath.Join(m.Out, "summary.md"), Write: r.WriteMarkdown},
	}
	if err := benchio.WriteFiles(m.Console, forms); err != nil {
		return err
	}
	if m.MeasuredPairs+m.MeasuredTurns == 0 && len(m.Journal.Lines) > 1 {
		m.Console.Remark("gate", "already measured: remove %s to start over", benchio.RelativePath(m.Out))
	}
	fmt.Fprintf(m.Console.Err, "wrote base.txt, head.txt, gate.json and summary.md to %s\n", benchio.RelativePath(m.Out))
	return cli.Show(m.Console, func() { writeGate(m.Console, r, m.spec) }, m.spec.json.Of(r.WriteJSON))
}
