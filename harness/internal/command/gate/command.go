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

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/base/publish"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/threshold"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/internal/study/experiment"
)

// Command returns the command gate.
func Command() *cli.Command {
	return &cli.Command{
		Name: "gate", Usage: "[BASE [HEAD]] [flags]", Run: runGate,
		Summary: "decide whether a change made benchmarks slower",
		Help: `Gate starts from the files that differ, and measures the benchmarks that execute the change.
It names each changed file that it has not measured, with the reason. Both sides run the
head's tests and test data.

For small effects both binaries run at once and take turns on one core, which sees 2 % of
CPU time on a busy machine. Interleaved pairs of whole processes judge counters, waiting,
contention and garbage collection, and runs of equal length the memory that stays. A
regression comes with its cause: the function and line that cost more, by valgrind's
instruction counts or else by profiles, the counters that moved, and a flame graph.

A side is a revision, a directory with a module, or a test binary (go test -c), which
runs in the working directory.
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
  {program} gate --tags integration --cpu 1,4 --args '-db=memory'
  {program} gate main --shard 2/4 --out part2    one of four jobs
  {program} gate --merge --out all part1 part2 part3 part4

Without --bench it measures the cases that testdata/gate of the head names, and
without that file those that execute the change, in all modules below this directory, for
at most ten minutes. Everything goes to the directory of --out: base.txt and head.txt for
benchstat, ratios.txt for trend, gate.json, summary.md, report.html. The same command resumes
an interrupted gate, and prints a finished verdict again without measuring, so
that a gate cannot be retried until it passes. Remove the directory to start over.

The worst rows come first, and a long table folds equivalent rows: --all
shows every row, as gate.json does.

The verdicts are regress, improve, equivalent (any effect is below the threshold of
2 % for turns, 5 % for times and rates, 15 % for p99, 1 % for counters, or --threshold;
for memory, below the detectable effect),
inconclusive (more pairs would decide), unstable (they would not), invalid, new and gone.

With --budget each benchmark is measured until it is decided, and the gate ends when all
are. The times, or whole benchmarks, for which no time remains are left out. The first
line counts them, and all else that has no verdict.

An intended regression passes if the message of a commit between both sides has
a line with its benchmark and a reason:

  Benchmark-Accept: Put/size=64 a checksum is worth an allocation

The package may precede the name, a unit may follow it, and Put/* means all below
Put. --accept takes the same text.

Exit status: 0 if nothing regressed; 1 if something did; 2 for bad input or a side
that does not build; 3 if a benchmark is gone or left out, fails, or could not be confirmed,
if its CPU cost has no verdict, if a benchmark that may execute a changed file could not be
measured, and with --strict if any row is inconclusive or unstable; 130 after an interrupt.
With --fail-on cpu latencies, custom metrics and times that are left out only warn. With
--fail-on counters all times only warn.
`,
	}
}

// A gateSpec has the flags and arguments of a gate.
type gateSpec struct {
	experiment.Options
	base, head, out string
	prepare         string // a command of the shell
	tags            string
	merge           bool
	selectsChanged  bool     // the gate has chosen the benchmarks by the changed files
	shards          []string // their directories, with merge
	accept          acceptFlags
	failOn          threshold.FailOn
	strict, all     bool
	json            cli.Format
	confirmFailures bool
	given           map[string]bool // flags that the user set
	args            []string        // the arguments, as the results may have them
}

// parseGate parses and validates the flags and arguments of the gate command. It also prints the error that it returns.
func parseGate(c *cli.Console, self *cli.Command, args []string) (*gateSpec, error) {
	s := &gateSpec{Options: experiment.Options{Plan: regression.DefaultPlan(), Benchtime: maxRunLength.String(), JudgesChange: true}, failOn: threshold.FailOnAll}
	fs := flag.NewFlagSet("gate", flag.ContinueOnError)
	fs.Var((*gorunner.BenchPattern)(&s.Bench), "bench", "measure the benchmarks that match this `regexp`; default: those of testdata/gate, or those that execute the change")
	fs.StringVar(&s.Packages, "packages", "", "`packages` of --bench, separated by commas; default: ./...")
	fs.Var((*gorunner.RunLength)(&s.Benchtime), "benchtime", "`length` of a run, such as 1s or 100x")
	fs.IntVar(&s.Plan.Screen, "pairs", s.Plan.Screen, "`number` of pairs of every benchmark")
	fs.IntVar(&s.Plan.Confirm, "confirm", s.Plan.Confirm, "`number` of additional pairs of flagged benchmarks")
	fs.IntVar(&s.Plan.Layouts, "layouts", s.Plan.Layouts, "largest `number` of code layouts for the first pairs, and again for the additional ones; 1: only the ordinary builds; default: 24")
	fs.DurationVar(&s.Budget, "budget", 0, "most `time` for all but the builds and 10 s of links, in which each benchmark gets the pairs that it needs instead of --pairs; default: 10m where the gate chooses the benchmarks")
	fs.Var((*tagsFlag)(&s.tags), "tags", "build `tags`, separated by commas")
	fs.Var((*processorsFlag)(&s.Processors), "cpu", "`list` of values of GOMAXPROCS to measure each benchmark with, such as 1,4; default: all processors")
	fs.Var((*argsFlag)(&s.Args), "args", "`arguments` for the test binaries, such as '-short -db=memory'")
	fs.BoolVar(&s.OwnTests, "own-tests", false, "build the base with its own tests and test data, for an old release whose benchmarks are known to be the same")
	fs.Var((*shardValue)(&s.Shard), "shard", "measure only a `part` of the benchmarks, such as 2/4, while other jobs measure the others")
	fs.BoolVar(&s.merge, "merge", false, "measure nothing, and merge the results in the directories of all shards, which are the arguments")
	fs.Uint64Var(&s.Plan.Seed, "seed", s.Plan.Seed, "`seed` of the order, and of workloads")
	fs.StringVar(&s.out, "out", "", "`directory` for all files; default: a separate one in _artifacts/gate")
	fs.StringVar(&s.prepare, "prepare", "", "`command` that generates untracked files in each revision: 'make generate'")
	fs.BoolVar(&s.Equal, "equal", false, "measure base against itself (A/A test): reports the gate's false alarm rate and power")
	fs.Var(&s.Thresholds, "threshold", threshold.Usage)
	fs.Var(&s.accept, "accept", "let a regression pass, as a line Benchmark-Accept in a commit message does: `'NAME [UNIT] reason'`; repeatable")
	fs.Var((*failOnFlag)(&s.failOn), "fail-on", "`rows` that decide the status, while the others only warn: all; cpu for counters, CPU time and speed; or counters")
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
	case s.merge && (len(sides) == 0 || s.out == ""):
		err = errors.New("--merge: expected --out with a new directory, and the directories of all shards")
	case s.merge && slices.ContainsFunc(sides, func(dir string) bool { return filepath.Clean(dir) == filepath.Clean(s.out) }):
		err = fmt.Errorf("--out %s: that is a shard: expected a new directory", s.out)
	case s.merge:
		s.shards = sides
	case len(sides) > 2 || (len(sides) == 2 && s.Equal):
		err = fmt.Errorf("%s: expected at most a base and a head, and with --equal no head", strings.Join(sides, " "))
	case s.Budget < 0:
		err = fmt.Errorf("--budget %v: expected a time such as 15m", s.Budget)
	default:
		err = s.Plan.Check()
	}
	if err != nil {
		cli.Complain(c, "gate", err)
		return nil, err
	}
	s.given, s.args = map[string]bool{}, publish.Arguments(fs, args)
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
	if s.merge {
		return runMerge(c, s)
	}
	p := cli.StartProgress(c, "listing both sides")
	m := &gateRun{spec: s, regressed: map[int]bool{}, Experiment: experiment.Experiment{Workspace: gorunner.NewWorkspace(c, p, "gate", s.prepare), Options: s.Options}}
	m.Tags = s.tags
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
func (m *gateRun) failedRowsCommand(rows []*regression.Row) string {
	var names, packages []string
	var cases []experiment.Case
	for _, r := range rows {
		if r.Verdict != verdict.Gone && r.Benchmark != regression.WholePackage && !r.LeftOut && failsGate(r, m.spec.strict) {
			names, packages = append(names, m.RunName(caseOf(r))), append(packages, m.FolderOf(r.Package))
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
		slices.Sort(packages)
		args = append(args, "--packages="+strings.Join(slices.Compact(packages), ","))
	}
	for _, f := range [][2]string{{"prepare", m.spec.prepare}, {"tags", m.Tags}, {"cpu", (*processorsFlag)(&m.Processors).String()}, {"args", (*argsFlag)(&m.Args).String()}} {
		if f[1] != "" {
			args = append(args, publish.Flag(f[0], f[1]))
		}
	}
	if m.spec.failOn != threshold.FailOnAll {
		args = append(args, "--fail-on="+string(m.spec.failOn))
	}
	if m.OwnTests {
		args = append(args, "--own-tests")
	}
	if m.NoTurns {
		args = append(args, "--no-turns")
	}
	args = append(args, m.thresholdFlags(rows, cases)...)
	return results.Command{Env: m.Selected.Environment, Args: append(args, "--bench="+gorunner.Pattern(names...))}.String()
}

// writeResults writes the files of a finished gate and prints its verdicts.
func (m *gateRun) writeResults(r *regression.Record) error {
	if m.wasFinished {
		m.Console.Remark("gate", "already measured: remove %s to start over", benchio.RelativePath(m.Out))
	}
	ratios := func(w io.Writer) error { return benchio.WriteRatios(w, r.Rows, m.Sides[0].Rev) }
	return writeResults(m.Console, m.spec, m.Out, r, [3]func(io.Writer) error{m.Journal.SideText(0), m.Journal.SideText(1), ratios})
}

// writeResults writes a record to a directory, with the benchmark text of base, head and their ratios, and prints its verdicts.
func writeResults(c *cli.Console, s *gateSpec, dir string, r *regression.Record, texts [3]func(io.Writer) error) error {
	d := gateDocument(r, s, dir)
	var forms []*benchio.Output
	writers := append(texts[:], r.WriteJSON, d.WriteMarkdown, d.WriteHTML)
	for i, name := range []string{"base.txt", "head.txt", "ratios.txt", "gate.json", "summary.md", "report.html"} {
		forms = append(forms, &benchio.Output{Flag: "--out", Quiet: true, File: filepath.Join(dir, name), Write: writers[i]})
	}
	if err := benchio.WriteFiles(c, forms); err != nil {
		return err
	}
	fmt.Fprintf(c.Err, "wrote base.txt, head.txt, gate.json, summary.md and report.html to %s\n", benchio.RelativePath(dir))
	return cli.Show(c, func() { d.Print(c) }, s.json.Of(r.WriteJSON))
}

// runMerge writes the results of a comparison from those of its shards, and returns its exit status.
func runMerge(c *cli.Console, s *gateSpec) int {
	shards, err := readShards(s.shards)
	if err == nil {
		err = copyFlameGraphs(shards, s.out)
	}
	if err != nil {
		cli.Complain(c, "gate", err)
		return cli.StatusBadInput
	}
	r := mergeRecords(shards, s)
	texts := [3]func(io.Writer) error{concatenated(shards, "base.txt"), concatenated(shards, "head.txt"), concatenated(shards, "ratios.txt")}
	return benchio.Finish(c, "gate", writeResults(c, s, s.out, r, texts), r.Status)
}
