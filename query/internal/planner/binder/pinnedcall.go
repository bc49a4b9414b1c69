package binder

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A stored call of a user-defined function is pinned to the overload that it first resolved to: see package storedsql. Its implicit
// casts and its VARIADIC array are written out too, as PostgreSQL shows them. So the text without the pin, as in a dump, finds that
// overload by an exact match.

// A resolvedCall is the overload that a call has resolved to, with the arguments before their conversion.
type resolvedCall struct {
	*candidate
	args []*plan.Expr
}

// pins has what the names of created routines in a statement have resolved to.
type pins struct {
	calls map[*pgquery.FuncCall]resolvedCall
	// operators has the appliedOperators of each operation with a created one, by the result of operationOf.
	operators map[any][]*catalog.Function
	// conditions has the ON clauses that replace USING: see storeUsingAsCondition.
	conditions map[*pgquery.JoinExpr]*pgquery.Node
	// casts has the results of castSQL.
	casts map[*pgquery.TypeCast]string
	// rebound has the stored operations that name the schema of a created operator and now mean a built-in one, after a change of a type.
	rebound []*pgquery.A_Expr
	// failedCalls has the errors of the calls that resolve only by callByCasts.
	failedCalls map[*pgquery.FuncCall]error
	folds       []boundFold
	// unstorable names a part of the statement whose meaning stored SQL would lose. It is empty if there is none.
	unstorable string
}

// checkStorable must follow pinCalls.
func (p *pins) checkStorable() error {
	if p.unstorable == "" {
		return nil
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not supported in a definition", p.unstorable).With("", "Write out the casts or the operator.")
}

// overloads returns the user-defined functions that a call can mean.
func (b *binder) overloads(f *pgquery.FuncCall) []*catalog.Function {
	list := b.schema.VisibleFunctions(parse.QualifiedName(f.Funcname))
	pin := storedsql.PinOf(f)
	return slices.DeleteFunc(list, func(o *catalog.Function) bool { return !o.Form.IsCallable() || (pin != 0 && o.Number != pin) })
}

// pinCalls pins the created functions, operators and casts in stored, which is the tree that b has bound or a copy of it.
func (b *binder) pinCalls(bound, stored *pgquery.Node) {
	if len(b.calls)+len(b.casts)+len(b.rebound) == 0 {
		return
	}
	if len(b.casts)+len(b.operators) > 0 {
		defer keepColumnNames(stored)()
	}
	done := map[*pgquery.Node]bool{}
	copies := callsIn(stored)
	for i, n := range callsIn(bound) {
		if done[copies[i]] {
			continue
		}
		done[copies[i]] = true
		if c, ok := b.calls[n.GetFuncCall()]; ok {
			c.pin(copies[i].GetFuncCall())
		} else if sql, ok := b.casts[n.GetTypeCast()]; ok {
			pinCast(copies[i].GetTypeCast(), sql)
		} else if slices.Contains(b.rebound, n.GetAExpr()) {
			x := copies[i].GetAExpr()
			x.Name = x.Name[len(x.Name)-1:]
		} else if on := b.conditions[n.GetJoinExpr()]; on != nil {
			j := copies[i].GetJoinExpr()
			j.IsNatural, j.UsingClause, j.Quals = false, nil, on
		} else if applied := b.operators[operationOf(n)]; applied != nil {
			pinOperation(copies[i], applied)
		}
	}
}

func callsIn(n *pgquery.Node) (list []*pgquery.Node) {
	parse.Walk(n.ProtoReflect(), func(m any) bool {
		if n, ok := m.(*pgquery.Node); ok && (n.GetFuncCall() != nil || operationOf(n) != nil || n.GetTypeCast() != nil) {
			list = append(list, n)
		}
		return true
	})
	return list
}

// pin rewrites a call to its stored form. A tree can have the same call at several places, so a second rewrite changes nothing.
func (c resolvedCall) pin(f *pgquery.FuncCall) {
	f.Funcname = storedsql.PinnedName(c.function.Number, c.function.SchemaName(), c.function.Name)
	if c.spread && f.FuncVariadic {
		return
	}
	for i, want := range c.wanted {
		arg := &f.Args[i]
		if named := (*arg).GetNamedArgExpr(); named != nil {
			arg = &named.Arg
		}
		exact := (&candidate{wanted: c.wanted[i : i+1]}).matchesExactly(c.args[i : i+1])
		if c.spread && c.positions[i] == len(c.listed)-1 {
			want.SQL = strings.TrimSuffix(want.SQL, "[]")
		}
		truncates := want.Type.Size > 0 // a cast to a domain with a length, where the call fails
		if !exact && !truncates && !want.IsPolymorphic() && !want.Type.Anonymous() && !system.IsRowType(want.Type) {
			*arg = withCast(*arg, want.SQL)
		}
	}
	if last := len(c.listed) - 1; c.spread && !c.listed[last].IsPolymorphic() {
		array := &pgquery.A_ArrayExpr{Elements: slices.Clone(f.Args[last:]), Location: -1}
		f.Args, f.FuncVariadic = append(f.Args[:last], &pgquery.Node{Node: &pgquery.Node_AArrayExpr{AArrayExpr: array}}), true
	}
}

// unlimitedTypes has the names that mean any length, for the types whose usual names mean a length of 1 in a cast.
var unlimitedTypes = map[string]string{"character": "bpchar", "character[]": "bpchar[]", "bit": `"bit"`, "bit[]": `"bit"[]`}

// withCast returns an expression with a cast to a type, given as SQL, unless it has one.
func withCast(n *pgquery.Node, sql string) *pgquery.Node {
	if name, ok := unlimitedTypes[sql]; ok {
		sql = name
	}
	cast, err := parseExpr("null::" + sql)
	if err != nil {
		return n
	}
	to := cast.GetTypeCast()
	_, name := parse.QualifiedName(to.TypeName.Names)
	if _, present := parse.QualifiedName(n.GetTypeCast().GetTypeName().GetNames()); present == name {
		return n
	}
	to.Arg, to.Location, to.TypeName.Location = n, -1, -1
	return cast
}

// PinCalls returns stored SQL with its calls pinned to the functions that they mean in a schema.
func PinCalls(schema *catalog.Schema, p catalog.StoredSQL) (string, error) {
	if IsQuery(p) {
		q, err := bindStored(schema, p, nil)
		if err != nil {
			return "", err
		}
		for _, s := range q.statements {
			s.binder.pinCalls(s.tree, s.tree)
		}
		return q.text()
	}
	n, err := parseExpr(p.Text)
	if err != nil {
		return "", err
	}
	b, s := expressionBinder(schema, p)
	if p.Kind == catalog.IndexPart || p.Kind == catalog.GeneratedPart || p.Kind == catalog.PartitionKeyPart {
		return b.indexText(p.Table, s, n, b.expr)
	}
	if _, err := b.expr(s, n); err != nil {
		return "", err
	}
	b.pinCalls(n, n)
	return deparse(n)
}

// expressionBinder returns a binder and the scope for stored SQL of which IsQuery does not hold.
func expressionBinder(schema *catalog.Schema, p catalog.StoredSQL) (*binder, *scope) {
	b, s := &binder{resolver: resolver{schema: schema.WithoutSearchPath(), stored: true}}, &scope{}
	switch {
	case p.Kind == catalog.DefaultPart:
		b.storedDefault = true
	case p.Kind == catalog.TriggerPart:
		s = b.triggerScope(p.Table)
	case p.Domain != nil:
		s, _ = b.domainScope(p.Domain.Domain)
	default:
		b.schema = p.Table.Scope()
		s = b.rowScope(p.Table)
	}
	return b, s
}

// Calls reports whether stored SQL calls a function. A call of its name without a pin counts if the SQL does not bind.
func Calls(schema *catalog.Schema, p catalog.StoredSQL, f *catalog.Function) bool {
	pins := storedsql.PinsOfCalls(p.Text, f.SchemaName(), f.Name)
	if slices.Contains(pins, 0) {
		text, err := PinCalls(schema, p)
		if err != nil {
			return true
		}
		pins = storedsql.PinsOfCalls(text, f.SchemaName(), f.Name)
	}
	return slices.Contains(pins, f.Number)
}

// StoredCallees returns the keys of the functions whose results the indexes and generated columns of a table store in a schema. They
// include those that inlined bodies call.
func StoredCallees(schema *catalog.Schema, t *catalog.Table) (keys []string) {
	b := &binder{resolver: resolver{schema: schema.WithoutSearchPath(), stored: true}}
	b.needs = CallsOfIndexes(b.schema, t, t.Indexes...)
	for i, c := range t.Columns {
		if n, err := parseExpr(c.Generated); c.Generated != "" && err == nil {
			_, _ = b.generationExpr(b.rowScope(t), n, &t.Columns[i]) // a call that fails to bind is missing
		}
	}
	for _, n := range b.needs {
		if n.Function != nil {
			keys = append(keys, n.Function.Key())
		}
	}
	return keys
}
