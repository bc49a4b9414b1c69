package binder

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/storedsql"
	"github.com/phantomdb/phantomdb/query/parse"
)

// setStandardBody stores RETURN or BEGIN ATOMIC as an equivalent string. Such a body means the same under each search path, so a function
// that needs the present one gets it as a SET clause.
func (b *ddlBinder) setStandardBody(f *catalog.Function, body *pgquery.Node) error {
	if f.Language = cmp.Or(f.Language, "sql"); f.Language != "sql" {
		return errInvalidFunction("inline SQL function body only valid for language SQL")
	}
	if slices.ContainsFunc(f.Args, catalog.Argument.IsPolymorphic) {
		return errInvalidFunction("SQL function with unquoted function body cannot have polymorphic arguments")
	}
	statements := []*pgquery.Node{body}
	if list := body.GetList(); list != nil {
		statements = list.Items[0].GetList().GetItems()
	}
	texts := make([]string, len(statements))
	for i, n := range statements {
		if r := n.GetReturnStmt(); r != nil {
			text, err := deparse(r.Returnval)
			if texts[i] = "SELECT " + text; err != nil {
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
	if f.Body = strings.Join(texts, "; "); b.usesSearchPath(body) {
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

// usesSearchPath reports whether a tree may name a created object without its schema.
func (b *ddlBinder) usesSearchPath(tree *pgquery.Node) (uses bool) {
	isRoutine := func(name []*pgquery.Node) bool {
		return len(name) == 1 && len(b.schema.VisibleFunctions(parse.QualifiedName(name))) > 0
	}
	parse.Walk(tree.ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.RangeVar:
			uses = uses || n.Schemaname == ""
		case *pgquery.FuncCall:
			uses = uses || isRoutine(n.Funcname)
		case *pgquery.A_Expr:
			uses = uses || isRoutine(n.Name)
		case *pgquery.TypeName:
			uses = uses || (len(n.Names) == 1 && b.userDefinedType(n) != nil)
		}
		uses = uses || storedsql.RelationLiteral(n) != nil
		return !uses
	})
	return uses
}
