package sqlgate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/migration"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/redact"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
)

const (
	// loadShare of the capacity is offered during the migration, which needs CPU time too.
	loadShare = 0.3
	// maxAttempts are made if the migration gives up at its own lock_timeout.
	maxAttempts = 3
)

// judgeMigration runs the migration under the load, on a new copy, the first time behind the longest transaction. A block that only its
// time makes a regression must happen twice, if there is a copy for that.
func (g *gate) judgeMigration(ctx context.Context) error {
	queues := g.findQueues()
	if !g.isTimed() {
		g.report.Migration = g.judgeLocks(&loadedRun{}, queues)
		return nil
	}
	rate := g.Rate
	if rate == 0 {
		var capacities []float64
		for _, t := range g.before.together {
			capacities = append(capacities, t.Rate)
		}
		rate = max(loadShare*statistics.Median(capacities), 1)
	}
	if g.untouched == nil { // the user has supplied only two clones
		g.untouched, g.before.copied = g.before.copied, nil
	}
	if err := closeCopies(ctx, &g.before.copied, &g.after.copied); err != nil {
		return err
	}
	var kept *loadedRun
	for attempt := 1; ; attempt++ {
		g.progress.SetText(fmt.Sprintf("running the migration under the load, run %d,", attempt))
		var behind *queue
		if attempt == 1 && len(queues) > 0 {
			behind = &queues[0]
		}
		run, err := g.runMigration(ctx, behind, rate, attempt)
		if err != nil {
			return err
		}
		isLast := g.untouched == nil
		if hasGivenUp(run.failure) && attempt < maxAttempts && !isLast {
			continue
		}
		isLast = isLast || kept != nil
		if kept == nil || run.longest() < kept.longest() {
			kept = run
		}
		g.report.Migration = g.judgeLocks(kept, queues)
		if isLast || !g.report.Migration.restsOnTimes() {
			return nil
		}
	}
}

// hasGivenUp reports whether a migration has failed at its own lock_timeout or statement_timeout.
func hasGivenUp(err error) bool {
	answer, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (answer.Code == "55P03" || answer.Code == "57014")
}

func (g *gate) runMigration(ctx context.Context, behind *queue, rate float64, attempt int) (_ *loadedRun, err error) {
	copied, err := g.twinOf(ctx, g.untouched)
	if errors.Is(err, dbcopy.ErrNoClone) {
		copied, g.untouched = g.untouched, nil
		if behind != nil && behind.wait < behind.behind.length { // it would give up, with no copy left for a whole run
			behind = nil
		}
	} else if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, copied.Close(cli.UntilSecondInterrupt(ctx))) }()
	return g.migrateUnderLoad(ctx, copied, behind, rate, uint64(2*g.report.Pairs+attempt))
}

// A migrationReport says what the migration has done to the requests.
type migrationReport struct {
	Took time.Duration `json:"took_ns"`
	Rate float64       `json:"per_second"`
	// Slowest is the longest latency of a request, and Blocked the longest wait for a lock of the migration.
	Slowest time.Duration `json:"slowest_request_ns"`
	Blocked time.Duration `json:"blocked_ns"`
	Failed  int64         `json:"failed_requests"`
	Errors  string        `json:"errors,omitempty"`
	Locks   []*judgement  `json:"locks,omitempty"`
}

// restsOnTimes reports whether it has a regression, and only such that a time has decided.
func (m *migrationReport) restsOnTimes() bool {
	regressions := slices.DeleteFunc(slices.Clone(m.Locks), func(j *judgement) bool { return j.Verdict != verdict.Regress || j.isMild })
	return len(regressions) > 0 && !slices.ContainsFunc(regressions, func(j *judgement) bool { return !j.IsByTime })
}

// judgeLocks judges the locks that are held for the size of a table, and those for which requests have waited.
func (g *gate) judgeLocks(run *loadedRun, queues []queue) *migrationReport {
	m := &migrationReport{Took: run.took, Rate: run.rate, Slowest: run.load.Slowest, Blocked: run.longest(), Failed: run.load.Failed}
	if m.Failed > 0 {
		m.Errors = errorkinds.Printable(run.load.Errors)
	}
	of := func(s migration.Step) *judgement {
		j := judgementOf(s.Key())
		if i := slices.IndexFunc(m.Locks, func(known *judgement) bool {
			return known.File == j.File && known.Line == j.Line && known.Text == j.Text
		}); i >= 0 {
			return m.Locks[i]
		}
		m.Locks = append(m.Locks, &j)
		return &j
	}
	for _, h := range g.applied.hazards {
		if h.mode == keyLocks && !g.insertsKeys(h.table) {
			continue
		}
		g.judgeHazard(of(h.step), h, slices.ContainsFunc(run.blocks, func(b *block) bool { return b.heldLock == h.heldLock }))
	}
	g.judgeIndexGaps(of)
	g.judgeFlywayLock(of)
	for _, s := range g.applied.unseen {
		of(s).leaveOpen("it commits by itself, which hides what it reads under its locks: run its ALTER statements outside of it")
	}
	for _, q := range queues {
		if q.wait > g.maxBlock {
			g.judgeQueue(of(q.step), q)
		}
	}
	for _, b := range run.blocks {
		j := of(b.step)
		if b.longest > g.maxBlock && !j.isCertain() && !j.IsSuspect {
			j.Verdict, j.IsByTime, j.isMild = verdict.Regress, true, false
		}
		meanwhile := ""
		if b.isQueued {
			meanwhile = ", while it waited for that itself"
		} else if b.worker != b.step {
			meanwhile = ", while " + b.worker.Name() + " ran"
		}
		j.add("%s waited up to %s for its %s%s, such as: %s", textfmt.Plural(len(b.sessions), "session"), formatDuration(b.longest), b.heldLock, meanwhile,
			redact.SQL(b.request))
		if b.isUnexplained {
			j.leaveOpen("nothing counts the work under such a lock, so it may last much longer in production")
		}
	}
	if failure, ok := errors.AsType[*migration.StepError](run.failure); ok {
		reason := "it fails under the load: " + failure.Err.Error()
		if j := of(failure.Step); !hasGivenUp(failure) || j.isCertain() {
			j.regress("%s", reason)
		} else { // it has given up in time, as it should
			j.leaveOpen(reason)
			j.Verdict = verdict.Inconclusive
		}
	}
	slices.SortStableFunc(m.Locks, func(a, b *judgement) int { return cmp.Or(cmp.Compare(a.File, b.File), a.Line-b.Line) })
	// With --after the old scripts are not meant to run on the new schema.
	before, _ := g.before.failureShare()
	after, _ := g.after.failureShare()
	if usual := max(before, after) * float64(run.load.Done+m.Failed); float64(m.Failed) >= 2*usual+minFailures && g.hasSameScripts() {
		j := &judgement{Place: "migration", Text: "(its steps together)", Verdict: verdict.Regress}
		j.add("%d requests fail while it runs, and not before or after it: %s", m.Failed, m.Errors)
		m.Locks = append(m.Locks, j)
	}
	return m
}

// uniqueDefault matches an identity, and a default that gives no value twice.
var uniqueDefault = regexp.MustCompile(`^[ad]|nextval\(|uuid\w*\(`)

// insertsKeys reports whether the application inserts into a table with a unique key that no default generates.
func (g *gate) insertsKeys(table trace.Relation) bool {
	isGenerated := func(key string) bool {
		return uniqueDefault.MatchString(g.before.catalog[schemadiff.ID{Kind: schemadiff.Default, Table: table, Name: strings.Trim(key, `"`)}])
	}
	return g.touches(table, schemadiff.Inserts) && slices.ContainsFunc(g.before.schema.Find(table).Indexes, func(x diagnosis.Existing) bool {
		return x.Enforces && !slices.ContainsFunc(x.Keys, isGenerated)
	})
}

// judgeHazard makes a lock a regression if the application needs what it blocks, or if a request has waited for it.
func (g *gate) judgeHazard(j *judgement, h hazard, hasBlocked bool) {
	blocked, verbs := "writes", schemadiff.Writes
	switch h.mode {
	case exclusiveLock:
		blocked, verbs = "reads and writes", schemadiff.Any
	case keyLocks:
		blocked, verbs = "inserts of the same keys", schemadiff.Inserts
	case rowLocks:
		verbs = schemadiff.Updates | schemadiff.Deletes
	}
	if g.applied.isSequence[h.table] {
		blocked = "nextval, and the inserts that call it"
	}
	worker, work := "it", fmt.Sprintf("reads or writes %s", formatRows(h.rows))
	if h.worker != h.step {
		worker = h.worker.Name()
	}
	switch {
	case h.isRewrite && h.rows == 0:
		work = "rewrites " + h.worked.Name
	case h.rows == 0:
		work = "scans " + h.worked.Name
	case h.isRewrite:
		work += " to rewrite " + h.worked.Name
	case h.rows < fewRows:
		work += " to scan " + h.worked.Name
	case h.worked != h.table:
		work += " of " + h.worked.Name
	}
	reason := fmt.Sprintf("it holds %s while %s %s. That blocks %s", h.heldLock, worker, work, blocked)
	isNeeded := slices.ContainsFunc(g.statements, func(st *statement) bool { return g.needs(st, h.table, verbs) })
	otherUse := g.otherNeed(h.table, verbs)
	switch {
	case g.staysSmall(h.worked) && h.rows < manyRows:
		j.warn("%s, but only briefly if the table is as small in production", reason)
	case hasBlocked || isNeeded || g.isSchemaOnly:
		j.regress("%s, and lasts longer as the table grows", reason)
		if remedy := h.remedy(g.concurrentlyNeeds()); !slices.Contains(j.Reasons, remedy) {
			j.add("%s", remedy)
		}
	case otherUse != "":
		j.leaveOpen(reason + ". The workload has none, but " + otherUse)
	default:
		j.warn("%s, but your application has had none", reason)
	}
}
