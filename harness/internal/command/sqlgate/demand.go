package sqlgate

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
)

// A demand says which statements can show the effects of a change.
type demand struct {
	// verbs are what they do to table. With none the change is compatible. Without a table any statement counts.
	verbs schemadiff.Verbs
	table trace.Relation
	// names has one that they must use too, unless it is empty or they insert.
	names []string
	// isRemoval says that the server refuses to prepare a statement that the change affects.
	isRemoval bool
	// needsEachVerb says that an update shows nothing of an insert. dependsOnRole says that one role shows nothing of another.
	needsEachVerb, dependsOnRole bool
}

// demandOf returns the demand of any change but the loss of an index.
func (g *gate) demandOf(c schemadiff.Change) demand {
	const stores = schemadiff.Inserts | schemadiff.Updates
	d := demand{verbs: schemadiff.Any, table: c.Table}
	isAdded, isDropped := c.Action == schemadiff.Added, c.Action == schemadiff.Dropped
	isCompatible := isAdded
	d.dependsOnRole = slices.Contains([]schemadiff.Kind{schemadiff.Grant, schemadiff.Policy, schemadiff.Role, schemadiff.Setting}, c.Kind)
	d.needsEachVerb = c.Kind == schemadiff.Trigger || c.Kind == schemadiff.Policy || c.Kind == schemadiff.Grant
	switch c.Kind {
	case schemadiff.Table, schemadiff.View:
		d.isRemoval = isDropped && g.before.root(c.Table) == c.Table && !g.after.catalog.HasRelation(c.Table)
	case schemadiff.Column:
		d.names, d.isRemoval, isCompatible = []string{c.Name}, isDropped, isAdded || isWider(c.Before, c.After)
	case schemadiff.Default:
		wasLiteral := isAdded || (constantDefault.MatchString(c.Before) && !volatile.MatchString(c.Before))
		d.verbs, isCompatible = schemadiff.Inserts, wasLiteral && constantDefault.MatchString(c.After) && !g.isConstrained(c)
	case schemadiff.NotNull:
		d.verbs, d.names, isCompatible = stores, []string{c.Name}, isDropped
	case schemadiff.Index:
		d.verbs, d.names = stores, g.before.columnsIn(c)
		isCompatible = !strings.HasPrefix(c.After, "CREATE UNIQUE") || len(d.names) == 0 || g.before.replacement(c.Table, g.after.index(c.Table, c.Name)) != ""
	case schemadiff.Constraint, schemadiff.ForeignKey:
		d.verbs, d.names = stores, g.before.columnsIn(c)
		// A validated constraint has met the rows of all inserts so far, but not their nulls in a new column.
		d.needsEachVerb = g.after.catalog.Has(schemadiff.Annotation, c.Table, c.Name) || len(g.after.columnsIn(c)) > len(d.names)
		// A key of new columns meets only nulls. The loss of a key counts as that of its index.
		isCompatible = isDropped || g.isRenamed(c) || (len(d.names) == 0 && !strings.HasPrefix(c.After, "CHECK"))
	case schemadiff.Trigger:
		d.verbs, isCompatible = schemadiff.Events(c.Before+" "+c.After), false
		if m := triggerColumns.FindStringSubmatch(cmp.Or(c.After, c.Before)); m != nil {
			d.names = slices.Sorted(maps.Keys(schemadiff.ReachOfText(m[1])))
		}
	case schemadiff.Replication:
		d.verbs, isCompatible = schemadiff.Updates|schemadiff.Deletes, false
	case schemadiff.Policy, schemadiff.Setting:
		isCompatible = false
	case schemadiff.Sequence, schemadiff.Grant, schemadiff.Function, schemadiff.Type, schemadiff.Label, schemadiff.Schema:
		if c.Table.Name == "" && c.Name != "" {
			d.names = []string{c.Name}
		} else if c.Kind == schemadiff.Sequence {
			d.verbs = schemadiff.Inserts
		}
	case schemadiff.Option, schemadiff.Annotation:
		isCompatible = true
	case schemadiff.Rows:
		isCompatible = isAdded || bookkeeping.MatchString(c.Table.Name)
	}
	if isCompatible {
		d.verbs = 0
	}
	return d
}

var (
	triggerColumns  = regexp.MustCompile(`\bUPDATE OF (.*?) O[NR] `)
	constantDefault = regexp.MustCompile(`^  ('([^']|'')*'(::[\w ."\[\]]+)?|[\d.]+|true|false|now\(\)|CURRENT_\w+)$`)
)

// isConstrained reports whether a check or a key has a column.
func (g *gate) isConstrained(column schemadiff.Change) bool {
	for id, definition := range g.after.catalog {
		isRule := id.Kind == schemadiff.Constraint || id.Kind == schemadiff.ForeignKey || strings.HasPrefix(definition, "CREATE UNIQUE")
		if id.Table == column.Table && isRule && schemadiff.ReachOfText(definition).Does(schemadiff.Any, column.Name) {
			return true
		}
	}
	return false
}

// isRenamed reports whether a table had a constraint with the same definition.
//
//go:noinline
func (g *gate) isRenamed(c schemadiff.Change) bool {
	return slices.ContainsFunc(g.changes, func(old schemadiff.Change) bool {
		return old.Kind == c.Kind && old.Table == c.Table && ((old.Before == c.After && old.After == c.Before) || g.followsRename(old, c))
	})
}

// columnsIn returns its columns that the new definition of an index or a constraint names.
func (s *side) columnsIn(c schemadiff.Change) (columns []string) {
	own, _, _ := strings.Cut(c.After, " REFERENCES ")
	_, own, _ = strings.Cut(own, "(")
	names := schemadiff.ReachOfText(own)
	for _, column := range s.table(c.Table).Columns {
		if names.Does(schemadiff.Any, column.Name) {
			columns = append(columns, column.Name)
		}
	}
	return columns
}

// boundedType matches the definition of a column: its type, its length, and its scale with its collation.
var boundedType = regexp.MustCompile(`^(character varying|text|numeric)(?:\((\d+)(,\d+)?\))?( \d+)$`)

// isWider reports whether a column has only lost or raised the limit of its length.
func isWider(before, after string) bool {
	old, now := boundedType.FindStringSubmatch(before), boundedType.FindStringSubmatch(after)
	if old == nil || now == nil || old[4] != now[4] { // numbers have no collation
		return false
	}
	return now[2] == "" || (old[2] != "" && old[3] == now[3] && sqlrows.Row(now).Number(2) >= sqlrows.Row(old).Number(2))
}

// meets reports whether a change can affect a statement.
func (g *gate) meets(st *statement, d demand) bool {
	hasName := func(r schemadiff.Reach) bool {
		return len(d.names) == 0 || slices.ContainsFunc(d.names, func(name string) bool { return r.Does(schemadiff.Any, name) })
	}
	switch {
	case d.verbs == 0 || st.isTableless || (g.mix != nil && st.isStale()):
		return false
	case d.table.Name == "":
		return hasName(st.reach) && (st.before != nil || g.mix != nil)
	case !g.reaches(st, d.table, d.verbs):
		return false
	case d.isRemoval && st.isPrepared() && st.refusal() == nil: // the name in its text is that of something else
		return len(st.inFunctions) > 0 && hasName(st.inFunctions)
	case !st.own.Does(d.verbs, d.table.Name):
		return hasName(st.reach)
	}
	returns := st.isPrepared() && d.verbs&schemadiff.Reads != 0 && slices.ContainsFunc(d.names, func(name string) bool { return hasColumn(st.before, name) })
	return returns || hasName(st.own) || hasName(st.inFunctions) || st.reach.Does(d.verbs&schemadiff.Inserts, d.table.Name)
}

// doubtOf returns why the runs of a statement do not show the effects of a change, or "".
func (g *gate) doubtOf(st *statement, d demand) string {
	switch other := slices.IndexFunc(st.roles, func(role string) bool { return role != g.role() }); {
	case st.refusal() != nil: // that is its verdict
		return ""
	case d.dependsOnRole && other >= 0:
		return "it has not run as " + st.roles[other]
	case st.doubt != "" || d.table.Name == "":
		return st.doubt
	case d.verbs&schemadiff.Reads != 0:
		if n, isTable := g.rows[g.before.root(d.table)]; (isTable && n == 0) || g.isSchemaOnly {
			return d.table.Name + " has too few rows"
		}
		hasRead := slices.ContainsFunc(st.traced.Heaviest().Tables, func(w trace.TableWork) bool { return w.Schema == d.table.Schema })
		if !hasRead && g.hasNamesake(d.table) {
			return "it has run in another schema"
		}
		return ""
	}
	for _, e := range st.traced.Executions {
		isView := g.before.catalog.Has(schemadiff.View, d.table, "")
		if slices.ContainsFunc(e.Tables, func(w trace.TableWork) bool {
			return w.Changes && (isView || g.before.root(w.Relation) == g.before.root(d.table))
		}) {
			return ""
		}
	}
	if st.isIdle {
		return ""
	}
	return "it has changed no row of " + d.table.Name
}

// followsRename reports whether a foreign key differs only in the name of its parent, whose old name is no table any more.
func (g *gate) followsRename(old, now schemadiff.Change) bool {
	isGone := !g.after.catalog.Has(schemadiff.Table, g.parentOf(old), "")
	return old.Name == now.Name && old.Detail != now.Detail && isGone && !g.before.catalog.HasRelation(g.parentOf(now))
}

// parentOf returns the table that a foreign key refers to.
func (g *gate) parentOf(key schemadiff.Change) trace.Relation {
	for _, s := range []*side{g.before, g.after} {
		for _, k := range s.table(key.Table).ForeignKeys {
			if k.Parent != nil && k.Parent.Name == key.Detail {
				return k.Parent.Relation
			}
		}
	}
	return trace.Relation{}
}
