package system

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/schema/boundsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// standardBody returns the body of a function as RETURN or BEGIN ATOMIC, and "" if it is a string. pg_dump restores the result.
func (w *pgCatalog) standardBody(f *catalog.Function) string {
	body := f.Options.StandardBody()
	if body == nil {
		return ""
	}
	statements, _ := parse.Parse(body.Text) // it has been parsed before
	text := "BEGIN ATOMIC\n"
	for _, s := range statements {
		expression := w.expressionOfParameters(f, s.Stmt)
		if body.Name == routine.Return {
			return "RETURN " + cmp.Or(expression, w.expressionText(s.Stmt))
		}
		if expression != "" {
			text += " SELECT " + expression + ";\n"
		} else {
			text += " " + w.statementText(s.Stmt) + ";\n"
		}
	}
	return text + "END"
}

// expressionOfParameters prints a statement that selects one expression without a subquery, with the names of the parameters and the
// types of its literals. It returns "" for others, in which a column could have the name of a parameter.
func (w *pgCatalog) expressionOfParameters(f *catalog.Function, statement *pgquery.Node) string {
	targets := statement.GetSelectStmt().GetTargetList()
	if len(targets) != 1 {
		return ""
	}
	n := proto.CloneOf(targets[0].GetResTarget().Val)
	isPlain := queryText(&pgquery.SelectStmt{TargetList: targets}) == queryText(statement.GetSelectStmt())
	parse.Walk(n.ProtoReflect(), func(m any) bool {
		node, _ := m.(*pgquery.Node)
		if p := node.GetParamRef(); p != nil {
			name := f.Args[p.Number-1].Name
			node.Node, isPlain = pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeStrNode(name)}, -1).Node, isPlain && name != ""
		}
		isPlain = isPlain && node.GetSubLink() == nil
		return isPlain
	})
	if !isPlain {
		return ""
	}
	row := &catalog.Table{Name: f.Name, WholeTypes: true}
	for _, a := range f.Args {
		row.Columns = append(row.Columns, catalog.Column{Name: a.Name, Type: a.Type.Base()})
	}
	sql, _ := parse.Expression(n) // only the names of parameters are new
	printed := boundsql.Print(w.schema, boundsql.Expression{Kind: catalog.BodyPart, SQL: sql, Table: row})
	return w.show(nodeTree(storedsql.WithoutPins(printed)), storedsql.Style{})
}

// statementText returns a statement of a standard body as a client could write it.
func (w *pgCatalog) statementText(statement *pgquery.Node) string {
	text, _ := parse.Statement(statement) // it has been written before
	if list, err := parse.Parse(storedsql.WithoutPins(text)); err == nil {
		w.unqualifyStatement(list[0].Stmt)
		text, _ = parse.Statement(list[0].Stmt)
	}
	return text
}

// expressionText is statementText for the expression of RETURN.
func (w *pgCatalog) expressionText(statement *pgquery.Node) string {
	statement.GetSelectStmt().TargetList[0].GetResTarget().Name = ""
	return strings.TrimPrefix(w.statementText(statement), "SELECT ")
}

// standardBodyText implements pg_get_function_sqlbody.
func standardBodyText(w *pgCatalog, a values) (value.Value, error) {
	if f := w.createdFunction(uint32(a[0].Int())); f != nil && f.Options.StandardBody() != nil {
		return value.NewText(w.standardBody(f)), nil
	}
	return value.Value{}, nil
}

// quotedBody returns the body of a function as prosrc has it.
func quotedBody(f *catalog.Function) string {
	if f.Options.StandardBody() != nil {
		return ""
	}
	return f.Body
}

// bodyOf returns the standard body of a function that has one.
func bodyOf(f *catalog.Function) catalog.StoredSQL {
	return catalog.StoredSQL{Part: catalog.Part{Kind: catalog.BodyPart, Name: f.Name}, Text: f.Options.StandardBody().Text, Function: f}
}

// fillBodyDepend adds the dependencies of standard bodies, which are bound when a dump is restored.
func fillBodyDepend(w *pgCatalog, add func(row)) {
	for _, f := range w.functions {
		if f.Options.StandardBody() == nil {
			continue
		}
		self := address{"pg_proc", functionOID(f), 0}
		for _, on := range slices.Concat(w.readBy(bodyOf(f)), w.calledBy(bodyOf(f).Text)) {
			if on != self {
				add(dependency(self, on, dependsNormally))
			}
		}
	}
}

// fillRoutineUsage returns the fill function of routine_routine_usage, routine_sequence_usage, routine_table_usage or
// routine_column_usage, by the kind of the used objects. As in PostgreSQL, a row is for the owner of that object.
//
//go:noinline
func fillRoutineUsage(kind string) func(*pgCatalog, func(row)) {
	return func(w *pgCatalog, add func(row)) {
		for _, f := range w.functions {
			functions, relations := w.usedBy(f)
			used := func(a *catalog.Access, columns row) {
				r := row{"routine_catalog": Database, "routine_schema": f.SchemaName(), "routine_name": f.Name}
				maps.Copy(r, routineRow(f))
				maps.Copy(r, columns)
				r[seenBy] = ownerOf(a)
				add(r)
			}
			for i := 0; kind == "routine" && i < len(functions); i++ {
				used(functions[i].Access, row{"routine_schema": functions[i].SchemaName(), "routine_name": routineRow(functions[i])["specific_name"]})
			}
			for _, o := range relations {
				switch t := o.asTable(); {
				case kind == "sequence" && o.sequence != nil:
					used(o.sequence.Access, row{"sequence_catalog": Database, "sequence_schema": o.schema, "sequence_name": o.name})
				case kind == "table" && t != nil:
					used(t.Access, row{"table_catalog": Database, "table_schema": o.schema, "table_name": o.name})
				case kind == "column" && t != nil && f.Options.StandardBody() != nil:
					for _, i := range boundsql.ColumnsRead(w.schema, bodyOf(f), t.Table) {
						used(t.Access, row{"table_catalog": Database, "table_schema": o.schema, "table_name": o.name, "column_name": t.Columns[i].Name})
					}
				}
			}
		}
	}
}

// usedBy returns the functions and the relations on which the defaults and the standard body of a function depend.
func (w *pgCatalog) usedBy(f *catalog.Function) (functions []*catalog.Function, relations []*object) {
	var list []address
	for _, a := range f.Args {
		list = append(list, w.calledBy("select "+a.Default)...)
	}
	if f.Options.StandardBody() != nil {
		list = slices.Concat(list, w.calledBy(bodyOf(f).Text), w.readBy(bodyOf(f)))
	}
	for i, a := range list {
		switch {
		case slices.Contains(list[:i], a):
		case a.class == "pg_proc":
			functions = append(functions, w.createdFunction(a.oid))
		case a.class == "pg_class":
			relations = append(relations, w.relationByOID(a.oid))
		}
	}
	return functions, relations
}
