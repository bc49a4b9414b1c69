package sqlgate

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// A statement is one of the application, whether or not it could run on the copies.
type statement struct {
	// judgement has its place and text.
	judgement
	example statementtimes.Example
	// own has the names in its text, reach all that it may use, and inFunctions those that only a run checks.
	own, reach, inFunctions schemadiff.Reach
	// doubt says why its runs do not stand for those of the application, or is empty.
	doubt string
	// traced is nil if no trace has reached it. held is how long it keeps its locks.
	traced *trace.Statement
	held   time.Duration
	// isIdle says that it has returned or changed no row on the source either. isRegular is false for one that ran just once, as a seed does.
	isIdle, isRegular bool
	// isTableless says that it is only prepared. roles have sent a recorded one.
	isTableless bool
	roles       []string
	// otherValues describes the outputs that differ between the sides. It is nil unless they were compared.
	otherValues map[outputColumn]string
	// before and after are nil if it cannot be prepared at all.
	before, after *trace.Preparation
}

// listStatements returns the recorded statements, or those of the scripts of a side.
func (g *gate) listStatements(s *side) (all []*statement) {
	if g.mix != nil && s.trials == g.Trials {
		for n, e := range slices.Concat(g.mix.Entries, g.mix.Tableless) {
			st := &statement{judgement: judgementOf(statementtimes.Key{Text: e.SQL}), example: statementtimes.Example{SQL: e.SQL}, doubt: e.Doubt, roles: e.Roles}
			st.isTableless = n >= len(g.mix.Entries)
			st.Place, st.isIdle, st.isRegular = e.Name, e.Rows == 0, e.Calls > 1
			if i := slices.IndexFunc(s.scripts, func(script trace.Script) bool { return script.Name == e.Name }); i >= 0 {
				st.addTrace(recordedStatement(&s.scripts[i]))
			}
			st.held = time.Duration(e.Milliseconds / max(e.Calls, 1) * float64(time.Millisecond))
			all = append(all, st)
		}
	} else {
		for _, script := range s.scripts {
			for line, sql := range script.Source.Statements() {
				key := statementtimes.Key{Script: script.Source.Name, Line: line, Text: sql}
				st := &statement{judgement: judgementOf(key), example: statementtimes.Example{SQL: pgbench.WithParameters(sql)}, isRegular: true}
				if i := slices.IndexFunc(script.Statements, func(x trace.Statement) bool { return x.Key == key }); i >= 0 {
					st.addTrace(&script.Statements[i])
				}
				all = append(all, st)
			}
		}
	}
	for _, st := range all {
		st.findReach(g.before.dependencies, s)
	}
	return all
}

// recordedLine returns the line of the recorded statement in a generated script. Those before it only prepare its rows.
func recordedLine(script *trace.Script) (last int) {
	for line, sql := range script.Source.Statements() {
		if !strings.HasPrefix(sql, "set constraints") && !strings.HasPrefix(sql, "rollback") {
			last = line
		}
	}
	return last
}

func isHelper(script *trace.Script, st *trace.Statement) bool {
	return st.Line > 0 && st.Line < recordedLine(script)
}

func recordedStatement(script *trace.Script) *trace.Statement {
	if i := slices.IndexFunc(script.Statements, func(st trace.Statement) bool { return st.Line == recordedLine(script) }); i >= 0 {
		return &script.Statements[i]
	}
	return nil
}

func (st *statement) addTrace(traced *trace.Statement) {
	if traced == nil || len(traced.Executions) == 0 {
		return
	}
	st.traced, st.File, st.Line = traced, traced.Script, traced.Line
	var times []float64
	for _, e := range traced.Executions {
		times = append(times, float64(e.Held))
	}
	st.held = time.Duration(statistics.Median(times))
}

// findReach sets the names that a statement uses. Its traces add the tables that no text names.
func (st *statement) findReach(dependencies schemadiff.Dependencies, s *side) {
	st.own = schemadiff.ReachOfText(st.example.SQL)
	st.reach, st.inFunctions = dependencies.Reach(st.example.SQL)
	if st.traced == nil {
		st.doubt = cmp.Or(st.doubt, "it has not run")
		return
	}
	if st.doubt == "" { // values let the planner use more indexes, and tell the types
		st.example = st.traced.Executions[0].Example
	}
	for _, e := range st.traced.Executions {
		for _, w := range e.Tables {
			name := strings.ToLower(s.root(w.Relation).Name)
			st.reach[name] |= schemadiff.Reads
			if w.Changes && !st.reach.Does(schemadiff.Writes, name) {
				st.reach[name] |= schemadiff.Writes
			}
		}
	}
}

// touches reports whether a statement of the application may do something to a table, or to the table whose partition it is.
func (g *gate) touches(table trace.Relation, verbs schemadiff.Verbs) bool {
	return slices.ContainsFunc(g.statements, func(st *statement) bool { return g.reaches(st, table, verbs) })
}

func (g *gate) reaches(st *statement, table trace.Relation, verbs schemadiff.Verbs) bool {
	return st.reach.Does(verbs, table.Name) || st.reach.Does(verbs, g.before.root(table).Name)
}
