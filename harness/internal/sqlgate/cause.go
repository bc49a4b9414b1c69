package sqlgate

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	benchmarks "github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/trace"
)

// explain adds the difference of a statement's plans. To a regression it adds the problems and the tables that are new.
func (g *gate) explain(r *row, old, now *trace.Statement) {
	was, is := old.Heaviest(), now.Heaviest()
	if is == nil {
		return
	}
	if was != nil && !slices.ContainsFunc(old.Executions, func(e trace.Execution) bool { return slices.Equal(e.Outline(), is.Outline()) }) {
		r.Plan = diff(was.Outline(), is.Outline())
	}
	if r.Verdict != benchmarks.Regress && r.Verdict != benchmarks.New && !r.IsSuspect {
		return
	}
	known, explained := g.before.schema.Diagnose(old), map[string]bool{}
	for _, p := range g.after.schema.Diagnose(now) {
		if slices.ContainsFunc(known, func(k diagnosis.Problem) bool {
			return k.Kind == p.Kind && k.Table == p.Table && countFactor*k.Read > p.Read
		}) {
			continue
		}
		for _, clause := range p.Evidence {
			r.add("%s", clause)
		}
		if explained[p.Table] = true; len(p.Fixes) > 0 && r.Fix == "" {
			r.Fix = shownFix(p.Fixes[0])
		}
	}
	if was == nil {
		return
	}
	before := g.before.workByTable(was)
	for _, w := range g.after.workByTable(is) {
		var old tableWork
		if i := slices.IndexFunc(before, func(b tableWork) bool { return b.name == w.name }); i >= 0 {
			old = before[i]
		}
		if !explained[w.name] {
			r.explainTable(old, w)
		}
	}
}

// shownFix returns a fix for a report. The condition of a partial index may have a sampled value.
func shownFix(f diagnosis.Fix) string {
	f.Indexes = slices.Clone(f.Indexes)
	for i := range f.Indexes {
		f.Indexes[i].Where = pgbench.WithoutValues(f.Indexes[i].Where)
	}
	return errorkinds.Printable(f.String())
}

// A tableWork is the work of an execution on a table with all its partitions.
type tableWork struct {
	name string
	trace.Work
	partitions int // that it has touched
}

func (s *side) workByTable(e *trace.Execution) (list []tableWork) {
	for _, w := range e.Tables {
		name := w.Name
		if t := s.schema.Find(w.Relation); t != nil {
			name = t.Root().Name
		}
		i := slices.IndexFunc(list, func(known tableWork) bool { return known.name == name })
		if i < 0 {
			i, list = len(list), append(list, tableWork{name: name})
		}
		list[i].Add(w.Work, 1)
		list[i].partitions++
	}
	return list
}

// explainTable says what a statement does in a table that it did not before.
func (r *row) explainTable(old, now tableWork) {
	switch {
	case now.partitions >= countFactor*max(old.partitions, 1):
		r.add("it searches %d partitions of %s, and searched %d", now.partitions, now.name, old.partitions)
	case now.Written >= countFactor*old.Written && now.Written > 0:
		r.add("it writes %s of %s, and wrote %s", formatRows(now.Written), now.name, formatCount(old.Written))
	case len(worseCounts(cost{Work: trace.Work{Read: old.Read}}, cost{Work: trace.Work{Read: now.Read}})) > 0:
		r.add("it reads %s of %s, and read %s", formatRows(now.Read), now.name, formatCount(old.Read))
	case len(worseCounts(cost{Work: old.Work}, cost{Work: now.Work})) > 0:
		r.add("it uses %s buffers of %s and its indexes, and used %s", formatCount(now.Buffers), now.name, formatCount(old.Buffers))
	}
}

func formatRows(n float64) string {
	if n == 1 {
		return "1 row"
	}
	return formatCount(n) + " rows"
}

// diff returns the lines of two texts in the order of their longest common subsequence, each after a mark.
func diff(a, b []string) (lines []string) {
	common := make([][]int, len(a)+1)
	for i := len(a); i >= 0; i-- {
		common[i] = make([]int, len(b)+1)
		for j := len(b) - 1; j >= 0 && i < len(a); j-- {
			if common[i][j] = max(common[i+1][j], common[i][j+1]); a[i] == b[j] {
				common[i][j] = common[i+1][j+1] + 1
			}
		}
	}
	for i, j := 0, 0; i < len(a) || j < len(b); {
		switch {
		case i < len(a) && j < len(b) && a[i] == b[j]:
			lines, i, j = append(lines, "  "+errorkinds.Printable(a[i])), i+1, j+1
		case j == len(b) || i < len(a) && common[i+1][j] >= common[i][j+1]:
			lines, i = append(lines, "- "+errorkinds.Printable(a[i])), i+1
		default:
			lines, j = append(lines, "+ "+errorkinds.Printable(b[j])), j+1
		}
	}
	return lines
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
	regressions := slices.DeleteFunc(slices.Clone(m.Locks), func(j *judgement) bool { return j.Verdict != benchmarks.Regress })
	return len(regressions) > 0 && !slices.ContainsFunc(regressions, func(j *judgement) bool { return !j.IsByTime })
}

// judgeLocks judges the locks that are held for the size of a table, and those for which requests have waited.
func (g *gate) judgeLocks(run *loadedRun) *migrationReport {
	m := &migrationReport{Took: run.took, Rate: run.rate, Slowest: run.load.Slowest, Blocked: run.longest(), Failed: run.load.Failed}
	if m.Failed > 0 {
		m.Errors = errorkinds.Printable(run.load.Errors)
	}
	of := func(step int) *judgement {
		j := judgementOf(g.migration[step].key())
		if i := slices.IndexFunc(m.Locks, func(known *judgement) bool {
			return known.File == j.File && known.Line == j.Line && known.Text == j.Text
		}); i >= 0 {
			return m.Locks[i]
		}
		m.Locks = append(m.Locks, &j)
		return &j
	}
	for _, h := range g.hazards {
		g.judgeHazard(of(h.step), h, slices.ContainsFunc(run.blocks, func(b *block) bool { return b.heldLock == h.heldLock }))
	}
	for _, b := range run.blocks {
		j := of(b.step)
		if b.longest > g.maxBlock && j.Verdict != benchmarks.Regress {
			j.Verdict, j.IsByTime = benchmarks.Regress, true
		}
		meanwhile := ""
		if b.isQueued {
			meanwhile = ", while it waited for that itself"
		} else if b.worker != b.step {
			meanwhile = ", while " + g.migration[b.worker].key().Place() + " ran"
		}
		j.add("%s waited up to %s for its %s%s, such as: %s", textfmt.Plural(len(b.sessions), "session"), formatDuration(b.longest), b.heldLock, meanwhile,
			shownSQL(b.request))
	}
	if failure, ok := errors.AsType[*stepError](run.failure); ok {
		j := of(slices.Index(g.migration, failure.step))
		j.Verdict, j.IsByTime, j.Reasons = benchmarks.Regress, false, slices.Insert(j.Reasons, 0, errorkinds.Printable("it fails under the load: "+failure.err.Error()))
		if answer, ok := errors.AsType[*pgconn.PgError](failure.err); ok && answer.Code == "55P03" { // it has given up in time, as it should
			j.Verdict, j.IsSuspect = benchmarks.Inconclusive, true
		}
	}
	slices.SortStableFunc(m.Locks, func(a, b *judgement) int { return cmp.Or(cmp.Compare(a.File, b.File), a.Line-b.Line) })
	// With --after the old scripts are not meant to run on the new schema.
	before, _ := g.before.failureShare()
	after, _ := g.after.failureShare()
	if usual := max(before, after) * float64(run.load.Done+m.Failed); float64(m.Failed) >= 2*usual+minFailures && g.before.trials == g.after.trials {
		j := &judgement{Place: "migration", Text: "(its steps together)", Verdict: benchmarks.Regress}
		j.add("%d requests fail while it runs, and not before or after it: %s", m.Failed, m.Errors)
		m.Locks = append(m.Locks, j)
	}
	return m
}

// judgeHazard makes a lock a regression if the traces need what it blocks, or if a request has waited for it.
func (g *gate) judgeHazard(j *judgement, h hazard, hasBlocked bool) {
	reads, writes := g.before.uses(h.table)
	blocked, isMet := "writes", writes
	if h.mode == exclusiveLock {
		blocked, isMet = "reads and writes", reads
	}
	worker := "it"
	if h.worker != h.step {
		worker = g.migration[h.worker].key().Place()
	}
	if !isMet && !hasBlocked {
		j.add("it holds %s while %s reads or writes %s rows. That blocks %s, but this workload has none", h.heldLock, worker, formatCount(h.rows), blocked)
		return
	}
	j.Verdict = benchmarks.Regress
	j.add("it holds %s while %s reads or writes %s rows. That blocks %s, and lasts longer as the table grows", h.heldLock, worker, formatCount(h.rows), blocked)
}

func (l heldLock) String() string {
	if l.table.Name == "" {
		return l.mode
	}
	return l.mode + " on " + l.table.Name
}
