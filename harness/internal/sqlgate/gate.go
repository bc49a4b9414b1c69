package sqlgate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/dbcopy"
	"github.com/phantomdb/phantomdb/harness/internal/paired"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/versus"
	"github.com/phantomdb/phantomdb/harness/internal/statmix"
	"github.com/phantomdb/phantomdb/harness/internal/stats"
)

// A gate is one comparison.
type gate struct {
	*options
	progress      *cli.Progress
	before, after *side
	source        *dbcopy.Source // nil for two servers
	// untouched is a copy that gets no load, from which those for the migration under load are made.
	untouched dbcopy.Copy
	// isRecorded says that the workload comes from pg_stat_statements.
	isRecorded bool
	hazards    []hazard
	report     *report
}

// judge measures both sides, and removes their copies.
func judge(ctx context.Context, c *cli.Console, o *options) (_ *report, err error) {
	began := time.Now()
	g := &gate{options: o, before: &side{name: "before", trials: o.Trials}, after: &side{name: "after", trials: o.after}, report: &report{}}
	defer g.close(cli.UntilSecondInterrupt(ctx), c)
	if len(o.Servers) == 2 {
		err = g.openServers(ctx, c)
	} else {
		err = g.openCopies(ctx, c)
	}
	if err != nil {
		return nil, err
	}
	g.progress = cli.StartProgress(c, "reading the plans")
	defer g.progress.Close()
	if err := g.traceSides(ctx); err != nil {
		return nil, err
	}
	if err := g.measurePairs(ctx); err != nil {
		return nil, err
	}
	if len(o.migration) > 0 {
		if err := g.judgeMigration(ctx); err != nil {
			return nil, err
		}
	}
	g.report.Workload, g.report.Seconds, g.report.sides = o.Trials.Title(), time.Since(began).Seconds(), [2]*side{g.before, g.after}
	g.report.conclude(o)
	return g.report, nil
}

func (g *gate) close(ctx context.Context, c *cli.Console) {
	if err := closeCopies(ctx, &g.before.copied, &g.after.copied, &g.untouched); err != nil {
		cli.Complain(c, "versus", fmt.Errorf("removing the copy: %w", err))
	}
}

// closeCopies closes and forgets those that are open.
func closeCopies(ctx context.Context, copies ...*dbcopy.Copy) (err error) {
	for _, copied := range copies {
		if *copied != nil {
			err, *copied = errors.Join(err, (*copied).Close(ctx)), nil
		}
	}
	return err
}

// inspect reads the facts of a user's database, and the names that errors may show.
func (g *gate) inspect(ctx context.Context, address string) (*dbcopy.Source, error) {
	source, err := dbcopy.Inspect(ctx, address, "phantom versus")
	if err != nil {
		return nil, err
	}
	return source, g.redactor.allowCatalog(ctx, source.Config)
}

// openServers uses two servers of the user as they are.
func (g *gate) openServers(ctx context.Context, c *cli.Console) error {
	var versions []string
	for i, s := range []*side{g.before, g.after} {
		name, address := versus.CutName(g.Servers[i])
		facts, err := g.inspect(ctx, address)
		if err != nil {
			return err
		}
		if s.config, versions = facts.Config, append(versions, facts.Version); name != "" {
			s.name = name
		}
		if err := s.trials.Prepare(ctx, c, s.config, ""); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	g.report.Server = strings.Join(versions, " against ")
	return nil
}

// openCopies copies the user's database for each side, and makes the workload unless the user has named one.
func (g *gate) openCopies(ctx context.Context, c *cli.Console) (err error) {
	if g.source, err = g.inspect(ctx, g.Servers[0]); err != nil {
		return err
	}
	var recorded []statmix.Statement
	if g.report.Server = g.source.Version; g.Trials.NeedsWorkload() {
		if recorded, err = statmix.Read(ctx, g.source.Config, g.source.Database); err != nil {
			return err
		}
	}
	if !sqladdress.IsLocal(g.source.Config) {
		g.report.note("The copies ran on this machine.")
	}
	progress := cli.StartProgress(c, "copying the database")
	how := dbcopy.Options{Statements: append(g.Trials.Statements(), g.after.trials.Statements()...), Note: g.report.note}
	g.before.copied, err = dbcopy.Open(ctx, g.source, how)
	if progress.Close(); err != nil {
		return fmt.Errorf("copying the database: %w", err)
	}
	g.before.config = g.before.copied.Config()
	if err := g.Trials.Prepare(ctx, c, g.before.config, ""); err != nil {
		return err
	}
	progress = cli.StartProgress(c, "preparing the second copy")
	defer progress.Close()
	if err := g.changeTwin(ctx); err != nil || !g.Trials.NeedsWorkload() {
		return err
	}
	progress.SetText("sampling values for the statements")
	mix, err := statmix.Build(ctx, recorded, g.source.Config, g.before.copied, g.after.config)
	if err != nil {
		return err
	}
	if g.isRecorded, g.report.Notes = true, append(g.report.Notes, mix.Notes(g.savedAs)...); g.savedAs != "" {
		if err := mix.Save(g.savedAs); err != nil {
			return err
		}
	}
	return g.Trials.UseWorkload(statmix.File, mix.Text)
}

// changeTwin copies the first copy, and applies the migration to the second.
func (g *gate) changeTwin(ctx context.Context) (err error) {
	if err := g.source.AnalyzeNewTables(ctx, g.before.copied); err != nil {
		return err
	}
	if g.after.copied, err = twinOf(ctx, g.before.copied); err != nil {
		return err
	}
	if g.after.config = g.after.copied.Config(); len(g.migration) == 0 {
		return nil
	}
	owner, err := g.after.copied.Owner(ctx)
	if err != nil {
		return err
	}
	if g.hazards, err = migrateQuietly(ctx, owner, g.migration, g.source.IsPhantomDB); err != nil {
		return err
	}
	if g.untouched, err = twinOf(ctx, g.before.copied); err != nil || g.source.IsPhantomDB {
		return err
	}
	return settle(ctx, g.after.copied.Admin())
}

func twinOf(ctx context.Context, original dbcopy.Copy) (dbcopy.Copy, error) {
	twin, err := original.Twin(ctx)
	if err != nil {
		return nil, fmt.Errorf("copying the database again: %w", err)
	}
	return twin, nil
}

// traceSides reads the plans and counts of both sides, while they have the same data.
func (g *gate) traceSides(ctx context.Context) error {
	if err := g.before.trace(ctx); err != nil {
		return fmt.Errorf("%s: %w", g.before.name, err)
	}
	if err := g.after.trace(ctx); err != nil {
		return fmt.Errorf("%s: %w", g.after.name, err)
	}
	if g.source == nil {
		return nil
	}
	notes, err := g.source.ComparePlans(ctx, g.before.config, g.before.examples())
	g.report.Notes = append(g.report.Notes, notes...)
	return err
}

// measurePairs judges the statements after firstLook pairs, and then after twice as many while a time may have regressed.
func (g *gate) measurePairs(ctx context.Context) error {
	began, sides := time.Now(), [2]*side{g.before, g.after}
	for pair, look := 0, firstLook; ; {
		g.progress.SetText(fmt.Sprintf("measuring, pair %d,", pair+1))
		for _, isAlone := range []bool{true, false} {
			for i := range paired.Order(pair, 2) {
				if err := sides[i].run(ctx, pair, isAlone); err != nil {
					return err
				}
			}
		}
		if t := g.before.together[pair]; t.Done == 0 && pair == 0 {
			return fmt.Errorf("%s: all transactions fail: %s", g.before.name, t.Errors)
		}
		isLast := time.Since(began) >= g.budget
		if pair++; pair < look && !isLast {
			continue
		}
		if err := errors.Join(g.before.readRoundTrips(ctx), g.after.readRoundTrips(ctx)); err != nil {
			return err
		}
		g.report.Pairs, g.report.Rows = pair, g.judgeRows()
		if look *= 2; isLast || !slices.ContainsFunc(g.report.Rows, func(r *row) bool { return r.IsSuspect }) {
			return nil
		}
	}
}

const (
	// loadShare of the capacity is offered during the migration, which needs CPU time too.
	loadShare = 0.3
	// maxAttempts are made if the migration gives up at its own lock_timeout.
	maxAttempts = 3
)

// judgeMigration runs the migration under the load, on a new copy. A block that only its time makes a regression must happen twice.
func (g *gate) judgeMigration(ctx context.Context) error {
	rate := g.Rate
	if rate == 0 {
		var capacities []float64
		for _, t := range g.before.together {
			capacities = append(capacities, t.Rate)
		}
		rate = max(loadShare*stats.Median(capacities), 1)
	}
	if err := closeCopies(ctx, &g.before.copied, &g.after.copied); err != nil {
		return err
	}
	var kept *loadedRun
	for attempt := 1; ; attempt++ {
		g.progress.SetText(fmt.Sprintf("running the migration under the load, run %d,", attempt))
		run, err := g.runMigration(ctx, rate, attempt)
		if err != nil {
			return err
		}
		answer, ok := errors.AsType[*pgconn.PgError](run.failure)
		if ok && answer.Code == "55P03" && attempt < maxAttempts { // lock_not_available
			continue
		}
		isSecond := kept != nil
		if !isSecond || run.longest() < kept.longest() {
			kept = run
		}
		if g.report.Migration = g.judgeLocks(kept); isSecond || !g.report.Migration.restsOnTimes() {
			return nil
		}
	}
}

func (g *gate) runMigration(ctx context.Context, rate float64, attempt int) (_ *loadedRun, err error) {
	copied, err := twinOf(ctx, g.untouched)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, copied.Close(cli.UntilSecondInterrupt(ctx))) }()
	return migrateUnderLoad(ctx, copied, g.Trials, g.migration, rate, uint64(2*g.report.Pairs+attempt))
}
