package tune

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/bytesize"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/command/sqlload"
	"github.com/phantomdb/phantomdb/harness/internal/read/redact"
)

const help = `Tune looks for indexes, and then for settings, that make a workload faster on PostgreSQL or PhantomDB. It copies the
database to a scratch server on this machine, and measures each change there in pairs of runs with the whole mix of
transactions. Fresh pairs must confirm a gain in throughput, without a higher p99 latency. It writes apply.sql, undo.sql
and tune.html to --dir, and without --apply it changes nothing.

With --apply it builds each confirmed index at ADDRESS, without blocking writes, unless the index could make a write fail
or a recorded statement ten times dearer. It compares the application's statements before and after, keeps the index if
they gain, and otherwise removes it. --every repeats that. applied.json in --dir records each step. --undo removes the
indexes of that record, and no others.

The workload is one that load takes: scripts, a standard workload, or a log of PostgreSQL. Without one it is made from
pg_stat_statements, and saved in --dir. Indexes, ANALYZE and shard keys are proposed from the plans that have run.

Examples:

  {program} tune postgres://me@db1/shop --only indexes
  {program} tune checkout.sql@9 report.sql@1 postgres://me@db1/shop
  {program} tune postgresql.json postgres://me@db1/shop --only indexes --budget 10m
  {program} tune orderentry postgres://admin@staging/shop --disposable
  {program} tune postgres://owner@db1/shop --apply --every 24h --max-indexes 5 --max-space 2GiB
  {program} tune postgres://owner@db1/shop --undo

A copy of PostgreSQL needs its server programs on this machine. With --disposable the copy is made on the server at
ADDRESS instead, whose hardware the settings then fit. That server gets the load, databases called phantom_tune and
phantom_tune_base, and changed settings until the command ends.

After an interrupt, the same command resumes.

Exit status: 0 if the search has ended, also if it found nothing better; 2 for bad input; 3 if the database cannot be
copied, the workload fails, a part of its log cannot be replayed, the budget ended before any change was judged, or
--apply could not build or judge an index; 130 after an interrupt. --every goes on after a failed round, and ends at
an interrupt with 0.
`

// Command returns the tune command.
func Command() *cli.Command {
	return &cli.Command{
		Name: "tune", Usage: "[SCRIPT...|WORKLOAD[/MIX]|LOG...] ADDRESS [flags]", Run: run,
		Summary: "find indexes and settings that make a workload faster, on a copy", Help: help,
	}
}

// options are the flags and arguments.
type options struct {
	trials       *sqlload.Trials
	address      string
	dir, only    string
	budget       time.Duration
	isDisposable bool
	memoryBytes  int
	json         cli.Format
	redactor     *redact.Redactor
	applyOptions
}

func parseOptions(c *cli.Console, self *cli.Command, args []string) (*options, error) {
	fs := flag.NewFlagSet("tune", flag.ContinueOnError)
	o := &options{trials: sqlload.NewTrials(c, fs)}
	fs.StringVar(&o.dir, "dir", "phantom-tune", "`directory` for the results, and for the journal of an unfinished run")
	fs.StringVar(&o.only, "only", "", "`kind` of change to look for: indexes (with ANALYZE and shard keys) or settings; default: both")
	fs.DurationVar(&o.budget, "budget", 30*time.Minute, "maximum `duration`, including that before an interrupt")
	fs.BoolVar(&o.isDisposable, "disposable", false, "make the copy on the server at ADDRESS, load it, and change its settings")
	fs.Func("memory", "`size` that the PhantomDB nodes at ADDRESS have as --memory; larger ones are then tried", func(text string) (err error) {
		o.memoryBytes, err = bytesize.Parse(text)
		return err
	})
	showsErrors := fs.Bool("full-errors", false, "show the server's errors with their values, which may be rows or passwords")
	o.json.DefineJSON(fs)
	o.defineApplyFlags(fs)
	rest, err := self.Parse(c, fs, args)
	if err != nil {
		return nil, err
	}
	o.redactor = redact.New(*showsErrors)
	o.address, err = o.trials.Read(fs, rest)
	if !slices.Contains([]string{"", "indexes", "settings"}, o.only) {
		err = errors.Join(err, fmt.Errorf("--only %s: expected indexes or settings", o.only))
	}
	err = errors.Join(err, o.checkApplyFlags(fs))
	if least := minRuns * o.trials.RunLength(); o.budget < least {
		err = errors.Join(err, fmt.Errorf("--budget %v: expected at least %v, for %d runs", o.budget, least, minRuns))
	}
	if err != nil {
		cli.Complain(c, "tune", err)
	}
	return o, err
}

// minRuns are needed to profile the workload, and to screen and confirm one change.
const minRuns = 2 + 2*(2+firstLook)

// fingerprint identifies the runs that may share a journal.
func (o *options) fingerprint() string {
	config, _ := sqladdress.Parse(o.address) // parseOptions has checked it
	text := fmt.Sprint(o.trials.Fingerprint(), " ", sqladdress.WithoutPassword(config), " ", o.isDisposable, " ", o.memoryBytes)
	if o.applies { // which tries other indexes
		text += " apply"
	}
	return text
}

func run(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
	o, err := parseOptions(c, self, args)
	switch {
	case err != nil:
		return cli.StatusOf(err)
	case o.undoes:
		return undo(ctx, c, o)
	case o.every > 0:
		return repeat(ctx, c, o, func() (*options, error) { return parseOptions(c, self, args) })
	}
	a := &applier{console: c}
	defer a.close(ctx)
	return runRound(ctx, c, o, a)
}

// runRound searches on a copy, applies the indexes if the user has asked for that, and reports.
func runRound(ctx context.Context, c *cli.Console, o *options, a *applier) int {
	if err := a.begin(ctx, o); err != nil { // the journal may be that of the process with the lock
		return statusOfFailure(ctx, c, o, err)
	}
	j, err := openJournal(o.dir, o.fingerprint())
	if err != nil {
		cli.Complain(c, "tune", err)
		return cli.StatusBadInput
	}
	r, err := tune(ctx, c, o, j, a)
	o.redactor.AllowStatements(o.trials.Statements()...)
	if err == nil && o.applies {
		r.Applied, err = a.apply(ctx, r.with(confirmed))
	}
	startsAnew := o.every > 0 && ctx.Err() == nil // the next round needs new data, and a whole budget
	if err != nil && (len(j.Results) == 0 || startsAnew) {
		_ = os.Remove(j.path) // there is nothing to resume
		_ = os.Remove(o.dir)  // unless it has other files
	}
	if err != nil || ctx.Err() != nil {
		return statusOfFailure(ctx, c, o, err)
	}
	r.redact(o.redactor)
	status := cli.StatusOK
	hasJudgedNothing := r.IsCutShort && len(r.with(unmeasured)) == len(r.Findings)
	if hasJudgedNothing || o.trials.HasGaps() || (r.Applied != nil && r.Applied.IsIncomplete) {
		status = cli.StatusMissing
	}
	err = r.writeFiles(o.dir, status)
	err = errors.Join(err, cli.Show(c, func() { r.document(o.dir, status).Print(c) }, cli.JSON(&o.json, r)))
	if (err == nil && !r.IsCutShort) || startsAnew {
		err = errors.Join(err, os.Remove(j.path))
	}
	if err != nil {
		cli.Complain(c, "tune", err)
		return cli.StatusBadInput
	}
	return status
}

// statusOfFailure says why the command or its round has ended early.
func statusOfFailure(ctx context.Context, c *cli.Console, o *options, err error) int {
	if ctx.Err() != nil {
		c.Remark("tune", "interrupted; the same command resumes")
		return cli.StatusInterrupted
	}
	cli.Complain(c, "tune", o.redactor.Error(err))
	return cli.StatusMissing
}
