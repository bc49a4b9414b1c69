package sqlgate

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/command/sqlload"
	"github.com/phantomdb/phantomdb/harness/internal/drive/migration"
	"github.com/phantomdb/phantomdb/harness/internal/drive/source"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/read/redact"
	"github.com/phantomdb/phantomdb/harness/internal/study/statmix"
)

// options are the flags and arguments.
type options struct {
	sqlload.GateInput
	changeArgs, afterArgs, accepted []string
	clones                          []string
	diffPath                        string
	showsErrors                     bool
	transactions                    migration.Transactions
	threshold                       float64
	maxBlock, budget                time.Duration
	failOn, savedAs                 string
	markdown                        cli.Format
	migrate                         migrateFlags

	// These follow from the others.
	migration migration.Migration // nil without one
	files     migration.Files     // zero unless the migration is in files
	after     *sqlload.Trials     // the same as Trials without --after
	redactor  *redact.Redactor
}

// New returns the gate for one command line.
func New() sqlload.Gate { return &options{threshold: 0.3} }

func (o *options) DefineFlags(fs *flag.FlagSet) {
	add := func(to *[]string) func(string) error {
		return func(text string) error {
			*to = append(*to, text)
			return nil
		}
	}
	fs.Bool("gate", false, "judge the second of two servers against the first, statement by statement")
	fs.Func("change", "SQL `file` of a migration, or a directory of them, to judge on copies of the database; several run in their tool's order, or else as given", add(&o.changeArgs))
	fs.StringVar(&o.diffPath, "git-diff", "", "`file` with the output of git diff --name-status, whose new migrations are judged as with --change")
	fs.Func("clone", "`address` of a clone that you have marked as disposable, to use instead of a copy; at least two", add(&o.clones))
	fs.Func("after", "`script` or workload that the second side runs instead; several may be given", add(&o.afterArgs))
	fs.BoolFunc("single-transaction", "run each file of no known tool in one transaction, or with =false each statement; by default numbered files run both ways", func(text string) error {
		isOne, err := strconv.ParseBool(text)
		if err != nil {
			return errors.New("expected true or false")
		}
		o.transactions = migration.PerStatement
		if isOne {
			o.transactions = migration.PerFile
		}
		return nil
	})
	fs.Func("threshold", "`percentage` from which a slower statement is a regression (default 30%)", func(text string) (err error) {
		percent, err := strconv.ParseFloat(strings.TrimSpace(strings.TrimSuffix(text, "%")), 64)
		if o.threshold = percent / 100; err != nil || !(percent >= 1 && percent <= 1e6) {
			return errors.New("expected a percentage from 1 on, such as 30%")
		}
		return nil
	})
	fs.DurationVar(&o.maxBlock, "max-block", 500*time.Millisecond, "longest `duration` for which the migration may block a request")
	fs.DurationVar(&o.budget, "budget", 100*time.Second, "`duration` after which the gate begins no further pair")
	fs.StringVar(&o.failOn, "fail-on", "all", "`kind` of regression that gives status 1: all, or counters, with which times only warn")
	fs.Func("accept", "`place` whose regression is intended, as the report names it, such as order.sql:3; several may be given", add(&o.accepted))
	fs.StringVar(&o.savedAs, "save-workload", "", "`file` for the workload from pg_stat_statements, whose name ends in .load")
	fs.BoolVar(&o.showsErrors, "full-errors", false, "show the server's errors with their values, which may be rows or passwords")
	o.migrate.define(fs)
	o.markdown.Define(fs, "markdown", "the gate's report as Markdown", wholefile.Markdown)
}

// prepare checks the flags, and reads the files.
func (o *options) prepare() (err error) {
	var errs []error
	hasMigration := len(o.changeArgs) > 0 || o.diffPath != "" || o.migrate.line != ""
	switch n := len(o.Servers); {
	case n == 1 && !hasMigration && len(o.afterArgs) == 0:
		errs = append(errs, errors.New("one server: expected a second one, --change, --migrate or --after"))
	case n == 2 && hasMigration:
		errs = append(errs, errors.New("a migration is judged on two copies of one database: expected one address"))
	case n == 2 && len(o.clones) > 0:
		errs = append(errs, errors.New("--clone replaces the copies of one database: expected one address"))
	case n == 2 && o.Trials.NeedsWorkload():
		errs = append(errs, errors.New("no script: expected a file, or a workload such as smallbank"))
	case n != 1 && n != 2:
		errs = append(errs, fmt.Errorf("%d addresses: expected one with --change or --after, or two", n))
	}
	if o.failOn != "all" && o.failOn != "counters" {
		errs = append(errs, fmt.Errorf("--fail-on %s: expected all or counters", o.failOn))
	}
	if o.savedAs != "" && (filepath.Ext(o.savedAs) != filepath.Ext(statmix.File) || !o.Trials.NeedsWorkload()) {
		errs = append(errs, errors.New("--save-workload: expected no script, and a name that ends in .load"))
	}
	if o.maxBlock <= 0 || o.budget <= 0 {
		errs = append(errs, errors.New("--max-block and --budget: expected durations above 0"))
	}
	files, errFiles := o.readMigrationFiles()
	errs = append(errs, errFiles)
	if files != nil && len(files.Steps) > 0 {
		o.files, o.migration = *files, files
	}
	if o.after = o.Trials; len(o.afterArgs) > 0 {
		o.after, err = o.Trials.With(o.afterArgs, len(o.Servers) == 1)
	}
	outputs := []wholefile.Output{{Flag: "--out", Path: o.Out, Kind: wholefile.BenchmarkText}, o.markdown.Output, o.JSON.Output}
	if o.Out == "-" && (o.markdown.Prints() || o.JSON.Prints()) {
		errs = append(errs, errors.New("--out - and another format on standard output: expected one of them"))
	}
	return errors.Join(append(errs, err, wholefile.CheckOutputs(append(o.changeArgs, o.afterArgs...), outputs...))...)
}

func (o *options) readMigrationFiles() (*migration.Files, error) {
	switch {
	case len(o.changeArgs) > 0 && o.diffPath != "":
		return nil, errors.New("--change and --git-diff: expected one of them")
	case len(o.changeArgs) > 0:
		return migration.Read(o.changeArgs, o.transactions)
	case o.diffPath == "":
		return nil, nil
	}
	diff, err := source.ReadText(o.diffPath)
	if err != nil {
		return nil, fmt.Errorf("--git-diff: %w", err)
	}
	return migration.ReadDiff(diff, o.transactions)
}

// showNoMigration reports a diff that has nothing to judge.
func (o *options) showNoMigration(c *cli.Console) int {
	r := &report{Sentence: "no new migration"}
	d := &document.Document{Title: documentTitle, Headline: r.Sentence}
	if err := cli.Show(c, func() { d.Print(c) }, cli.JSON(o.JSON, r), o.markdown.Of(d.WriteMarkdown)); err != nil {
		cli.Complain(c, "versus", err)
		return cli.StatusBadInput
	}
	return cli.StatusOK
}

func (o *options) Run(ctx context.Context, c *cli.Console, in sqlload.GateInput) int {
	o.GateInput = in
	if err := errors.Join(o.prepare(), o.prepareCommand(c, slices.Concat(o.Servers, o.clones))); err != nil {
		cli.Complain(c, "versus", err)
		return cli.StatusBadInput
	}
	if o.diffPath != "" && o.migration == nil && len(o.afterArgs) == 0 {
		return o.showNoMigration(c)
	}
	o.redactor = redact.New(o.showsErrors)
	r, err := judge(ctx, c, o)
	o.redactor.AllowStatements(append(o.Trials.Statements(), o.after.Statements()...)...) // only now a generated workload has any
	if ctx.Err() != nil {
		return cli.StatusInterrupted
	}
	o.redactor.Fields(reflect.ValueOf(r))
	if err != nil {
		for _, note := range r.Notes { // what the copy lacks may be the cause
			fmt.Fprintln(c.Err, note)
		}
		cli.Complain(c, "versus", o.redactor.Error(err))
		if errors.As(err, new(*migration.StepError)) { // as for a version that does not build
			return cli.StatusBadInput
		}
		return sqlload.FailureStatus(err)
	}
	out := cli.Format{Output: wholefile.Output{Path: o.Out}}
	d := r.document()
	if err := cli.Show(c, func() { d.Print(c) }, cli.JSON(o.JSON, r), o.markdown.Of(d.WriteMarkdown), out.Of(r.writeBenchmarks)); err != nil {
		cli.Complain(c, "versus", err)
		return cli.StatusBadInput
	}
	return r.Status
}
