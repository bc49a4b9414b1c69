package sqlgate

import (
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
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
	if r.Verdict != verdict.Regress && r.Verdict != verdict.New && !r.IsSuspect {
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
		f.Indexes[i].Where = sqllex.WithoutValues(f.Indexes[i].Where)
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
		name := s.root(w.Relation).Name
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
	case len(worseCounts(cost{Work: trace.Work{Read: old.Read}}, cost{Work: trace.Work{Read: now.Read}}, countFactor)) > 0:
		r.add("it reads %s of %s, and read %s", formatRows(now.Read), now.name, formatCount(old.Read))
	case len(worseCounts(cost{Work: old.Work}, cost{Work: now.Work}, countFactor)) > 0:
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
