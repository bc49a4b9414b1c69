package binder

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/typeinfo"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A signature returns the kind of the i-th parameter of a function. Null accepts any kind.
type signature func(i int) value.Kind

func categoryOf(k value.Kind) typeinfo.Category { return k.Info().Category }

func isPreferredKind(k value.Kind) bool { return k.Info().Preferred }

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
	for i, kind := range list {
		if accepts(args, kind) {
			candidates = append(candidates, i)
		}
	}
	keepBest := func(count func(a *plan.Expr, want value.Kind) bool) {
		scores, bestScore := make([]int, len(candidates)), 0
		for i, at := range candidates {
			for j, a := range args {
				if count(a, list[at](j)) {
					scores[i]++
				}
			}
			bestScore = max(bestScore, scores[i])
		}
		i := -1
		candidates = slices.DeleteFunc(candidates, func(int) bool { i++; return scores[i] < bestScore })
	}
	keepBest(func(a *plan.Expr, want value.Kind) bool { return !isUntyped(a) && a.Kind() == want })
	if len(candidates) > 1 {
		keepBest(func(a *plan.Expr, want value.Kind) bool {
			return !isUntyped(a) && (a.Kind() == want || isPreferredKind(want))
		})
	}
	for j, a := range args {
		if len(candidates) > 1 && isUntyped(a) {
			candidates = preferCategory(candidates, func(i int) value.Kind { return list[i](j) })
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

// accepts reports whether a function accepts arguments after implicit casts.
func accepts(args []*plan.Expr, kind signature) bool {
	for i, a := range args {
		if want := kind(i); want != value.Null && !isUntyped(a) && !a.Kind().CastsImplicitly(want) {
			return false
		}
	}
	return true
}

// preferCategory applies the rule for an argument of unknown type: it keeps the overloads that take a string, or
// else those of the category that all have in common. Of these it keeps the ones with the preferred type, if
// there are any.
func preferCategory(candidates []int, kind func(i int) value.Kind) []int {
	chosen := categoryOf(kind(candidates[0]))
	if slices.ContainsFunc(candidates, func(i int) bool { return categoryOf(kind(i)) == typeinfo.String }) {
		chosen = typeinfo.String
	} else if slices.ContainsFunc(candidates, func(i int) bool { return categoryOf(kind(i)) != chosen }) {
		return candidates
	}
	narrow := func(keep func(k value.Kind) bool) {
		if slices.ContainsFunc(candidates, func(i int) bool { return keep(kind(i)) }) {
			candidates = slices.DeleteFunc(slices.Clone(candidates), func(i int) bool { return !keep(kind(i)) })
		}
	}
	narrow(func(k value.Kind) bool { return categoryOf(k) == chosen })
	narrow(isPreferredKind)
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
			if want := list[i](j); want != value.Null && !k.CastsImplicitly(want) {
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
