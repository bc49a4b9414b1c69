package binder

import (
	"cmp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A signature returns the i-th parameter of an overload.
type signature func(i int) parameter

// A parameter is what resolveOverload knows of one.
type parameter struct {
	kind value.Kind // Null accepts any
	// exact is the only type that matches exactly. It is nil if all types of the kind do.
	exact       *value.Type
	category    typeinfo.Category
	isPreferred bool
}

// parameterOfKind returns a parameter of an implementation in package function, which knows only kinds.
func parameterOfKind(k value.Kind) parameter {
	return parameter{kind: k, category: categoryOf(k), isPreferred: k.Info().Preferred}
}

// kindCategories has PostgreSQL's categories for the kinds that categoryOf does not tell apart.
var kindCategories = map[value.Kind]typeinfo.Category{
	value.Null: typeinfo.Pseudo, value.Array: typeinfo.Array, value.Bit: typeinfo.BitString, value.VarBit: typeinfo.BitString, value.Bool: typeinfo.Boolean,
	value.Record: typeinfo.Composite, value.Enum: typeinfo.Enum, value.Interval: typeinfo.Timespan,
}

// parameterOfType returns a parameter that is declared with a type. The zero type is polymorphic.
func parameterOfType(t *value.Type) parameter {
	p := parameterOfKind(declaredType(*t).Kind)
	p.exact, p.category = t, cmp.Or(kindCategories[p.kind], p.category)
	p.isPreferred = t.Domain == 0 && (t.OID == oidType || p.kind == value.VarBit || (p.isPreferred && t.OID == 0 && !t.Varying()))
	switch {
	case p.kind == value.Record && t.Anonymous():
		p.category = typeinfo.Pseudo
	case isStoredAsText(*t):
		p.category = typeinfo.Other
	}
	return p
}

// isStoredAsText reports whether a type has the kind of text and is no string, such as refcursor or jsonpath.
func isStoredAsText(t value.Type) bool {
	return t.Kind == value.Text && t.OID != 0 && t.OID != nameType.OID
}

// matches reports whether an argument needs no conversion.
func (p parameter) matches(a *plan.Expr) bool {
	switch {
	case isUntyped(a) || a.Kind() != p.kind:
		return false
	case p.exact == nil:
		return true
	}
	return isSameSignatureType(*p.exact, a.Type.Base())
}

// isSameSignatureType reports whether a parameter of the type want takes values of the type t as they are.
func isSameSignatureType(want, t value.Type) bool {
	switch {
	case want.Domain != 0 || t.Domain != 0:
		return want.Domain == t.Domain && declaredType(want).Kind == t.Kind
	case want.Definition != "" && t.Definition != "": // its labels or fields may have changed
		return want.Kind == t.Kind && want.OID == t.OID
	}
	return want == signatureType(t)
}

func categoryOf(k value.Kind) typeinfo.Category { return k.Info().Category }

// resolveOverload picks the overload for a call by PostgreSQL's rules (manual, 10.3, "Function Type Resolution"). It
// returns -1 if no overload accepts the arguments. If several remain, it returns the first one and false.
//
// Each step narrows the candidates, until one is left:
//
//  1. Keep those to which all arguments convert implicitly. An argument of unknown type converts to anything.
//  2. Keep those with the most exact matches.
//  3. Keep those that take a preferred type at the most positions that need a conversion.
//  4. Choose a category for each argument of unknown type: see preferCategory.
//  5. Assume that those arguments have the type of the others: see preferKnownKind.
func resolveOverload(args []*plan.Expr, list []signature) (best int, unique bool) {
	var candidates []int
	for i, s := range list {
		if accepts(args, s) {
			candidates = append(candidates, i)
		}
	}
	keepBest := func(count func(want parameter, a *plan.Expr) bool) {
		scores, bestScore := make([]int, len(candidates)), 0
		for i, at := range candidates {
			for j, a := range args {
				if count(list[at](j), a) {
					scores[i]++
				}
			}
			bestScore = max(bestScore, scores[i])
		}
		i := -1
		candidates = slices.DeleteFunc(candidates, func(int) bool { i++; return scores[i] < bestScore })
	}
	keepBest(parameter.matches)
	if len(candidates) > 1 {
		keepBest(func(want parameter, a *plan.Expr) bool { return want.matches(a) || (!isUntyped(a) && want.isPreferred) })
	}
	for j, a := range args {
		if len(candidates) > 1 && isUntyped(a) {
			candidates = preferCategory(candidates, func(i int) parameter { return list[i](j) })
		}
	}
	if len(candidates) > 1 {
		candidates = preferKnownKind(args, candidates, list)
	}
	if len(candidates) == 0 {
		return -1, false
	}
	return candidates[0], len(candidates) == 1
}

// signatureOf returns the signature of an implementation.
func signatureOf(f *function.Scalar) signature {
	return func(i int) parameter { return parameterOfKind(f.Kind(i)) }
}

// accepts reports whether a function accepts arguments after implicit casts.
func accepts(args []*plan.Expr, s signature) bool {
	for i, a := range args {
		if want := s(i).kind; want != value.Null && !isUntyped(a) && !a.Kind().CastsImplicitly(want) {
			return false
		}
	}
	return true
}

// preferCategory applies the rule for an argument of unknown type: it keeps the overloads that take a string, or
// else those of the category that all have in common. Of these it keeps the ones with the preferred type, if
// there are any.
func preferCategory(candidates []int, of func(i int) parameter) []int {
	chosen := of(candidates[0]).category
	if slices.ContainsFunc(candidates, func(i int) bool { return of(i).category == typeinfo.String }) {
		chosen = typeinfo.String
	} else if slices.ContainsFunc(candidates, func(i int) bool { return of(i).category != chosen }) {
		return candidates
	}
	narrow := func(keep func(p parameter) bool) {
		if slices.ContainsFunc(candidates, func(i int) bool { return keep(of(i)) }) {
			candidates = slices.DeleteFunc(slices.Clone(candidates), func(i int) bool { return !keep(of(i)) })
		}
	}
	narrow(func(p parameter) bool { return p.category == chosen })
	narrow(func(p parameter) bool { return p.isPreferred })
	return candidates
}

// preferKnownKind applies the last rule: if all known arguments have one kind, arguments of unknown type are
// assumed to have it too. It keeps the overload that matches, if there is exactly one.
func preferKnownKind(args []*plan.Expr, candidates []int, list []signature) []int {
	k := value.Null
	for _, a := range args {
		if !isUntyped(a) && k != value.Null && a.Kind() != k {
			return candidates
		} else if !isUntyped(a) {
			k = a.Kind()
		}
	}
	if k == value.Null {
		return candidates
	}
	matching := slices.DeleteFunc(slices.Clone(candidates), func(i int) bool {
		for j := range args {
			if want := list[i](j).kind; want != value.Null && !k.CastsImplicitly(want) {
				return true
			}
		}
		return false
	})
	if len(matching) == 1 {
		return matching
	}
	return candidates
}

func errAmbiguousFunction(name string, args []*plan.Expr, at int) error {
	kinds := make([]string, len(args))
	for i, a := range args {
		kinds[i] = a.Kind().String()
	}
	return sqlstate.New(sqlstate.AmbiguousFunction, "function %s(%s) is not unique", name, strings.Join(kinds, ", ")).
		With("", "Could not choose a best candidate function. You might need to add explicit type casts.").At(at)
}
