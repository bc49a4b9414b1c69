package sqlgate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/paired"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/migration"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
	"github.com/phantomdb/phantomdb/harness/internal/study/statmix"
	"github.com/phantomdb/phantomdb/harness/internal/study/versus"
)

// A gate is one comparison.
type gate struct {
	*options
	progress      *cli.Progress
	before, after *side
	source        *dbcopy.Source // nil for two servers
	// untouched is a copy that gets no load, from which those for the migration under load are made.
	untouched dbcopy.Copy
	// mix is nil unless the workload comes from pg_stat_statements.
	mix    *statmix.Mix
	report *report
	// statements are those of the application now, and future those that the new schema gets. They differ only with --after.
	statements, future []*statement

	// These are known only for a migration. rows has the size of each table before it.
	usage        *usage
	rows         map[trace.Relation]float64
	isSchemaOnly bool // or it has only a few rows
	applied      *quietRun
	changes      []schemadiff.Change
	losses       map[trace.Relation]loss
	writeHazards map[schemadiff.ID]foundHazard
}

func (g *gate) hasSameScripts() bool { return g.before.trials == g.after.trials }

// isTimed reports whether there are scripts and rows to measure.
func (g *gate) isTimed() bool {
	return (!g.isSchemaOnly || g.mostRows() > 0) && g.report.NoWorkload == ""
}

// judge measures both sides, and removes their copies. After an error the report has only its notes.
func judge(ctx context.Context, c *cli.Console, o *options) (_ *report, err error) {
	began := time.Now()
	g := &gate{options: o, before: &side{name: "before", trials: o.Trials}, after: &side{name: "after", trials: o.after}, report: &report{}}
	defer g.close(cli.UntilSecondInterrupt(ctx), c)
	for _, sentence := range o.files.Conventions() {
		g.report.note("%s", sentence)
	}
	if len(o.Servers) == 2 {
		err = g.openServers(ctx, c)
	} else {
		err = g.openCopies(ctx, c)
	}
	if o.files.OtherWay != nil && errors.As(err, new(*migration.StepError)) {
		g.report.note("The numbered files may need a transaction for each file, which was not tried. No known tool has them, so %s.", askForTransactions)
	}
	if err != nil {
		return g.report, err
	}
	g.progress = cli.StartProgress(c, "reading the plans")
	defer g.progress.Close()
	if err := g.traceSides(ctx); err != nil {
		return g.report, err
	}
	if err := g.measurePairs(ctx); err != nil {
		return g.report, err
	}
	if o.migration != nil {
		g.report.Changes = g.judgeChanges()
		if err := g.judgeMigration(ctx); err != nil {
			return g.report, err
		}
	}
	if o.files.OtherWay != nil {
		if err := g.judgeOtherWay(ctx); err != nil {
			return g.report, err
		}
	}
	g.describeWorkload()
	g.report.Seconds, g.report.sides = time.Since(began).Seconds(), [2]*side{g.before, g.after}
	g.report.conclude(o)
	return g.report, nil
}

// describeWorkload adds what the verdicts rest on to the report.
func (g *gate) describeWorkload() {
	r := g.report
	r.Workload = "no workload"
	if !g.Trials.NeedsWorkload() {
		r.Workload = g.Trials.Title()
	}
	switch {
	case g.isSchemaOnly && g.mostRows() == 0:
		r.Untimed = "the tables are empty"
	case g.isSchemaOnly:
		r.Untimed = fmt.Sprintf("no table has %d rows", fewRows)
	case r.NoWorkload != "":
		r.Untimed = "no transaction has run"
		missing := &row{judgement: judgement{Place: "workload"}}
		missing.leaveOpen(r.NoWorkload)
		r.Rows = append(r.Rows, missing)
	}
	var reshaped []string
	for _, x := range r.Rows {
		if x.HasOtherColumns {
			reshaped = append(reshaped, x.Place)
		}
	}
	if len(reshaped) > 0 {
		r.note("The result of %s has other columns or types. A session that keeps such a statement prepared gets error 0A000 until it prepares it again.",
			textfmt.ListFirst(reshaped, shownStatements))
	}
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
	return source, g.redactor.AllowCatalog(ctx, source.Config)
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
		if err := s.readSchema(ctx, false); err != nil {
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
	if err := g.withholdOwnPort(); err != nil {
		return err
	}
	var recorded []statmix.Statement
	if g.report.Server = g.source.Version; g.Trials.NeedsWorkload() {
		if recorded, err = statmix.Read(ctx, g.source.Config, g.source.Database); !g.canGoOn(err) {
			return err
		}
	}
	if g.migration != nil {
		if g.usage, err = readUsage(ctx, g.source); err != nil {
			return fmt.Errorf("reading the counters of the tables: %w", err)
		}
	}
	if !sqladdress.IsLocal(g.source.Config) && len(g.clones) == 0 {
		g.report.note("The copies ran on this machine.")
	}
	progress := cli.StartProgress(c, "copying the database")
	how := dbcopy.Options{Statements: append(g.Trials.Statements(), g.after.trials.Statements()...), Note: g.report.note, Clones: g.clones, Role: statmix.MainRole(recorded)}
	if g.migration != nil {
		how.Copies = 4 // three, and one for a table that the migration rewrites
	}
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
	return g.useRecorded(ctx, recorded)
}

// useRecorded makes the workload from the statements of pg_stat_statements.
func (g *gate) useRecorded(ctx context.Context, recorded []statmix.Statement) (err error) {
	if g.mix, err = statmix.Build(ctx, recorded, g.source.Config, g.before.copied, g.after.config); !g.canGoOn(err) {
		return err
	}
	if g.mix.Statements == 0 {
		return nil
	}
	g.report.Notes = append(g.report.Notes, g.mix.Notes(g.savedAs)...)
	if g.savedAs != "" {
		if err := g.mix.Save(g.savedAs); err != nil {
			return err
		}
	}
	return g.Trials.UseWorkload(statmix.File, g.mix.Text)
}

// canGoOn reports whether there is no error, or only no workload for a migration, whose locks and definitions can still be judged.
func (g *gate) canGoOn(err error) bool {
	isMissing := errors.Is(err, statmix.ErrNoView) || errors.Is(err, statmix.ErrNoScripts)
	if isMissing && g.migration != nil && g.hasSameScripts() {
		g.report.NoWorkload = cmp.Or(g.report.NoWorkload, errorkinds.Printable(strings.TrimSpace(err.Error())))
		return true
	}
	return err == nil
}

// changeTwin copies the first copy, and applies the migration to the second.
func (g *gate) changeTwin(ctx context.Context) (err error) {
	if err := g.source.AnalyzeNewTables(ctx, g.before.copied); err != nil {
		return err
	}
	if g.after.copied, err = g.twinOf(ctx, g.before.copied); err != nil {
		return err
	}
	g.after.config = g.after.copied.Config()
	if err := g.before.readSchema(ctx, g.migration != nil); err != nil || g.migration == nil {
		g.after.schema = g.before.schema
		return err
	}
	if err := sqladdress.With(ctx, g.before.copied.Admin(), func(conn *pgconn.PgConn) error {
		g.rows = countRows(ctx, conn, g.before.schema)
		return ctx.Err()
	}); err != nil {
		return err
	}
	g.isSchemaOnly = g.mostRows() < fewRows
	if err := g.applyMigration(ctx); err != nil || g.mostRows() == 0 {
		return err
	}
	if g.untouched, err = g.twinOf(ctx, g.before.copied); errors.Is(err, dbcopy.ErrNoClone) {
		return nil
	}
	return err
}

// applyMigration changes the second copy, and finds what has changed.
func (g *gate) applyMigration(ctx context.Context) error {
	if err := g.after.readSchema(ctx, true); err != nil { // its OIDs may differ from those of the first
		return err
	}
	old := g.after.catalog
	if err := g.migrateQuietly(ctx); err != nil {
		return err
	}
	if !g.source.IsPhantomDB {
		if err := vacuumChanged(ctx, g.after.copied.Admin()); err != nil {
			return err
		}
	}
	if err := g.after.readSchema(ctx, true); err != nil {
		return err
	}
	g.changes = schemadiff.Diff(old, g.after.catalog)
	for _, t := range g.before.schema.Tables {
		action := g.applied.written[t.Relation]
		if slices.ContainsFunc(t.Columns, func(c diagnosis.Column) bool { return schemadiff.IsReplaced(old, g.after.catalog, t.Relation, c.Name) }) {
			action = schemadiff.Altered
		}
		if action != "" {
			g.changes = append(g.changes, schemadiff.Change{ID: schemadiff.ID{Kind: schemadiff.Rows, Table: t.Relation}, Action: action})
		}
	}
	return nil
}

func (g *gate) twinOf(ctx context.Context, original dbcopy.Copy) (dbcopy.Copy, error) {
	twin, err := original.Twin(ctx)
	if err != nil {
		return nil, fmt.Errorf("copying the database again: %w", err)
	}
	if len(g.clones) == 0 {
		return twin, nil
	}
	// A clone lacks the tables that the workload has created in the first.
	err = g.Trials.Prepare(ctx, &cli.Console{Out: io.Discard, Err: io.Discard}, twin.Config(), "")
	return twin, errors.Join(err, g.source.AnalyzeNewTables(ctx, twin))
}

// traceSides reads the plans and counts of both sides, while they have the same data.
func (g *gate) traceSides(ctx context.Context) error {
	runs := min(max(totalTraces/max(g.Trials.Scripts(), 1), minTraceRuns), traceRuns)
	for _, s := range []*side{g.before, g.after} {
		if s.trials.NeedsWorkload() {
			continue
		}
		if err := s.trace(ctx, runs); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	if g.source == nil {
		return nil
	}
	if g.migration != nil {
		if err := g.prepareStatements(ctx); err != nil {
			return err
		}
	}
	notes, err := g.source.ComparePlans(ctx, g.before.config, g.before.examples())
	g.report.Notes = append(g.report.Notes, notes...)
	return err
}

// measurePairs judges the statements after firstLook pairs, and then after twice as many while a time may have regressed.
func (g *gate) measurePairs(ctx context.Context) error {
	if !g.isTimed() {
		g.report.Rows = g.judgeRows()
		return nil
	}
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
			if g.migration == nil {
				return fmt.Errorf("%s: all transactions fail: %s", g.before.name, t.Errors)
			}
			g.report.NoWorkload = errorkinds.Printable("all transactions fail even before the migration: " + t.Errors)
			g.report.Rows = g.judgeRows()
			return nil
		}
		isLast := time.Since(began) >= g.budget
		if pair++; pair < look && !isLast {
			continue
		}
		if err := errors.Join(g.before.readRoundTrips(ctx), g.after.readRoundTrips(ctx)); err != nil {
			return err
		}
		g.report.Pairs, g.report.Rows = pair, g.judgeRows()
		if look *= 2; isLast || !slices.ContainsFunc(g.report.Rows, func(r *row) bool { return r.IsSuspect && r.IsByTime }) {
			return nil
		}
	}
}
