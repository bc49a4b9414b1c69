package sqlgate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// Verdicts that only this gate has.
const (
	notCovered verdict.Change = "not covered" // a statement that was only prepared, or whose runs are unlike the application's
	exercised  verdict.Change = "exercised"   // an object whose statements have their own verdicts
	compatible verdict.Change = "compatible"  // an object whose change needs no run
	notJudged  verdict.Change = "not judged"
)

// judgeChanges gives each changed object a verdict.
func (g *gate) judgeChanges() (all []*judgement) {
	for _, c := range g.changes {
		j := &judgement{Place: errorkinds.Printable(c.String()), Text: string(c.Action)}
		switch d := g.demandOf(c); {
		case c.Kind == schemadiff.Remote:
			j.leaveOpen("a copy cannot reach another server")
		case c.Kind == schemadiff.Index && c.Action != schemadiff.Added:
			g.judgeLostIndex(j, c)
		case d.verbs == 0 && c.Action == schemadiff.Added && c.Kind != schemadiff.Annotation:
			g.judgeAddition(j, c)
		case d.verbs == 0:
			j.Verdict = compatible
		default:
			g.judgeDemand(j, c, d)
		}
		if c.Kind == schemadiff.ForeignKey && !g.isRenamed(c) {
			g.judgeParent(j, c)
		}
		if effect := g.unseenEffect(c); effect != "" {
			j.leaveOpen(effect)
		}
		g.judgeDefinition(j, c)
		if !g.isIncidental(c) || j.IsSuspect || j.Verdict == verdict.Regress {
			all = append(all, j)
		}
	}
	if len(g.changes) == 0 && !g.applied.hasMaintained {
		j := &judgement{Place: "migration", Text: "as a whole"}
		j.leaveOpen("it leaves the schema and the rows as they were: it may have been applied already, or include its way down")
		all = append(all, j)
	}
	return all
}

// isIncidental reports whether a change only accompanies another, so that the report needs it only with a finding.
func (g *gate) isIncidental(c schemadiff.Change) bool {
	root := g.before.root(c.Table)
	return slices.ContainsFunc(g.changes, func(other schemadiff.Change) bool {
		switch {
		case other.Kind == c.Kind: // a table may have thousands of partitions
			return root != c.Table && other.Table == root
		case c.Kind == schemadiff.Annotation || c.Kind == schemadiff.Option:
			return other.Table == c.Table && other.Name == c.Name
		}
		return c.Kind == schemadiff.Rows && bookkeeping.MatchString(c.Table.Name)
	})
}

// meeting returns the statements that a change can affect.
func (g *gate) meeting(d demand) []*statement {
	return slices.DeleteFunc(slices.Clone(g.future), func(st *statement) bool { return !g.meets(st, d) })
}

func (g *gate) judgeDemand(j *judgement, c schemadiff.Change, d demand) {
	met, otherUse := g.meeting(d), g.otherUse(d.table, d.verbs)
	if c.Kind == schemadiff.Sequence && c.Table.Name == "" { // its name is a value in nextval, which no record has
		otherUse = unknownUse
	}
	// Scripts are a sample of the application, and a backfill changes no definition. A record has all that must hold.
	needsAll := g.mix != nil && c.Kind != schemadiff.Rows
	j.judgeCoverage(met, needsAll, func(st *statement) string { return g.doubtOf(st, d) }, otherUse)
	if needsAll && j.Verdict == exercised && otherUse != "" && (!g.mix.IsComplete || g.isInUnscripted(d.table, d.verbs)) {
		j.leaveOpen("the record lacks statements: " + otherUse)
	}
	if d.needsEachVerb && j.Verdict == exercised && d.table.Name != "" {
		g.requireWrites(j, demand{verbs: d.verbs, table: d.table})
	}
	g.judgeValues(j, c, met)
	if c.Kind == schemadiff.Rows {
		g.judgeLoss(j, c.Table, met)
	}
}

// requireWrites leaves an object open if the application has a kind of write that no covered statement has.
func (g *gate) requireWrites(j *judgement, d demand) {
	for _, w := range schemadiff.Writers {
		one := demand{verbs: d.verbs & w.Verb, table: d.table}
		met := g.meeting(one)
		if one.verbs == 0 || slices.ContainsFunc(met, func(st *statement) bool { return g.doubtOf(st, one) == "" }) {
			continue
		}
		if len(met) > 0 {
			j.leaveOpen(met[0].Place + " is not covered: " + g.doubtOf(met[0], one))
		} else if use := g.otherUse(d.table, w.Verb); use != "" {
			j.leaveOpen("no " + w.Name + " of the workload exercises it, and " + use)
		}
	}
}

// judgeParent requires that the deletes from its parent exercise a new foreign key of existing columns.
func (g *gate) judgeParent(j *judgement, c schemadiff.Change) {
	if parent := g.parentOf(c); len(g.before.columnsIn(c)) > 0 && g.before.catalog.HasRelation(parent) {
		g.requireWrites(j, demand{verbs: schemadiff.Deletes, table: parent})
	}
}

// judgeAddition judges an object that no old statement needs. Those on its table show what it costs.
func (g *gate) judgeAddition(j *judgement, c schemadiff.Change) {
	met := slices.DeleteFunc(slices.Clone(g.future), func(st *statement) bool {
		return st.doubt != "" || (!g.reaches(st, c.Table, schemadiff.Any) && (c.Table.Name != "" || !st.reach.Does(schemadiff.Any, c.Name)))
	})
	if len(met) == 0 {
		j.Verdict = notJudged
		j.add("it is new, and no statement of the workload exercises it")
		return
	}
	j.judgeCoverage(met, false, func(*statement) string { return "" }, "")
}

// shownStatements bounds those that the verdict on an object names.
const shownStatements = 3

// judgeCoverage sets the verdict on an object from the statements that meet it. otherUse says why there may be more.
func (j *judgement) judgeCoverage(met []*statement, needsAll bool, doubtOf func(*statement) string, otherUse string) {
	var covered, doubts []string
	for _, st := range met {
		if doubt := doubtOf(st); doubt != "" {
			doubts = append(doubts, fmt.Sprintf("%s (%s) is not covered: %s", st.Place, st.Text, doubt))
		} else {
			covered = append(covered, st.Place)
		}
	}
	switch {
	case len(doubts) > 0 && (needsAll || len(covered) == 0):
		for _, doubt := range doubts[:min(len(doubts), shownStatements)] {
			j.leaveOpen(doubt)
		}
	case len(covered) > 0:
		j.Verdict = exercised
		j.add("by %s", textfmt.ListFirst(covered, shownStatements))
	case otherUse != "":
		j.leaveOpen("no statement of the workload exercises it, and " + otherUse)
	default:
		j.Verdict = notJudged
		j.add("nothing has used it since the statistics of your database were reset")
	}
}

// judgeLostIndex judges an index that is dropped, or has another definition.
func (g *gate) judgeLostIndex(j *judgement, c schemadiff.Change) {
	old := g.before.index(c.Table, c.Name)
	table := c.Table
	for _, t := range g.after.schema.Tables { // a view may stand in for a renamed table
		if t.Schema == table.Schema && g.after.catalog.Has(schemadiff.View, c.Table, "") && g.after.catalog.Has(schemadiff.Index, t.Relation, c.Name) {
			table = t.Relation
		}
	}
	if name := g.after.replacement(table, old); name != "" {
		j.Verdict = compatible
		j.add("%s serves the same searches", name)
		return
	}
	otherUse := ""
	if g.usage == nil || g.isSchemaOnly || (g.rows[g.before.root(c.Table)] == 0 && !g.knowsAllStatements()) {
		otherUse = unknownUse
	} else if scans := g.usage.scansOf(c.ID); scans > 0 {
		otherUse = "your database has counted " + formatCount(scans) + " scans of it"
	}
	met := slices.DeleteFunc(slices.Clone(g.future), func(st *statement) bool { return !st.usesIndex(c.Name) || g.isUnusedIndex(c.ID) })
	j.judgeCoverage(met, true, func(st *statement) string {
		if n := g.rows[g.before.root(c.Table)]; n < fewRows && !g.staysSmall(c.Table) {
			return fmt.Sprintf("%s has only %s", c.Table.Name, formatRows(n))
		}
		return st.doubt
	}, otherUse)
	keepsColumns := !slices.ContainsFunc(old.Keys, func(key string) bool {
		key = strings.Trim(key, `"`)
		return g.before.catalog.Has(schemadiff.Column, c.Table, key) && !g.after.catalog.Has(schemadiff.Column, c.Table, key)
	})
	if old.Enforces && keepsColumns && g.isUsed(c.Table, schemadiff.Inserts|schemadiff.Updates) {
		j.leaveOpen("it has kept duplicates out of " + c.Table.Name + ", and no run shows whether your application relies on that")
	}
}
