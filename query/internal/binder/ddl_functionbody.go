package binder

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/storedsql"
	"github.com/phantomdb/phantomdb/query/parse"
)

// setStandardBody stores RETURN or BEGIN ATOMIC as an equivalent string. Such a body means the same under each search path, so its names get
// their schemas. If that needs the types of their operands, the function gets the present path as a SET clause.
func (b *ddlBinder) setStandardBody(f *catalog.Function, body *pgquery.Node) error {
	if f.Language = cmp.Or(f.Language, "sql"); f.Language != "sql" {
		return errInvalidFunction("inline SQL function body only valid for language SQL")
	}
	if slices.ContainsFunc(f.Args, catalog.Argument.IsPolymorphic) {
		return errInvalidFunction("SQL function with unquoted function body cannot have polymorphic arguments")
	}
	body = proto.CloneOf(body)
	needsPath := b.qualifyBody(body)
	statements := []*pgquery.Node{body}
	if list := body.GetList(); list != nil {
		statements = list.Items[0].GetList().GetItems()
	}
	texts := make([]string, len(statements))
	for i, n := range statements {
		if r := n.GetReturnStmt(); r != nil {
			text, err := deparse(r.Returnval)
			texts[i] = "SELECT " + text
			if err != nil {
				return err
			}
			continue
		}
		if n.GetSelectStmt() == nil && n.GetInsertStmt() == nil && n.GetUpdateStmt() == nil && n.GetDeleteStmt() == nil && n.GetMergeStmt() == nil {
			return b.unsupported(n, "a utility statement in an unquoted SQL function body")
		}
		var err error
		if texts[i], err = parse.Statement(n); err != nil {
			return err
		}
	}
	f.Body = strings.Join(texts, "; ")
	if needsPath {
		var path []string
		for _, name := range b.schema.SearchPath() {
			if !catalog.IsTemporary(name) {
				path = append(path, function.QuoteName(name))
			}
		}
		f.Settings = []catalog.FunctionSetting{{Name: "search_path", Value: strings.Join(append(path, catalog.OwnTemporary), ", ")}}
	}
	return nil
}

// qualifyBody adds schemas to the names of created objects in a tree, and reports whether some may still need the search path.
func (b *ddlBinder) qualifyBody(tree *pgquery.Node) (needsPath bool) {
	b.exprBinder().qualifyTypes(tree)
	var queries []string
	parse.Walk(tree.ProtoReflect(), func(n any) bool {
		if with, ok := n.(*pgquery.CommonTableExpr); ok {
			queries = append(queries, with.Ctename)
		}
		return true
	})
	parse.Walk(tree.ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.LockingClause: // it names items of FROM
			return false
		case *pgquery.RangeVar:
			if t := b.schema.Table(relationName(b.schema, n)); t != nil && slices.Contains(queries, n.Relname) {
				needsPath = true
			} else if t != nil {
				n.Schemaname = t.SchemaName()
			}
		case *pgquery.FuncCall:
			needsPath = !b.qualifyCall(n) || needsPath
		case *pgquery.A_Expr:
			needsPath = needsPath || (len(n.Name) == 1 && len(b.schema.VisibleFunctions(parse.QualifiedName(n.Name))) > 0)
		}
		needsPath = needsPath || storedsql.RelationLiteral(n) != nil
		return true
	})
	return needsPath
}

// qualifyCall adds its schema to the name of a created function. It returns false if the overloads are in several.
func (b *ddlBinder) qualifyCall(call *pgquery.FuncCall) bool {
	name := functionName(call)
	list := b.schema.VisibleFunctions("", name)
	if len(call.Funcname) > 1 || len(list) == 0 {
		return true
	}
	if function.Scalars(name) != nil || function.Aggregates(name) != nil || list[0].Extension != "" ||
		slices.ContainsFunc(list, func(f *catalog.Function) bool { return f.Namespace != list[0].Namespace }) {
		return false
	}
	call.Funcname = []*pgquery.Node{pgquery.MakeStrNode(list[0].SchemaName()), call.Funcname[0]}
	return true
}
