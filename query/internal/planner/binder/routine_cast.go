package binder

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/extension"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// Stored SQL has the function of a created cast in its place, so no later CREATE CAST or DROP CAST changes its meaning.

// findCast returns the created cast between two types that has one of some contexts, nil if there is none.
func (b *binder) findCast(from, to value.Type, contexts string) *catalog.Function {
	for _, f := range b.schema.Overloads(routine.CastName) {
		if b.castsFrom(f, from, contexts) && system.TypeOID(f.Args[1].Type) == system.TypeOID(to) {
			return f
		}
	}
	return nil
}

// castsFrom ignores the casts of domains, as PostgreSQL does.
func (b *binder) castsFrom(f *catalog.Function, from value.Type, contexts string) bool {
	if f.Form != routine.Cast || f.HasDomain() || from.Kind == value.Null || b.isStored(0) || b.storedDefault || b.template != nil {
		return false
	}
	return system.TypeOID(f.Args[0].Type) == system.TypeOID(from) && strings.Contains(contexts, f.Options.Get(routine.Context))
}

// castSQL returns a cast as an expression of $1. For WITH INOUT the result is a text.
func (b *binder) castSQL(f *catalog.Function) string {
	if m := extension.FindMember(f.Extension, f.Body); m != nil {
		for _, o := range b.schema.Overloads(m.Name()) {
			if o.Body == f.Body && o.Extension == f.Extension {
				return storedsql.Reference{Pin: o.Number, Namespace: o.SchemaName(), Name: o.Name}.SQL() + "$1)"
			}
		}
	}
	return cmp.Or(f.Support.Get(routine.Function), "$1::text")
}

// applyCast converts an expression by a created cast.
func (b *binder) applyCast(s *scope, f *catalog.Function, e *plan.Expr) (*plan.Expr, error) {
	b.namesType = true
	list, err := b.expandTemplate(s, b.castSQL(f), template{args: []*plan.Expr{e}})
	if err != nil {
		return nil, err
	}
	return b.castTo(asOperand(list[0]), declaredType(f.Args[1].Type), e.At)
}

// explicitCreatedCast binds a CAST by a created cast. It returns nil if there is none.
func (b *binder) explicitCreatedCast(s *scope, c *pgquery.TypeCast, e *plan.Expr, t value.Type) (*plan.Expr, error) {
	f := b.findCast(e.Type, t, routine.Explicit+routine.Assignment+routine.Implicit)
	if f == nil || b.isStored(c.TypeName.Location) {
		return nil, nil
	}
	if b.casts == nil {
		b.casts = map[*pgquery.TypeCast]string{}
	}
	b.casts[c] = b.castSQL(f)
	e, err := b.applyCast(s, f, e)
	if err != nil {
		return nil, err
	}
	return b.castTo(e, t, e.At)
}

// pinCast puts the result of castSQL between a CAST and its operand.
func pinCast(c *pgquery.TypeCast, sql string) {
	n, err := parseExpr(sql)
	if err != nil { // it has been bound
		return
	}
	if f := n.GetFuncCall(); f != nil {
		f.Args[0] = c.Arg
	} else {
		n.GetTypeCast().Arg = c.Arg
	}
	c.Arg = n
}

// keepColumnNames returns a function that gives an alias to each result column whose default name pinCast has changed in the meantime.
func keepColumnNames(n *pgquery.Node) (restore func()) {
	names := map[*pgquery.ResTarget]string{}
	parse.Walk(n.ProtoReflect(), func(m any) bool {
		if t, ok := m.(*pgquery.ResTarget); ok && t.Name == "" {
			names[t] = defaultName(t.Val)
		}
		return true
	})
	return func() {
		for t, name := range names {
			if defaultName(t.Val) != name {
				t.Name = name
			}
		}
	}
}

// unwrittenCast applies a created cast that the statement does not ask for. It returns e if there is none.
func (b *binder) unwrittenCast(e *plan.Expr, t value.Type, contexts string) (*plan.Expr, error) {
	f := b.findCast(e.Type, t, contexts)
	if f == nil {
		return e, nil
	}
	b.unstorable = "a created cast that is not written out"
	return b.applyCast(&scope{place: "casts"}, f, e)
}

// withImplicitCasts returns the lists of arguments that one created implicit cast can make of args: of each argument, and then of all.
func (b *binder) withImplicitCasts(args []*plan.Expr) iter.Seq[[]*plan.Expr] {
	return func(yield func([]*plan.Expr) bool) {
		before := b.unstorable
		for _, f := range b.schema.FunctionsNamed(system.Catalog, routine.CastName) {
			all := slices.Clone(args)
			for i, a := range args {
				e, err := b.unwrittenCast(a, f.Args[1].Type, routine.Implicit)
				if err != nil || e == a {
					continue
				}
				all[i] = e
				if !yield(slices.Replace(slices.Clone(args), i, i+1, e)) {
					return
				}
			}
			if !slices.Equal(all, args) && !yield(all) {
				return
			}
		}
		b.unstorable = before
	}
}

// commonKindByCasts is commonKind after that has failed with failure. It applies created implicit casts to list in place.
func (b *binder) commonKindByCasts(list []*plan.Expr, failure error) (value.Kind, error) {
	for converted := range b.withImplicitCasts(list) {
		if k, err := commonKind(converted, ""); err == nil {
			copy(list, converted)
			return k, nil
		}
	}
	return value.Null, failure
}

// callByCasts binds the call of a function that has failed with failure, with created implicit casts or as a cast by the name of a type.
func (b *binder) callByCasts(s *scope, f *pgquery.FuncCall, failure error) (*plan.Expr, error) {
	isImplicit := func(c *catalog.Function) bool { return c.Options.Get(routine.Context) == routine.Implicit }
	t := b.schema.FindType(parse.QualifiedName(f.Funcname))
	isTypeName := t != nil && t.Extension() != "" && len(f.Args) == 1
	if !isTypeName && !slices.ContainsFunc(b.schema.Overloads(routine.CastName), isImplicit) {
		return nil, failure
	}
	args, err := b.arguments(s, functionName(f), f.Args)
	if err != nil || len(args) != len(f.Args) {
		return nil, failure
	}
	if isTypeName && value.Castable(args[0].Kind(), t.Kind) {
		b.namesType = true
		b.unstorable = "a cast by the name of an extension's type"
		return b.castTo(args[0], t.ValueType(), args[0].At)
	}
	for args := range b.withImplicitCasts(args) {
		if c, _ := b.chooseCall(b.overloads(f), f, args); c != nil {
			return b.callCandidate(s, f, c, args)
		}
		if e, err := b.scalarCall(functionName(f), args, 0); err == nil && mayBeBuiltIn(f) {
			return e, nil
		}
	}
	return nil, failure
}
