package run

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// Command returns the command run.
func Command() *cli.Command {
	return &cli.Command{
		Name: "run", Usage: "[flags] [packages] [-- flags of go test]", Run: runBenchmarks,
		Summary: "run the benchmarks in a mode, with progress and a table",
		Help: `Run drives go test over the benchmarks of packages (default ./...) in a mode,
shows its progress, prints a table and saves the output that benchstat and check
read. The modes are quick (minutes), standard (for results to publish), stress,
and long-running (one hour per case: choose some with --bench).

Examples:

  {program} run
  {program} run --mode standard --count 6 --out results.txt
  {program} run --rounds 10                 each case ten times, interleaved
  {program} run --precision 2%              as often as each case needs it
  {program} run --bench 'Propose/disk=sync' ./consensus
  {program} run --list --mode standard
  {program} run --named --mode standard --count 6
  PHANTOM_CLIENTS=8 {program} run ./consensus -- -cpu=1,2

During the run its output is written to a file that ends in .partial, which is
renamed when the last case is done. An interrupt leaves that file, and its last
line says that the run is incomplete.

Exit status: that of go test; 2 for bad arguments; 130 after an interrupt.
`,
	}
}

// A runSpec has the flags and arguments of the run command.
type runSpec struct {
	gorunner.GoTest
	out             string
	rounds          int
	precision       precision
	listOnly, named bool
	json            cli.Format
	watch           string // the address of a page that shows the run; "": none
}

// parseRun parses and checks the arguments of the run command, and fills in the defaults. It prints its errors.
func parseRun(c *cli.Console, self *cli.Command, args []string) (*runSpec, error) {
	s := &runSpec{GoTest: gorunner.GoTest{Bench: "."}}
	fs := flag.NewFlagSet("run", flag.ContinueOnError)
	fs.StringVar(&s.Mode, "mode", "", "`mode` of the run: quick, standard, stress or long-running; default: PHANTOM_MODE, else quick")
	fs.Var((*gorunner.BenchPattern)(&s.Bench), "bench", "run benchmarks that match this `regexp`")
	fs.BoolVar(&s.named, "named", false, "run the benchmarks that the module's baselines name, instead of --bench and packages")
	fs.Var((*gorunner.RunLength)(&s.Benchtime), "benchtime", "`length` of every case, such as 1s or 100x; default: the mode's")
	fs.IntVar(&s.Count, "count", 1, "`samples` of every case, one after the other")
	fs.IntVar(&s.rounds, "rounds", 0, "`number` of times that all cases run, interleaved, so that a disturbance of the machine affects all cases alike; default: 1")
	fs.Var(&s.precision, "precision", "run each case until its median is known within this `share`, such as 2%: 8 rounds where it is steady, more where it is not, and at most --rounds or 30; names the cases that take more")
	fs.StringVar(&s.out, "out", "", "`file` for the benchmark text; default: a new one in _artifacts/"+program.Name())
	fs.StringVar(&s.Artifacts, "artifacts", "", "keep histograms, series and profiles in this `directory`")
	fs.BoolFunc("watch", "show the run live in a browser, at a free port of this machine or at --watch=ADDRESS", s.parseWatchFlag)
	fs.BoolVar(&s.listOnly, "list", false, "name the cases and estimate their time, and run none")
	s.json.DefineJSON(fs)
	for i, a := range args {
		if a == "--" {
			args, s.Extra = args[:i], args[i+1:]
			break
		}
	}
	var err error
	if s.Packages, err = self.Parse(c, fs, args); err != nil {
		return nil, err
	}
	switch {
	case s.named && (len(s.Packages) > 0 || s.Bench != "."):
		err = errors.New("--named chooses packages and benchmarks: expected no others")
	case s.named:
		err = s.selectNamed()
	case len(s.Packages) == 0:
		s.Packages = []string{"./..."}
	}
	err = cmp.Or(s.checkRounds(), s.Check(c), err)
	if s.out == "" {
		s.out = filepath.Join(runFolder(), s.ModeName(c)+time.Now().UTC().Format("-20060102T150405Z")+".txt")
	} else if taken := gorunner.CheckNewFile(s.out); taken != nil {
		err = taken
	}
	if err != nil {
		cli.Complain(c, "run", err)
	}
	return s, err
}

// runFolder returns the default folder for results.
func runFolder() string { return filepath.Join("_artifacts", program.Name()) }

// selectNamed selects the benchmarks of the module's baselines. It omits packages that do not exist; the check
// command reports their benchmarks as missing.
func (s *runSpec) selectNamed() error {
	dir, err := benchio.FindBaselines()
	if err != nil {
		return err
	}
	entries, err := baseline.Load(dir)
	if err != nil {
		return err
	}
	var packages []string
	s.Bench, packages = baseline.Pattern(entries)
	root := filepath.Dir(filepath.Dir(dir))
	for _, pkg := range packages {
		folder := strings.TrimPrefix(strings.TrimPrefix(pkg, benchio.Module), "/")
		if !strings.HasPrefix(pkg, benchio.Module) {
			s.Packages = append(s.Packages, pkg)
		} else if files, _ := filepath.Glob(filepath.Join(root, folder, "*.go")); len(files) > 0 {
			s.Packages = append(s.Packages, pkg)
		}
	}
	return nil
}

// isOutsideModule reports whether packages are requested outside of a module. The error of the go command for that is
// hard to understand.
func isOutsideModule(packages []string) bool {
	_, err := benchio.FindModule()
	return err != nil && slices.ContainsFunc(packages, func(p string) bool { return strings.HasPrefix(p, ".") && !strings.HasSuffix(p, ".go") })
}

// runBenchmarks runs the run command: it lists the cases, and measures them unless --list is set. It returns the exit
// status.
func runBenchmarks(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
	s, err := parseRun(c, self, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	p := &gorunner.Progress{Progress: cli.StartProgress(c, "building and listing")}
	cases, status, text, err := s.List(ctx, c)
	if err == nil && status == 0 && len(cases) == 0 {
		err = fmt.Errorf("--bench %q: no benchmark of %s matches: expected at least one", s.Bench, strings.Join(s.Packages, " "))
	}
	if err != nil || status != 0 || s.listOnly {
		p.Close()
	}
	switch {
	case err != nil:
		cli.Complain(c, "run", err)
		return cli.StatusBadInput
	case status == cli.StatusInterrupted && ctx.Err() != nil:
		c.Remark("run", "interrupted before the first case")
		return status
	case status != 0 && isOutsideModule(s.Packages):
		cli.Complain(c, "run", gorunner.NoModuleError(ctx, ""))
		return cli.StatusBadInput
	case status != 0:
		fmt.Fprint(c.Err, text)
		return status
	case s.listOnly:
		return printCases(c, s, cases)
	}
	return s.measure(ctx, c, p, cases)
}

// measure runs the cases, writes the output to a file and prints the table. It returns the exit status.
func (s *runSpec) measure(ctx context.Context, c *cli.Console, p *gorunner.Progress, cases []gorunner.Case) int {
	r := &gorunner.Recorder{Progress: p, Context: ctx, KeepText: s.precision > 0}
	var watcher *runWatcher
	args, err := s.MeasureArgs()
	if err == nil && filepath.Dir(s.out) == runFolder() {
		_, err = benchio.CreateIgnoredDirectory(runFolder())
	}
	if err == nil {
		watcher, err = s.openPage(c)
		r.OnSample = watcher.addSample
	}
	if err == nil {
		err = r.Open(s.out)
	}
	if err != nil {
		p.Close()
		watcher.finish(cli.StatusBadInput, 0)
		cli.Complain(c, "run", err)
		return cli.StatusBadInput
	}
	p.Begin(slices.Repeat(cases, s.rounds), s.Count)
	w := &cli.LineWriter{Line: r.WriteLine}
	watching, stop := context.WithCancel(ctx)
	var following sync.WaitGroup
	following.Go(func() { watcher.pollMetrics(watching) })
	status, err := s.runRounds(ctx, c, args, r, cases, w)
	stop()
	following.Wait()
	p.Close()
	rows, all := p.Counts()
	watcher.finish(status, rows)
	switch {
	case err != nil:
		r.MarkIncomplete("%v after %d of %s", err, rows, textfmt.Plural(all, "sample"))
		status = cli.StatusBadInput
	case ctx.Err() != nil:
		r.MarkIncomplete("interrupted after %d of %s", rows, textfmt.Plural(all, "sample"))
		status = cli.StatusInterrupted
	case len(w.Rest) > 0:
		r.MarkIncomplete("the output ends in the middle of a line, %.80q, after %d of %s", w.Rest, rows, textfmt.Plural(all, "sample"))
		status = max(status, cli.StatusMiss)
	}
	file, closeErr := r.Close()
	if err := errors.Join(err, closeErr); err != nil {
		cli.Complain(c, "run", err)
		return cli.StatusBadInput
	}
	return s.printResults(c, r, p, cases, file, status)
}

// printResults prints the table of the results in file, and what to do next. It returns the exit status of the run.
func (s *runSpec) printResults(c *cli.Console, r *gorunner.Recorder, p *gorunner.Progress, cases []gorunner.Case, file string, status int) int {
	rows, all := p.Counts()
	set := r.ReadBack(file)
	if err := s.writeTable(c, set, file, status); err != nil {
		cli.Complain(c, "run", err)
		return cli.StatusBadInput
	}
	for _, skip := range set.Skips {
		fmt.Fprintf(c.Err, "skipped %s: %s\n", skip.Name, skip.Why)
	}
	switch {
	case status == cli.StatusInterrupted:
		fmt.Fprintf(c.Err, "interrupted after %d of %s; partial results: %s\n", rows, textfmt.Plural(all, "sample"), file)
	case len(set.Samples) == 0:
		fmt.Fprintf(c.Err, "%s\nno results; the output is in %s\n", strings.Join(r.LastLines, "\n"), file)
	default:
		s.printImprecise(c, cases, set)
		s.printNextSteps(c, set, rows, file)
	}
	return status
}

// printNextSteps prints where the results are, and commands that use them.
func (s *runSpec) printNextSteps(c *cli.Console, set *results.Set, rows int, file string) {
	invalid, searched, plain := 0, false, len(set.Samples) > 0
	for _, x := range set.Samples {
		plain = plain && x.Mode == ""
		if x.Invalid {
			invalid++
		}
		_, steps := x.Get("steps")
		searched = searched || steps
	}
	text := fmt.Sprintf("%s in %s", textfmt.Plural(rows, "sample"), file)
	if invalid > 0 {
		text += fmt.Sprintf(", %d of them invalid", invalid)
	}
	if _, err := benchio.FindBaselines(); plain || err != nil { // check needs them
		fmt.Fprintf(c.Err, "%s\ncompare them with those of another version: %s compare OLD %s\n", text, program.Line(), file)
		return
	}
	fmt.Fprintf(c.Err, "%s\njudge them: %s check %s\n", text, program.Line(), file)
	if s.Artifacts != "" {
		fmt.Fprintf(c.Err, "find their bottlenecks: %s report %s --artifacts %s\n", program.Line(), file, s.Artifacts)
	}
	if searched {
		fmt.Fprintf(c.Err, "estimate the headroom: %s plan %s\n", program.Line(), file)
	}
}

// writeTable prints the table or its JSON form.
func (s *runSpec) writeTable(c *cli.Console, set *results.Set, file string, status int) error {
	rows := summaryRows(set)
	return cli.Show(c, func() { runDocument(rows, status).Print(c) }, cli.JSON(&s.json, struct {
		Status int          `json:"status"`
		File   string       `json:"file"`
		Rows   []summaryRow `json:"rows"`
	}{status, file, rows}))
}

// printCases prints the cases and the expected time, or with --json only the cases. It returns the exit status.
func printCases(c *cli.Console, s *runSpec, cases []gorunner.Case) int {
	type row struct {
		Package string `json:"package"`
		Name    string `json:"name"`
		Length  string `json:"length"`
	}
	rows := []row{}
	for _, b := range cases {
		rows = append(rows, row{b.Pkg, b.Name, b.Length})
	}
	err := cli.Show(c, func() {
		for _, b := range cases {
			fmt.Fprintf(c.Out, "%s\t%s\t%s\n", b.Pkg, b.Name, b.Length)
		}
		fmt.Fprintf(c.Err, "%s in mode %s, %d of each: about %s\n", textfmt.Plural(len(cases), "case"), s.ModeName(c), s.Count*s.rounds, cli.Clock(gorunner.EstimateTotal(cases, s.Count*s.rounds)))
	}, cli.JSON(&s.json, rows))
	return benchio.Finish(c, "run", err, cli.StatusOK)
}
