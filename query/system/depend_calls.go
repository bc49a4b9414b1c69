package system

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/parse"
)

// fillCallDepend adds the dependencies of stored SQL on the functions and sequences that it calls. pg_dump needs them: it moves a table
// or a view before a function that returns its rows, and so before the functions that come later by name.
func fillCallDepend(w *pgCatalog, add func(row)) {
	if len(w.schema.Functions) == 0 {
		return
	}
	depend := func(self address, sql string) {
		for _, on := range w.calledBy(sql) {
			if on != self {
				add(dependency(self, on, dependsNormally))
			}
		}
	}
	for _, f := range w.createdFunctions() {
		for _, a := range f.Args {
			depend(address{"pg_proc", functionOID(f), 0}, "select "+a.Default)
		}
	}
	for _, t := range w.tables {
		if t.View != nil {
			depend(address{"pg_rewrite", t.ruleOID(), 0}, t.View.Query)
		}
		for i := range t.Columns {
			if c := &t.Columns[i]; hasDefault(c) && !c.Dropped() && len(t.OwnedBy(i)) == 0 { // see fillSequenceDepend
				depend(address{"pg_attrdef", t.defaultOID(i), 0}, "select "+c.Default+c.Generated)
			}
		}
	}
	w.eachConstraint(func(c *constraint) {
		if c.check != nil {
			depend(address{"pg_constraint", c.oid, 0}, "select "+c.check.Condition)
		}
	})
}

// calledBy returns the user-defined functions that a query can mean, and the sequences for which it calls nextval. It does not compare
// the types of arguments, so it returns all overloads that take their number.
func (w *pgCatalog) calledBy(sql string) (list []address) {
	if !strings.Contains(sql, "(") {
		return nil
	}
	statements, err := parse.Parse(sql)
	if err != nil {
		return nil
	}
	seen := map[address]bool{}
	found := func(a address) {
		if !seen[a] {
			seen[a], list = true, append(list, a)
		}
	}
	for _, o := range w.sequences {
		if strings.Contains(sql, strings.TrimSuffix(catalog.NextvalDefault(o.sequence.QualifiedName()), "::regclass)")) {
			found(address{"pg_class", o.oid, 0})
		}
	}
	parse.Walk(statements[0].Stmt.ProtoReflect(), func(n any) bool {
		if call, ok := n.(*pgquery.FuncCall); ok {
			for _, f := range w.schema.FunctionsNamed(parse.QualifiedName(call.Funcname)) {
				if given := len(call.Args); given >= len(f.Args)-f.Defaults() && (given <= len(f.Args) || f.IsVariadic()) {
					found(address{"pg_proc", functionOID(f), 0})
				}
			}
		}
		return true
	})
	return list
}
