package bisect

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/publish"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/threshold"
	"github.com/phantomdb/phantomdb/harness/internal/study/experiment"
)

// Command returns the command bisect.
func Command() *cli.Command {
	return &cli.Command{
		Name: "bisect", Usage: "GOOD [BAD] [flags]", Run: runBisect,
		Summary: "find the commits that made benchmarks worse",
		Help: `Bisect compares two revisions as gate does, and finds the commits between them that
caused what regressed. BAD is HEAD by default. The working tree is not touched.

It halves every range whose ends differ, the largest change first, so it finds
several commits, and improvements that hide a part of a regression. Counters such as
allocations come first, since they need few runs. CPU time is compared by turns, and
waiting in interleaved pairs. Samples are added while a range is undecided.

Each commit that it names is confirmed against its parent with fresh pairs, and comes
with its cause. It prints how much of the change these commits do not explain, and
in which ranges that lies.

A change at a merge is followed into the merged branch. Commits that do not change the
benchmark's sources are not built. Commits that do not build, or lack or fail the
benchmark, are skipped; if the change is among them, their range is named.

Examples:

  {program} bisect v1.2.0                   whatever regressed since a release
  {program} bisect v1.2.0 main --bench Encode --packages ./codec
  {program} bisect v1.2.0 --bench Encode --unit allocs/op --culprits 3
  {program} bisect main~200 --budget 20m --out bisect

Within --budget, runs get shorter and the ends get a quarter of the remaining time at
once. Benchmarks that do not fit wait until the others are searched.

It writes bisect.json, summary.md and all measurements to the directory of --out. The
same command resumes after an interrupt, or with a new --budget or more --culprits.
Remove the directory to start over.

Exit status: 0 if nothing regressed, or commits accept all of it; 1 if a commit is
named; 2 for bad input or an end that does not build; 3 if something regressed, or may
have, and no commit could be named; 130 after an interrupt.
`,
	}
}

// A bisectSpec has the flags and arguments of a bisection.
type bisectSpec struct {
	experiment.Options
	good, bad, unit, out, prepare string
	budget                        time.Duration
	culprits, layouts             int
	fixedLength                   bool
	json                          cli.Format
	args                          []string // the arguments, as the results may have them
}

// parseBisect parses and validates the flags and arguments of the bisect command. It also prints the error that it returns.
func parseBisect(c *cli.Console, self *cli.Command, args []string) (*bisectSpec, error) {
	s := &bisectSpec{Options: experiment.Options{Plan: regression.DefaultPlan(), Benchtime: longestRun.String()}}
	fs := flag.NewFlagSet("bisect", flag.ContinueOnError)
	fs.Var((*gorunner.BenchPattern)(&s.Bench), "bench", "bisect the benchmarks that match this `regexp`; default: those that gate measures")
	fs.StringVar(&s.Packages, "packages", "", "`packages` of --bench, separated by commas; default: ./...")
	fs.StringVar(&s.unit, "unit", "", "bisect only this `unit`, such as allocs/op or ns/op; default: those that regressed")
	fs.Var(&s.Thresholds, "threshold", threshold.Usage)
	fs.Var((*gorunner.RunLength)(&s.Benchtime), "benchtime", "`length` of a run, such as 1s or 100x; a short --budget shortens the default")
	fs.StringVar(&s.prepare, "prepare", "", "`command` that generates untracked files in each revision: 'make generate'")
	fs.DurationVar(&s.budget, "budget", time.Hour, "`time` after which to stop and report, builds included; 0: no limit")
	fs.IntVar(&s.culprits, "culprits", 10, "`number` of commits to name for each benchmark and unit, the largest first; 0: all")
	fs.IntVar(&s.layouts, "layouts", 0, "`1` compares times with the ordinary builds only; default: a code layout for each pair")
	fs.BoolVar(&s.NoTurns, "no-turns", false, experiment.NoTurnsUsage)
	fs.StringVar(&s.out, "out", "", "`directory` for all files; default: a separate one in _artifacts/gate")
	s.json.DefineJSON(fs)
	revisions, err := self.Parse(c, fs, args)
	if err != nil {
		return nil, err
	}
	switch {
	case len(revisions) == 0:
		err = errors.New("expected a good revision, and a bad one unless that is HEAD")
	case len(revisions) > 2:
		err = fmt.Errorf("%s: expected at most a good and a bad revision", strings.Join(revisions, " "))
	case s.budget < 0:
		err = fmt.Errorf("--budget %v: expected a time such as 30m", s.budget)
	case s.culprits < 0:
		err = fmt.Errorf("--culprits %d: expected a number of commits, or 0 for all", s.culprits)
	case s.layouts != 0 && s.layouts != 1:
		err = fmt.Errorf("--layouts %d: expected 1, or no such flag", s.layouts)
	}
	if err != nil {
		cli.Complain(c, "bisect", err)
		return nil, err
	}
	fs.Visit(func(f *flag.Flag) { s.fixedLength = s.fixedLength || f.Name == "benchtime" })
	s.args = publish.Arguments(fs, args)
	s.good, s.bad = revisions[0], append(revisions, "HEAD")[1]
	return s, nil
}

// runBisect runs a bisection, writes what it has found, also if it is stopped, and returns the exit status.
func runBisect(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
	s, err := parseBisect(c, self, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	within := ctx
	if s.budget > 0 {
		var cancel context.CancelFunc
		within, cancel = context.WithTimeout(ctx, s.budget)
		defer cancel()
	}
	p := cli.StartProgress(c, "building both ends")
	b := newBisection(s, c, p)
	if err = b.run(within); err != nil && within.Err() != nil {
		err, b.record.Stopped = nil, fmt.Sprintf("--budget %s is used up", benchio.FormatDuration(s.budget))
		if ctx.Err() != nil {
			b.record.Stopped = "interrupted"
		}
	}
	p.Close()
	if err = errors.Join(err, b.ends.Journal.Close(), b.Close()); err == nil {
		err = b.writeResults(ctx.Err() != nil)
	}
	return benchio.Finish(c, "bisect", err, b.record.Status)
}

// writeResults concludes the record, writes its files and prints it.
func (b *bisection) writeResults(interrupted bool) error {
	r, c := b.record, b.Console
	r.Machine, r.Remarks, r.Elapsed = b.ends.Machine, b.Remarks, time.Since(b.Start).Seconds()
	if r.Status, r.Sentence = r.conclude(); interrupted {
		r.Status = cli.StatusInterrupted
	}
	d := r.document()
	if b.out != "" {
		err := benchio.WriteFiles(c, []*benchio.Output{
			{Flag: "--out", Quiet: true, File: filepath.Join(b.out, "bisect.json"), Write: r.writeJSON},
			{Flag: "--out", Quiet: true, File: filepath.Join(b.out, "summary.md"), Write: d.WriteMarkdown},
		})
		if err != nil {
			return err
		}
		fmt.Fprintf(c.Err, "wrote bisect.json and summary.md to %s\n", benchio.RelativePath(b.out))
	}
	return cli.Show(c, func() { d.Print(c) }, b.spec.json.Of(r.writeJSON))
}
