package sqlgate

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/migration"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
)

const askForTransactions = "say how your tool runs them: --single-transaction, or --single-transaction=false"

// judgeOtherWay judges the locks again, with each numbered file of no known tool as one transaction. The schema afterwards is the same,
// so the other verdicts hold for both ways.
func (g *gate) judgeOtherWay(ctx context.Context) error {
	first := g.report.Migration
	second, err := g.judgeLocksOf(ctx, g.files.OtherWay)
	g.report.Migration = first
	failure, hasFailed := errors.AsType[*migration.StepError](err)
	switch {
	case errors.Is(err, dbcopy.ErrNoClone):
		j := &judgement{Place: "transactions", Text: "(of the numbered files)"}
		j.leaveOpen("no clone is left to run each file as one transaction. Supply more, or " + askForTransactions)
		first.Locks = append(first.Locks, j)
		return nil
	case hasFailed:
		j := judgementOf(failure.Step.Key())
		j.leaveOpen("it fails if each file is one transaction: " + failure.Err.Error())
		j.add("no known tool has these files, so %s", askForTransactions)
		first.Locks = append(first.Locks, &j)
		return nil
	case err != nil:
		return err
	}
	firstRank, firstFindings := g.weigh(first)
	secondRank, secondFindings := g.weigh(second)
	way, run := "statement", "first"
	if cmp.Or(secondRank-firstRank, len(secondFindings)-len(firstFindings)) > 0 {
		g.report.Migration = second
		way, run = "file", "second"
	}
	g.report.note("The numbered files also ran a second time, as with most tools: a transaction for each file. The locks above are from the %s run.", run)
	if firstRank == secondRank {
		return nil
	}
	for _, j := range slices.Concat(firstFindings, secondFindings) {
		if !j.IsWarning {
			j.Verdict, j.IsSuspect, j.IsByTime = notJudged, true, false
			j.add("that holds if each %s is one transaction. No known tool has these files, so %s", way, askForTransactions)
		}
	}
	return nil
}

// weigh returns the rank of the status that some locks alone would give, the worst last, and their regressions and missing verdicts.
func (g *gate) weigh(m *migrationReport) (rank int, findings []*judgement) {
	alone := &report{Migration: m}
	alone.conclude(g.options)
	findings = slices.DeleteFunc(slices.Clone(m.Locks), func(j *judgement) bool { return j.Verdict != verdict.Regress && !j.IsSuspect })
	return slices.Index([]int{cli.StatusOK, cli.StatusMissing, cli.StatusMiss}, alone.Status), findings
}

// judgeLocksOf makes other steps the migration, and runs them on new copies: alone, and under the load.
func (g *gate) judgeLocksOf(ctx context.Context, steps migration.Steps) (_ *migrationReport, err error) {
	original := cmp.Or(g.untouched, g.before.copied) // the first copy stays open if no load has run
	if original == nil {
		return nil, dbcopy.ErrNoClone
	}
	if err := closeCopies(ctx, &g.after.copied); err != nil {
		return nil, err
	}
	g.progress.SetText("running each file as one transaction")
	if g.after.copied, err = g.twinOf(ctx, original); err != nil {
		return nil, err
	}
	g.migration = steps
	if err := g.migrateQuietly(ctx); err != nil {
		return nil, err
	}
	err = g.judgeMigration(ctx)
	return g.report.Migration, err
}

// judgeFlywayLock finds the steps that would wait for the tool itself. The copy has no such lock, so no run shows that.
func (g *gate) judgeFlywayLock(judgementOf func(migration.Step) *judgement) {
	for _, s := range g.files.Hanging {
		judgementOf(s).leaveOpen("with Flyway's defaults it waits for ever, for the transaction in which Flyway holds its own lock. Set " +
			migration.FlywayLockSetting + ", which neither the environment nor the files of the project have")
	}
}

// concurrentlyNeeds returns what the user's tool needs before it can build an index concurrently, as the end of a remedy.
func (g *gate) concurrentlyNeeds() string {
	if g.files.HasFlywayLock || strings.Contains(strings.ToLower(g.migrate.line), "flyway") {
		return ". Flyway needs " + migration.FlywayLockSetting + " for that, or it waits for ever"
	}
	return ""
}
