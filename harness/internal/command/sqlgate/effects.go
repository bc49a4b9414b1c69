package sqlgate

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
)

// volatile matches SQL whose rows may differ between two runs on the same data.
var volatile = regexp.MustCompile(`(?i)random|uuid_gen|nextval|tablesample|\bnow\b|\btoday\b|_timestamp|localtime|current_(date|time)|\bage\b`)

// judgeRowCounts compares the rows that a statement returns or changes for the same values. Any difference counts if nothing else explains
// it, and otherwise one by countFactor.
func (g *gate) judgeRowCounts(r *row, script *trace.Script, old, now *trace.Statement) {
	var before, after, compared float64
	isExact, isSeeded, isRewritten := g.applied != nil, false, false
	for i := range min(len(old.Executions), len(now.Executions)) {
		a, b := &old.Executions[i], &now.Executions[i]
		if a.Example.SQL != b.Example.SQL || !slices.EqualFunc(a.Example.Parameters, b.Example.Parameters, slices.Equal) {
			continue
		}
		before, after, compared = before+a.Rows, after+b.Rows, compared+1
		isExact = isExact && len(b.Plans) <= 1
		for _, w := range a.Tables {
			if g.applied != nil && g.applied.written[w.Relation] != "" {
				isRewritten = true
				isSeeded = isSeeded || g.applied.written[w.Relation] == schemadiff.Added
			}
		}
		for _, p := range b.Plans { // with the conditions of views
			for n := range p.Root.All() {
				isExact = isExact && !slices.ContainsFunc(n.Conditions, volatile.MatchString)
			}
		}
	}
	for _, sql := range script.Source.Statements() {
		isExact = isExact && !volatile.MatchString(sql)
	}
	low, high := min(before, after), max(before, after)
	isFarOff := high >= countFactor*low && high-low >= compared/2
	// Two servers have had other writes, and a second version of a script may have prepared other rows.
	isComparable := g.source != nil && g.hasSameScripts() && (!isSeeded || after < before)
	r.hasFewerRows = isComparable && after < before
	if low < high && isComparable && (isFarOff || (isExact && !isRewritten)) {
		r.regress("it returns or changes other rows than before: %s → %s in %s", formatCount(before), formatCount(after), textfmt.Plural(int(compared), "execution"))
	} else if low < high && (isFarOff || (isExact && after < before)) {
		r.warn("it returns or changes other rows than before: %s → %s", formatCount(before/compared), formatCount(after/compared))
	}
}

// addEffects sets the rows and the WAL from some executions. Medians leave out the splits and the pruning of pages.
func (c *cost) addEffects(executions []trace.Execution, times float64) {
	var records, bytes []float64
	for _, e := range executions {
		c.Rows += times * e.Rows / float64(len(executions))
		for _, w := range e.Tables {
			c.hot += w.HOT / float64(len(executions))
		}
		if wal := e.WAL(); e.Written > 0 {
			records = append(records, wal.Records)
			if wal.Images == 0 {
				bytes = append(bytes, wal.Bytes)
			}
		}
	}
	if len(records) > 0 {
		c.WALRecords = times * statistics.Median(records)
	}
	if len(bytes) > 0 {
		c.WALBytes = times * statistics.Median(bytes)
	}
}

// One more index or foreign key adds less WAL than this.
const warnedWALFactor, leastWALRecords, leastWALBytes = 1.5, 3, 400

// judgeWAL warns of each statement whose WAL has grown. They are regressions if that of the whole workload has doubled: the log is shared, and
// its volume decides about checkpoints and the lag of standbys.
func judgeWAL(rows []*row) {
	for _, figure := range []struct {
		name  string
		of    func(cost) float64
		least float64
	}{
		{"WAL records", func(c cost) float64 { return c.WALRecords }, leastWALRecords},
		{"WAL bytes", func(c cost) float64 { return c.WALBytes }, leastWALBytes},
	} {
		var before, after float64
		for _, r := range rows {
			if from, to := figure.of(r.Before), figure.of(r.After); from > 0 && to > 0 {
				before, after = before+r.Before.calls*from, after+r.Before.calls*to
			}
		}
		for _, r := range rows {
			from, to := figure.of(r.Before), figure.of(r.After)
			if from == 0 || to < warnedWALFactor*from || to-from < figure.least || r.isCertain() {
				continue
			}
			reason := fmt.Sprintf("%s %s → %s", figure.name, formatCount(from), formatCount(to))
			if r.Before.hot > 0 && r.After.hot == 0 {
				reason += ": no update is HOT any more, so each writes to all indexes"
			}
			if before > 0 && after >= countFactor*before {
				r.regress("%s. The workload writes %s times as many", reason, textfmt.Digits(after/before, 2))
			} else {
				r.warn("%s", reason)
			}
		}
	}
}

// excuseBackfill makes it a warning if the same plan reads the same rows from more pages, because the migration has updated them. No
// backfill can avoid that, and later writes use the space again.
func (g *gate) excuseBackfill(r *row, old, now *trace.Statement) {
	was, is, compact := old.Heaviest(), now.Heaviest(), r.After
	compact.Buffers = r.Before.Buffers
	if g.applied == nil || !r.isCertain() || was == nil || is == nil || len(worseCounts(r.Before, compact, countFactor)) > 0 || !slices.Equal(was.Outline(), is.Outline()) {
		return
	}
	const mostGrowth = 4 // the old version of each row, and a wider new one
	for _, w := range is.Tables {
		if g.applied.written[w.Relation] == schemadiff.Altered && r.After.Buffers <= mostGrowth*r.Before.Buffers {
			r.isMild = true
			r.add("the migration has updated the rows of %s, which keeps the space of their old versions", w.Name)
			return
		}
	}
}
