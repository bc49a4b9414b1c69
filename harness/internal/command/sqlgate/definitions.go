package sqlgate

import (
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
)

// judgeDefinition finds the harm that follows from a new definition alone. No short run shows it, or none without rows.
func (g *gate) judgeDefinition(j *judgement, c schemadiff.Change) {
	switch {
	case c.Kind == schemadiff.Column && c.Action == schemadiff.Added && g.hasSameScripts() && g.isRequired(c):
		const reason = "it is NOT NULL and has no default, so each insert of the running application fails with 23502"
		if g.isUsed(c.Table, schemadiff.Inserts) {
			j.regress(reason)
		} else { // a table that has rows gets some more one day
			j.leaveOpen(reason + ", but none was recorded")
		}
	case g.freezesTime(c):
		j.regress("its default is the time of the migration, and not that of each insert: use now()")
	case c.Kind == schemadiff.Column && g.hasSameScripts():
		if i := slices.IndexFunc(g.future, func(st *statement) bool { return g.losesColumn(st, c) }); i >= 0 {
			j.regress("the result of %s loses it, and the running application may expect it: %s", g.future[i].Place, g.future[i].Text)
		}
	case c.Kind == schemadiff.Trigger && j.Verdict == exercised && fires(c.Before) && !g.hasSuccessor(c):
		j.leaveOpen("it no longer fires, and no run shows whether your application relies on it")
	case c.Kind == schemadiff.Label && c.Action == schemadiff.Dropped && j.Verdict == exercised:
		j.leaveOpen("your application may still send the old label, even if no row has it")
	case c.Kind == schemadiff.Table && c.Before != "" && g.before.root(c.Table) != c.Table && g.after.root(c.Table) == c.Table:
		root := g.before.root(c.Table)
		isAhead := g.rows[c.Table] == 0 || strings.HasSuffix(c.Before, "DEFAULT")
		if isAhead && g.after.catalog.HasRelation(root) && g.isUsed(root, schemadiff.Inserts) {
			j.leaveOpen("later inserts into " + root.Name + " may need this partition")
		}
	case c.Kind == schemadiff.Grant && c.Action == schemadiff.Dropped && c.Before != "" && c.Before != g.role():
		if use := g.otherUse(c.Table, schemadiff.Any); use != "" && j.Verdict == exercised {
			j.leaveOpen("the workload does not run as " + c.Before + ", and " + use)
		}
	case c.Action == schemadiff.Dropped:
	case c.Kind == schemadiff.Index && strings.HasSuffix(c.After, schemadiff.Invalid):
		j.regress("it is invalid: no query uses it, and writes may still pay for it")
	case c.Kind == schemadiff.Index:
		g.judgeWriteHazard(j, c)
		g.judgeHOT(j, c)
	case c.Kind == schemadiff.Table && c.Action == schemadiff.Altered && strings.HasSuffix(c.After, schemadiff.Unlogged):
		j.regress("it is unlogged now: a crash empties it, and standbys cannot read it")
	case c.Kind == schemadiff.Option && stopsAutovacuum.MatchString(c.Name+"="+c.After) && g.isUsed(c.Table, schemadiff.Writes):
		j.regress("without autovacuum %s keeps its dead rows and its old statistics, and gets slower with each write", c.Table.Name)
	case c.Kind == schemadiff.ForeignKey && !g.isRenamed(c):
		if parent := g.unindexedParent(c); parent != nil && g.before.catalog.HasRelation(parent.Relation) {
			const reason = "no index of %s serves the foreign key, so each delete from %s reads all its rows"
			if use := g.otherUse(parent.Relation, schemadiff.Deletes); g.touches(parent.Relation, schemadiff.Deletes) || (use != "" && use != unknownUse) {
				j.regress(reason, c.Table.Name, parent.Name)
			} else if use != "" {
				j.warn(reason, c.Table.Name, parent.Name)
			}
		}
	}
}

// fires reports whether a definition is that of a trigger which is enabled.
func fires(definition string) bool {
	return strings.HasSuffix(definition, " O") || strings.HasSuffix(definition, " A")
}

// hasSuccessor reports whether a trigger, or one in its place, still fires for the same events.
func (g *gate) hasSuccessor(c schemadiff.Change) bool {
	return slices.ContainsFunc(g.changes, func(other schemadiff.Change) bool {
		return other.Kind == c.Kind && other.Table == c.Table && fires(other.After) && schemadiff.Events(c.Before)&^schemadiff.Events(other.After) == 0
	})
}

// stopsAutovacuum matches an option that turns it off, or makes it wait until the table has doubled.
var stopsAutovacuum = regexp.MustCompile(`(?i)autovacuum_(enabled=(f|n|of|0)|vacuum_scale_factor=[1-9][\d.]*$)`)

// timeLiteral matches a default that is a timestamp with a fraction of a second, as 'now' and the clock of a migration tool give.
var timeLiteral = regexp.MustCompile(`^  '[\d-]+ [\d:]+\.\d*[1-8][^']*'::timestamp`)

// freezesTime reports whether a change adds a column with such a default.
func (g *gate) freezesTime(c schemadiff.Change) bool {
	isNewColumn := c.Kind == schemadiff.Column && c.Action == schemadiff.Added
	return isNewColumn && timeLiteral.MatchString(g.after.catalog[schemadiff.ID{Kind: schemadiff.Default, Table: c.Table, Name: c.Name}])
}

// isRequired reports whether an insert must name a column.
func (g *gate) isRequired(c schemadiff.Change) bool {
	now := g.after.catalog
	if !now.Has(schemadiff.NotNull, c.Table, c.Name) || now.Has(schemadiff.Default, c.Table, c.Name) {
		return false
	}
	_, ofTriggers := g.after.dependencies.Reach(`insert into "` + c.Table.Name + `"`)
	return !ofTriggers.Does(schemadiff.Any, c.Name)
}

// unindexedParent returns the table that a foreign key refers to, unless an index begins with one of the key's columns.
func (g *gate) unindexedParent(c schemadiff.Change) *diagnosis.Table {
	table := g.after.table(c.Table)
	for _, k := range table.ForeignKeys {
		serves := func(x diagnosis.Existing) bool {
			return len(x.Keys) > 0 && slices.Contains(k.Columns, strings.TrimSuffix(x.Keys[0], " DESC"))
		}
		if strings.HasPrefix(c.After, "FOREIGN KEY ("+strings.Join(k.Columns, ", ")+")") && !slices.ContainsFunc(table.Indexes, serves) {
			return k.Parent
		}
	}
	return nil
}

// assignments matches the SET list of an update.
var assignments = regexp.MustCompile(`(?is)\bset\s(.*?)(\swhere\s|\sreturning\s|$)`)

// judgeHOT warns of the first index on a column whose updates are HOT on the source. A restored table has full pages, so on the copies
// they may not be even without it.
func (g *gate) judgeHOT(j *judgement, c schemadiff.Change) {
	if g.usage == nil || g.usage.tables[c.Table].hotShare < 0.5 {
		return
	}
	var indexed []string
	for _, x := range g.before.table(c.Table).Indexes {
		indexed = append(indexed, g.before.columnsIn(schemadiff.Change{ID: c.ID, After: x.Definition})...)
	}
	for _, st := range g.future {
		m := assignments.FindStringSubmatch(sqllex.WithoutValues(st.example.SQL))
		if m == nil || !st.own.Does(schemadiff.Updates, c.Table.Name) {
			continue
		}
		names := schemadiff.ReachOfText(m[1])
		isSet := func(column string) bool { return names.Does(schemadiff.Any, column) }
		if slices.ContainsFunc(g.before.columnsIn(c), isSet) && !slices.ContainsFunc(indexed, isSet) {
			j.warn("%s sets a column of it, so that update is no longer HOT, and writes to each index of %s. So far %.0f %% of its updates are HOT",
				st.Place, c.Table.Name, 100*g.usage.tables[c.Table].hotShare)
			return
		}
	}
}
