package tune

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/bytesize"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/study/liveindex"
	"github.com/phantomdb/phantomdb/harness/internal/study/statmix"
)

// applyOptions are the flags that change the user's database.
type applyOptions struct {
	applies, undoes       bool
	allowsStandbys        bool
	every, watch, maxIdle time.Duration
	limits                liveindex.Limits
}

func (o *applyOptions) defineApplyFlags(fs *flag.FlagSet) {
	fs.BoolVar(&o.applies, "apply", false, "build the confirmed indexes at ADDRESS, and keep those that help the application; implies --only indexes")
	fs.BoolVar(&o.undoes, "undo", false, "remove the indexes that --apply has built from --dir, and do nothing else")
	fs.BoolVar(&o.allowsStandbys, "allow-standbys", false, "with --apply or --undo: go on although dropping an index can cancel queries on the server's standbys")
	fs.DurationVar(&o.every, "every", 0, "with --apply: begin a round after each `duration`, until an interrupt")
	fs.DurationVar(&o.watch, "watch", 5*time.Minute, "with --apply: `duration` for which the application is watched before a build, and after it")
	fs.DurationVar(&o.maxIdle, "max-idle", 7*24*time.Hour, "with --apply: remove an index of tune that was not used for this `duration`")
	fs.IntVar(&o.limits.MaxIndexes, "max-indexes", 10, "with --apply: maximum `number` of indexes of tune in the database, including earlier ones; 0 builds none")
	o.limits.MaxBytes = 1 << 30
	fs.Func("max-space", "with --apply: maximum `size` of these indexes together (default 1GiB)", func(text string) error {
		bytes, err := bytesize.Parse(text)
		if err != nil || bytes < 0 {
			return errors.New("expected a size such as 2GiB")
		}
		o.limits.MaxBytes = int64(bytes)
		return nil
	})
}

// checkApplyFlags returns all that is wrong with these flags, and sets what --apply implies.
func (o *options) checkApplyFlags(fs *flag.FlagSet) error {
	var errs []error
	expect := func(holds bool, format string, args ...any) {
		if !holds {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	fs.Visit(func(f *flag.Flag) {
		expect(o.applies || !slices.Contains([]string{"every", "watch", "max-idle", "max-indexes", "max-space"}, f.Name), "--%s needs --apply", f.Name)
		expect(o.applies || o.undoes || f.Name != "allow-standbys", "--allow-standbys needs --apply or --undo")
		expect(f.Name != "every" || o.every >= time.Second, "--every %v: expected 1s or more", o.every)
	})
	if !o.applies {
		return errors.Join(errs...)
	}
	expect(!o.undoes, "--apply and --undo: expected one of them")
	expect(!o.isDisposable, "--apply needs the application's server, and --disposable one without users: expected one of them")
	expect(o.only != "settings", "--apply changes only indexes: expected no --only settings")
	expect(o.watch >= time.Second, "--watch %v: expected 1s or more", o.watch)
	expect(o.maxIdle >= time.Second, "--max-idle %v: expected 1s or more", o.maxIdle)
	expect(o.limits.MaxIndexes >= 0, "--max-indexes %d: expected 0 or more", o.limits.MaxIndexes)
	o.only = "indexes"
	return errors.Join(errs...)
}

// An applier has what lasts from one round to the next. Without --apply it has one round, and no manager.
type applier struct {
	console *cli.Console
	manager *liveindex.Manager
	// progress is that of the manager's present call.
	progress *cli.Progress
	// hasBegun says that a round has found the server fit for --apply.
	hasBegun bool
	// counted has the counters from which the last round made its workload, and read those of this round.
	counted, read []statmix.Statement
	// workload is the text of the last round's file.
	workload string
}

// connect takes the database's lock, unless an earlier round still has it.
func (a *applier) connect(ctx context.Context, o *options) error {
	if a.manager != nil && a.manager.IsConnected(ctx) {
		a.manager.Redact = o.redactor.Error
		return nil
	}
	a.close(ctx)
	config, err := sqladdress.ParseNode(o.address, "phantom tune")
	if err != nil {
		return err
	}
	a.manager, err = liveindex.Open(ctx, config, liveindex.Options{
		Dir: o.dir, Limits: o.limits, Watch: o.watch, MaxIdle: o.maxIdle, Every: o.every, AllowsStandbys: o.allowsStandbys, Redact: o.redactor.Error,
		OnWait: func(text string) { a.progress.SetText(errorkinds.Printable(text)) },
		OnStep: func(title string, s liveindex.Step) {
			a.progress.Remark(errorkinds.Printable(fmt.Sprintf("%s %s %s: %s", s.Time.Format(time.DateTime), s.State, title, s.Text)))
		},
	})
	if err != nil {
		return err
	}
	return o.redactor.AllowCatalog(ctx, config)
}

func (a *applier) close(ctx context.Context) {
	if a.manager != nil {
		a.manager.Close(ctx)
		a.manager = nil
	}
}

// begin settles the indexes of earlier rounds, so that the copy has only those that stay.
func (a *applier) begin(ctx context.Context, o *options) error {
	if !o.applies {
		return nil
	}
	a.progress = cli.StartProgress(a.console, "looking at the earlier indexes")
	defer a.progress.Close()
	if err := a.connect(ctx, o); err != nil {
		return err
	}
	if err := a.manager.Check(ctx); err != nil {
		a.close(ctx) // a session that began in a read-only database would stay read-only
		return err
	}
	a.hasBegun = true
	return a.manager.Review(ctx)
}

// hold returns why an index is not worth measuring on the copy, or "".
func (a *applier) hold(title string) string {
	if a.manager == nil {
		return ""
	}
	return a.manager.Hold(title)
}

// sinceLastRound returns what the server has run since the last round that had a workload. Older calls had other indexes.
func (a *applier) sinceLastRound(recorded []statmix.Statement) []statmix.Statement {
	a.read = recorded
	if a.counted == nil {
		return recorded
	}
	return statmix.Since(a.counted, recorded)
}

// saveWorkload replaces the file of the last round, unless the user has edited it.
func (a *applier) saveWorkload(mix *statmix.Mix, path string) error {
	if old, err := os.ReadFile(path); err == nil && string(old) == a.workload {
		_ = os.Remove(path) // otherwise Save keeps it
	}
	a.workload = mix.Text
	return mix.Save(path)
}

// apply tries the indexes among the confirmed changes, one at a time.
func (a *applier) apply(ctx context.Context, confirmed []finding) (*liveindex.Report, error) {
	a.progress = cli.StartProgress(a.console, "applying")
	defer a.progress.Close()
	for _, f := range confirmed {
		if len(f.candidate.Indexes) == 0 {
			continue
		}
		f.candidate.Harm = f.Harm
		if err := a.manager.Try(ctx, f.candidate); err != nil {
			return nil, err
		}
	}
	a.counted = a.read
	return a.manager.Report(ctx)
}

// repeat runs rounds until an interrupt. reread gives each round its own options, because a round fills in their workload.
func repeat(ctx context.Context, c *cli.Console, o *options, reread func() (*options, error)) int {
	a := &applier{console: c}
	defer a.close(ctx)
	every := o.every
	for round := 1; ; round++ {
		next := time.Now().Add(every)
		if o != nil {
			status := runRound(ctx, c, o, a)
			if round == 1 && ctx.Err() == nil && (!a.hasBegun || status == cli.StatusBadInput) { // the user is still there to mend it
				return status
			}
		}
		if ctx.Err() == nil {
			c.Remark("tune", "the next round begins in %s", cli.Clock(time.Until(next)))
		}
		if !pace.Sleep(ctx, time.Until(next)) {
			return cli.StatusOK
		}
		var err error
		if o, err = reread(); err != nil { // it has named the script that is now wrong
			o = nil
		}
	}
}

// undo removes the indexes that --apply has built.
func undo(ctx context.Context, c *cli.Console, o *options) int {
	path := filepath.Join(o.dir, liveindex.RecordFile)
	if _, err := os.Stat(path); err != nil {
		cli.Complain(c, "tune", fmt.Errorf("--undo needs the record of --apply: name its --dir: %w", err))
		return cli.StatusBadInput
	}
	a := &applier{console: c, progress: cli.StartProgress(c, "removing the indexes")}
	defer a.close(ctx)
	var r *liveindex.Report
	err := a.connect(ctx, o)
	if err == nil {
		err = a.manager.Undo(ctx)
	}
	if err == nil {
		r, err = a.manager.Report(ctx)
	}
	a.progress.Close()
	if err != nil {
		return statusOfFailure(ctx, c, o, err)
	}
	result := struct {
		Status  int               `json:"status"`
		Applied *liveindex.Report `json:"applied"`
	}{cli.StatusOK, r}
	d := &document.Document{Headline: appliedSentence(r), Blocks: indexBlocks(r)}
	if err := cli.Show(c, func() { d.Print(c) }, cli.JSON(&o.json, result)); err != nil {
		cli.Complain(c, "tune", err)
		return cli.StatusBadInput
	}
	return cli.StatusOK
}
