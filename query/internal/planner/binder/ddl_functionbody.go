package binder

import (
	"cmp"
	"context"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// setStandardBody binds RETURN or BEGIN ATOMIC, and stores it in f: see storedquery.go.
func (b *ddlBinder) setStandardBody(f *catalog.Function, body *pgquery.Node) (err error) {
	switch {
	case f.Language != "sql":
		return errInvalidFunction("inline SQL function body only valid for language SQL")
	case slices.ContainsFunc(f.Args, catalog.Argument.IsPolymorphic):
		return errInvalidFunction("SQL function with unquoted function body cannot have polymorphic arguments")
	}
	body = proto.CloneOf(body) // the statement can run again
	clause, statements := routine.Clause{Name: routine.Return}, []*pgquery.Node{body}
	if list := body.GetList(); list != nil {
		clause.Name, statements = routine.Atomic, list.Items[0].GetList().GetItems()
	}
	for _, n := range statements {
		if r := n.GetReturnStmt(); r != nil {
			n.Node = &pgquery.Node_SelectStmt{SelectStmt: &pgquery.SelectStmt{
				TargetList: []*pgquery.Node{pgquery.MakeResTargetNodeWithVal(r.Returnval, -1)},
				Op:         pgquery.SetOperation_SETOP_NONE, LimitOption: pgquery.LimitOption_LIMIT_OPTION_DEFAULT,
			}}
		}
		if n.GetSelectStmt() == nil && n.GetInsertStmt() == nil && n.GetUpdateStmt() == nil && n.GetDeleteStmt() == nil && n.GetMergeStmt() == nil {
			return b.unsupported(n, "a utility statement in an unquoted SQL function body")
		}
	}
	if clause.Text, err = b.storedBody(f, statements); err != nil {
		return err
	}
	f.Options, f.Body = append(f.Options, clause), storedsql.WithoutPins(clause.Text)
	return nil
}

// storedBody rewrites the statements of a standard body to their stored form, and returns its text.
func (b *ddlBinder) storedBody(f *catalog.Function, statements []*pgquery.Node) (string, error) {
	params, err := inputTypes(b.schema, f)
	if err != nil {
		return "", err
	}
	for _, n := range statements {
		if err := numberParameters(b.schema, b.sql, f, params, n); err != nil {
			return "", err
		}
		s, err := definitionBinder(context.Background(), b.schema, b.sql, params).bindDefinition(n, queryOptions{outermost: true})
		switch {
		case err != nil:
		case len(s.binder.params)-len(s.binder.facts) > len(params):
			err = sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", len(s.binder.params)-len(s.binder.facts))
		case slices.ContainsFunc(s.binder.needs, isOnTemporary) && !catalog.IsTemporary(f.Namespace):
			err = b.unsupported(n, "a temporary table in the unquoted body of a permanent function")
		default:
			err = s.pin()
			nameAfterCallees(n)
		}
		if err != nil {
			return "", err
		}
	}
	text, err := storedsql.Statements(statements)
	if err != nil {
		return "", err
	}
	// No name may be left that a search path resolves.
	noPath := b.schema.WithSearchPath([]string{system.Catalog, cmp.Or(b.schema.TemporaryNamespace(), system.Catalog)}, "")
	if err := VerifyQuery(noPath, catalog.StoredSQL{Part: catalog.Part{Kind: catalog.BodyPart}, Text: text, Function: f}); err != nil {
		return "", sqlstate.New(sqlstate.FeatureNotSupported, "an unquoted body whose names cannot be stored unambiguously is not supported").
			With(sqlstate.MessageOf(err), "Give each column of its subqueries and joins a name of its own.")
	}
	return text, nil
}

// nameAfterCallees writes out the names that items of FROM and columns of subqueries have from a created function, which can be renamed.
func nameAfterCallees(statement *pgquery.Node) {
	isPinned := func(n *pgquery.Node) bool { return n.GetFuncCall() != nil && storedsql.PinOf(n.GetFuncCall()) != 0 }
	parse.Walk(statement.ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.RangeFunction:
			if call := n.Functions[0].GetList().GetItems()[0]; n.Alias == nil && len(n.Functions) == 1 && isPinned(call) {
				n.Alias = &pgquery.Alias{Aliasname: defaultName(call)}
			}
		case *pgquery.ResTarget:
			if n.Name == "" && isPinned(n.Val) {
				n.Name = defaultName(n.Val)
			}
		}
		return true
	})
}

// inputTypes returns the types of $1, $2 and so on in the body of a function in SQL.
func inputTypes(schema *catalog.Schema, f *catalog.Function) (types []value.Type, err error) {
	call, err := CallOf(schema, f)
	if err != nil {
		return nil, err
	}
	for i, p := range f.Parameters() {
		if p.Mode.IsInput() {
			types = append(types, call.Parameters[i])
		}
	}
	return types, nil
}

// numberParameters replaces the references of a statement that mean a parameter of f by $1, $2 and so on, which no column can capture.
// Binding a copy tells which they are, because a column of the same name comes first. It leaves the bare names of the parameters in except.
func numberParameters(schema *catalog.Schema, sql string, f *catalog.Function, params []value.Type, statement *pgquery.Node, except ...int) error {
	defer keepColumnNames(statement)()
	p := parameterNames{f, params}
	p.expandStars(statement)
	marked, types := proto.CloneOf(statement), slices.Clone(params)
	parse.MarkVariables(marked, parse.UseColumn, func(names []string) int {
		number, field := p.lookup(names)
		if field == nil {
			return number
		}
		types = append(types, field.Type)
		return len(types)
	})
	s, err := definitionBinder(context.Background(), schema, sql, types).bindDefinition(marked, queryOptions{outermost: true})
	if err != nil {
		return err
	}
	parse.Walk(statement.ProtoReflect(), func(m any) bool {
		n, _ := m.(*pgquery.Node)
		if r := n.GetColumnRef(); r != nil && s.binder.names.parameters[r.Location] {
			if number, field := p.lookup(fieldNames(r.Fields)); len(r.Fields) > 1 || !slices.Contains(except, number) {
				n.Node = parameterNode(number, field, r.Location).Node
			}
		}
		return true
	})
	return nil
}

// parameterNames resolves the names of the input parameters of a function in SQL.
type parameterNames struct {
	function *catalog.Function
	types    []value.Type
}

// lookup returns the number of the parameter that p, f.p, p.field or f.p.field means, and the field, which may be nil. The number is 0 if
// there is no such parameter.
func (p parameterNames) lookup(names []string) (number int, field *value.Field) {
	if len(names) > 1 && names[0] == p.function.Name {
		if number, field = p.lookupBare(names[1:]); number > 0 {
			return number, field
		}
	}
	return p.lookupBare(names)
}

func (p parameterNames) lookupBare(names []string) (number int, field *value.Field) {
	i := slices.IndexFunc(p.function.Args, func(a catalog.Argument) bool { return a.Name == names[0] })
	if i < 0 || len(names) == 1 {
		return i + 1, nil
	}
	fields := p.fields(i + 1)
	if at := slices.IndexFunc(fields, func(f value.Field) bool { return f.Name == names[1] }); at >= 0 && len(names) == 2 {
		return i + 1, &fields[at]
	}
	return 0, nil
}

// fields returns the fields of a parameter, none unless it is a record.
func (p parameterNames) fields(number int) (fields []value.Field) {
	if t := p.types[number-1]; t.Kind == value.Record {
		fields, _ = t.Fields()
	}
	return fields
}

// expandStars replaces p.* by the fields of the parameter p, and outside of lists by the parameter. An item of FROM named p comes first.
func (p parameterNames) expandStars(statement *pgquery.Node) {
	items := map[string]bool{}
	parse.Walk(statement.ProtoReflect(), func(n any) bool {
		if r, ok := n.(*pgquery.RangeVar); ok && r.Alias == nil && r != statement.GetInsertStmt().GetRelation() {
			items[r.Relname] = true
		} else if a, ok := n.(*pgquery.Alias); ok {
			items[a.Aliasname] = true
		}
		return true
	})
	numberOfStar := func(n *pgquery.Node) int {
		source, isStar := parseStar(n)
		if !isStar || source == "" || items[source] {
			return 0
		}
		names := fieldNames(n.GetColumnRef().Fields)
		if number, field := p.lookup(names[:len(names)-1]); number > 0 && field == nil && p.fields(number) != nil {
			return number
		}
		return 0
	}
	parse.Walk(statement.ProtoReflect(), func(m any) bool {
		for _, list := range starLists(m) {
			*list = expandItems(*list, func(val *pgquery.Node) (out []*pgquery.Node, _ bool) {
				number := numberOfStar(val)
				if number == 0 {
					return nil, false
				}
				for _, field := range p.fields(number) {
					out = append(out, parameterNode(number, &field, val.GetColumnRef().Location))
				}
				return out, true
			})
		}
		if n, _ := m.(*pgquery.Node); numberOfStar(n) > 0 {
			n.Node = parameterNode(numberOfStar(n), nil, n.GetColumnRef().Location).Node
		}
		return true
	})
}

func fieldNames(fields []*pgquery.Node) []string {
	names := make([]string, len(fields))
	for i, f := range fields {
		names[i] = f.GetString_().GetSval()
	}
	return names
}

// parameterNode returns a reference to a parameter, or to its field unless that is nil.
func parameterNode(number int, field *value.Field, location int32) *pgquery.Node {
	n := pgquery.MakeParamRefNode(int32(number), location)
	if field == nil {
		return n
	}
	return &pgquery.Node{Node: &pgquery.Node_AIndirection{AIndirection: &pgquery.A_Indirection{Arg: n, Indirection: []*pgquery.Node{pgquery.MakeStrNode(field.Name)}}}}
}

// BodyOf returns the text that a call of a function runs.
func BodyOf(schema *catalog.Schema, f *catalog.Function) string {
	if body := f.Options.StandardBody(); body != nil {
		return withoutDanglingPins(schema, body.Text)
	}
	return f.Body
}

// withoutDanglingPins removes the pins that name no function. A node of 0.5.0 did not know that a body has any, so it let DDL replace a
// callee by one with another number.
func withoutDanglingPins(schema *catalog.Schema, body string) string {
	if !strings.Contains(body, `"#`) {
		return body
	}
	return storedsql.RewriteReferences(body, func(r *storedsql.Reference) {
		if !slices.ContainsFunc(schema.Overloads(r.Name), func(f *catalog.Function) bool { return f.Number == r.Pin }) {
			r.Pin = 0
		}
	})
}

// HasScope reports whether ScopeOfBody limits the names in the body of a function.
func HasScope(f *catalog.Function) bool { return f.Options.StandardBody() != nil || mayBeStandard(f) }

var storedVisibility = &storedsql.Visibility{IsStored: true}

// ScopeOfBody returns the schema in which a call binds the body of a function. The caller's search path stays, for the functions that
// look up names when they run, such as to_regclass.
func ScopeOfBody(schema *catalog.Schema, f *catalog.Function) *catalog.Schema {
	caller, _ := schema.Body()
	if f.Options.StandardBody() != nil {
		return caller.DeriveByPath("standard body", func() any { return caller.InBody(caller.SearchPath(), storedVisibility) }).(*catalog.Schema)
	}
	if f.Options.Has(routine.Quoted) || !beginsLikeStandard(f) {
		return caller
	}
	return caller.DeriveByPath("body\x00"+f.Key(), func() any { return scopeOfFormerBody(caller, f) }).(*catalog.Schema)
}
