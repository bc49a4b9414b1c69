package sqlgate

import (
	"regexp"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
)

// needs reports whether a statement may do something to a locked relation. Any use of a sequence locks it as a write does.
func (g *gate) needs(st *statement, locked trace.Relation, verbs schemadiff.Verbs) bool {
	if !g.applied.isSequence[locked] {
		return g.reaches(st, locked, verbs)
	}
	isNamed := st.reach.Does(schemadiff.Any, locked.Name)
	for _, column := range g.before.catalog.ColumnsFilledBy(locked) {
		switch {
		case !g.insertsInto(st, column.Table):
		case !st.supplies(column):
			return true
		default: // its reach has the name from the default
			isNamed = st.own.Does(schemadiff.Any, locked.Name) || st.inFunctions.Does(schemadiff.Any, locked.Name)
		}
	}
	return isNamed
}

// insertsInto reports whether a statement may insert into a table, or into one of its partitions, which have its defaults.
func (g *gate) insertsInto(st *statement, table trace.Relation) bool {
	for _, t := range g.before.schema.Tables {
		if (t.Relation == table || t.Root().Relation == table) && st.reach.Does(schemadiff.Inserts, t.Name) {
			return true
		}
	}
	return false
}

var insertedColumns = regexp.MustCompile(`(?i)\binsert\s+into\s+[^\s(]+\s*(\([^)]*\))?`)

// supplies reports whether a statement is one insert with its own values for a column.
func (st *statement) supplies(column schemadiff.ID) bool {
	inserts := insertedColumns.FindAllStringSubmatch(st.example.SQL, -1)
	return len(inserts) == 1 && st.own.Does(schemadiff.Inserts, column.Table.Name) && !st.own.Does(schemadiff.Any, "default") &&
		schemadiff.ReachOfText(inserts[0][1]).Does(schemadiff.Any, column.Name)
}

// unnamedSequence matches a call whose sequence is a parameter, as all are in pg_stat_statements.
var unnamedSequence = regexp.MustCompile(`(?i)\b(next|set)val\s*\(\s*\$\d`)

// otherNeed returns why the application may need a locked relation although no statement of the workload does, or "".
func (g *gate) otherNeed(locked trace.Relation, verbs schemadiff.Verbs) string {
	if !g.applied.isSequence[locked] {
		return g.otherUse(locked, verbs)
	}
	if i := slices.IndexFunc(g.statements, func(st *statement) bool { return unnamedSequence.MatchString(st.example.SQL) }); i >= 0 {
		return g.statements[i].Place + " uses a sequence that its text does not name"
	}
	columns := g.before.catalog.ColumnsFilledBy(locked)
	for _, column := range columns {
		if reason := g.otherUse(column.Table, schemadiff.Inserts); reason != "" {
			return reason
		}
	}
	if len(columns) == 0 && !g.knowsAllStatements() {
		return unknownUse
	}
	return ""
}
