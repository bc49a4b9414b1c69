package system

import (
	"cmp"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/parse"
)

// fillCallDepend adds the dependencies of stored SQL on the functions that it calls and the relations in its strings. pg_dump needs them: it moves
// a table or a view before a function that returns its rows, and so before the functions that come later by name.
func fillCallDepend(w *pgCatalog, add func(row)) {
	depend := func(self address, sql string) {
		for _, on := range w.calledBy(sql) {
			if on != self {
				add(dependency(self, on, dependsNormally))
			}
		}
	}
	for _, f := range w.routines {
		for _, c := range f.Support {
			depend(routineAddress(f), "select "+c.Text)
		}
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
		for i, g := range t.Triggers {
			depend(address{"pg_trigger", t.triggerOID(i), 0}, "select "+g.Condition)
		}
		for _, x := range t.indexes {
			if x.stored != nil && x.stored.Computes() {
				texts := []string{cmp.Or(x.stored.Condition, "null")}
				for _, e := range x.stored.Expressions {
					texts = append(texts, e.Text)
				}
				depend(address{"pg_class", x.oid, 0}, "select "+strings.Join(texts, ", "))
			}
		}
	}
	for _, t := range w.types {
		if t.Domain != nil {
			depend(address{"pg_type", t.OID(), 0}, "select "+t.Domain.Default)
		}
	}
	w.eachDomainCheck(func(_ *catalog.Type, c *catalog.Check, oid uint32) {
		depend(address{"pg_constraint", oid, 0}, "select "+c.Condition)
	})
	w.eachConstraint(func(c *constraint) {
		if c.check != nil {
			depend(address{"pg_constraint", c.oid, 0}, "select "+c.check.Condition)
		}
	})
}

// calledBy returns the user-defined functions that some statements call, and the relations that they name in strings. For a call without a
// pin it returns all overloads that take the number of its arguments.
func (w *pgCatalog) calledBy(sql string) (list []address) {
	if !strings.Contains(sql, "'") && (len(w.schema.Functions) == 0 || !strings.Contains(sql, "(")) {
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
	parse.Walk((&pgquery.ParseResult{Stmts: statements}).ProtoReflect(), func(n any) bool {
		if literal := storedsql.RelationLiteral(n); literal != nil {
			if oid := w.relationOID(catalog.QualifiedName(catalog.SplitRelationLiteral(literal.Sval))); oid != 0 {
				found(address{"pg_class", oid, 0})
			}
		}
		if r, _ := storedsql.ReferenceOf(n); r.IsOperator && r.Pin != 0 {
			found(address{"pg_operator", firstOID + r.Pin*tableOIDs, 0})
		}
		if call, ok := n.(*pgquery.FuncCall); ok {
			for _, f := range w.schema.FunctionsNamed(parse.QualifiedName(call.Funcname)) {
				pin, given := storedsql.PinOf(call), len(call.Args)
				takes := given >= len(f.Args)-f.Defaults() && (given <= len(f.Args) || f.IsVariadic())
				if pin == f.Number || (pin == 0 && takes && f.Extension == "") {
					found(address{"pg_proc", functionOID(f), 0})
				}
			}
		}
		return true
	})
	return list
}
