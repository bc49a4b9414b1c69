package binder

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/routine"
	"github.com/phantomdb/phantomdb/query/internal/storedsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// Release 0.5.0 stored RETURN and BEGIN ATOMIC as a string, without a mark: the deparsed statements, with the schemas of tables, of created
// types and of created functions. If a built-in name had a created namesake in the search path, it added that path as a SET clause.
//
// A quoted body can be the same string. So such a former body gets the rules that suit both kinds:
//
//   - Its names are resolved at each call, and it does not keep what it names from being renamed or dropped.
//   - No other role can put an object in the place of a built-in one, or add an overload that takes over a call.
//   - A new column does not take the place of a parameter.
//
// A new quoted body that looks the same has the clause routine.Quoted, unless it comes from a dump.

// mayBeStandard reports whether a function has a former body.
func mayBeStandard(f *catalog.Function) bool {
	return f.Options.StandardBody() == nil && !f.Options.Has(routine.Quoted) && looksStandard(f)
}

// beginsLikeStandard is the part of looksStandard that needs no parser.
func beginsLikeStandard(f *catalog.Function) bool {
	begins := func(keyword string) bool { return strings.HasPrefix(f.Body, keyword) }
	return f.Language == "sql" && slices.ContainsFunc(deparsedKeywords, begins)
}

var deparsedKeywords = []string{"SELECT", "VALUES ", "WITH ", "INSERT ", "UPDATE ", "DELETE ", "MERGE ", "("}

// optionalSyntax removes what the deparser may not write again when it gets its own text.
var optionalSyntax = strings.NewReplacer("(", "", ")", "", `"`, "", " ", "", "pg_catalog.", "")

// looksStandard reports whether a body is written as the deparser writes it.
func looksStandard(f *catalog.Function) bool {
	if !beginsLikeStandard(f) || slices.ContainsFunc(f.Args, catalog.Argument.IsPolymorphic) {
		return false
	}
	statements, err := parseBody(f.Body)
	if err != nil {
		return false
	}
	text, err := storedsql.Statements(statements)
	return err == nil && optionalSyntax.Replace(text) == optionalSyntax.Replace(f.Body)
}

func parseBody(sql string) ([]*pgquery.Node, error) {
	list, err := parse.Parse(sql)
	statements := make([]*pgquery.Node, len(list))
	for i, s := range list {
		statements[i] = s.Stmt
	}
	return statements, err
}

// scopeOfFormerBody is ScopeOfBody for a function that may have a former body.
func scopeOfFormerBody(caller *catalog.Schema, f *catalog.Function) *catalog.Schema {
	if !mayBeStandard(f) {
		return caller
	}
	// What is older and in the usual path was visible to the creator, and 0.5.0 has taken it into account.
	isTrusted := func(number uint32, namespace string, access *catalog.Access) bool {
		owner := access.OwnerID()
		return owner == f.Access.OwnerID() || owner == catalog.FirstRole || (number < f.Number && slices.Contains(f.InlinePath(), namespace))
	}
	v := &storedsql.Visibility{Hidden: map[uint32]bool{}, NeedsSchema: map[uint32]bool{}}
	for _, o := range caller.Functions {
		if isTrusted(o.Number, o.SchemaName(), o.Access) || !storedsql.Mentions(f.Body, o.Name) {
			continue
		}
		isEarlier := func(e *catalog.Function) bool { return e.Namespace == o.Namespace && e.Number < o.Number }
		if o.Form == routine.Operator || isBuiltInFunction(o.Name) {
			v.NeedsSchema[o.Number] = true
		}
		if o.Form.IsCallable() && o.Number > f.Number && storedsql.CallsByName(f.Body, o.SchemaName(), o.Name) && slices.ContainsFunc(caller.Overloads(o.Name), isEarlier) {
			v.Hidden[o.Number] = true
		}
	}
	path := caller.SearchPath()
	if !slices.ContainsFunc(f.Settings, func(s catalog.FunctionSetting) bool { return s.Name == "search_path" }) {
		path = slices.Concat([]string{system.Catalog}, unqualifiedNamespaces(caller, f), path)
	}
	own := caller.WithSearchPath(f.InlinePath(), "")
	for _, t := range caller.Types {
		hidesOther := typeNames[t.Name] != value.Null || own.Table(own.Lookup("", t.Name)) != nil
		if hidesOther && !isTrusted(t.Number, t.SchemaName(), t.Access) {
			v.NeedsSchema[t.Number] = true
		}
	}
	return caller.InBody(withoutRepetitions(path), v)
}

// unqualifiedNamespaces returns the namespaces of the sequences in FROM and of the row types that a former body names, because 0.5.0 has left
// them out. It takes those that are in the function's own namespace or in public, and only for SECURITY DEFINER.
func unqualifiedNamespaces(schema *catalog.Schema, f *catalog.Function) (list []string) {
	if !f.SecurityDefiner {
		return nil
	}
	own := schema.WithSearchPath(f.InlinePath(), "")
	statements, _ := parse.Parse(f.Body) // looksStandard has parsed it
	parse.Walk((&pgquery.ParseResult{Stmts: statements}).ProtoReflect(), func(n any) bool {
		if r, ok := n.(*pgquery.RangeVar); ok && r.Schemaname == "" {
			if q := own.Sequence(own.Lookup("", r.Relname)); q != nil {
				list = append(list, q.SchemaName())
			}
		}
		if name, ok := n.(*pgquery.TypeName); ok && len(name.Names) == 1 {
			if t := own.Table(own.Lookup(parse.QualifiedName(name.Names))); t != nil {
				list = append(list, t.SchemaName())
			}
		}
		return true
	})
	return list
}

func withoutRepetitions(names []string) (list []string) {
	for _, name := range names {
		if !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}

// expandedFunctions are the built-in functions that only the binder knows.
var expandedFunctions = []string{
	"array_to_json", "current_setting", "enum_first", "enum_last", "enum_range", "make_timestamptz", "mod", "now", "overlaps", "pg_typeof", "row_to_json",
	"transaction_timestamp", "mode", "percentile_cont", "percentile_disc", plan.TriggerDepth.Name,
}

// isBuiltInFunction reports whether builtInCall can bind a call of a name.
func isBuiltInFunction(name string) bool {
	_, isFact := system.FactOf(name, 0)
	return function.Scalars(name) != nil || function.Aggregates(name) != nil || function.Windows(name) != nil || system.IsFunction(name) || isFact ||
		arraySignatures[name] != nil || typeNames[name] != value.Null || slices.Contains(slices.Concat(seriesNames, jsonRecordFunctions, expandedFunctions), name)
}

// KeepFormerParameters returns the body that a function needs before the columns of a table change from those of old to those of next.
// That is another one only for a former body in which a new name is that of a parameter.
func KeepFormerParameters(schema *catalog.Schema, f *catalog.Function, old, next *catalog.Table) string {
	names := columnChangeOf(old, next).names
	isCaptured := func(a catalog.Argument) bool { return slices.Contains(names, a.Name) }
	if !slices.ContainsFunc(f.Args, isCaptured) || !storedsql.Mentions(f.Body, old.Name) || !mayBeStandard(f) {
		return f.Body
	}
	schema = ScopeOfBody(schema.WithSearchPath(f.InlinePath(), ""), f)
	statements, _ := parseBody(f.Body) // looksStandard has parsed it
	params, err := inputTypes(schema, f)
	for i := 0; err == nil && i < len(statements); i++ {
		err = numberParameters(schema, f.Body, f, params, statements[i])
	}
	if text, failed := storedsql.Statements(statements); err == nil && failed == nil {
		return text
	}
	return f.Body
}

// RepeatsFormerBody reports whether f has the standard body of which old has the former one.
func RepeatsFormerBody(schema *catalog.Schema, old, f *catalog.Function) bool {
	body := f.Options.StandardBody()
	if body == nil || !mayBeStandard(old) {
		return false
	}
	statements, _ := parseBody(old.Body) // looksStandard has parsed it
	text, err := newDDLBinder(schema.WithSearchPath(old.InlinePath(), ""), old.Body).storedBody(old, statements)
	return err == nil && text == body.Text
}
