package binder

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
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
	path, namespaces := caller.SearchPath(), unqualifiedNamespaces(caller, f, isTrusted)
	if !slices.ContainsFunc(f.Settings, func(s catalog.FunctionSetting) bool { return s.Name == "search_path" }) {
		path = slices.Concat([]string{system.Catalog}, namespaces, path)
	}
	own := caller.WithSearchPath(withoutRepetitions(append(f.InlinePath(), namespaces...)), "")
	for _, t := range caller.Types {
		hidesOther := typeNames[t.Name] != value.Null || own.Table(own.Lookup("", t.Name)) != nil
		if hidesOther && !isTrusted(t.Number, t.SchemaName(), t.Access) {
			v.NeedsSchema[t.Number] = true
		}
	}
	return caller.InBody(withoutRepetitions(path), v)
}

// A trustTest reports whether an object may take the place of another in a former body.
type trustTest func(number uint32, namespace string, access *catalog.Access) bool

// A namesake is a table or a sequence that a name without a schema could mean.
type namesake struct {
	number    uint32
	namespace string
	access    *catalog.Access
}

// unqualifiedNamespaces returns the namespaces to search first for the sequences in FROM and the row types that a former body names, because
// 0.5.0 has left them out. There are none for a name that the caller's path resolves to a trusted object, and none at all if the body names
// a table without its schema: then it was quoted, and the caller's path must choose its tables.
func unqualifiedNamespaces(caller *catalog.Schema, f *catalog.Function, isTrusted trustTest) (list []string) {
	// An intruder's object is younger than the one that it imitates.
	original := func(all []namesake) (namespace string) {
		all = slices.DeleteFunc(all, func(n namesake) bool { return catalog.IsTemporary(n.namespace) })
		slices.SortFunc(all, func(a, b namesake) int { return cmp.Compare(a.number, b.number) })
		if i := slices.IndexFunc(all, func(n namesake) bool { return isTrusted(n.number, n.namespace, n.access) }); i >= 0 {
			return all[i].namespace
		}
		if len(all) > 0 && all[0].number < f.Number {
			return all[0].namespace
		}
		return ""
	}
	relations, types := unqualifiedNames(f)
	for _, name := range relations {
		var all []namesake
		for q := range caller.AllSequences() {
			if q.Name == name {
				all = append(all, namesake{cmp.Or(q.Number, q.ID), q.SchemaName(), q.Access})
			}
		}
		namespace := original(all)
		if namespace == "" {
			return nil
		}
		if q := caller.Sequence(caller.Lookup("", name)); q == nil || !isTrusted(cmp.Or(q.Number, q.ID), q.SchemaName(), q.Access) {
			list = append(list, namespace)
		}
	}
	for _, name := range types {
		var all []namesake
		for t := range caller.AllTables() {
			if t.Name == name {
				all = append(all, namesake{cmp.Or(t.Number, t.ID), t.SchemaName(), t.Access})
			}
		}
		t, namespace := caller.Table(caller.Lookup("", name)), original(all)
		if namespace != "" && (t == nil || caller.FindType("", name) != nil || !isTrusted(cmp.Or(t.Number, t.ID), t.SchemaName(), t.Access)) {
			list = append(list, namespace)
		}
	}
	return list
}

// unqualifiedNames returns the names without a schema of the relations and types in a former body, except built-in ones and WITH queries.
func unqualifiedNames(f *catalog.Function) (relations, types []string) {
	var with []string
	statements, _ := parse.Parse(f.Body) // looksStandard has parsed it
	parse.Walk((&pgquery.ParseResult{Stmts: statements}).ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.CommonTableExpr:
			with = append(with, n.Ctename)
		case *pgquery.LockingClause: // it names items of FROM
			return false
		case *pgquery.RangeVar:
			if n.Schemaname == "" && system.Find(system.Catalog, n.Relname) == nil {
				relations = append(relations, n.Relname)
			}
		case *pgquery.TypeName:
			if namespace, name := parse.QualifiedName(n.Names); namespace == "" && typeNames[name] == value.Null {
				types = append(types, name)
			}
		}
		return true
	})
	return slices.DeleteFunc(relations, func(name string) bool { return slices.Contains(with, name) }), types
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
// That is another one only for a former body with a parameter whose name a column gets or loses.
//
// A quoted body such as "WHERE id = $1" must not become "WHERE $1 = $1" while a migration replaces the column id. So a bare name stays
// if the body also refers to that parameter in another way. Numbering the parameters before the column goes ensures that it does.
func KeepFormerParameters(schema *catalog.Schema, f *catalog.Function, old, next *catalog.Table) string {
	names := columnChangeOf(old, next).names
	isCaptured := func(a catalog.Argument) bool {
		return slices.Contains(names, a.Name) || (old.Column(a.Name) >= 0 && next.Column(a.Name) < 0)
	}
	if !slices.ContainsFunc(f.Args, isCaptured) || !storedsql.Mentions(f.Body, old.Name) || !mayBeStandard(f) {
		return f.Body
	}
	schema = ScopeOfBody(schema.WithSearchPath(f.InlinePath(), ""), f)
	statements, _ := parseBody(f.Body) // looksStandard has parsed it
	params, err := inputTypes(schema, f)
	explicit := explicitParameters(f, statements)
	for i := 0; err == nil && i < len(statements); i++ {
		err = numberParameters(schema, f.Body, f, params, statements[i], explicit...)
	}
	if text, failed := storedsql.Statements(statements); err == nil && failed == nil {
		return text
	}
	return f.Body
}

// explicitParameters returns the numbers of the parameters that a body writes as $n, or with the name of the function.
func explicitParameters(f *catalog.Function, statements []*pgquery.Node) (numbers []int) {
	for _, s := range statements {
		parse.Walk(s.ProtoReflect(), func(n any) bool {
			switch n := n.(type) {
			case *pgquery.ParamRef:
				numbers = append(numbers, int(n.Number))
			case *pgquery.ColumnRef:
				if names := fieldNames(n.Fields); len(names) > 1 && names[0] == f.Name {
					numbers = append(numbers, 1+slices.IndexFunc(f.Args, func(a catalog.Argument) bool { return a.Name == names[1] }))
				}
			}
			return true
		})
	}
	return numbers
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
